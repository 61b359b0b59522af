"""Compiles a specification for trace replay, where each state shares most of its data with the previous one.

Large sets and long sequences use persistent, structurally shared representations. Unlike a full state search, replay
does not intern every value, so the time and memory of a step depend only on what the step changes.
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

LARGE_SET = 32
"""Sets of at least this size become persistent. Smaller sets and functions are normalised once and remembered."""
PERSISTENT_TYPES = (PersistentSet, PersistentSequence)
NO_ENTRY = object()
MAX_RECENT = 100
MAX_KNOWN = 1_000_000
"""Maximum number of values remembered as normalised. The table is cleared when it is full."""


class _States(InternTable):
    """Normalises values for storage in a state. Unlike in InternTable, equal values may remain distinct objects."""

    def __init__(self) -> None:
        super().__init__()
        self._known: dict[int, Value] = {}
        """Small values that are already normalised, keyed by `id`."""
        self._recent: dict[int, Value] = {}
        """Large functions that are already normalised. Few are kept, because each state may have a new version."""

    def __getitem__(self, value: Value) -> Value:
        kind = type(value)
        if kind in ATOMS or kind in PERSISTENT_TYPES or id(value) in self._known or id(value) in self._recent:
            return value
        found = self.normalised(value)
        if type(found) is frozenset and len(found) >= LARGE_SET:
            return PersistentSet.of(found)
        if type(found) is tuple and found[0].is_sequence and len(found) > LONG_SEQUENCE:
            return PersistentSequence.of(found)
        if type(found) in (tuple, frozenset) and len(found) <= LARGE_SET:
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
            self.normalised(domain.as_set)
            self._remember(domain)

    def union(self, a: Value, b: Value) -> Value:
        r"""Compute `a \cup b`, sharing structure with a persistent operand."""
        if type(b) is PersistentSet and type(a) is not PersistentSet:
            a, b = b, a
        if type(a) is PersistentSet and is_reducible(b):
            return a.with_elements(
                self[element] for element in (iterate(b) if type(b) is frozenset and len(b) > 1 else b)
            )
        return union(a, b)

    def append(self, value: Value, item: Value) -> Value:
        """Compute `Append(value, item)`, sharing structure with a persistent sequence."""
        return value.with_items((self[item],)) if type(value) is PersistentSequence else append(value, item)

    def concatenate(self, a: Value, b: Value) -> Value:
        r"""Compute `a \o b`, sharing structure with `a` if it is persistent."""
        if type(a) is PersistentSequence:
            return a.with_items(self[item] for item in as_sequence("`\\o`", spelled(b))[1:])
        return concatenate(a, b)

    def difference(self, a: Value, b: Value) -> Value:
        r"""Compute `a \ b`, using the shared structure if `a` is persistent."""
        if type(a) is PersistentSet:
            changed = a.changed_since(b) if type(b) is PersistentSet else None
            if changed is not None:
                return frozenset(element for element in changed if a.has(element))
            if type(b) is frozenset and len(b) < LARGE_SET:
                return a.without(element for element in b if a.contains(element))
        return difference(a, b)


def _iterate(values: Value, tests: tuple[Test, ...] | None = None, are_comparable: bool = False) -> Iterable[Value]:
    """Iterate over a set in TLC's order. With `tests`, use any order and skip elements known to fail a test."""
    if tests is not None and type(values) is PersistentSet:
        return values.candidates(_evaluated(tests))
    return values if are_comparable and type(values) is frozenset else iterate(values)


def _places(sequence: Value, indices: Iterable[int], tests: tuple[Test, ...]) -> Iterable[int]:
    """Return `indices` in any order, skipping those whose sequence element is known to fail one of `tests`."""
    if type(sequence) is PersistentSequence and type(indices) is range:
        return sequence.places(indices, _evaluated(tests))
    return indices


def _remainder(values: Value, refused: tuple[Test, ...], passes: Callable[[Value], bool]) -> Value:
    """Filter a set by `passes`, checking only the elements that satisfy `refused`: all others are known to pass."""
    if type(values) is PersistentSet:
        return values.without([one for one in values.candidates(_evaluated(refused)) if not passes(one)])
    found: list[Value] = []
    found.extend(one for one in bounded(_iterate(values, (), True), found) if passes(one))
    return frozenset(found)


def _evaluated(tests: tuple[Test, ...]) -> list[Test]:
    """Evaluate the tests' lazy operands. Stop at the first evaluation error, since that test may never be reached."""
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
    """Compute `Cardinality(value)`. Skip the sort that checks comparability if all elements have one simple shape."""
    return len(value) if type(value) is frozenset and _is_uniform(value) else cardinality(value)


def _is_uniform(values: frozenset[Value]) -> bool:
    """Return True if all elements are tuples or records with one domain, and each field is all strings or all ints."""
    if set(map(type, values)) != {tuple}:
        return False
    domains, *columns = zip(*values, strict=False)
    kinds = [set(map(type, column)) for column in columns]
    return len(set(map(id, domains))) == 1 and all(len(kind) == 1 and kind <= {int, str} for kind in kinds)


def entry(function: Value, key: Value) -> Value:
    """Return `function[key]`, or NO_ENTRY, which equals no TLA+ value, if that is undefined."""
    position = function[0].get(key) if type(function) in (tuple, PersistentSequence) else None
    return NO_ENTRY if position is None else function[position]


class TraceProgram(Program):
    """A Program whose runtime functions are tuned for replaying a single behaviour."""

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
