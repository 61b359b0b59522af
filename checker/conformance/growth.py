"""The specification compiled for traces: states follow one another, and most of each is as it was in the one before.

Growing sets and sequences are persistent (`values.persistent_sets`, `values.persistent_sequences`). There is
no table of all values, as in a search through all states: time and space of a step are those of what it changes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from ...model.problem import Problem
from ...model.values import Domain, Value
from ...model.values.core import ATOMS, LONG_SEQUENCE
from ...model.values.groups import Test
from ...model.values.persistent_sequences import PersistentSequence
from ...model.values.persistent_sets import PersistentSet
from ...model.values.set_operators import difference, union
from ...model.values.sets import cardinality, is_reducible, spelled
from ..interpreted.interning import InternTable
from ..interpreted.program import Program
from ..interpreted.runtime import EVALUATION_FAILURES, Thunk, append, as_sequence, bounded, concatenate, iterate

MANY = 32
"""Elements from which on a set is kept as one that grows; shorter functions and smaller sets are examined once."""
GROWING = (PersistentSet, PersistentSequence)
NO_ENTRY = object()
MAX_RECENT = 100
MAX_KNOWN = 1_000_000
"""Values that are known to be examined, before they are forgotten."""


class _States(InternTable):
    """Gives each value the form that a state may hold. Equal values may be several objects, unlike in its base."""

    def __init__(self) -> None:
        super().__init__()
        self._known: dict[int, Value] = {}
        """Values that have been examined, by their identities."""
        self._recent: dict[int, Value] = {}
        """The same for long ones, of which only a few are kept: each state may have another version."""

    def __getitem__(self, value: Value) -> Value:
        kind = type(value)
        if kind in ATOMS or kind in GROWING or id(value) in self._known or id(value) in self._recent:
            return value
        found = self.examined(value)
        if type(found) is frozenset and len(found) >= MANY:
            return PersistentSet.of(found)
        if type(found) is tuple and found[0].is_sequence and len(found) > LONG_SEQUENCE:
            return PersistentSequence.of(found)
        if type(found) in (tuple, frozenset) and len(found) <= MANY:
            self._remember(found)
        elif type(found) is tuple:
            if len(self._recent) >= MAX_RECENT:
                self._recent.clear()
            self._recent[id(found)] = found
        return found

    def _remember(self, value: Value) -> None:
        if len(self._known) >= MAX_KNOWN:
            self._known.clear()
        self._known[id(value)] = value

    def _domain(self, domain: Domain) -> None:
        if id(domain) not in self._known:
            self.examined(domain.as_set)
            self._remember(domain)

    def union(self, a: Value, b: Value) -> Value:
        """`a \\cup b`"""
        if type(b) is PersistentSet and type(a) is not PersistentSet:
            a, b = b, a
        if type(a) is PersistentSet and is_reducible(b):
            return a.with_elements(
                self[element] for element in (iterate(b) if type(b) is frozenset and len(b) > 1 else b)
            )
        return union(a, b)

    def append(self, value: Value, item: Value) -> Value:
        """`Append(value, item)`"""
        return value.with_items((self[item],)) if type(value) is PersistentSequence else append(value, item)

    def concatenate(self, a: Value, b: Value) -> Value:
        """`a \\o b`"""
        if type(a) is PersistentSequence:
            return a.with_items(self[item] for item in as_sequence("`\\o`", spelled(b))[1:])
        return concatenate(a, b)

    def difference(self, a: Value, b: Value) -> Value:
        """`a \\ b`"""
        if type(a) is PersistentSet:
            changed = a.changed_since(b) if type(b) is PersistentSet else None
            if changed is not None:
                return frozenset(element for element in changed if a.has(element))
            if type(b) is frozenset and len(b) < MANY:
                return a.without(element for element in b if a.contains(element))
        return difference(a, b)


def _iterate(values: Value, tests: tuple[Test, ...] | None = None, are_comparable: bool = False) -> Iterable[Value]:
    """The elements in TLC's order; with `tests` in any order, without those that certainly fail one."""
    if tests is not None and type(values) is PersistentSet:
        return values.candidates(_evaluated(tests))
    return values if are_comparable and type(values) is frozenset else iterate(values)


def _places(sequence: Value, indices: Iterable[int], tests: tuple[Test, ...]) -> Iterable[int]:
    """The indices, in any order, without those at which the entry of a sequence certainly fails a test."""
    if type(sequence) is PersistentSequence and type(indices) is range:
        return sequence.places(indices, _evaluated(tests))
    return indices


def _remainder(values: Value, refused: tuple[Test, ...], passes: Callable[[Value], bool]) -> Value:
    """The elements of a set that pass a test, which only those fail that pass the tests `refused`."""
    if type(values) is PersistentSet:
        return values.without([one for one in values.candidates(_evaluated(refused)) if not passes(one)])
    found: list[Value] = []
    found.extend(one for one in bounded(_iterate(values, (), True), found) if passes(one))
    return frozenset(found)


def _evaluated(tests: tuple[Test, ...]) -> list[Test]:
    """The first tests, up to one against what has no value: it may not be needed."""
    found: list[Test] = []
    for field, wanted, relation in tests:
        if type(wanted) is Thunk:
            try:
                found.append((field, wanted.get(), relation))
            except EVALUATION_FAILURES:
                break
        else:
            found.append((field, wanted, relation))
    return found


def _cardinality(value: Value) -> int:
    """`Cardinality(value)`. Elements of one simple shape compare, and need not be put in order for that."""
    return len(value) if type(value) is frozenset and _is_uniform(value) else cardinality(value)


def _is_uniform(values: frozenset[Value]) -> bool:
    """Whether all elements are tuples or records with the same fields, each with strings or numbers alone."""
    if set(map(type, values)) != {tuple}:
        return False
    domains, *columns = zip(*values, strict=False)
    kinds = [set(map(type, column)) for column in columns]
    return len(set(map(id, domains))) == 1 and all(len(kind) == 1 and kind <= {int, str} for kind in kinds)


def entry(function: Value, key: Value) -> Value:
    """`function[key]`, or what no field of an element is like where that has no value."""
    position = function[0].get(key) if type(function) in (tuple, PersistentSequence) else None
    return NO_ENTRY if position is None else function[position]


class TraceProgram(Program):
    """A Problem compiled to Python functions that run along one behaviour."""

    runs_in_any_order = True

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)
        self.interned = states = _States()
        self.globals.update(
            INTERNED=states,
            union=states.union,
            difference=states.difference,
            append=states.append,
            concatenate=states.concatenate,
            cardinality=_cardinality,
            iterate=_iterate,
            places=_places,
            remainder=_remainder,
            entry=entry,
        )
