"""Keeps a member's silence during `save`, `load` or a query from being taken for a crash.

These methods run on the event loop. A thread would not help, because an encoder written in C holds the interpreter's
lock, and some state machines must stay in one thread. So a member announces the pause. The others stop their timers if
it leads, or if they have no quorum without it, until it resumes or the announced time is over. A class
repeats the announcement as long as its saving advances, so its state may take any time. A query gets only
BASE_SECONDS, because nobody can write or renew a lease meanwhile.
"""

from __future__ import annotations

import struct
import time
from collections.abc import Callable, Collection

PAUSE = b"p"
"""The kind of the frame that announces a pause. It has the longest duration in seconds, or 0 to end the pause."""
BASE_SECONDS = 5
"""The time by which the others delay an election. A large state adds to it, at BYTES_PER_SECOND."""
BYTES_PER_SECOND = 2**25
MAX_SECONDS = 120
TRUST_FACTOR = 4
"""With a Byzantine protocol, a member waits for others at most this many times as long as its own pause took."""
_SECONDS = struct.Struct(">H")


class Pauses:
    """The pauses of the member `name` and its peers. `announce` sends a frame to all peers at once."""

    def __init__(self, name: str, announce: Callable[[bytes], None], *, is_byzantine: bool) -> None:
        self._name = name
        self._announce = announce
        self._is_byzantine = is_byzantine
        self._paused_until: dict[str, float] = {}
        self._began_at: float | None = None
        self._is_announced = False
        self._trusts_until = self._last_seconds = 0.0

    def begin(self, state_bytes: int) -> None:
        """Announce that this member is about to save or load a state of about this size."""
        if self._began_at is None:
            self._began_at = time.monotonic()
        expected = max(state_bytes // BYTES_PER_SECOND, int(2 * self._last_seconds))
        self._announce_seconds(min(MAX_SECONDS, BASE_SECONDS + expected))

    def begin_query(self) -> None:
        """Announce that this member is about to answer a query that may be slow."""
        if not self._is_announced:
            self._announce_seconds(BASE_SECONDS)

    def _announce_seconds(self, seconds: int) -> None:
        self._is_announced = seconds > 0
        self._announce(PAUSE + _SECONDS.pack(seconds))

    def end(self) -> None:
        """Announce the end of this member's pause, if there is one."""
        if self._began_at is not None:
            now = time.monotonic()
            self._last_seconds = now - self._began_at
            self._trusts_until = max(self._trusts_until, now + TRUST_FACTOR * self._last_seconds)
            self._began_at = None
        if self._is_announced:
            self._announce_seconds(0)

    def frame_received(self, sender: str, body: bytes) -> None:
        """Handle an announcement. Raises ValueError if it is malformed."""
        if len(body) != _SECONDS.size:
            raise ValueError("a malformed announcement of a pause")
        (seconds,) = _SECONDS.unpack(body)
        self._paused_until[sender] = time.monotonic() + min(MAX_SECONDS, seconds)

    def is_paused(self, peer: str) -> bool:
        """Return True during a pause that `peer` has announced."""
        return peer in self._paused_until and self._paused_until[peer] > time.monotonic()

    def stops_timers(self, leader: str | None, voters: Collection[str], connected: Callable[[str], bool]) -> bool:
        """Return True if this member's timers must wait for a paused peer."""
        if not self._paused_until:
            return False
        now = time.monotonic()
        paused = self._paused_until = {
            peer: until for peer, until in self._paused_until.items() if until > now and connected(peer)
        }
        if not paused:
            return False
        if self._is_byzantine:
            # These members all pause at the same position in the log, and some of their protocols rotate the leader.
            return now < self._trusts_until
        working = sum(voter == self._name or (connected(voter) and voter not in paused) for voter in voters)
        return leader in paused or 2 * working <= len(voters)
