"""Tests that the scenario `random` finds the known bugs with the recorded seeds."""

from __future__ import annotations

from dataclasses import replace

import pytest
from comitia.impl.simulator.registry import SIMULATORS

from .bugs import byzantine, crash

SHORT_BOUND_MS = 4200
"""A bound for progress that the correct Byzantine cores meet with these seeds. It ends a stuck run sooner."""


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", crash.BUGS)
def test_the_recorded_seed_finds_a_bug_of_a_crash_tolerant_core_and_passes_without_it(name: str) -> None:
    bug = crash.BUGS[name]
    assert bug.run(bug.seed).failure == bug.failure
    assert bug.run(bug.seed, is_fixed=True).failure is None


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", byzantine.BUGS)
def test_the_recorded_seed_finds_a_bug_of_a_byzantine_core_and_passes_without_it(name: str) -> None:
    bug = byzantine.BUGS[name]
    simulator = SIMULATORS[bug.protocol]
    hurried = replace(simulator, draw=lambda seed: replace(simulator.draw(seed), liveness_phase_ms=SHORT_BOUND_MS))
    found = bug.run(bug.seed, hurried)
    assert found.failure == bug.failure, found.detail
    assert bug.run(bug.seed, hurried, is_fixed=True).failure is None
