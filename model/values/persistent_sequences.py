"""Sequences that grow: the log of a replica, of which each state has all entries of the one before and a new one.

A tuple would be copied at each step, and hashed as a whole wherever a message holds it. A `PersistentSequence` shares
entries with the sequences that begin like it: each is a beginning of one `Line`. It has the hash of the tuple that it
equals.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from typing import Any

from .core import LONG_DOMAIN_HASH, LONG_SEQUENCE, LazyFunction, Value, expanded, sequence, sequence_domain
from .groups import Group, Test
from .sets import Interval

_MASK = (1 << 64) - 1
_PRIME_1 = 11400714785074694791
_PRIME_2 = 14029467366897019727
_PRIME_5 = 2870177450012600261
"""Of xxHash, by which Python hashes tuples (Objects/tupleobject.c)."""


def _continued(mixed: int, item_hash: int) -> int:
    """What has been made of the hashes of a tuple's first items, and that of the next one."""
    mixed = (mixed + item_hash * _PRIME_2) & _MASK
    return ((mixed << 31 | mixed >> 33) & _MASK) * _PRIME_1 & _MASK


def _finished(mixed: int, size: int) -> int:
    """The hash of a tuple with that many items."""
    found = (mixed + (size ^ _PRIME_5 ^ 3527539)) & _MASK
    if found == _MASK:
        return 1546275796
    return found - _MASK - 1 if found > _MASK >> 1 else found


class Line:
    """The entries of sequences that begin alike, as far as the longest of them goes."""

    __slots__ = ("__weakref__", "groups", "items", "mixed", "placed", "places")

    def __init__(self, items: Iterable[Value]) -> None:
        self.items: list[Value] = [None, *items]
        """The entries, from index 1 on."""
        self.mixed = [_continued(_PRIME_5, LONG_DOMAIN_HASH)]
        """For each beginning what its hash is made from, as far as that was asked for."""
        self.places: dict[Value, list[int]] = {}
        """The indices of each entry, as far as `placed`."""
        self.groups = Group()
        """The entries in `places`, for tests of their fields."""
        self.placed = 0

    def __len__(self) -> int:
        return len(self.items)

    def mixed_up_to(self, size: int) -> int:
        """What the hash of a beginning is made from."""
        mixed = self.mixed
        for item in self.items[len(mixed) : size + 1]:
            mixed.append(_continued(mixed[-1], hash(item)))
        return mixed[size]

    def passing(self, tests: Sequence[Test]) -> list[Value]:
        """At least all entries for which the tests, one after the other, are TRUE or have no value."""
        for place in range(self.placed + 1, len(self.items)):
            item = self.items[place]
            if item not in self.places:
                self.places[item] = []
                self.groups.add(item)
            self.places[item].append(place)
        self.placed = len(self.items) - 1
        return self.groups.passing(tests)[0]


class PersistentSequence(LazyFunction):
    """A long sequence. It has the items of the tuple that it stands for."""

    __slots__ = ("_size", "line")

    is_written_out = True

    def __init__(self, line: Line, size: int) -> None:
        self.line = line
        self._size = size

    @classmethod
    def of(cls, value: Value) -> PersistentSequence:
        """The sequence that a tuple is, with LONG_SEQUENCE entries or more."""
        return cls(Line(value[1:]), len(value) - 1)

    def with_items(self, items: Iterable[Value]) -> PersistentSequence:
        """The sequence followed by these entries."""
        line, size = self.line, self._size
        for item in items:
            size += 1
            if size == len(line.items):
                line.items.append(item)
            elif line.items[size] is not item and line.items[size] != item:
                line = Line([*line.items[1:size], item])
        return PersistentSequence(line, size)

    def up_to(self, size: int) -> Value:
        """The beginning with that many entries, which are no more than there are."""
        if size < LONG_SEQUENCE:
            return sequence(self.line.items[1 : size + 1])
        return PersistentSequence(self.line, size)

    def shared_size(self, other: PersistentSequence) -> int:
        """How many entries both have that are the same objects, up to the first one that is not."""
        common = min(self._size, other._size)
        if self.line is other.line:
            return common
        pairs = zip(self.line.items[1 : common + 1], other.line.items[1 : common + 1], strict=True)
        return next((at for at, (one, two) in enumerate(pairs) if one is not two), common)

    def places(self, indices: range, tests: Sequence[Test]) -> Iterable[int]:
        """Indices in any order: at least all at which the tests of the entry are TRUE or have no value."""
        if not tests or len(indices) < LONG_SEQUENCE or indices[0] < 1 or indices[-1] > self._size:
            return indices
        line = self.line
        found: list[int] = []
        for item in line.passing(tests):
            places = line.places[item]
            found += places[bisect_left(places, indices.start) : bisect_left(places, indices.stop)]
        return found

    # --- what functions by rule have, and tuples ----------------------------------------------------------------------

    @property
    def domain_set(self) -> Interval:  # type: ignore[override]
        return Interval(1, self._size)

    def apply(self, argument: Value) -> Value:
        return self[self[0][argument]]

    def expand(self) -> Value:
        """The tuple. It is not kept: those of all states would take much memory."""
        return (sequence_domain(self._size), *self[1:])

    def __len__(self) -> int:
        return self._size + 1

    def __getitem__(self, index: Any) -> Any:
        if type(index) is int and 0 < index <= self._size:  # where most time goes
            return self.line.items[index]
        if index == 0:
            return _Indices(self._size)
        if type(index) is slice and index.start and index.start > 0 and index.step is None:
            return tuple(self.line.items[index.start : index.indices(len(self))[1]])
        return self.expand()[index]

    def __eq__(self, other: object) -> bool:
        if type(other) is not PersistentSequence:
            return self.expand() == expanded(other)
        if self.line is other.line or self._size != other._size:
            return self._size == other._size
        if hash(self) != hash(other) or self[1:] != other[1:]:
            return False
        # Equal sequences share their entries from now on, so that the next comparison costs nothing.
        self.line = other.line = max(self.line, other.line, key=len)
        return True

    def __hash__(self) -> int:
        return _finished(self.line.mixed_up_to(self._size), len(self))


class _Indices:
    """What a sequence has in place of the domain of its tuple."""

    __slots__ = ("size",)

    is_sequence = True

    def __init__(self, size: int) -> None:
        self.size = size

    def __getitem__(self, key: Value) -> int:
        if type(key) is int and 0 < key <= self.size:
            return key
        raise KeyError(key)

    def get(self, key: Value) -> int | None:
        return key if type(key) is int and 0 < key <= self.size else None
