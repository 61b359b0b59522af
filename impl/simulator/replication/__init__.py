"""Simulated services on any protocol that `comitia.impl.protocols` describes."""

from .run import Run, simulate, simulator_of
from .scenarios import SCENARIOS, ReplicationScenario

__all__ = ["SCENARIOS", "ReplicationScenario", "Run", "simulate", "simulator_of"]
