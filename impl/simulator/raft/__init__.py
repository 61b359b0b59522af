"""Simulated Raft clusters.

There are two kinds of run, and the type of the scenario (`scenarios`) selects one:

- Raft as in the paper, with one input at a time: `run`, `node`, `oracles`, `traces`.
- A service, with batches, snapshots, reads and membership changes: `service_run`, `service_node`, `operator`.

The service has its checks in `service_oracles`, `contract`, `leadership` and `misuse`. Both kinds use `client`, `calls`
and `outcome`.
"""

from ..entry import Simulator
from .outcome import Run
from .run import simulate
from .scenarios import SCENARIOS, RaftScenario, ServiceScenario, draw_scenario, suits_paper_core

SIMULATORS = (Simulator("raft", simulate, SCENARIOS, "default", draw_scenario, suits_paper_core=suits_paper_core),)

__all__ = ["SCENARIOS", "RaftScenario", "Run", "ServiceScenario", "simulate"]
