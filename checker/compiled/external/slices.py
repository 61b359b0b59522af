"""Drives the child process that expands slices of a level (`runtime/search/slices.hpp`), and bounds its memory."""

from __future__ import annotations

import json
from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from ..driver.process import Answering, SearchProcess, start_child
from .store import Block

PREDICATE_KINDS = ("invariant", "initial", "action")
"""The violations after which a search can continue, in the order of the runtime's `PredicateKind`."""
FIRST_SLICE = 1 << 12
MAX_SLICE = 1 << 30
MAX_GROWTH = 8
USEFUL_SLICE, STORED_RATIO = 1 << 16, 16
"""A slice is limited to the larger of this size and this fraction of the stored states.

That spreads the fixed costs of a round, and keeps a rank's memory proportional to its share of the states.
"""
FILL = 0.65
"""The share of its free memory that a child is planned to use. The rest allows for tables that double."""
Reply = dict[str, Any]


class SliceProcess(SearchProcess):
    """A child process. For each slice, call `expand`, `check`, `counts` and `new_states`, in this order."""

    def __init__(self, executable: Path, arguments: Mapping[str, object], answering: Answering | None) -> None:
        self.answering = answering
        self._process = start_child(executable, {"mode": "slices", **arguments}, has_input=True)
        self.expanded = self.initial_bytes = self.memory_bytes = 0

    def prepare(self, skipped: Iterable[tuple[str, int]]) -> None:
        """Wait until the constants are built, and name the predicates that are not to be checked."""
        self.initial_bytes = self.reply()["memory"]
        for kind, index in skipped:
            self._request("skip", PREDICATE_KINDS.index(kind), index)

    def _request(self, what: str, number: int = 0, count: int = 0, data: bytes = b"") -> None:
        self._send(f"{what} {number} {count}\n".encode() + data)

    def reply(self) -> Reply:
        found = json.loads(self.frame())
        self.memory_bytes = found["memory"]
        return found

    def initial_states(self) -> Iterator[bytes]:
        """Yield all that Init generates, as blocks. Then `reply` gives the number of states, and any error."""
        self._request("initial")
        return self.frames()

    def expand(self, level: int, blocks: list[Block]) -> bytes:
        """Expand the states of `blocks`, which is emptied. Return the sorted keys of the successors that may be new."""
        self._request("remember")
        self._request("expand", level, len(blocks))
        self.expanded += sum(block.stop - block.start for block in blocks)
        for first in range(0, len(blocks), 16):
            self._send(b"".join(block.data for block in blocks[first : first + 16]))
        blocks.clear()
        return b"".join(self.frames())

    def check(self, are_new: bytes) -> tuple[bytes, Reply]:
        """Check the successors that are flagged. Return their links, and the first violation or error of the slice."""
        self._request("check", data=are_new)
        return self.frame(), self.reply()

    def counts(self, end: int) -> Reply:
        """Return the statistics of the steps whose link is less than `end`, and release what they printed."""
        self._request("counts", end)
        return self.reply()

    def new_states(self) -> Iterator[bytes]:
        self._request("states")
        return self.frames()

    def path(self, ordinals: Sequence[int], *, with_steps: bool) -> tuple[bytes, list[Any]]:
        """Generate the behaviour that takes these choices. Return the keys of its states, and its steps if asked."""
        self._request("path", len(ordinals), int(with_steps), array("Q", ordinals).tobytes())
        return self.frame(), self.reply()["path"]

    def capacity(self, limit: int, stored: int) -> int:
        """Estimate how many states a new child should expand within `limit` bytes, if the rank has `stored` states."""
        ratio = FILL * (limit - self.initial_bytes) / max(1, self.memory_bytes - self.initial_bytes)
        useful = max(USEFUL_SLICE, stored // STORED_RATIO)
        return max(1, min(MAX_SLICE, useful, int(self.expanded * min(ratio, MAX_GROWTH))))
