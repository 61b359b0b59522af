"""Simulated HotStuff clusters, some of whose replicas attack the others."""

from ..agreement import Attack, Run, simulator_of
from ..byzantine import Theme
from .run import simulate
from .scenarios import ATTACKS, BASIC_ATTACKS, BASIC_SCENARIOS, SCENARIOS, HotStuffScenario

# HotStuff repeats no proposal, so it needs its timeouts to recover from a loss.
SIMULATORS = (
    simulator_of("hotstuff", simulate, SCENARIOS, Theme.PATIENCE),
    simulator_of("basic-hotstuff", simulate, BASIC_SCENARIOS, Theme.PATIENCE),
)

__all__ = ["ATTACKS", "BASIC_ATTACKS", "BASIC_SCENARIOS", "SCENARIOS", "Attack", "HotStuffScenario", "Run", "simulate"]
