"""Runs many simulations, each with its own seed, and cycles through the attacks."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from .. import campaign
from .run import Run
from .scenarios import AgreementScenario


@dataclass
class Campaign(campaign.Campaign):
    """The totals of a campaign. `rounds` counts how often a replica left a round without a decision."""

    rounds: int = 0
    accused: int = 0

    @property
    def summary(self) -> str:
        return f"{self.decided} values decided, {self.rounds} rounds given up, {self.accused} replicas convicted"

    def add(self, run: Run) -> None:
        super().add(run)
        self.rounds += run.rounds
        self.accused += len(run.accused)


def run_campaign(
    simulate: Callable[[int, Any], Run],
    attacks: Mapping[str, AgreementScenario],
    runs: int,
    first_seed: int = 0,
    attack: str | None = None,
    finished: Callable[[Run], None] = lambda run: None,
) -> Campaign:
    """Simulate `runs` runs with at most f faulty replicas, and call `finished` with each run that passes.

    Raises KeyError if there is no attack of that name.
    """
    found = Campaign()
    found.carry_out(simulate, attacks, runs, first_seed, attack, finished)
    return found
