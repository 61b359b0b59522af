"""Simulated PBFT clusters, some of whose members attack the others.

`run` and `node` connect the core to `comitia.impl.simulator.byzantine`, which has the phases and the clients.
`behaviours` and `twins` have the attacks, and this package's `byzantine` what the attackers remember. `oracles` has the
checks, and `scenarios` the parameters.
"""

from ..entry import Simulator
from .run import Run, simulate
from .scenarios import ATTACKS, SCENARIOS, Attack, PbftScenario, draw_scenario

_TOTALS = "{views} views, {decided} batches executed, {served} commands served"
SIMULATORS = (
    Simulator("pbft", simulate, SCENARIOS, "mixed", draw_scenario, ATTACKS, _TOTALS, suits_paper_core=lambda _: True),
)

__all__ = ["ATTACKS", "Attack", "PbftScenario", "Run", "simulate"]
