"""What a client asks of a member, and what it is told: a number that pairs them, one byte, and the rest."""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import NamedTuple, TypeAlias, TypeVar


class ChangeRequest(NamedTuple):
    """The member `name` is to be at `address`, voting or not; without an address it is to leave."""

    name: str
    address: str
    is_voter: bool = True


_HEAD = struct.Struct(">QB")
_HEAD_BYTES = _HEAD.size


class Kind(IntEnum):
    """What is asked; what the body is."""

    SUBMIT = 0
    """A command, in the envelope of its session."""
    READ = 1
    """A query for the state machine."""
    STATUS = 2
    """Nothing; any member answers, with JSON."""
    TRANSFER = 3
    """The name of the member that is to lead."""
    CHANGE = 4
    """A `ChangeRequest`."""
    LEADER_STATUS = 5
    """Nothing; the leader answers, with JSON."""
    MESSAGE = 6
    """A message of a protocol in which clients take part; what answers it comes with number 0."""


class Status(IntEnum):
    """How it went; what the body is."""

    DONE = 0
    """The result."""
    FAILED = 1
    """The kind of the exception that the state machine raised."""
    NOT_LEADER = 2
    """The leader's name and address, with a space between; empty if it is not known. Nothing was taken."""
    LOST = 3
    """The command was taken, and is certainly not applied: send it again."""
    UNDECIDED = 4
    """The command was taken, and this member will not learn what became of it: send it again in its session."""
    BUSY = 5
    """Too much waits here already. Nothing was taken."""
    EXPIRED = 6
    """The session is over."""
    REFUSED = 7
    """Why this can never be done, in words."""


Answer: TypeAlias = Callable[[Status, bytes], None]
Code = TypeVar("Code", Kind, Status)

KINDS = {kind.value: kind for kind in Kind}
STATUSES = {status.value: status for status in Status}


pack_head: Callable[[int, Kind | Status], bytes] = _HEAD.pack
"""The head of a request or an answer, from its number and its code."""


def unpack(frame: bytes, codes: Mapping[int, Code]) -> tuple[int, Code, bytes]:
    """Number, code (one of `codes`, which are KINDS or STATUSES) and body. Raises ValueError."""
    if len(frame) < _HEAD_BYTES:
        raise ValueError("a frame without a head")
    number, code = _HEAD.unpack_from(frame)
    if code not in codes:
        raise ValueError(f"a frame with the unknown code {code}")
    return number, codes[code], frame[_HEAD_BYTES:]
