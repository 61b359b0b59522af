"""One rank's share of a search on disk: fingerprints, queued states, and the links from states to their parents.

States are numbered in the order in which a single worker finds them. An expanded state is deleted. Its link remains,
and says which successor of which state it was, so a counterexample can be generated again from Init.
"""

from __future__ import annotations

import struct
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from ...engine.interface import damaged_checkpoint
from .files import File, Scratch
from .seen import SortedRun, owned_part

BLOCK_HEADER = struct.Struct("II")
"""The number of states in a block and the size of its body; see `runtime/search/blocks.hpp`."""
LINKS_HEADER = struct.Struct("qqq")
"""Precedes the links of consecutive states: the first one's number, their count, and the base of their parents."""
LINK = struct.Struct("Q")
ORDINALS = 1 << 31
"""A link is `(parent - base) * ORDINALS + ordinal`, where `ordinal` is the position among the parent's successors."""
ORIGIN = -(1 << 62)
"""The states that Init generates, duplicates included, are numbered from here. They are the initial states' parents."""


class Block(NamedTuple):
    """The serialised states with the numbers from `start` to before `stop`."""

    start: int
    stop: int
    data: bytes


class Segment(NamedTuple):
    """The queued states with the numbers from `start` to before `stop`, as blocks from `offset` on."""

    file: File
    start: int
    stop: int
    offset: int = 0


class Store(NamedTuple):
    """An immutable view of the files. A step that fails leaves the previous view valid."""

    runs: tuple[SortedRun, ...] = ()
    queue: tuple[Segment, ...] = ()
    links: tuple[File, ...] = ()
    is_sealed: bool = True
    """True if further links need a new file, because a checkpoint may have a copy of the last one."""

    @property
    def files(self) -> list[File]:
        return [*(run.file for run in self.runs), *(segment.file for segment in self.queue), *self.links]

    def dequeued(self, end: int) -> tuple[list[Block], Store]:
        """Return the blocks that start before state `end`, and the store without them."""
        blocks: list[Block] = []
        rest: list[Segment] = []
        for file, start, stop, offset in self.queue:
            at, position = start, offset
            if start < end:
                with file.path.open("rb") as stream:
                    stream.seek(offset)
                    while at < min(stop, end):
                        header = stream.read(BLOCK_HEADER.size)
                        states, size = BLOCK_HEADER.unpack(header)
                        blocks.append(Block(at, at + states, header + stream.read(size)))
                        at += states
                    position = stream.tell()
            if at < stop:
                rest.append(Segment(file, at, stop, position))
        return blocks, self._replace(queue=tuple(rest))

    def enqueued(self, file: File, start: int, states: int) -> Store:
        return self._replace(queue=(*self.queue, Segment(file, start, start + states))) if states else self

    def linked(self, scratch: Scratch, start: int, base: int, links: bytes) -> Store:
        """Add the links of the states from number `start` on."""
        pieces = (LINKS_HEADER.pack(start, len(links) // LINK.size, base), links)
        if self.is_sealed:
            return self._replace(links=(*self.links, scratch.write("links", pieces)), is_sealed=False)
        return self._replace(links=(*self.links[:-1], self.links[-1].extended(pieces)))

    def description(self) -> dict[str, Any]:
        """Describe the store as JSON, for `restore`."""
        return {
            "files": {file.path.name: [file.size, file.checksum] for file in self.files},
            "runs": [[run.file.path.name, run.start, run.stop] for run in self.runs],
            "queue": [[segment.file.path.name, *segment[1:]] for segment in self.queue],
            "links": [file.path.name for file in self.links],
        }


def _files(folder: Path, stores: Sequence[Mapping[str, Any]]) -> dict[str, File]:
    return {name: File(folder / name, *facts) for store in stores for name, facts in store["files"].items()}


def verify(folder: Path, stores: Sequence[Mapping[str, Any]], rank: int, ranks: int) -> None:
    """Raise InputError if one of this rank's share of a checkpoint's files is missing or damaged."""
    for file in list(_files(folder, stores).values())[rank::ranks]:
        if not file.is_intact():
            raise damaged_checkpoint(file.path)


def restore(folder: Path, stores: Sequence[Mapping[str, Any]], rank: int, ranks: int, kind: np.dtype[Any]) -> Store:
    """Return this rank's share of the stores in a checkpoint, which any number of ranks may have written."""
    files = _files(folder, stores)
    runs, queue, links = ([one for store in stores for one in store[part]] for part in ("runs", "queue", "links"))
    owned = (
        owned_part(SortedRun(files[name], start, stop, np.empty(0, kind)), rank, ranks) for name, start, stop in runs
    )
    return Store(
        tuple(sorted(filter(None, owned), key=lambda run: -run.size)),
        tuple(Segment(files[name], *numbers) for name, *numbers in queue[rank::ranks]),
        tuple(files[name] for name in links[rank::ranks]),
    )


class LinkIndex:
    """Finds the links in some files by state number."""

    def __init__(self, files: Iterable[File]) -> None:
        self._groups = sorted(group for file in files for group in self._groups_in(file))

    @staticmethod
    def _groups_in(file: File) -> Iterator[tuple[int, int, int, File, int]]:
        offset = 0
        while offset < file.size:
            start, count, base = LINKS_HEADER.unpack(file.read(offset, LINKS_HEADER.size))
            yield start, count, base, file, offset + LINKS_HEADER.size
            offset += LINKS_HEADER.size + count * LINK.size

    def find(self, state: int) -> tuple[int, int] | None:
        """Return a state's parent and its position among that parent's successors, or None if another rank has them."""
        if after := bisect_right(self._groups, state, key=lambda group: group[0]):
            start, count, base, file, offset = self._groups[after - 1]
            if state < start + count:
                (link,) = LINK.unpack(file.read(offset + (state - start) * LINK.size, LINK.size))
                return base + link // ORDINALS, link % ORDINALS
        return None
