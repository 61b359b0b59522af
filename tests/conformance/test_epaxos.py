"""Tests that the simulator's checks or trace validation detect each bug injected into the EPaxos* implementation."""

from __future__ import annotations

import pytest
from comitia.impl.epaxos import PROTOCOL

from ..impl.epaxos.seeded import SEEDED
from .replication_campaign import find_failure, run_campaign


@pytest.mark.parametrize("bug", SEEDED)
def test_a_missing_rule_is_noticed(bug: str) -> None:
    assert find_failure(PROTOCOL, SEEDED[bug])


def test_older_saved_state_does_not_overwrite_a_snapshot():
    """Regression test with a fixed random seed.

    In that run, a server receives its own saved state and a newer snapshot at the same time, and then crashes.
    """
    assert run_campaign(PROTOCOL, [995]).faults == []
