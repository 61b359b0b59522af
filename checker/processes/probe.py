"""Makes single calls that no history records, in order to compare two clusters."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Sequence

from .clients import MISTAKES, READ, WRITE, ClientFunction
from .nodes import Node

UNANSWERED = object()
"""The result of a call that has succeeded at no node."""


class Probe:
    """Calls one node at a time. It stays with a node that succeeds, since that may be the leader."""

    def __init__(self, call: ClientFunction, nodes: Sequence[Node], interval: float) -> None:
        self.call_count = 0
        self.cancelled = threading.Event()
        self._call = call
        self._nodes = deque(nodes)
        self._interval = interval

    def read(self, key: int, seconds: float) -> object:
        """Return the key's value, None if the key is absent, or UNANSWERED."""
        return self._attempt(READ, key, None, seconds)

    def write(self, key: int, value: str, seconds: float) -> bool:
        return self._attempt(WRITE, key, value, seconds) is not UNANSWERED

    def _attempt(self, function: str, key: int, value: str | None, seconds: float) -> object:
        """Try each node at least once, and go on for this time."""
        deadline = time.monotonic() + seconds
        while True:
            for _ in range(len(self._nodes)):
                if self.cancelled.is_set():
                    return UNANSWERED
                try:
                    return self._call(self._nodes[0], function, f"k{key}", value)
                except MISTAKES:
                    raise
                except Exception:  # The user's function reports each failed call in this way.
                    self._nodes.rotate()
                finally:
                    self.call_count += 1
            if time.monotonic() >= deadline or self.cancelled.wait(self._interval):
                return UNANSWERED
