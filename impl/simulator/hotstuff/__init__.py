"""Simulated HotStuff clusters, some of whose replicas attack the others."""

from ..agreement import Attack, Run, simulator_of
from .run import simulate
from .scenarios import ATTACKS, BASIC_ATTACKS, BASIC_SCENARIOS, SCENARIOS, HotStuffScenario

SIMULATORS = (simulator_of("hotstuff", simulate, SCENARIOS), simulator_of("basic-hotstuff", simulate, BASIC_SCENARIOS))

__all__ = ["ATTACKS", "BASIC_ATTACKS", "BASIC_SCENARIOS", "SCENARIOS", "Attack", "HotStuffScenario", "Run", "simulate"]
