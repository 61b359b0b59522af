"""Flow control for the requests from a leader to one follower: pipelining, and the resending of snapshot parts.

A `Flow` only keeps the accounts. `RaftCore._send_append` and `RaftCore._send_snapshot_part` consult it and send. It is
in one of three modes:

- Probing: one request at a time, which each heartbeat repeats. A flow begins here, and returns after a rejection.
- Pipelining: several requests at a time. A loss shows when the follower rejects a later request or heartbeat.
- Sending a snapshot: one part at a time. Each answer says how many bytes the follower has, and so selects the next.

An unanswered part is sent again at the first heartbeat after `part_timer` is due. The wait is at least `PART_PATIENCE`
heartbeats, and grows for large parts; see `comitia.impl.common.transfers.RetryTimer`.
"""

from __future__ import annotations

from collections import deque

from ..common.transfers import BYTES_PER_BACKOFF, CatchUp, RetryTimer
from .config import Config
from .effects import MachineSnapshot
from .log import Log
from .messages import AppendResponse, Entry

PART_PATIENCE = 4
"""The minimum number of heartbeats after which an unanswered snapshot part is sent again."""
MAX_SILENT_BEATS = 2
"""A follower that leaves this many heartbeats in a row unanswered is not known to be running."""
MAX_REORDERED = 3
"""While much is in flight, this many rejections in a row are put down to requests that overtook earlier ones."""
STALLED_REJECTIONS = 8
"""After this many rejections without progress, the follower may have lost entries that it has acknowledged."""


class Flow:
    """The unanswered requests to one follower.

    Until the leader knows where the follower's log matches its own, it probes with one request at a time. After the
    first success it pipelines requests, up to the configured limits.
    """

    __slots__ = (
        "_bytes",
        "_config",
        "_omits_joined_at",
        "_rejections",
        "_requests",
        "awaits_part_answer",
        "catch_up",
        "commit_index_sent",
        "is_probing",
        "joined_at",
        "nonce",
        "part_timer",
        "silent_beats",
        "snapshot",
        "snapshot_offset",
    )

    def __init__(self, config: Config, joined_at: int = 0) -> None:
        self._config = config
        self.joined_at = joined_at
        """The index of the entry with which this leader added or admitted the follower, or else 0."""
        self.nonce: int | None = None
        """The follower's nonce, if that entry admits it."""
        self._omits_joined_at = False
        # The last index that each request covers, and its size.
        self._requests: deque[tuple[int, int]] = deque()
        self._bytes = 0
        self._rejections = 0
        self.is_probing = True
        self.commit_index_sent = 0
        # The heartbeats since the follower's last message. The core resets this.
        self.silent_beats = 0
        # The snapshot being sent, how much of it the follower has, and whether the next part is in flight.
        self.snapshot: MachineSnapshot | None = None
        self.snapshot_offset = 0
        self.awaits_part_answer = False
        self.catch_up = CatchUp()
        self.part_timer = RetryTimer()

    @property
    def has_room(self) -> bool:
        """True if another request may be sent before one is answered."""
        if self.snapshot is not None:
            return not self.awaits_part_answer
        if self.is_probing:
            return not self._requests
        limits = self._config
        return len(self._requests) < limits.max_inflight_messages and self._bytes < limits.max_inflight_bytes

    @property
    def takes_entries(self) -> bool:
        """True if a heartbeat may carry entries. Copies of a large probe would pile up on a slow link."""
        return self.has_room or (self.is_probing and self._bytes < BYTES_PER_BACKOFF)

    @property
    def is_answering(self) -> bool:
        """True if the follower has answered one of the last heartbeats."""
        return self.silent_beats < MAX_SILENT_BEATS

    @property
    def is_stalled(self) -> bool:
        """True if the follower keeps rejecting requests."""
        return self._rejections >= STALLED_REJECTIONS

    def beat(self) -> None:
        """Record a heartbeat."""
        self.silent_beats = min(self.silent_beats + 1, MAX_SILENT_BEATS)

    def overlooks_rejection(self) -> bool:
        """Count a rejection. Return True if it is too early to send all that is in flight again."""
        self._rejections += 1
        return not self.is_probing and self._bytes >= BYTES_PER_BACKOFF and self._rejections <= MAX_REORDERED

    def admits(self, response: AppendResponse) -> bool:
        """Return False for a response that may come from an earlier member with the follower's name.

        That member's log may have been wiped since, so its acknowledgements must not count. Followers copy `joined_at`
        from the request. Some leave it 0; they are trusted once they have answered for an index
        that the earlier member cannot have seen.
        """
        if response.joined_at == 0 and response.index >= self.joined_at:
            self._omits_joined_at = True
        return response.joined_at == self.joined_at or (response.joined_at == 0 and self._omits_joined_at)

    def sent(self, last_index: int, size: int) -> None:
        """Record a request that covers the log up to `last_index`. A probe replaces the previous probe."""
        if self.is_probing:
            # A large probe is repeated without its entries. Keep its size, or `takes_entries` would allow another copy.
            size = max(size, self._bytes)
            self._forget()
        self._requests.append((last_index, size))
        self._bytes += size

    def acknowledged(self, index: int) -> None:
        """Record that the follower has all entries up to `index`. A late or repeated answer frees no room."""
        while self._requests and self._requests[0][0] <= index:
            _, size = self._requests.popleft()
            self._bytes -= size
            self._rejections = 0
        if self.snapshot is not None and index >= self.snapshot.index:
            self.snapshot = None
        if self.is_probing and not self._requests and self._config.max_inflight_messages > 1:
            self.is_probing = False

    def probe(self) -> None:
        """Go back to one request at a time, because the follower's log did not match."""
        self._forget()
        self.is_probing = True

    def begin_snapshot(self, snapshot: MachineSnapshot, now: int) -> None:
        """Start sending `snapshot`, because the follower needs entries that have been compacted away."""
        self.probe()
        self.snapshot = snapshot
        self.snapshot_offset = 0
        self.awaits_part_answer = False
        self.part_timer = RetryTimer()
        self.catch_up.begin(now)

    def received_part(self, last_index: int, offset: int, now: int) -> None:
        """Record that the follower has `offset` bytes of the snapshot that ends at `last_index`.

        A repeated answer sends nothing. If it did, each retransmitted part would double all later parts.
        """
        if self.snapshot is None or last_index != self.snapshot.index or offset >= len(self.snapshot.data):
            return
        self.catch_up.reached(last_index, offset, now)
        if offset != self.snapshot_offset:
            self.snapshot_offset = offset
            self.awaits_part_answer = False
            self.part_timer.answered(now)

    def _forget(self) -> None:
        self._requests.clear()
        self._bytes = 0


def entries_of(log: Log, first: int, config: Config) -> tuple[tuple[Entry, ...], int]:
    """Return the entries from `first` on that fit into one message, at least one if any exists, and their size."""
    entries = log.slice(first, first + config.max_entries_per_message - 1)
    size = 0
    for count, entry in enumerate(entries):
        size += entry.size
        if size > config.max_bytes_per_message and count > 0:
            return entries[:count], size - entry.size
    return entries, size
