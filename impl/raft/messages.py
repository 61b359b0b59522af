"""The log entries and messages of Raft, and their validation.

A message is well formed if a correct server could have sent it in some run, which takes more than fields of the right
types. Terms never decrease along a log and never exceed the sender's term. Index 0 is the empty prefix, whose term is
0. The core refuses all other messages, so its handlers can rely on these rules.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TypeAlias

from .membership import Membership

# Terms and indexes are stored in 64 signed bits by every wire and disk format worth supporting.
MAX_NUMBER = 2**63 - 1

MAX_TERM_JUMP = 2**40
"""The furthest that a message's term may be ahead of the receiver's. No cluster holds this many elections.

The limit keeps a corrupted message from using up all terms.
"""

# An upper estimate of the size of an entry in a message, not counting its command.
_ENTRY_OVERHEAD = 32

# A client's command, which is opaque to the core. None is the leader's no-op.
Command: TypeAlias = bytes | None
NOOP: Command = None

Incarnations: TypeAlias = tuple[int, int] | None
"""The incarnations of a message's source and destination; see "Joining" in `core`.

It is None if the sender knows servers only by name, as it does with fixed members or without a nonce.
Equality ignores it, and compares what two messages say.
"""


@dataclass(frozen=True, slots=True)
class Entry:
    """One log entry: the term in which a leader created it, and a command or a new membership."""

    term: int
    value: Command | Membership

    @property
    def size(self) -> int:
        """The approximate size of the entry in a message, in bytes."""
        return _ENTRY_OVERHEAD + (len(self.value) if isinstance(self.value, bytes) else 0)


@dataclass(frozen=True, slots=True)
class VoteRequest:
    """RequestVote RPC, arguments (figure 2); `source` is candidateId.

    `is_transfer` is True if the leader asked for this election, so voters do not ignore it to protect the leader.
    """

    source: str
    dest: str
    term: int
    last_log_index: int
    last_log_term: int
    is_transfer: bool = False
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class VoteResponse:
    """RequestVote RPC, results (figure 2)."""

    source: str
    dest: str
    term: int
    vote_granted: bool
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class AppendRequest:
    """AppendEntries RPC, arguments (figure 2); `source` is leaderId; without entries it is a heartbeat.

    `joined_at` is the index of the entry with which this leader added or admitted the receiver, or 0. The response
    repeats it, so that the leader can tell this member from an earlier one with the same name.

    `was_acknowledged` tells a receiver that keeps rejecting that it has acknowledged the entry at `prev_log_index` in
    this term. Only the receiver can conclude that it has lost it: to the leader, any rejection may be a late one.
    """

    source: str
    dest: str
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    commit_index: int
    joined_at: int = 0
    incarnations: Incarnations = field(default=None, compare=False, repr=False)
    was_acknowledged: bool = field(default=False, compare=False, repr=False, metadata={"takes_any_value": True})

    @property
    def last_new_index(self) -> int:
        """The log index of the last entry in the request, or prevLogIndex if it has none."""
        return self.prev_log_index + len(self.entries)


@dataclass(frozen=True, slots=True)
class AppendResponse:
    """AppendEntries RPC, results (figure 2). `index` identifies the request, because messages are not paired.

    On success `index` is the last index that the request covered (prevLogIndex plus the number of its entries), never
    the end of the follower's log. On failure it is the prevLogIndex that did not match, and the follower may add a hint
    (section 5.3): `conflict_term` is the term of its own entry there, and `conflict_index` is where that term begins in
    its log. The leader retries at `conflict_index`, unless it has entries of `conflict_term` itself. 0 means no hint.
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
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class PreVoteRequest:
    """Asks who would vote for `source` in `term`, which it has not begun (Ongaro's thesis, section 9.6)."""

    source: str
    dest: str
    term: int
    last_log_index: int
    last_log_term: int
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class PreVoteResponse:
    """Says if the sender would vote in `term`. In a denial, `term` is the sender's own term."""

    source: str
    dest: str
    term: int
    vote_granted: bool
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """The leader asks its successor to start an election at once (thesis, section 3.10)."""

    source: str
    dest: str
    term: int
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class HeartbeatRequest:
    """Asks whether the receiver still follows `source`. The leader numbers the rounds of its term."""

    source: str
    dest: str
    term: int
    round: int
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class HeartbeatResponse:
    """Says that the sender followed the leader of `term` when it received that round's request."""

    source: str
    dest: str
    term: int
    round: int
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class SnapshotRequest:
    """InstallSnapshot RPC, arguments (thesis, figure 5.3): one part of a snapshot of the log up to `last_index`.

    The snapshot has `total` bytes, and `data` begins at `offset`. For `joined_at` see `AppendRequest`.

    `acknowledged_index` is the last index that the receiver has acknowledged in this term. If its log is shorter, it
    has lost entries, which the snapshot would hide.
    """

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
    incarnations: Incarnations = field(default=None, compare=False, repr=False)
    acknowledged_index: int = field(default=0, compare=False, repr=False, metadata={"takes_any_value": True})


@dataclass(frozen=True, slots=True)
class SnapshotResponse:
    """InstallSnapshot RPC, results: the sender has the first `offset` bytes of the snapshot at `last_index`.

    The last part is answered by an AppendResponse for `last_index` instead.
    """

    source: str
    dest: str
    term: int
    last_index: int
    offset: int
    incarnations: Incarnations = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class JoinRequest:
    """Asks the leader of `term` to admit the sender, which has an empty disk; see "Joining" in `core`.

    `joined_at` is copied from the leader's request. A sender that does not know the field leaves it 0.
    """

    source: str
    dest: str
    term: int
    nonce: int
    joined_at: int | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class JoinResponse:
    """Admits the server that sent `nonce`. The entry at `index` was appended after that, and is committed."""

    source: str
    dest: str
    term: int
    nonce: int
    index: int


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
    | JoinRequest
    | JoinResponse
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
    JoinRequest,
    JoinResponse,
)
"""The message types in their order on the wire. Add new types at the end."""


def is_well_formed(message: object) -> bool:
    """Return True if a correct server could have sent `message`."""
    check = _FIELD_CHECKS.get(type(message))
    return check is not None and check(message)


def incarnations_in(message: Message) -> Incarnations:
    """Return `incarnations`, which the messages of an admission lack, and a pickled one may lack."""
    return getattr(message, "incarnations", None)


def joined_at_in(request: JoinRequest) -> int | None:
    """Return `joined_at`, which a pickled request may lack."""
    return getattr(request, "joined_at", None)


def was_acknowledged(request: AppendRequest) -> bool:
    """Return `was_acknowledged`, which a pickled request may lack. Any value but True means False."""
    return getattr(request, "was_acknowledged", False) is True


def acknowledged_index_in(request: SnapshotRequest) -> int:
    """Return `acknowledged_index`, which a pickled request may lack. Any value but an index means 0."""
    index = getattr(request, "acknowledged_index", 0)
    return index if _is_number(index, 0) else 0


def is_command(value: object) -> bool:
    """Return True if a client may propose `value`. Only a leader creates no-ops."""
    return isinstance(value, bytes)


def is_nonce(value: object) -> bool:
    """Return True if a joining server may use `value` as its nonce."""
    return _is_number(value, 0)


def _is_number(value: object, least: int) -> bool:
    return type(value) is int and least <= value <= MAX_NUMBER


def _has_header(message: Message, least_term: int = 1) -> bool:
    has_names = isinstance(message.source, str) and isinstance(message.dest, str)
    return has_names and _is_number(message.term, least_term) and _are_incarnations(incarnations_in(message))


def _are_incarnations(value: object) -> bool:
    match value:
        case (source, dest):
            return _is_number(source, 0) and _is_number(dest, 0)
    return value is None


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
    # A refused pre-vote has the voter's own term, which is 0 before the first election.
    is_refused_pre_vote = type(message) is PreVoteResponse and message.vote_granted is False
    return _has_header(message, 0 if is_refused_pre_vote else 1) and isinstance(message.vote_granted, bool)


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


def _has_nonce(message: JoinRequest | JoinResponse) -> bool:
    return _has_header(message) and is_nonce(message.nonce)


def _is_join_request(message: JoinRequest) -> bool:
    joined_at = joined_at_in(message)
    return _has_nonce(message) and (joined_at is None or _is_number(joined_at, 0))


def _is_join_response(message: JoinResponse) -> bool:
    return _has_nonce(message) and _is_number(message.index, 1)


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
    JoinRequest: _is_join_request,
    JoinResponse: _is_join_response,
}


def is_for_transfer(message: VoteRequest | PreVoteRequest) -> bool:
    """Return True if the last leader has asked this candidate to take over."""
    return isinstance(message, VoteRequest) and message.is_transfer


def is_hypothetical(message: Message) -> bool:
    """Return True if the term of `message` comes from a pre-vote, and so may never begin."""
    return isinstance(message, PreVoteRequest) or (isinstance(message, PreVoteResponse) and message.vote_granted)


def may_leave_early(message: Message, durable_index: int) -> bool:
    """Return True if a leader may send `message` before its new entries are durable (thesis, section 10.2.1).

    The message must not announce as committed an entry that the leader could still lose, which is possible when the
    leader is the only voter.
    """
    return isinstance(message, HeartbeatRequest) or (
        isinstance(message, AppendRequest) and message.commit_index <= durable_index
    )
