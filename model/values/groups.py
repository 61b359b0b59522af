"""Indexes a collection of records by their fields, to find quickly those that pass tests like `m.type = "vote"`."""

from __future__ import annotations

import itertools
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence

from .core import ATOMIC, Bool, ModelValue, Value
from .kinds import Kinds, python_type
from .order import display_order

Test = tuple[str, Value, str]
"""A test of one field: (field, value, relation). The relation is `=`, `\\in`, `<`, `>`, `\\leq` or `\\geq`."""
Path = tuple[tuple[str, Value], ...]
"""The (field, value) pairs that select one group of records from the whole collection."""


def field_of(element: Value, field: str) -> Value | None:
    """Return a field of a record, or None if `element` is not a record or lacks the field."""
    if type(element) is not tuple or element[0].is_sequence:
        return None
    position = element[0].get(field)
    return None if position is None else element[position]


class Partition:
    """Records that are divided into groups by the value of one field.

    Every record has that field, and its values are all of one kind, such as integers or strings.
    """

    __slots__ = ("atomic", "groups", "kind", "kinds")

    def __init__(self, kind: type) -> None:
        self.kind = kind
        self.atomic = kind if kind in ATOMIC else None
        self.kinds = Kinds()
        self.groups: dict[Value, Group] = {}

    def compares(self, value: Value) -> bool:
        """Test whether `value` can be compared, without a type error, with the field by which the records are split."""
        if type(value) is ModelValue and value.type is None:
            return True
        return python_type(value) is self.kind and self.kinds.admit(value)


class Group:
    """Records that agree on some fields. Indexes on further fields are built on demand."""

    __slots__ = ("elements", "partitions", "ranges")

    def __init__(self, elements: Iterable[Value] = ()) -> None:
        self.elements = list(elements)
        self.partitions: dict[str, Partition | None] = {}
        """The partition for each field, or None if some element lacks the field or the values may be incomparable."""
        self.ranges: dict[str, tuple[list[int], list[Value]] | None] = {}
        """For each field, its integer values in ascending order and the record that has each.

        The entry is None if some value of the field is not an integer.
        """

    def add(self, element: Value) -> None:
        self.elements.append(element)
        for field, partition in self.partitions.items():
            if partition is not None and not _add_to_partition(partition, element, field):
                self.partitions[field] = None
        for field, ranges in self.ranges.items():
            if ranges is not None and not _add_to_range(ranges, element, field):
                self.ranges[field] = None

    def partitioned(self, field: str) -> Partition | None:
        """Return this group's records split by the value of `field`, or None if that field cannot be indexed.

        The result is built on first use.
        """
        if field not in self.partitions:
            kind = python_type(field_of(self.elements[0], field)) if self.elements else None
            partition = Partition(kind) if kind in (int, str, Bool, ModelValue, tuple) else None
            fits = partition is not None and all(
                _add_to_partition(partition, element, field) for element in self.elements
            )
            self.partitions[field] = partition if fits else None
        return self.partitions[field]

    def between(self, field: str, low: int | None, high: int | None) -> list[Value] | None:
        """Return the elements whose `field` is in `low..high` (None is unbounded), or None if it cannot be indexed."""
        if field not in self.ranges:
            index: tuple[list[int], list[Value]] = ([], [])
            fits = all(_add_to_range(index, element, field) for element in self.elements)
            self.ranges[field] = index if fits else None
        ranges = self.ranges[field]
        if ranges is None:
            return None
        numbers, elements = ranges
        first = 0 if low is None else bisect_left(numbers, low)
        return elements[first : len(elements) if high is None else bisect_right(numbers, high)]

    def passing(self, tests: Sequence[Test]) -> tuple[list[Value], list[Path]]:
        """Look up the records that may satisfy `tests`, a conjunction of field tests like `m.type = "vote"`.

        The tests apply in order. Return (records, paths). `records` includes every record that passes the tests or
        makes them raise an error, and possibly others. `paths` identifies each group of records that was read, by its
        (field, value) pairs. The result stays valid until one of those groups changes.
        """
        groups, paths, used = self.narrowed(tests)
        if used < len(tests) and (found := _in_range(groups, tests[used][0], tests[used:])) is not None:
            return found, paths
        if len(groups) == 1:
            return groups[0].elements.copy(), paths
        return list(itertools.chain.from_iterable(group.elements for group in groups)), paths

    def narrowed(self, tests: Sequence[Test]) -> tuple[list[Group], list[Path], int]:
        r"""Apply the leading `=` and `\in` tests that the index decides for every record without an error.

        Return the groups of the records that pass, the paths that were read, and the number of those tests.
        """
        groups: list[Group] = [self]
        paths: list[Path] = [()]
        for used, (field, wanted, relation) in enumerate(tests):
            if relation == "=":
                options = (wanted,)
            elif relation == "\\in" and type(wanted) is frozenset:
                options = display_order(wanted)
            else:
                return groups, paths, used
            inner: list[Group] = []
            for group in groups:
                partition = group.partitions.get(field) or group.partitioned(field)
                if partition is None:
                    return groups, paths, used
                for value in options:
                    if type(value) is not partition.atomic and not partition.compares(value):
                        return groups, paths, used
                    if found := partition.groups.get(value):
                        inner.append(found)
            groups = inner
            if len(paths) == len(options) == 1:
                paths[0] += ((field, options[0]),)
            else:
                paths = [(*path, (field, value)) for path in paths for value in options]
            if not groups:
                break
        return groups, paths, len(tests)


def _add_to_partition(partition: Partition, element: Value, field: str) -> bool:
    value = field_of(element, field)
    if type(value) is not partition.atomic and not partition.compares(value):
        return False
    group = partition.groups.get(value)
    if group is None:
        partition.groups[value] = Group((element,))
    else:
        group.add(element)
    return True


def _add_to_range(ranges: tuple[list[int], list[Value]], element: Value, field: str) -> bool:
    number = field_of(element, field)
    if type(number) is not int:
        return False
    numbers, elements = ranges
    at = bisect_right(numbers, number) if numbers and number < numbers[-1] else len(numbers)
    numbers.insert(at, number)
    elements.insert(at, element)
    return True


def _in_range(groups: list[Group], field: str, tests: Sequence[Test]) -> list[Value] | None:
    """Return the records in `groups` that pass the leading range tests on `field` in `tests`.

    A range test compares the field with an integer, as in `m.term > 3`. Return None if `tests` does not start with such
    a test, or if the field cannot be indexed.
    """
    low: int | None = None
    high: int | None = None
    for name, limit, relation in tests:
        if name != field or relation in ("=", "\\in") or type(limit) is not int:
            break
        if relation in ("<", "\\leq"):
            limit -= relation == "<"
            high = limit if high is None else min(high, limit)
        else:
            limit += relation == ">"
            low = limit if low is None else max(low, limit)
    if low is None and high is None:
        return None
    found: list[Value] = []
    for group in groups:
        elements = group.between(field, low, high)
        if elements is None:
            return None
        found += elements
    return found
