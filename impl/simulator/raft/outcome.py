"""What every run of a Raft cluster leaves behind."""

from __future__ import annotations

from dataclasses import dataclass

from .. import simulation

LAST_COMMANDS = 5
"""Commands kept for the liveness phase, which ends well when one of them is acknowledged everywhere."""


@dataclass(frozen=True)
class Run(simulation.Run):
    """What a run left behind, and how much of what there was at its end."""

    terms: int
    committed: int
    acknowledged: int

    @property
    def summary(self) -> str:
        return f"{self.terms} terms, {self.committed} entries committed, {self.acknowledged} commands acknowledged"
