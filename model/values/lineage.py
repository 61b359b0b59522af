"""Remembers which version of a large function has passed a test such as `log \\in Seq(Entry)`.

The test of a later version then needs only the entries that differ.
"""

from __future__ import annotations

from typing import Any

from .base import Value
from .sets import Interval, LazySet

MAX_SETS = 8


class Lineage:
    """The identity of the versions of one function or sequence, which share their storage."""

    __slots__ = ("_passed",)

    def __init__(self) -> None:
        self._passed: dict[int, tuple[Value, Any]] = {}
        """The `id` of a set → that set, and the latest version whose entries were all found in it."""

    def passed(self, values: Value) -> Any:
        """Return a version whose entries are all in the set `values`, or None."""
        return self._passed.get(id(values), (None, None))[1]

    def note_passed(self, values: Value, version: Any) -> None:
        if isinstance(values, LazySet) and values.is_written_out and type(values) is not Interval:
            return  # A persistent set logs its reads, so none of them may be skipped.
        self._passed.pop(id(values), None)  # the least recently used set is evicted first
        if len(self._passed) >= MAX_SETS:
            del self._passed[next(iter(self._passed))]
        self._passed[id(values)] = values, version
