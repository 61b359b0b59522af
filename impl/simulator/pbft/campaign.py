"""Runs many PBFT simulations, each with its own seed, and cycles through the attacks."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from .. import campaign
from .run import Run, simulate
from .scenarios import ATTACKS


@dataclass
class Campaign(campaign.Campaign):
    """The totals of a campaign of PBFT runs."""

    served: int = 0
    views: int = 0

    @property
    def summary(self) -> str:
        return f"{self.views} views, {self.decided} batches executed, {self.served} commands served"

    def add(self, run: Run) -> None:
        super().add(run)
        self.served += run.served
        self.views += run.views


def run_campaign(
    runs: int,
    first_seed: int = 0,
    attack: str | None = None,
    finished: Callable[[Run], None] = lambda run: None,
) -> Campaign:
    """Simulate `runs` runs with at most f faulty replicas, and call `finished` with each run that passes.

    Raises KeyError if there is no attack of that name.
    """
    found = Campaign()
    found.carry_out(simulate, ATTACKS, runs, first_seed, attack, finished)
    return found
