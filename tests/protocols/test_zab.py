"""Tests that the simulator's checks or trace validation detect each bug injected into the Zab implementation."""

from __future__ import annotations

import pytest
from comitia.impl.zab import PROTOCOL

from ..impl.zab.seeded import SEEDED
from .services import find_failure

pytestmark = [pytest.mark.slow, pytest.mark.protocol("zab")]


@pytest.mark.full(but=["less than half is enough"])
@pytest.mark.parametrize("bug", SEEDED)
def test_a_missing_rule_is_noticed(bug: str) -> None:
    assert find_failure(PROTOCOL, SEEDED[bug]) is not None
