"""Simulated Paxos clusters, which choose a single value or replicate a service."""

from dataclasses import replace
from typing import Any

from ...paxos import PROTOCOL
from .. import simulation
from ..replication import simulator_of
from ..scenarios import Scenario, parameters_of, vary_faults
from .run import SCENARIOS, PaxosScenario, Run, simulate

_SERVICE = simulator_of(PROTOCOL)


def _simulate_either(seed: int, scenario: Scenario, **options: Any) -> simulation.Run:
    if isinstance(scenario, PaxosScenario):
        return simulate(seed, scenario, **options)
    return _SERVICE.simulate(seed, scenario, **options)


def _draw_either(seed: int) -> Scenario:
    """Return a single decision for one seed in ten, and a service for the others."""
    if seed % 10 != 9:
        return _SERVICE.draw(seed)
    random = parameters_of(seed)
    scenario = vary_faults(random.choice(list(SCENARIOS.values())), random)
    return replace(scenario, safety_phase_ms=600, timeout_ticks=(5, 25), has_lasting_faults=False)


SIMULATORS = (
    replace(
        _SERVICE,
        simulate=_simulate_either,
        scenarios={**SCENARIOS, **_SERVICE.scenarios},
        default="default",
        draw=_draw_either,
    ),
)

__all__ = ["SCENARIOS", "PaxosScenario", "Run", "simulate"]
