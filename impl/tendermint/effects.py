"""What a Tendermint replica must not forget, and what an input to the core asks its driver to do: see
`comitia.impl.agreement` for the contract."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from .. import agreement
from ..agreement import Application, Persist, Refusal, Send
from ..encoding import Digest
from .messages import NEW, Certificate, Certified, Message, Proposal, Signed, Vote

__all__ = ["Application", "Choice", "Decision", "DurableState", "Effects", "Persist", "Position", "Refusal", "Send"]


@dataclass(frozen=True, slots=True)
class Choice:
    """A value that a quorum has prevoted, and the last round in which it did."""

    round: int
    digest: Digest
    value: bytes


@dataclass(frozen=True, slots=True)
class Position:
    """All that a replica must not forget of the height that it is at.

    `step` is what it does next in its round: "propose" or prevote, "prevote" or precommit, "precommit" when it has done
    so. It has precommitted `locked`; `valid` is the last value that it knows a quorum to have prevoted, as `polka`
    proves. `proposal` is what it has proposed in this round, `votes` are its own in this round and the one before.
    `relied_on` has the polkas that justify its votes at this height: see `accountability`. `entry` has the precommits
    that the replica holds of the previous round when it enters this one. Replicas that are still in that round may
    need them to leave it, and no other replica may have them.
    """

    height: int = 1
    round: int = 0
    step: str = "propose"
    locked: Choice | None = None
    valid: Choice | None = None
    polka: Certificate | None = None
    proposal: Proposal | None = None
    votes: tuple[Signed[Vote], ...] = ()
    relied_on: tuple[Certificate, ...] = ()
    entry: tuple[Signed[Vote], ...] = ()

    @property
    def proof_round(self) -> int:
        """In which round `valid` got its polka."""
        return NEW if self.valid is None else self.valid.round


@dataclass(frozen=True, slots=True)
class Decision(Certified):
    """A decided value as a replica stores it, with the polkas that justify its votes at that height."""

    relied_on: tuple[Certificate, ...]


@dataclass(frozen=True, slots=True)
class DurableState(agreement.DurableState[Position, Certified]):
    """What was persisted; by default, what a replica has that has never run."""

    position: Position = Position()


Effects: TypeAlias = agreement.Effects[Position, Message, Certified]
