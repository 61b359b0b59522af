"""Logical time: actions happen in the order of their time, and at the same time in the order they were scheduled."""

from __future__ import annotations

import heapq
from collections.abc import Callable


class Clock:
    """A queue of actions to come. `now_ms` is an integer number of simulated milliseconds; nothing ever sleeps."""

    def __init__(self) -> None:
        self.now_ms = 0
        self.actions = 0
        """The number of actions that have run."""
        self._alarm: tuple[int, Callable[[], object]] | None = None
        self._scheduled = 0
        # A heap of (time, serial number, action). The serial number breaks ties.
        self._queue: list[tuple[int, int, Callable[[], object]]] = []

    def after(self, delay_ms: int, action: Callable[[], object]) -> None:
        """Call `action` after `delay_ms`."""
        assert delay_ms >= 0
        self._scheduled += 1
        heapq.heappush(self._queue, (self.now_ms + delay_ms, self._scheduled, action))

    def after_actions(self, count: int, alarm: Callable[[], object]) -> None:
        """Call `alarm` once `count` actions have run."""
        self._alarm = count, alarm

    def run_until(self, end_ms: int, stop: Callable[[], bool] = lambda: False) -> None:
        """Run the actions that are due up to and including `end_ms`, or until `stop` returns True after one."""
        while self._queue and self._queue[0][0] <= end_ms:
            self.now_ms, _, action = heapq.heappop(self._queue)
            action()
            self.actions += 1
            if self._alarm is not None and self.actions == self._alarm[0]:
                self._alarm[1]()
            if stop():
                return
        self.now_ms = end_ms
