"""Elements of a set by the values of their fields, to find those that pass tests such as `m.type = "vote"`."""

from __future__ import annotations

import itertools
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence

from .core import Bool, Value
from .kinds import Kinds, held_as
from .order import display_order

Test = tuple[str, Value, str]
"""A field of the elements that are wanted, and how it relates to a value: `=`, `\\in`, `<`, `>`, `\\leq` or `\\geq`."""
Path = tuple[tuple[str, Value], ...]
"""The fields whose values were asked for, one after the other, and the values."""


def field_of(element: Value, field: str) -> Value | None:
    """The value of a field; None where there is none."""
    if type(element) is not tuple or element[0].is_sequence:
        return None
    position = element[0].get(field)
    return None if position is None else element[position]


class Division:
    """A group by the values of one field, which all its elements have, all of one kind."""

    __slots__ = ("groups", "kind", "kinds")

    def __init__(self, kind: type) -> None:
        self.kind = kind
        self.kinds = Kinds()
        self.groups: dict[Value, Group] = {}

    def compares(self, value: Value) -> bool:
        """Whether a value certainly compares with those that the elements have."""
        return held_as(value) is self.kind and (self.kind is not tuple or self.kinds.admit(value))


class Group:
    """Elements that have the same values in some fields. It is divided further when that is asked for."""

    __slots__ = ("divisions", "elements", "numbered")

    def __init__(self, elements: Iterable[Value] = ()) -> None:
        self.elements = list(elements)
        self.divisions: dict[str, Division | None] = {}
        """By field; None where some elements lack it, or have values that may not compare."""
        self.numbered: dict[str, tuple[list[int], list[Value]] | None] = {}
        """By field: its numbers in their order, and their elements; None where some elements have no number there."""

    def add(self, element: Value) -> None:
        self.elements.append(element)
        for field, division in self.divisions.items():
            if division is not None and not _divide(division, element, field):
                self.divisions[field] = None
        for field, numbered in self.numbered.items():
            if numbered is not None and not _number(numbered, element, field):
                self.numbered[field] = None

    def divided(self, field: str) -> Division | None:
        """The groups of the elements by the values of a field."""
        if field not in self.divisions:
            kind = held_as(field_of(self.elements[0], field)) if self.elements else None
            division = Division(kind) if kind in (int, str, Bool, tuple) else None
            fits = division is not None and all(_divide(division, element, field) for element in self.elements)
            self.divisions[field] = division if fits else None
        return self.divisions[field]

    def between(self, field: str, low: int | None, high: int | None) -> list[Value] | None:
        """The elements with a number from `low` to `high` in a field."""
        if field not in self.numbered:
            made: tuple[list[int], list[Value]] = ([], [])
            fits = all(_number(made, element, field) for element in self.elements)
            self.numbered[field] = made if fits else None
        numbered = self.numbered[field]
        if numbered is None:
            return None
        numbers, elements = numbered
        first = 0 if low is None else bisect_left(numbers, low)
        return elements[first : len(elements) if high is None else bisect_right(numbers, high)]

    def passing(self, tests: Sequence[Test]) -> tuple[list[Value], list[Path]]:
        """At least all elements for which the tests, one after the other, are TRUE or have no value.

        Beside them stand the paths to the groups that were asked for: only elements of these change the answer.
        """
        groups: list[Group] = [self]
        paths: list[Path] = [()]
        for place, (field, wanted, relation) in enumerate(tests):
            if relation not in ("=", "\\in"):
                found = _in_range(groups, field, tests[place:])
                if found is None:
                    break
                return found, paths
            options = display_order(wanted) if relation != "=" and type(wanted) is frozenset else (wanted,)
            divisions = [group.divided(field) for group in groups]
            if any(division is None or not all(map(division.compares, options)) for division in divisions):
                break
            groups = [found for one in divisions if one for value in options if (found := one.groups.get(value))]
            paths = [(*path, (field, value)) for path in paths for value in options]
            if not groups:
                return [], paths
        if len(groups) == 1:
            return groups[0].elements.copy(), paths
        return list(itertools.chain.from_iterable(group.elements for group in groups)), paths


def _divide(division: Division, element: Value, field: str) -> bool:
    value = field_of(element, field)
    if not division.compares(value):
        return False
    group = division.groups.get(value)
    if group is None:
        division.groups[value] = Group((element,))
    else:
        group.add(element)
    return True


def _number(numbered: tuple[list[int], list[Value]], element: Value, field: str) -> bool:
    number = field_of(element, field)
    if type(number) is not int:
        return False
    numbers, elements = numbered
    at = bisect_right(numbers, number) if numbers and number < numbers[-1] else len(numbers)
    numbers.insert(at, number)
    elements.insert(at, element)
    return True


def _in_range(groups: list[Group], field: str, tests: Sequence[Test]) -> list[Value] | None:
    """The elements that pass the first tests, which compare the field with numbers; None where not all can be."""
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
