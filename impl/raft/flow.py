"""What a leader has on the way to one follower, and how much more it may send."""

from __future__ import annotations

from collections import deque

from ..transfers import RetryTimer
from .config import Config
from .effects import MachineSnapshot
from .messages import AppendResponse


class Flow:
    """The requests to one follower that wait for an answer.

    A leader that does not know where the follower's log agrees with its own probes: one request at a time. From the
    first success on it sends ahead, up to the limits of the configuration, unless that allows one request only.
    """

    __slots__ = (
        "_bytes",
        "_config",
        "_omits_joined_at",
        "_requests",
        "answered_at",
        "awaits_part_answer",
        "commit_index_sent",
        "is_probing",
        "joined_at",
        "part_timer",
        "snapshot",
        "snapshot_offset",
    )

    def __init__(self, config: Config, joined_at: int = 0) -> None:
        self._config = config
        self.joined_at = joined_at
        """The index of the entry with which this leader added the follower, or 0 if it was a member before."""
        self._omits_joined_at = False
        # The last index that each request covers, and its size.
        self._requests: deque[tuple[int, int]] = deque()
        self._bytes = 0
        self.is_probing = True
        self.commit_index_sent = 0
        # The snapshot being sent, how much of it the follower has, whether the next part is in flight, and the tick
        # at which the follower last answered a part.
        self.snapshot: MachineSnapshot | None = None
        self.snapshot_offset = 0
        self.awaits_part_answer = False
        self.answered_at = 0
        self.part_timer = RetryTimer()

    @property
    def has_room(self) -> bool:
        """Whether another request may leave before one is answered."""
        if self.snapshot is not None:
            return not self.awaits_part_answer
        if self.is_probing:
            return not self._requests
        return (
            len(self._requests) < self._config.max_inflight_messages and self._bytes < self._config.max_inflight_bytes
        )

    def admits(self, response: AppendResponse) -> bool:
        """Return False for a response that may come from an earlier member with the follower's name.

        That member's log may have been wiped since, so its acknowledgements must not count. Followers copy `joined_at`
        from the request. Those of an earlier release do not; they are trusted once they have answered for an index
        that the earlier member cannot have seen.
        """
        if response.joined_at == 0 and response.index >= self.joined_at:
            self._omits_joined_at = True
        return response.joined_at == self.joined_at or (response.joined_at == 0 and self._omits_joined_at)

    def sent(self, last_index: int, size: int) -> None:
        """A request that covers the log up to `last_index` has left. While probing it takes the place of the last."""
        if self.is_probing:
            self._forget()
        self._requests.append((last_index, size))
        self._bytes += size

    def acknowledged(self, index: int) -> None:
        """The follower has everything up to `index`. A late or repeated answer makes no room."""
        while self._requests and self._requests[0][0] <= index:
            self._bytes -= self._requests.popleft()[1]
        if self.snapshot is not None and index >= self.snapshot.index:
            self.snapshot = None
        if self.is_probing and not self._requests and self._config.max_inflight_messages > 1:
            self.is_probing = False

    def probe(self) -> None:
        """The follower's log is not what was thought: begin again with one request."""
        self._forget()
        self.is_probing = True

    def begin_snapshot(self, snapshot: MachineSnapshot, now: int) -> None:
        """The follower needs entries that are gone, so it gets `snapshot`, from its beginning."""
        self.probe()
        self.snapshot = snapshot
        self.snapshot_offset = 0
        self.awaits_part_answer = False
        self.part_timer = RetryTimer()
        self.answered_at = now

    def received_part(self, last_index: int, offset: int, now: int) -> None:
        """Record that the follower has `offset` bytes of the snapshot that ends at `last_index`.

        A repeated answer sends nothing. If it did, each retransmitted part would double all later parts.
        """
        if self.snapshot is None or last_index != self.snapshot.index or offset >= len(self.snapshot.data):
            return
        self.answered_at = now
        if offset != self.snapshot_offset:
            self.snapshot_offset = offset
            self.awaits_part_answer = False
            self.part_timer.answered(now)

    def _forget(self) -> None:
        self._requests.clear()
        self._bytes = 0
