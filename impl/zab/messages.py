"""The messages of Zab, and their validation.

Epochs, and the places of transactions in a history, are numbered from 1; 0 means none. A transaction is identified by
its epoch and place, which ZooKeeper calls its zxid.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias, TypeGuard

MAX_NUMBER = 2**63 - 1


@dataclass(frozen=True, slots=True)
class Transaction:
    """A command that the leader of `epoch` has proposed."""

    epoch: int
    command: bytes


@dataclass(frozen=True, slots=True, order=True)
class Recency:
    """Orders histories by the epoch in which they were adopted, then by their last transaction."""

    current_epoch: int = 0
    last_epoch: int = 0
    last: int = 0


@dataclass(frozen=True, slots=True)
class Candidacy:
    """Asks for support from the servers that have no leader and no more recent history."""

    source: str
    dest: str
    recency: Recency


@dataclass(frozen=True, slots=True)
class FollowerInfo:
    """Supports a candidate, and reports the last epoch that the sender has acknowledged."""

    source: str
    dest: str
    accepted_epoch: int


@dataclass(frozen=True, slots=True)
class NewEpoch:
    """Offers a new epoch with the sender as its leader."""

    source: str
    dest: str
    epoch: int


@dataclass(frozen=True, slots=True)
class AckEpoch:
    """Promises to follow no earlier epoch. `ends` lists each epoch in the sender's history with its last place."""

    source: str
    dest: str
    epoch: int
    recency: Recency
    ends: tuple[tuple[int, int], ...]


@dataclass(frozen=True, slots=True)
class Snap:
    """A part of the snapshot that ends with the transaction at `place`, which was proposed in `place_epoch`.

    `data` starts at byte `offset` of the snapshot, whose total length is `size`.
    """

    source: str
    dest: str
    epoch: int
    place: int
    place_epoch: int
    size: int
    offset: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Diff:
    """The transactions after place `after`. The follower can enter the epoch once it has those up to `until`.

    The transfer continues from `keep`. That is the end of the snapshot, or else the place after which the follower must
    truncate its own history.
    """

    source: str
    dest: str
    epoch: int
    has_snapshot: bool
    keep: int
    after: int
    until: int
    transactions: tuple[Transaction, ...]


@dataclass(frozen=True, slots=True)
class Received:
    """Reports a transfer's progress: the snapshot bytes received, whether they are complete, and the last place."""

    source: str
    dest: str
    epoch: int
    offset: int
    has_snapshot: bool
    last: int


@dataclass(frozen=True, slots=True)
class Propose:
    """Proposes the transactions after place `after`. Also carries the commit point and the latest round of reads."""

    source: str
    dest: str
    epoch: int
    committed: int
    round: int
    after: int
    transactions: tuple[Transaction, ...]


@dataclass(frozen=True, slots=True)
class Commit:
    """The history is committed up to `committed`."""

    source: str
    dest: str
    epoch: int
    committed: int


@dataclass(frozen=True, slots=True)
class Ping:
    """A heartbeat from the leader of `epoch`, which the follower must answer."""

    source: str
    dest: str
    epoch: int
    committed: int
    round: int


@dataclass(frozen=True, slots=True)
class Ack:
    """Confirms that the sender has entered the epoch and logged up to `last`. `round` is the last one it has seen."""

    source: str
    dest: str
    epoch: int
    last: int
    round: int


@dataclass(frozen=True, slots=True)
class Refuse:
    """Rejects a message of an earlier epoch, because the sender has acknowledged `accepted_epoch`."""

    source: str
    dest: str
    accepted_epoch: int


Message: TypeAlias = (
    Candidacy | FollowerInfo | NewEpoch | AckEpoch | Snap | Diff | Received | Propose | Commit | Ping | Ack | Refuse
)
MESSAGE_TYPES = (
    Candidacy,
    FollowerInfo,
    NewEpoch,
    AckEpoch,
    Snap,
    Diff,
    Received,
    Propose,
    Commit,
    Ping,
    Ack,
    Refuse,
)


def is_well_formed(message: object) -> TypeGuard[Message]:
    """Return True if a correct server could have sent `message`."""
    match message:
        case Candidacy(recency=recency):
            fits = _is_recency(recency)
        case FollowerInfo(accepted_epoch=epoch):
            fits = _are_numbers(epoch)
        case Refuse(accepted_epoch=epoch) | NewEpoch(epoch=epoch):
            fits = _are_numbers(epoch) and epoch > 0
        case AckEpoch(epoch=epoch, recency=recency, ends=ends):
            fits = _are_numbers(epoch) and _is_recency(recency) and _are_ends(ends)
        case Snap(epoch=epoch, place=place, place_epoch=place_epoch, size=size, offset=offset, data=data):
            fits = (
                _are_numbers(epoch, place, place_epoch, size, offset)
                and 0 < place_epoch <= epoch
                and place > 0
                and isinstance(data, bytes)
                and offset + len(data) <= size
            )
        case Diff(epoch=epoch, keep=keep, after=after, until=until, transactions=transactions):
            fits = (
                _are_numbers(epoch, keep, after, until)
                and isinstance(message.has_snapshot, bool)
                and _are_transactions(transactions, epoch)
                and keep <= after
                and after + len(transactions) <= until
            )
        case Received(epoch=epoch, offset=offset, last=last):
            fits = _are_numbers(epoch, offset, last) and isinstance(message.has_snapshot, bool)
        case Propose(epoch=epoch, committed=committed, round=number, after=after, transactions=transactions):
            fits = _are_numbers(epoch, committed, number, after) and _are_transactions(transactions, epoch)
        case Commit(epoch=epoch, committed=committed):
            fits = _are_numbers(epoch, committed)
        case Ping(epoch=epoch, committed=committed, round=number):
            fits = _are_numbers(epoch, committed, number)
        case Ack(epoch=epoch, last=last, round=number):
            fits = _are_numbers(epoch, last, number)
        case _:
            return False
    return fits and isinstance(message.source, str) and isinstance(message.dest, str)


def _are_numbers(*numbers: object) -> bool:
    return all(type(number) is int and 0 <= number <= MAX_NUMBER for number in numbers)


def _is_recency(recency: object) -> bool:
    return isinstance(recency, Recency) and _are_numbers(recency.current_epoch, recency.last_epoch, recency.last)


def _are_ends(ends: object) -> bool:
    return isinstance(ends, tuple) and all(
        isinstance(end, tuple) and len(end) == 2 and _are_numbers(*end) for end in ends
    )


def _are_transactions(transactions: object, epoch: int) -> bool:
    """Return True if `transactions` could be consecutive in a history of `epoch`."""
    if not isinstance(transactions, tuple):
        return False
    last = 1
    for transaction in transactions:
        if not (
            isinstance(transaction, Transaction)
            and type(transaction.epoch) is int
            and last <= transaction.epoch <= epoch
            and isinstance(transaction.command, bytes)
        ):
            return False
        last = transaction.epoch
    return True
