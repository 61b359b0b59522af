"""Tests that the scenario `random` finds the known bugs."""

from __future__ import annotations

import warnings
from dataclasses import replace

import pytest
from comitia.impl.simulator.entry import Simulator
from comitia.impl.simulator.registry import SIMULATORS

from .bugs import byzantine, crash
from .bugs.bug import Bug

pytestmark = pytest.mark.slow

MAX_SEEDS = 500
SHORT_BOUND_MS = 4200
"""A bound for progress that the correct Byzantine cores meet with these seeds. It ends a stuck run sooner."""


def assert_is_found(bug: Bug, simulator: Simulator | None = None) -> None:
    """Try the recorded seed. If a change to a core or the simulator has moved it, search the others."""
    if bug.run(bug.seed, simulator).failure == bug.failure:
        assert bug.run(bug.seed, simulator, is_fixed=True).failure is None
        return
    found = bug.search(range(MAX_SEEDS))
    assert found is not None, f"none of {MAX_SEEDS} seeds finds the bug"
    # An exception may only show that the bug's edits no longer fit the core.
    assert found.failure != "exception" or bug.failure == "exception", found.detail
    warnings.warn(f"the seed has moved: record {found.seed}, {found.failure!r} to save the search", stacklevel=2)


@pytest.mark.full(
    but=[
        "multipaxos-obeys-deaf-candidates",
        "raft-answers-old-rounds",
        "multipaxos-confirms-reads-alone",
        "multipaxos-reads-before-recovery",
        "raft-votes-during-a-lease",
        "raft-keeps-a-cut-membership",
    ]
)
@pytest.mark.parametrize("name", crash.BUGS)
def test_a_seed_finds_a_bug_of_a_crash_tolerant_core_and_passes_without_it(name: str) -> None:
    assert_is_found(crash.BUGS[name])


@pytest.mark.full(
    but=["LosesCheckpoint", "NeverSkips", "TwoThirdsAreAQuorum", "TrustsCertifiedValue", "CallsLatePartsWrong"]
)
@pytest.mark.parametrize("name", byzantine.BUGS)
def test_a_seed_finds_a_bug_of_a_byzantine_core_and_passes_without_it(name: str) -> None:
    bug = byzantine.BUGS[name]
    simulator = SIMULATORS[bug.protocol]
    hurried = replace(simulator, draw=lambda seed: replace(simulator.draw(seed), liveness_phase_ms=SHORT_BOUND_MS))
    assert_is_found(bug, hurried)
