"""The inputs of a core as values, so that they can be queued, batched, recorded and replayed."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol, TypeAlias

from .effects import Effects
from .membership import Membership
from .messages import Command, Message


@dataclass(frozen=True, slots=True)
class Tick:
    """The input of `RaftCore.tick`."""


@dataclass(frozen=True, slots=True)
class Receipt:
    """The input of `RaftCore.step`. Duplicates of a message have the same `message_id`."""

    message: Message
    message_id: str | None = None


@dataclass(frozen=True, slots=True)
class Proposal:
    """The input of `RaftCore.propose`."""

    command: Command


@dataclass(frozen=True, slots=True)
class Proposals:
    """A batch of proposals. Its outcome is the position of the first, or the reason why all are refused."""

    commands: tuple[Command, ...]


@dataclass(frozen=True, slots=True)
class Read:
    """The input of `RaftCore.read`."""

    context: object


@dataclass(frozen=True, slots=True)
class Change:
    """The input of `RaftCore.change`."""

    membership: Membership


@dataclass(frozen=True, slots=True)
class Transfer:
    """The input of `RaftCore.transfer`."""

    successor: str


@dataclass(frozen=True, slots=True)
class Compaction:
    """The input of `RaftCore.compact`."""

    index: int
    data: bytes


Input: TypeAlias = Tick | Receipt | Proposal | Proposals | Read | Change | Transfer | Compaction


class _Core(Protocol):
    def give(self, cause: Input, /) -> Effects: ...


def give(core: _Core, cause: Input) -> Effects:
    """Give one input to `core`."""
    return core.give(cause)
