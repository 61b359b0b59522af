"""Tests that the simulator's checks or trace validation detect each bug injected into the EPaxos* implementation."""

from __future__ import annotations

import pytest
from comitia.impl.epaxos import PROTOCOL

from ..impl.epaxos.seeded import SEEDED
from .services import find_failure

pytestmark = [pytest.mark.slow, pytest.mark.protocol("epaxos")]


@pytest.mark.full(but=["ignores additions", "adds nothing"])
@pytest.mark.parametrize("bug", SEEDED)
def test_a_missing_rule_is_noticed(bug: str) -> None:
    assert find_failure(PROTOCOL, SEEDED[bug])
