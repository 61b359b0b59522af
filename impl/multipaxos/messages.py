"""The messages of Multi-Paxos, and their validation.

Slots and ballots are numbered from 1. A command of None is a no-op with which a leader has filled a gap.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias, TypeGuard

from ..common.ballots import is_ballot


@dataclass(frozen=True, slots=True)
class Vote:
    """The proposal that an acceptor last accepted in a slot."""

    ballot: int
    command: bytes | None


@dataclass(frozen=True, slots=True)
class Prepare:
    """Asks the receiver to promise `ballot` for all slots."""

    source: str
    dest: str
    ballot: int


@dataclass(frozen=True, slots=True)
class Promise:
    """Promises to take part in no ballot below `ballot`.

    All slots up to `chosen` are chosen, and `votes` has the sender's votes in later slots.
    """

    source: str
    dest: str
    ballot: int
    chosen: int
    votes: dict[int, Vote]


@dataclass(frozen=True, slots=True)
class Accept:
    """Proposes `commands` for the slots from `first` on. All slots up to `chosen` are chosen."""

    source: str
    dest: str
    ballot: int
    first: int
    commands: tuple[bytes | None, ...]
    chosen: int


@dataclass(frozen=True, slots=True)
class Accepted:
    """The source has voted in this ballot for all slots up to `last` that the leader did not know to be chosen."""

    source: str
    dest: str
    ballot: int
    last: int


@dataclass(frozen=True, slots=True)
class Commit:
    """All slots up to `chosen` are chosen. With a `round` above 0 this is a heartbeat, which wants an answer."""

    source: str
    dest: str
    ballot: int
    chosen: int
    round: int


@dataclass(frozen=True, slots=True)
class Alive:
    """Answers the heartbeat of `round`: the sender has promised no ballot above `ballot`."""

    source: str
    dest: str
    ballot: int
    round: int


@dataclass(frozen=True, slots=True)
class Refuse:
    """Rejects `ballot`, because the sender has promised a later one. `is_led` is True if it knows that one's leader."""

    source: str
    dest: str
    ballot: int
    promised: int
    is_led: bool


@dataclass(frozen=True, slots=True)
class Fetch:
    """Asks for the chosen slots after `chosen`, the last one that the sender knows."""

    source: str
    dest: str
    chosen: int


@dataclass(frozen=True, slots=True)
class Entries:
    """The chosen votes for the slots from `first` on. The sender knows all slots up to `chosen`."""

    source: str
    dest: str
    first: int
    votes: tuple[Vote, ...]
    chosen: int


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state machine's state after slot `last`.

    No slot up to `last` was chosen in a ballot above `ballot`. The sender knows all slots up to `chosen`.
    """

    source: str
    dest: str
    ballot: int
    last: int
    state: bytes
    chosen: int


Message: TypeAlias = Prepare | Promise | Accept | Accepted | Commit | Alive | Refuse | Fetch | Entries | Snapshot
MESSAGE_TYPES = (Prepare, Promise, Accept, Accepted, Commit, Alive, Refuse, Fetch, Entries, Snapshot)


def is_well_formed(message: object) -> TypeGuard[Message]:
    """Return True if a correct server could have sent `message`."""
    match message:
        case Accept(_, _, ballot, first, commands, chosen):
            fits = (
                is_ballot(ballot)
                and _are_numbers(first, chosen)
                and first > 0
                and isinstance(commands, tuple)
                and set(map(type, commands)) <= _COMMAND
            )
        case Accepted(_, _, ballot, number) | Commit(_, _, ballot, number, 0) | Alive(_, _, ballot, number):
            fits = is_ballot(ballot) and _are_numbers(number)
        case Commit(_, _, ballot, chosen, number):
            fits = is_ballot(ballot) and _are_numbers(chosen, number)
        case Prepare(_, _, ballot):
            fits = is_ballot(ballot)
        case Promise(_, _, ballot, chosen, votes):
            fits = (
                is_ballot(ballot)
                and _are_numbers(chosen)
                and isinstance(votes, dict)
                and all(_are_numbers(slot) and slot > chosen for slot in votes)
                and all(_is_vote(vote) and vote.ballot <= ballot for vote in votes.values())
            )
        case Refuse(_, _, ballot, promised, is_led):
            fits = is_ballot(ballot) and is_ballot(promised) and promised > ballot and isinstance(is_led, bool)
        case Fetch(_, _, chosen):
            fits = _are_numbers(chosen)
        case Entries(_, _, first, votes, chosen):
            fits = _are_numbers(first, chosen) and first > 0 and isinstance(votes, tuple) and all(map(_is_vote, votes))
        case Snapshot(_, _, ballot, last, state, chosen):
            fits = is_ballot(ballot) and _are_numbers(last, chosen) and isinstance(state, bytes)
        case _:
            return False
    return fits and isinstance(message.source, str) and isinstance(message.dest, str)


_COMMAND = {bytes, type(None)}


def _are_numbers(*numbers: object) -> bool:
    return all(type(number) is int and number >= 0 for number in numbers)


def _is_vote(vote: object) -> bool:
    return isinstance(vote, Vote) and is_ballot(vote.ballot) and type(vote.command) in _COMMAND
