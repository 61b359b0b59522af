"""Simulated PBFT clusters, some of whose members attack the others."""

from ..entry import Simulator
from .run import Run, simulate
from .scenarios import ATTACKS, SCENARIOS, Attack, PbftScenario, draw_scenario

_TOTALS = "{views} views, {decided} batches executed, {served} commands served"
SIMULATORS = (Simulator("pbft", simulate, SCENARIOS, "mixed", draw_scenario, ATTACKS, _TOTALS),)

__all__ = ["ATTACKS", "Attack", "PbftScenario", "Run", "simulate"]
