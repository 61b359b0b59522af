"""Retry and recovery timers for commands."""

from __future__ import annotations

from collections.abc import Iterator

from .messages import Id


class Timers:
    """At most one timer per command. The cost of a tick depends only on the timers that expire in it."""

    def __init__(self) -> None:
        self.now = 0
        self._due: dict[Id, int] = {}
        self._at: dict[int, list[Id]] = {}

    def __len__(self) -> int:
        return len(self._due)

    def __iter__(self) -> Iterator[Id]:
        return iter(self._due)

    def start(self, id: Id, ticks: int) -> None:
        """Start or restart a command's timer, to expire after `ticks` ticks."""
        due = self.now + max(1, ticks)
        self._due[id] = due
        self._at.setdefault(due, []).append(id)

    def stop(self, id: Id) -> None:
        """Cancel a command's timer, if it has one."""
        self._due.pop(id, None)

    def tick(self) -> list[Id]:
        """Advance by one tick, and return the commands whose timers expire."""
        self.now += 1
        due = [id for id in dict.fromkeys(self._at.pop(self.now, ())) if self._due.get(id) == self.now]
        for id in due:
            del self._due[id]
        return due
