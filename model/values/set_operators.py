"""The operators `\\cup`, `\\cap`, `\\` and UNION: eager on expanded sets, and lazy otherwise.

This follows TLC (tlc2/tool/impl/Tool.java, tlc2/value/impl/Reducible.java). In particular, an operand that TLC never
inspects does not have to be a set.

A set is "reducible", in TLC's term, if operators apply to it eagerly: a frozenset, an interval or a persistent set.
A lazy result is a `sets.Combined`, whose symbol is the operator, or ":" for a filter `{x \\in S : p}`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..diagnostics import EvaluationError, InfiniteSetError
from .base import Value
from .core import as_frozenset
from .enumeration import announce_enumeration
from .order import display_order, ordered
from .set_errors import no_union
from .sets import (
    SET_LIMIT,
    Combined,
    FunctionSet,
    LazySet,
    Product,
    RecordSet,
    Sequences,
    Subset,
    Union,
    cardinality,
    is_finite,
    is_member,
    is_reducible,
    is_set,
    not_enumerable,
    not_member,
    require_sets,
)
from .text import brief, show

FEW_FUNCTIONS = 1_000
"""A UNION of at most this many functions is cheap to expand."""
SEVERAL = 2


def union(a: Value, b: Value) -> Value:
    """Evaluate `a \\cup b`. As in TLC, if one operand is an expanded empty set, the other is returned unchecked.

    An operand that is not a set is an error only when its elements are needed: `1 \\in {1} \\cup 5` is TRUE.
    """
    if type(a) is frozenset and not a:
        return b
    if type(b) is frozenset and not b and not is_reducible(a):
        return a
    if type(a) is frozenset and type(b) is frozenset:
        return a | b
    if is_reducible(a) and is_reducible(b):
        return as_frozenset(a) | as_frozenset(b)
    first, second = (b, a) if is_reducible(b) else (a, b)
    return Combined("\\cup", (a, b), None, lambda value: is_member(value, first) or is_member(value, second))


def intersection(a: Value, b: Value) -> Value:
    """Evaluate `a \\cap b`. Like TLC, enumerate one operand and use the other only for membership tests."""
    if type(a) is frozenset and type(b) is frozenset:
        _require_one_kind(a, b)
        return a & b
    for side, other in ((a, b), (b, a)):
        if is_reducible(side):
            if _is_vacuous("\\cap", side, other):
                return frozenset()
            return frozenset(value for value in ordered(side) if is_member(value, other))
    if _is_vacuous("\\cap", a, b):
        return frozenset()
    source, other = (b, a) if is_finite(b) and not is_finite(a) else (a, b)
    return Combined("\\cap", (a, b), source, lambda value: is_member(value, other))


def difference(a: Value, b: Value) -> Value:
    """Evaluate `a \\ b`. Like TLC, use `b` only to test the elements of `a`."""
    if type(a) is frozenset and type(b) is frozenset:
        _require_one_kind(a, b)
        return a - b
    if _is_vacuous("\\", a, b):
        return frozenset()
    if is_reducible(a):
        return frozenset(value for value in ordered(a) if not is_member(value, b))
    return Combined("\\", (a, b), a, lambda value: not is_member(value, b))


def _is_vacuous(symbol: str, side: Value, other: Value) -> bool:
    r"""Test whether a set operator ignores its operand `other`, which is not a set, because `side` is empty.

    TLC never inspects the other operand in that case, so `{} \cap 5` is no error. If `side` is not empty and `other` is
    not a set, raise an error.
    """
    require_sets(symbol, side)
    if is_set(other):
        return False
    if not is_finite(side) or cardinality(side):
        require_sets(symbol, other)
    return True


def _require_one_kind(a: frozenset[Value], b: frozenset[Value]) -> None:
    """Raise EvaluationError if an element of `a` is incomparable with the elements of `b`."""
    if a and b and len({*map(type, a), *map(type, b)}) > 1:
        for element in display_order(a):
            if element not in b:
                not_member(element, b)


def union_of(sets: Value) -> Value:
    """Evaluate `UNION sets`. If `sets` is not lazy, check immediately that its elements are sets."""
    if not is_set(sets):
        raise not_enumerable(sets)
    if type(sets) is frozenset:
        for element in sets:
            if not is_set(element):
                raise no_union(element)
    return united(sets)


class FunctionSets(LazySet):
    """A set of function sets in ascending order of their sizes. A frozenset would expand them for their hashes."""

    __slots__ = ("parts",)

    def __init__(self, parts: tuple[FunctionSet, ...]) -> None:
        super().__init__()
        self.parts = parts

    def __reduce__(self) -> tuple[type[frozenset[Value]], tuple[Value]]:
        return frozenset, (self.parts,)

    def contains(self, value: Value) -> bool:
        return is_member(value, self.expand())

    def elements(self) -> Iterator[Value]:
        return iter(self.parts)

    def sorted_elements(self) -> tuple[Value, ...]:
        return self.parts

    def describe(self) -> str:
        return "{" + ", ".join(map(show, self.parts)) + "}"


def union_of_each(parts: Sequence[Value]) -> Value:
    r"""Evaluate a UNION without expanding function sets of distinct sizes, as in `{[1..n -> S] : n \in 0..7}`."""
    by_size = {part.size(): part for part in parts if _is_expandable(part)}
    # Sets are ordered by size first, so parts of distinct sizes can be sorted without looking at their elements.
    if len(by_size) < len(parts) or sum(by_size) <= FEW_FUNCTIONS:
        return union_of(frozenset(parts))
    announce_enumeration(lambda: sum(by_size))  # most uses of the union expand it
    return Union(FunctionSets(tuple(by_size[size] for size in sorted(by_size))))


def _is_expandable(value: Value) -> bool:
    """Test whether a value is a set of functions whose expansion cannot fail."""
    try:
        if type(value) is not FunctionSet or not value.is_finite() or value.exceeds(SET_LIMIT):
            return False
        hash(next(value.elements(), None))  # sorts the domain and the range
    except EvaluationError:
        return False
    return True


def united(sets: Value) -> Value:
    """Evaluate `UNION sets` lazily, as TLC does: elements that are not sets are reported only when they are used."""
    if isinstance(sets, Subset):
        return sets.base
    if type(sets) is frozenset and all(type(element) is frozenset for element in sets):
        return frozenset().union(*sets)
    return Union(sets)


def candidate_count(value: Value) -> int:
    """Return a lower bound on the number of values that expanding a set would build or test."""
    match value:
        case LazySet() if value.is_expanded or not value.is_finite():
            return 0
        case Combined():
            parts = value.parts if value.source is None else (value.source,)
        case Union(base=FunctionSets(parts=parts)):
            pass
        case _:
            return value.known_size() if isinstance(value, LazySet) else 0

    count = 0
    for part in parts:
        is_expanded = isinstance(part, LazySet) and part.is_expanded
        count += len(part) if is_expanded else candidate_count(part)
    return count


def is_finite_set(value: Value) -> bool:
    """Evaluate `IsFiniteSet(value)` like TLC's `isFinite`, which fails for most subsets of an infinite set."""
    match value:
        case Combined(symbol=":"):
            if not is_finite_set(value.parts[0]):
                raise _undecided(value)
            return True
        case Combined(symbol="\\cap"):
            if not any(map(is_finite_set, value.parts)):
                raise _undecided(value)
            return True
        case Combined(symbol="\\"):
            left, right = value.parts
            if is_finite_set(left):
                return True
            if not is_finite_set(right):
                raise _undecided(value)
            return False
        case Combined():
            return all(map(is_finite_set, value.parts))
        case Subset():
            return is_finite_set(value.base)
        case FunctionSet():
            return (is_finite_set(value.domain) and is_finite_set(value.range)) or _rough_size(value) < SEVERAL
        case RecordSet() | Product():
            return all(map(is_finite_set, value.sets)) or _rough_size(value) < SEVERAL
        case Sequences():
            return _rough_size(value) < SEVERAL
        case Union():
            return is_finite(value) or all(map(is_finite_set, ordered(value.base)))
        case _:
            return is_finite(value)


def _rough_size(value: Value) -> int:
    """Return 0, 1 or SEVERAL. A set with an infinite operand may be that small, like `Seq({})` and `[Nat -> {}]`."""
    match value:
        case FunctionSet():
            return 1 if _rough_size(value.domain) == 0 else _rough_size(value.range)
        case RecordSet() | Product():
            sizes = [_rough_size(factor) for factor in value.sets]
            return 0 if 0 in sizes else max(sizes)
        case Sequences() | Subset():
            return 1 if _rough_size(value.base) == 0 else SEVERAL
        case _:
            return min(cardinality(value), SEVERAL) if is_finite_set(value) else SEVERAL


def _undecided(value: Value) -> EvaluationError:
    return InfiniteSetError(f"cannot tell whether a subset of an infinite set is finite: {brief(value)}")
