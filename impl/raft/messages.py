"""Log entries and the messages of Raft, with the test of whether a message is well formed.

A message is well formed if some server following the protocol could have sent it in some run: that is more than having
fields of the right types. Log terms never decrease along a log and never exceed the sender's term; index 0 stands for
the empty prefix, whose term is 0. The core refuses whatever is not well formed, so that nothing behind that door has to
expect it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

from .membership import Membership

# Terms and indexes are stored in 64 signed bits by every wire and disk format worth supporting.
MAX_NUMBER = 2**63 - 1

MAX_TERM_JUMP = 2**40
"""How far the term of a message may be ahead of a server's: more elections than any cluster holds. A damaged message
must not move a cluster to terms after which there are none left."""

# What an entry takes in a message beside its command, generously.
_ENTRY_OVERHEAD = 32

# What a client asks to be replicated; the core never looks inside. None is the leader's own no-op.
Command: TypeAlias = bytes | None
NOOP: Command = None


@dataclass(frozen=True, slots=True)
class Entry:
    """One log entry: the term in which a leader created it, and the command, or the membership from here on."""

    term: int
    value: Command | Membership

    @property
    def size(self) -> int:
        """About how many bytes the entry takes in a message."""
        return _ENTRY_OVERHEAD + (len(self.value) if isinstance(self.value, bytes) else 0)


@dataclass(frozen=True, slots=True)
class VoteRequest:
    """RequestVote RPC, arguments (figure 2); `source` is candidateId.

    `is_transfer` says that the leader itself asked for this election, so that it need not be protected from it.
    """

    source: str
    dest: str
    term: int
    last_log_index: int
    last_log_term: int
    is_transfer: bool = False


@dataclass(frozen=True, slots=True)
class VoteResponse:
    """RequestVote RPC, results (figure 2)."""

    source: str
    dest: str
    term: int
    vote_granted: bool


@dataclass(frozen=True, slots=True)
class AppendRequest:
    """AppendEntries RPC, arguments (figure 2); `source` is leaderId; without entries it is a heartbeat.

    `joined_at` is the index of the entry with which this leader added the receiver to the cluster, or 0. The response
    repeats it, so that the leader can tell this member from an earlier one with the same name.
    """

    source: str
    dest: str
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    commit_index: int
    joined_at: int = 0

    @property
    def last_new_index(self) -> int:
        """Where the last of the entries belongs in the log; prevLogIndex if there are none."""
        return self.prev_log_index + len(self.entries)


@dataclass(frozen=True, slots=True)
class AppendResponse:
    """AppendEntries RPC, results (figure 2), which name the request they answer, since messages are not paired.

    On success `index` is the last index that the request covered (prevLogIndex plus the number of its entries), never
    the end of the follower's log; on failure it is the prevLogIndex that did not match. Then the follower may say where
    to go on ("the follower can include the term of the conflicting entry and the first index it stores for that term",
    section 5.3): at `conflict_index`, unless the leader has entries of `conflict_term` itself. 0 says nothing.
    `joined_at` is copied from the request.
    """

    source: str
    dest: str
    term: int
    success: bool
    index: int
    conflict_index: int = 0
    conflict_term: int = 0
    joined_at: int = 0


@dataclass(frozen=True, slots=True)
class PreVoteRequest:
    """Asks who would vote for `source` in `term`, which it has not begun (Ongaro's thesis, section 9.6)."""

    source: str
    dest: str
    term: int
    last_log_index: int
    last_log_term: int


@dataclass(frozen=True, slots=True)
class PreVoteResponse:
    """Whether the sender would vote in `term`; if not, `term` is the sender's own."""

    source: str
    dest: str
    term: int
    vote_granted: bool


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """The leader asks its successor to start an election at once (thesis, section 3.10)."""

    source: str
    dest: str
    term: int


@dataclass(frozen=True, slots=True)
class HeartbeatRequest:
    """Asks whether the receiver still follows `source`. The leader numbers the rounds of its term."""

    source: str
    dest: str
    term: int
    round: int


@dataclass(frozen=True, slots=True)
class HeartbeatResponse:
    """Says that the sender followed the leader of `term` when it received that round's request."""

    source: str
    dest: str
    term: int
    round: int


@dataclass(frozen=True, slots=True)
class SnapshotRequest:
    """InstallSnapshot RPC, arguments (thesis, figure 5.3): `data` is what the snapshot has from `offset` on, of `total`
    bytes; it covers the log up to `last_index`. For `joined_at` see `AppendRequest`."""

    source: str
    dest: str
    term: int
    last_index: int
    last_term: int
    membership: Membership
    offset: int
    data: bytes
    total: int
    joined_at: int = 0


@dataclass(frozen=True, slots=True)
class SnapshotResponse:
    """InstallSnapshot RPC, results: the sender has the first `offset` bytes of the snapshot at `last_index`.

    When it has all it acknowledges `last_index` with an AppendResponse.
    """

    source: str
    dest: str
    term: int
    last_index: int
    offset: int


Message: TypeAlias = (
    VoteRequest
    | VoteResponse
    | AppendRequest
    | AppendResponse
    | PreVoteRequest
    | PreVoteResponse
    | TimeoutNow
    | HeartbeatRequest
    | HeartbeatResponse
    | SnapshotRequest
    | SnapshotResponse
)

MESSAGE_TYPES: tuple[type[Message], ...] = (
    VoteRequest,
    VoteResponse,
    AppendRequest,
    AppendResponse,
    PreVoteRequest,
    PreVoteResponse,
    TimeoutNow,
    HeartbeatRequest,
    HeartbeatResponse,
    SnapshotRequest,
    SnapshotResponse,
)
"""In an order that wire formats can rely on: new types are added at the end."""


def is_well_formed(message: object) -> bool:
    """Whether `message` is a message with fields that a server of the protocol could have sent."""
    check = _FIELD_CHECKS.get(type(message))
    return check is not None and check(message)


def is_command(value: object) -> bool:
    """Whether `value` may be proposed by a client; the no-op is the leader's alone."""
    return isinstance(value, bytes)


def _is_number(value: object, least: int) -> bool:
    return type(value) is int and least <= value <= MAX_NUMBER


def _has_header(message: Message) -> bool:
    return isinstance(message.source, str) and isinstance(message.dest, str) and _is_number(message.term, 1)


def _is_position(index: object, term: object) -> bool:
    return _is_number(index, 0) and _is_number(term, 0) and (index == 0) == (term == 0)


def _is_entry(entry: object) -> bool:
    return (
        type(entry) is Entry
        and type(entry.term) is int
        and 1 <= entry.term <= MAX_NUMBER
        and (isinstance(entry.value, bytes) or entry.value is NOOP or _is_membership(entry.value))
    )


def _is_membership(value: object) -> bool:
    return type(value) is Membership and bool(value.voters)


def _is_vote_request(message: VoteRequest) -> bool:
    return _is_candidacy(message) and isinstance(message.is_transfer, bool)


def _is_candidacy(message: VoteRequest | PreVoteRequest) -> bool:
    # The candidate has just incremented its term, or is about to, so that no entry of it can exist yet.
    return (
        _has_header(message)
        and _is_position(message.last_log_index, message.last_log_term)
        and message.last_log_term < message.term
    )


def _is_vote_response(message: VoteResponse | PreVoteResponse) -> bool:
    return _has_header(message) and isinstance(message.vote_granted, bool)


def _is_append_request(message: AppendRequest) -> bool:
    if not (
        _has_header(message)
        and _is_position(message.prev_log_index, message.prev_log_term)
        and isinstance(message.entries, tuple)
        and _is_number(message.commit_index, 0)
        and _is_number(message.joined_at, 0)
    ):
        return False
    latest = message.prev_log_term
    for entry in message.entries:
        if not _is_entry(entry) or entry.term < latest:
            return False
        latest = entry.term
    return latest <= message.term and message.last_new_index <= MAX_NUMBER


def _is_append_response(message: AppendResponse) -> bool:
    return (
        _has_header(message)
        and isinstance(message.success, bool)
        and _is_number(message.index, 0)
        and _is_number(message.conflict_index, 0)
        and _is_number(message.conflict_term, 0)
        and _is_number(message.joined_at, 0)
        and message.conflict_index <= message.index
        and not (message.success and message.conflict_index)
    )


def _is_heartbeat(message: HeartbeatRequest | HeartbeatResponse) -> bool:
    return _has_header(message) and _is_number(message.round, 1)


def _is_snapshot_request(message: SnapshotRequest) -> bool:
    return (
        _has_header(message)
        and _is_number(message.last_index, 1)
        and _is_number(message.last_term, 1)
        and message.last_term <= message.term
        and _is_membership(message.membership)
        and isinstance(message.data, bytes)
        and _is_number(message.offset, 0)
        and _is_number(message.total, 0)
        and _is_number(message.joined_at, 0)
        and message.offset + len(message.data) <= message.total
    )


def _is_snapshot_response(message: SnapshotResponse) -> bool:
    return _has_header(message) and _is_number(message.last_index, 1) and _is_number(message.offset, 0)


_FIELD_CHECKS: dict[type, Callable[..., bool]] = {
    VoteRequest: _is_vote_request,
    VoteResponse: _is_vote_response,
    AppendRequest: _is_append_request,
    AppendResponse: _is_append_response,
    PreVoteRequest: _is_candidacy,
    PreVoteResponse: _is_vote_response,
    TimeoutNow: _has_header,
    HeartbeatRequest: _is_heartbeat,
    HeartbeatResponse: _is_heartbeat,
    SnapshotRequest: _is_snapshot_request,
    SnapshotResponse: _is_snapshot_response,
}
