"""The seen set on disk: a few sorted runs of fingerprints, which are searched for a sorted batch at a time.

This is delayed duplicate detection. Each round adds a run, and runs of similar size are merged, as in a log-structured
merge tree. So there are few runs, and each key is rewritten only a few times. A key is an unsigned 64-bit integer, or
16 big-endian bytes for 128 bits, which numpy sorts in the same order.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .files import File, Scratch

Keys = NDArray[Any]
Mask = NDArray[np.bool_]
KEY_TYPES: dict[str, np.dtype[Any]] = {"64": np.dtype(np.uint64), "128": np.dtype("S16")}
PAGE_KEYS = 1024
"""The index of a run holds one in so many keys."""
WINDOW_PAGES = 32
"""The most pages that a lookup reads at once. They fit in the processor's cache."""
MAX_THREADS = 4
"""The most threads for lookups. More would wait for the interpreter's lock."""
RUN_RATIO = 3
"""A run is merged with the later ones unless it is this many times as large as they are together."""


def keys_of(words: bytes, kind: np.dtype[Any]) -> Keys:
    """Convert fingerprints from the runtime's format."""
    keys = np.frombuffer(words, np.uint64)
    return keys if kind == keys.dtype else keys.astype(">u8").view(kind)


def boundaries(ranks: int, kind: np.dtype[Any]) -> Keys:
    """Return the least key that each rank owns, from the second rank on."""
    words = np.zeros((ranks - 1, kind.itemsize // 8), np.uint64)
    words[:, 0] = np.array([(rank << 64) // ranks for rank in range(1, ranks)], np.uint64)
    return keys_of(words.tobytes(), kind)


class SortedRun(NamedTuple):
    """The keys of a sorted file from position `start` to `stop`, and the first key of each of their pages."""

    file: File
    start: int
    stop: int
    pages: Keys

    @property
    def size(self) -> int:
        return self.stop - self.start

    def read(self, first: int, end: int) -> Keys:
        width = self.pages.itemsize
        data = self.file.read((self.start + first) * width, (min(end, self.size) - first) * width)
        return np.frombuffer(data, self.pages.dtype)

    def chunks(self) -> Iterator[Keys]:
        step = PAGE_KEYS * WINDOW_PAGES
        return (self.read(first, first + step) for first in range(0, self.size, step))

    def lacks(self, keys: Keys) -> Mask:
        """Flag each of the sorted `keys` that the run does not hold."""
        are_new = np.ones(len(keys), np.bool_)
        if len(keys) == 0:
            return are_new
        # Cut the keys into groups that each fall into one window of pages. Keys below the run's first are in no group.
        low, high = self.pages.searchsorted(keys[[0, -1]], "right").tolist()
        starts = keys.searchsorted(self.pages[max(0, low - 1) : high : WINDOW_PAGES]).tolist()
        cuts = np.array(list(dict.fromkeys([*starts, len(keys)])))
        # For each group, read only the pages from that of its first key to that of its last. They count from 1 here.
        firsts = self.pages.searchsorted(keys[cuts[:-1]], "right").tolist()
        lasts = self.pages.searchsorted(keys[cuts[1:] - 1], "right").tolist()
        for (start, stop), first, last in zip(pairwise(cuts.tolist()), firsts, lasts, strict=True):
            wanted, stored = keys[start:stop], self.read((first - 1) * PAGE_KEYS, last * PAGE_KEYS)
            are_new[start:stop] = stored.take(stored.searchsorted(wanted), mode="clip") != wanted
        return are_new


def write_run(scratch: Scratch, chunks: Iterable[Keys]) -> SortedRun:
    """Write ascending keys, at least one, to a new file."""
    pages: list[Keys] = []
    size = 0

    def pieces() -> Iterator[memoryview]:
        nonlocal size
        for chunk in chunks:
            next_page = -size % PAGE_KEYS  # where the first page starts within this chunk
            pages.append(chunk[next_page::PAGE_KEYS].copy())  # a view would keep the whole chunk in memory
            size += len(chunk)
            yield chunk.view(np.uint8).data

    file = scratch.write("seen", pieces())
    return SortedRun(file, 0, size, np.concatenate(pages))


def owned_part(stored: SortedRun, rank: int, ranks: int) -> SortedRun | None:
    """Index the part of a checkpoint's run that belongs to `rank`. Return None if it is empty."""

    def position(key: Any) -> int:
        return stored.start + bisect_left(range(stored.size), key, key=lambda at: stored.read(at, at + 1)[0])

    least = boundaries(ranks, stored.pages.dtype)
    start = stored.start if rank == 0 else position(least[rank - 1])
    part = stored._replace(start=start, stop=stored.stop if rank == ranks - 1 else position(least[rank]))
    pages = [chunk[::PAGE_KEYS].copy() for chunk in part.chunks()]
    return part._replace(pages=np.concatenate(pages)) if pages else None


def merged(streams: Sequence[Iterator[Keys]]) -> Iterator[Keys]:
    """Merge ascending streams of chunks. Neither a stream nor a chunk may be empty."""
    heads = {stream: next(stream) for stream in streams}
    while heads:
        bound = min(head[-1] for head in heads.values())  # no stream can bring a smaller key later
        parts: list[Keys] = []
        for stream, head in list(heads.items()):
            end = head.searchsorted(bound, "right")
            parts.append(head[:end])
            rest = head[end:] if end < len(head) else next(stream, None)
            if rest is None:
                del heads[stream]
            else:
                heads[stream] = rest
        chunk = np.concatenate(parts)
        chunk.sort(kind="stable")  # finds the sorted parts, and only merges them
        yield chunk


def with_keys(scratch: Scratch, runs: Sequence[SortedRun], keys: Keys) -> tuple[SortedRun, ...]:
    """Return the runs after adding sorted, new keys."""
    if len(keys) == 0:
        return tuple(runs)
    kept, size, step = len(runs), len(keys), PAGE_KEYS * WINDOW_PAGES
    while kept and runs[kept - 1].size < RUN_RATIO * size:
        kept -= 1
        size += runs[kept].size
    added = (keys[first : first + step] for first in range(0, len(keys), step))
    return (*runs[:kept], write_run(scratch, merged([added, *(run.chunks() for run in runs[kept:])])))


def select_new(runs: Sequence[SortedRun], batches: Sequence[Keys], threads: int = 1) -> tuple[list[Mask], Keys]:
    """Flag the keys of each sorted batch that are in no run and no earlier batch. Also return those keys, sorted."""
    keys, order = batches[0], None
    if len(batches) > 1:
        keys = np.concatenate(batches)
        order = keys.argsort(kind="stable")
        keys = keys[order]
    are_new = np.ones(len(keys), np.bool_)
    are_new[1:] = keys[1:] != keys[:-1]  # the sort is stable, so of equal keys the earliest batch's stays new
    step = PAGE_KEYS * WINDOW_PAGES

    def clear_known(start: int) -> None:
        part, flags = keys[start : start + step], are_new[start : start + step]
        for run in reversed(runs):  # most duplicates are recent, and need no lookup in the large runs
            unknown = flags.nonzero()[0]
            flags[unknown] = run.lacks(part[unknown])

    with ThreadPoolExecutor(min(threads, MAX_THREADS)) as pool:
        list(pool.map(clear_known, range(0, len(keys), step)))
    new = keys[are_new]
    if order is not None:
        are_new[order] = are_new.copy()  # undoes the sort
    return np.split(are_new, np.cumsum([len(batch) for batch in batches[:-1]], dtype=np.int64)), new


def least_distance(runs: Sequence[SortedRun]) -> int:
    """Return the smallest gap between two 64-bit keys."""
    least, last = (1 << 64) - 1, np.empty(0, np.uint64)
    for chunk in merged([run.chunks() for run in runs]):
        least, last = int(np.diff(chunk, prepend=last).min(initial=least)), chunk[-1:]
    return least
