"""Simulated Raft clusters."""

from ..entry import Simulator
from .outcome import Run
from .run import simulate
from .scenarios import SCENARIOS, RaftScenario, ServiceScenario, draw_scenario

SIMULATORS = (Simulator("raft", simulate, SCENARIOS, "default", draw_scenario),)

__all__ = ["SCENARIOS", "RaftScenario", "Run", "ServiceScenario", "simulate"]
