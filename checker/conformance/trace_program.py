"""Compiles a specification for trace replay, where each state shares most of its data with the previous one.

Large sets and long sequences share their structure with their previous versions. Unlike a full state search, replay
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
"""A set of at least this size shares its structure with its later versions.

Smaller sets and functions are converted to their normal form once, and then remembered.
"""
PERSISTENT_TYPES = (PersistentSet, PersistentSequence)
NO_ENTRY = object()
MAX_RECENT = 100
MAX_KNOWN = 1_000_000
"""Maximum number of values remembered as normalised. The table is cleared when it is full."""


class _States(InternTable):
    """Converts values to the normal form in which states store them.

    Unlike InternTable, it does not guarantee that equal values become the same object.
    """

    def __init__(self) -> None:
        super().__init__()
        self._known: dict[int, Value] = {}
        """Small values that are already normalised, keyed by `id`."""
        self._recent: dict[int, Value] = {}
        """Large functions that are known to be in normal form. Only a few are kept, since every step may make a new
        one.
        """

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
        r"""Compute `a \cup b`. If an operand is a structurally shared set, the result shares its storage."""
        if type(b) is PersistentSet and type(a) is not PersistentSet:
            a, b = b, a
        if type(a) is PersistentSet and is_reducible(b):
            return a.with_elements(
                self[element] for element in (iterate(b) if type(b) is frozenset and len(b) > 1 else b)
            )
        return union(a, b)

    def append(self, value: Value, item: Value) -> Value:
        """Compute `Append(value, item)`. If `value` is a structurally shared sequence, the result shares its
        storage.
        """
        return value.with_items((self[item],)) if type(value) is PersistentSequence else append(value, item)

    def concatenate(self, a: Value, b: Value) -> Value:
        r"""Compute `a \o b`. If `a` is a structurally shared sequence, the result shares its storage."""
        if type(a) is PersistentSequence:
            return a.with_items(self[item] for item in as_sequence("`\\o`", spelled(b))[1:])
        return concatenate(a, b)

    def difference(self, a: Value, b: Value) -> Value:
        r"""Compute `a \ b`. If `a` is a structurally shared set, use its storage instead of copying it."""
        if type(a) is PersistentSet:
            changed = a.changed_since(b) if type(b) is PersistentSet else None
            if changed is not None:
                return frozenset(element for element in changed if a.has(element))
            if type(b) is frozenset and len(b) < LARGE_SET:
                return a.without(element for element in b if a.contains(element))
        return difference(a, b)


def _iterate(values: Value, tests: tuple[Test, ...] | None = None, are_comparable: bool = False) -> Iterable[Value]:
    """Iterate over a set in TLC's order.

    `tests` are conditions with which the loop body begins. If there are any, the order is unspecified, and elements
    that are known to fail one are skipped.
    """
    if tests is not None and type(values) is PersistentSet:
        return values.candidates(_evaluated(tests))
    return values if are_comparable and type(values) is frozenset else iterate(values)


def _places(sequence: Value, indices: Iterable[int], tests: tuple[Test, ...]) -> Iterable[int]:
    """Return the sequence indices `indices` in any order, without those whose element is known to fail one of
    `tests`.
    """
    if type(sequence) is PersistentSequence and type(indices) is range:
        return sequence.places(indices, _evaluated(tests))
    return indices


def _remainder(values: Value, refused: tuple[Test, ...], passes: Callable[[Value], bool]) -> Value:
    """Return the elements of a set for which `passes` is true.

    An element can fail only if it satisfies the conditions in `refused`. So in a structurally shared set, which has an
    index for such conditions, only those elements are tested.
    """
    if type(values) is PersistentSet:
        return values.without([one for one in values.candidates(_evaluated(refused)) if not passes(one)])
    found: list[Value] = []
    found.extend(one for one in bounded(_iterate(values, (), True), found) if passes(one))
    return frozenset(found)


def _evaluated(tests: tuple[Test, ...]) -> list[Test]:
    """Evaluate the operands that the loop conditions `tests` compare with, and return the conditions with their values.

    If an evaluation fails, drop that condition and all later ones without raising: the loop may never reach it.
    """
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
    """Compute `Cardinality(value)`.

    Normally the elements are sorted, to raise TLC's error if they are incomparable. That sort is skipped if all
    elements have the same simple shape.
    """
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
