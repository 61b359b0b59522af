"""Sequences that share storage, for values such as a replica's log that grow by a few entries in each step.

A tuple would be copied at each step, and rehashed in full wherever a message contains it. A `PersistentSequence` is
instead a prefix of a `Buffer` that it shares with related sequences. Its hash equals that of the equivalent tuple.

An EXCEPT gives the sequence a new buffer. That holds a `Vector` instead of a list, to share the other entries.

That tuple is `(domain, v1, …, vn)`; see `core`. The class imitates it: item 0 is the domain, and `len` is n + 1.
`_mix` and `_finish_hash` repeat CPython's hash of a tuple, with its constants, so that a hash can continue from a
prefix.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from .base import Value, expanded
from .core import LONG_DOMAIN_HASH, LONG_SEQUENCE, LazyFunction, sequence, sequence_domain
from .groups import Group, Test
from .lineage import Lineage
from .sets import Interval
from .vectors import Vector

COMPARED_AT_ONCE = 256
"""The number of entries that `Buffer.shared_size` compares as one slice."""
_MASK = (1 << 64) - 1
_PRIME_1 = 11400714785074694791
_PRIME_2 = 14029467366897019727
_PRIME_5 = 2870177450012600261
"""The constants of xxHash, which CPython uses to hash tuples (Objects/tupleobject.c)."""


def _mix(state: int, item_hash: int) -> int:
    """Mix the hash of the next item into the running hash state of a tuple."""
    state = (state + item_hash * _PRIME_2) & _MASK
    rotated = (state << 31 | state >> 33) & _MASK
    return (rotated * _PRIME_1) & _MASK


def _finish_hash(state: int, size: int) -> int:
    """Turn a running hash state into the hash of a tuple of `size` items."""
    result = (state + (size ^ _PRIME_5 ^ 3527539)) & _MASK
    if result == _MASK:  # that would be -1, which CPython reserves for errors
        return 1546275796
    if result > _MASK >> 1:  # a hash is a signed integer
        result -= _MASK + 1
    return result


class Buffer:
    """The append-only storage shared by sequences that are prefixes of one another."""

    __slots__ = ("__weakref__", "groups", "hash_states", "indexed", "items", "lineage", "places", "totals")

    def __init__(self, items: list[Value] | Vector, lineage: Lineage | None = None) -> None:
        self.items = items
        """The sequence entries, indexed from 1 as in TLA+. Item 0 is unused."""
        self.hash_states = [_mix(_PRIME_5, LONG_DOMAIN_HASH)]
        """Item n is the running state of Python's tuple hash after the first n sequence entries. Filled on demand."""
        self.places: dict[Value, list[int]] = {}
        """Maps each of the first `indexed` entries to the indices where it occurs."""
        self.groups = Group()
        """An index that finds the buffer's distinct entries by the values of their record fields."""
        self.indexed = 0
        self.lineage = lineage or Lineage()
        self.totals = [0]
        """Item n is `total` of the first n entries of a list. Filled on demand."""

    def __len__(self) -> int:
        return len(self.items)

    def hash_state(self, size: int) -> int:
        """Return the running state of Python's tuple hash after the first `size` sequence entries."""
        states = self.hash_states
        for entry in self.items[len(states) : size + 1]:
            states.append(_mix(states[-1], hash(entry)))
        return states[size]

    def total(self, size: int, weight: Callable[[int, Value], int]) -> int:
        """Sum `weight(index, entry)` over the first `size` entries. The function must always be the same."""
        if isinstance(self.items, Vector):
            return self.items.prefix(size + 1).total(weight) - weight(0, None)
        totals = self.totals
        for index in range(len(totals), size + 1):
            totals.append(totals[-1] + weight(index, self.items[index]))
        return totals[size]

    def with_entry(self, size: int, index: int, entry: Value) -> Buffer:
        """Return a new buffer with the first `size` entries, and then `entry` at `index`, which may be `size + 1`."""
        if isinstance(self.items, Vector):
            return Buffer(self.items.prefix(size + 1).with_item(index, entry), self.lineage)
        if index <= size:
            return Buffer(Vector.of(self.items[: size + 1]).with_item(index, entry))
        buffer = Buffer([*self.items[: size + 1], entry])
        buffer.hash_states = self.hash_states[: size + 1]
        return buffer

    def shared_size(self, other: Buffer, limit: int) -> int:
        """Return the number of leading entries, up to `limit`, that both buffers have in common."""
        if other is self:
            return limit
        if other.lineage is self.lineage:
            indices = _differences(self.items, other.items, limit, limit)
            return next((index - 1 for index in indices if self.items[index] != other.items[index]), limit)
        for start in range(1, limit + 1, COMPARED_AT_ONCE):
            part = slice(start, min(start + COMPARED_AT_ONCE, limit + 1))
            if self.items[part] != other.items[part]:
                differences = (index for index in range(start, part.stop) if self.items[index] != other.items[index])
                return next(differences) - 1
        return limit

    def passing(self, tests: Sequence[Test]) -> list[Value]:
        """Return the sequence entries that may satisfy `tests`, a conjunction of tests like `e.type = "vote"`.

        The result has every entry that passes the tests or makes them raise an error, and possibly others.
        """
        for index in range(self.indexed + 1, len(self.items)):
            entry = self.items[index]
            if entry not in self.places:
                self.places[entry] = []
                self.groups.add(entry)
            self.places[entry].append(index)
        self.indexed = len(self.items) - 1
        return self.groups.passing(tests)


def _differences(a: list[Value] | Vector, b: list[Value] | Vector, a_size: int, b_size: int) -> Iterator[int]:
    """Yield the indices at which two sequences of one lineage may differ, in ascending order."""
    if a is not b:
        assert isinstance(a, Vector) and isinstance(b, Vector)
        common = min(a_size, b_size) + 1
        yield from a.prefix(common).differences(b.prefix(common))
    yield from range(min(a_size, b_size) + 1, max(a_size, b_size) + 1)


class PersistentSequence(LazyFunction):
    """A long sequence that shares storage with its prefixes and extensions. It is indexed like the equivalent tuple."""

    __slots__ = ("_hash", "_indices", "buffer", "size")

    is_written_out = True

    def __init__(self, buffer: Buffer, size: int) -> None:
        self.buffer = buffer
        self.size = size
        self._hash: int | None = None
        self._indices: _Indices | None = None

    @classmethod
    def of(cls, value: Value) -> PersistentSequence:
        """Build a sequence with shared storage from one in tuple form, of at least LONG_SEQUENCE entries."""
        return cls(Buffer([None, *value[1:]]), len(value) - 1)

    def with_items(self, items: Iterable[Value]) -> PersistentSequence:
        """Return this sequence with `items` appended."""
        buffer = self.buffer
        size = self.size
        for entry in items:
            size += 1
            if size == len(buffer.items):
                buffer.items.append(entry)
            elif buffer.items[size] is not entry and buffer.items[size] != entry:
                # Another sequence has continued this prefix differently, so this one needs a buffer of its own.
                buffer = buffer.with_entry(size - 1, size, entry)
        return self if size == self.size else PersistentSequence(buffer, size)

    def replaced(self, index: Any, new: Value) -> PersistentSequence:
        old = self.buffer.items[index]
        if new is old or (type(new) is type(old) is int and new == old):
            return self
        return PersistentSequence(self.buffer.with_entry(self.size, index, new), self.size)

    @property
    def lineage(self) -> Lineage | None:
        """The lineage of a sequence that an EXCEPT has changed. Otherwise None."""
        return self.buffer.lineage if isinstance(self.buffer.items, Vector) else None

    def changed_keys(self, other: Value) -> list[Value] | None:
        """Return the indices at which `other` may differ from this sequence, or None unless they share storage."""
        if type(other) is not PersistentSequence or other.buffer.lineage is not self.buffer.lineage:
            return None
        return list(_differences(self.buffer.items, other.buffer.items, self.size, other.size))

    def up_to(self, size: int) -> Value:
        """Return the prefix of `size` entries. `size` must not exceed the length."""
        if size < LONG_SEQUENCE:
            return sequence(self.buffer.items[1 : size + 1])
        return self if size == self.size else PersistentSequence(self.buffer, size)

    def shared_size(self, other: PersistentSequence) -> int:
        """Return the length of the longest common prefix."""
        return self.buffer.shared_size(other.buffer, min(self.size, other.size))

    def places(self, indices: range, tests: Sequence[Test]) -> Iterable[int]:
        """Filter `indices`, keeping each i for which `s[i]` may pass `tests`, such as `s[i].type = "vote"`.

        Here s is this sequence. The result is in any order. It includes every index whose entry passes the tests or
        makes them raise an error, and possibly others.
        """
        if not tests or len(indices) < LONG_SEQUENCE or indices[0] < 1 or indices[-1] > self.size:
            return indices
        buffer = self.buffer
        matches: list[int] = []
        for entry in buffer.passing(tests):
            places = buffer.places[entry]
            matches += places[bisect_left(places, indices.start) : bisect_left(places, indices.stop)]
        return matches

    # --- the interface of lazy functions and tuples -------------------------------------------------------------------

    @property
    def domain_set(self) -> Interval:  # type: ignore[override]
        return Interval(1, self.size)

    def entries_to_test(self, values: Value) -> Iterator[Value]:
        lineage, items, size = self.buffer.lineage, self.buffer.items, self.size
        passed = lineage.passed(values)
        if passed is None:
            yield from items[1 : size + 1]
        else:
            passed_items, passed_size = passed
            yield from map(items.__getitem__, _differences(items, passed_items, size, min(size, passed_size)))
        lineage.note_passed(values, (items, size))

    def apply(self, argument: Value) -> Value:
        return self[self[0][argument]]

    def expand(self) -> Value:
        """Build the equivalent tuple. It is not cached, because one tuple per state would take too much memory."""
        return (sequence_domain(self.size), *self[1:])

    def __len__(self) -> int:
        return self.size + 1

    def __getitem__(self, index: Any) -> Any:
        if type(index) is int and 0 < index <= self.size:  # the most frequent case: `s[i]` with i in range
            return self.buffer.items[index]
        if index == 0:
            if self._indices is None:
                self._indices = _Indices(self.size)
            return self._indices
        if type(index) is slice and index.start and index.start > 0 and index.step is None:
            _, stop, _ = index.indices(len(self))
            return tuple(self.buffer.items[index.start : stop])
        return self.expand()[index]

    def __eq__(self, other: object) -> bool:
        if type(other) is not PersistentSequence:
            other = expanded(other)
            return type(other) is tuple and len(other) == len(self) and self.expand() == other
        if self.buffer is other.buffer or self.size != other.size:
            return self.size == other.size
        if self.buffer.lineage is other.buffer.lineage:
            return self.shared_size(other) == self.size
        if hash(self) != hash(other) or self[1:] != other[1:]:
            return False
        # Let equal sequences share one buffer, so that comparing them again takes constant time.
        self.buffer = other.buffer = max(self.buffer, other.buffer, key=len)
        return True

    def __hash__(self) -> int:
        if self._hash is None:
            self._hash = _finish_hash(self.buffer.hash_state(self.size), self.size + 1)
        return self._hash


class _Indices:
    """A cheap substitute for the `Domain` object 1..n of a sequence. It only checks that an index is in range.

    A `PersistentSequence` returns it as item 0, where the tuple form `(domain, v1, …, vn)` has the domain.
    """

    __slots__ = ("size",)

    is_sequence = True

    def __init__(self, size: int) -> None:
        self.size = size

    @property
    def as_set(self) -> frozenset[Value]:
        return sequence_domain(self.size).as_set

    def __getitem__(self, key: Value) -> int:
        if type(key) is int and 0 < key <= self.size:
            return key
        raise KeyError(key)

    def get(self, key: Value) -> int | None:
        return key if type(key) is int and 0 < key <= self.size else None
