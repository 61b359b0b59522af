"""Tests that the scenario `random` finds known bugs of the Byzantine cores with the recorded seeds."""

from __future__ import annotations

from dataclasses import replace

import pytest
from comitia.impl.simulator.registry import SIMULATORS

from .campaign import run_seed
from .regressions import REGRESSIONS, Regression

SHORT_BOUND_MS = 4000
"""A bound for progress that the correct cores meet with these seeds. It ends a stuck run sooner."""


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("regression", REGRESSIONS, ids=lambda regression: regression.name)
def test_the_recorded_seed_finds_the_bug_and_passes_without_it(regression: Regression) -> None:
    simulator = SIMULATORS[regression.protocol]
    hurried = replace(simulator, draw=lambda seed: replace(simulator.draw(seed), liveness_phase_ms=SHORT_BOUND_MS))
    validate = regression.failure == "trace"
    found = run_seed(hurried, regression.seed, validate=validate, make_core=regression.make_core)
    assert found.failure == regression.failure, found.detail
    assert run_seed(hurried, regression.seed, validate=validate).failure is None
