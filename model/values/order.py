"""TLC's total order on values.

Integers ascend, and FALSE precedes TRUE. Sets compare by size, then by elements. Functions compare by size, then
domain, then values. Strings and model values compare by first appearance in the model, not alphabetically. A string
built at run time gets the next position (rank) in that order when it is first created: every operator that builds one
calls `ranked`.

The ranks, and the caches that depend on them, are globals of this module. Each model has its own tables, in a
`StringOrder`, and `select` makes the globals refer to them.

Source: the `compareTo` methods in tlc2/value/impl, and util/UniqueString.
"""

from __future__ import annotations

import itertools
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cmp_to_key
from threading import RLock
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from ..diagnostics import ErrorTag, EvaluationError, tagged
from .base import (
    ATOMIC,
    ATOMS,
    Bool,
    LazyFunctionBase,
    LazySetBase,
    ModelValue,
    Value,
    comparison_class,
    expanded,
    kind_of,
)
from .notation import render, shortened


class Order:
    """The cached sort order of a set's elements, shared by all equal sets.

    The order is applied as a list of positions, so that sorting a set returns that set's own element objects. This
    matters because equal elements can have different representations, such as `[a: {1}, b: {}]` and `{}`, and some
    operators behave differently on the two.
    """

    __slots__ = ("_positions", "elements", "in_order", "objects")

    def __init__(self, elements: frozenset[Value], in_order: tuple[Value, ...] | None = None) -> None:
        self.elements = elements
        """The most recently sorted of the equal sets that share this order. `in_order` holds its element objects."""
        self.in_order = sort(elements) if in_order is None else in_order
        self.objects = frozenset(map(id, self.in_order))
        """The ids of the objects in `in_order`. A set of these very objects can use `in_order` as it is."""
        self._positions: dict[Value, int] = {}

    def of(self, elements: frozenset[Value]) -> tuple[Value, ...]:
        """Sort a set that is equal to `self.elements`."""
        if not self.objects.issuperset(map(id, elements)):
            if not self._positions:
                self._positions = {element: position for position, element in enumerate(self.in_order)}
            self.in_order = tuple(sorted(elements, key=self._positions.__getitem__))
            self.objects = frozenset(map(id, self.in_order))
        self.elements = elements
        return self.in_order


class NewString(BaseException):
    """Raised to abandon an evaluation that would create a new string inside a `frozen_strings` block."""


_is_frozen: ContextVar[bool] = ContextVar("strings_are_frozen", default=False)
_rank: dict[str, int] = {}
_sorted: dict[frozenset[Value], tuple[Value, ...]] = {}
"""Caches the sorted elements of sets of integers, strings, Booleans and model values.

Equal values of these kinds are interchangeable, so the elements themselves are cached, not their positions.
"""
_orders: dict[frozenset[Value], Order] = {}
"""Caches the order of all other sets."""
_keys: dict[Value, object] = {}
"""Caches the `sort_key` of functions."""
interned_domains: dict[frozenset[Value], Any] = {}
"""The interned function domains, by key set. They store their keys sorted, so each string order has its own table."""
large_domains: WeakValueDictionary[frozenset[Value], Any] = WeakValueDictionary()
"""All large domains that are in use. `interned_domains` has only the recent ones."""
CACHE_LIMIT = 200_000
"""A cache is emptied when it reaches this many entries."""
ORDER_LOCK = RLock()
"""Held by the thread that works with TLA+ values, because the order of strings is process-wide."""


class StringOrder:
    """The order of strings of one model, with the caches that depend on it."""

    def __init__(self, tables: tuple[Any, ...] = ()) -> None:
        self._tables = tables or ({}, {}, {}, {}, {}, WeakValueDictionary())
        """The dictionaries that `select` installs as this module's globals, in the order that it names them."""

    def reset(self, names: Iterable[str]) -> None:
        """Put `names` first, in that order. Any others follow in the order in which they appear later."""
        for table in self._tables:
            table.clear()
        ranks, *_ = self._tables
        ranks.update(zip(dict.fromkeys(names), itertools.count()))

    def trim(self, limit: int) -> None:
        """Empty each cache of sorted sets or sort keys that has more than `limit` entries."""
        _ranks, *caches, _domains, _large_domains = self._tables
        for cache in caches:
            if len(cache) > limit:
                cache.clear()

    def select(self) -> None:
        """Make this the current order."""
        global _rank, _sorted, _orders, _keys, interned_domains, large_domains
        with ORDER_LOCK:
            _rank, _sorted, _orders, _keys, interned_domains, large_domains = self._tables

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Use this order inside the block, then restore the previous one. Other threads wait for the block to end."""
        with ORDER_LOCK:
            previous = current_order()
            try:
                self.select()
                yield
            finally:
                previous.select()


def current_order() -> StringOrder:
    """Return the order that is selected."""
    return StringOrder((_rank, _sorted, _orders, _keys, interned_domains, large_domains))


def set_string_order(names: Iterable[str]) -> StringOrder:
    """Create and select the order of strings and model values for a new model. Other models keep theirs."""
    order = StringOrder()
    order.reset(names)
    order.select()
    return order


@contextmanager
def isolated() -> Iterator[None]:
    """Use a new, empty order of strings inside the block, and then restore the current one.

    Also restore Python's recursion limit, which loading a module raises.
    """
    with StringOrder().installed():
        recursion_limit = sys.getrecursionlimit()
        try:
            yield
        finally:
            sys.setrecursionlimit(recursion_limit)


def rank_of(name: str) -> int:
    """Return the position of a string or model value name in TLC's order. A new name is put at the end."""
    rank = _rank.get(name)
    if rank is None:
        if _is_frozen.get():
            raise NewString
        rank = _rank[name] = len(_rank)
    return rank


def ranked(text: str) -> str:
    """Give a newly built string its position in TLC's order of strings, if it has none yet, and return it."""
    rank_of(text)
    return text


@contextmanager
def frozen_strings(is_frozen: bool = True) -> Iterator[None]:
    """Inside the block, raise NewString instead of adding a new string to the order of strings.

    Use this for evaluations that TLC performs at another time or never, so that they cannot change the order.
    """
    token = _is_frozen.set(is_frozen)
    try:
        yield
    finally:
        _is_frozen.reset(token)


def string_count() -> int:
    """Return the number of strings and model values that have a position in the order so far."""
    return len(_rank)


def has_rank(name: str, below: int) -> bool:
    """Test whether `name` is among the first `below` names in the order of strings and model values."""
    return _rank.get(name, below) < below


def string_order() -> list[str]:
    """List all strings and model value names seen so far, in TLC's order."""
    return list(_rank)


def strings_since(count: int) -> list[str]:
    """List the strings that come after the first `count` in the order of strings."""
    newest_first = list(itertools.islice(reversed(_rank), len(_rank) - count))
    return newest_first[::-1]


def sort_key(value: Value) -> object:
    """Return a key that Python sorts in TLC's order. Comparing the keys of incomparable values raises TypeError.

    The key is an int for an integer, bytes for a Boolean, a str for a string or model value, a tuple for a function and
    a list for a set.
    """
    kind = type(value)
    if kind is int:
        return value
    # Padding makes the ranks sort as numbers, and the letters put model values before strings.
    if kind is str:
        return f"s{rank_of(value):08}"
    if kind is ModelValue:
        return f"m{rank_of(value.name):08}" if value.type is None else _TypedKey(value.type, rank_of(value.name))
    if kind is tuple:
        key = _keys.get(value)
        if key is None:
            if len(_keys) >= CACHE_LIMIT:
                _keys.clear()
            key = _keys[value] = (len(value), value[0].order_key, tuple(map(sort_key, value[1:])))
        return key
    if kind is Bool:
        return b"1" if value.truth else b"0"
    if isinstance(value, LazyFunctionBase):
        return sort_key(value.expand())
    elements = ordered(value)
    return [len(elements), *map(sort_key, elements)]


class _TypedKey(NamedTuple):
    """The sort key of a typed model value, which is comparable only with values of the same type."""

    type: str
    rank: int

    def __lt__(self, other: object) -> bool:
        if type(other) is not _TypedKey or other.type != self.type:
            raise TypeError("a typed model value and a value of another type")
        return self.rank < other.rank

    def __gt__(self, other: object) -> bool:
        return self != other and not self < other


def ordered(elements: Value) -> tuple[Value, ...]:
    """Return a set's elements in TLC's order. Raises EvaluationError if they cannot be compared or enumerated."""
    if type(elements) is not frozenset:
        if not isinstance(elements, LazySetBase):
            raise not_a_set(elements)
        return elements.sorted_elements()
    result = _sorted.get(elements)
    if result is not None:
        return result
    order = _orders.get(elements)
    if order is not None:
        return order.in_order if order.elements is elements else order.of(elements)
    if ATOMS.issuperset(map(type, elements)):
        _make_room()
        result = _sorted[elements] = sort(elements)
        return result
    return remember_order(Order(elements))


def remember_order(order: Order) -> tuple[Value, ...]:
    """Cache the known `order` of a set's elements, so that they are never sorted. Return the elements in order."""
    _make_room()
    _orders[order.elements] = order
    return order.in_order


def _make_room() -> None:
    if len(_sorted) + len(_orders) >= CACHE_LIMIT:
        _sorted.clear()
        _orders.clear()


def united(sets: Iterable[Value]) -> tuple[Value, ...]:
    """Return the elements of the union of `sets` in TLC's order.

    No sort is needed if all elements of each set come before all elements of the next.
    """
    rows = [row for row in map(ordered, sets) if row]
    try:
        rows.sort(key=cmp_to_key(lambda a, b: compare(a[0], b[0])))
        if all(compare(a[-1], b[0]) < 0 for a, b in itertools.pairwise(rows)):
            return tuple(itertools.chain.from_iterable(rows))
    except EvaluationError:
        pass  # the full sort below reports which values are incomparable
    return sort(frozenset().union(*rows))


def display_order(elements: Value) -> tuple[Value, ...]:
    """Return a set's elements for display: in TLC's order, or in a deterministic one if they are incomparable."""
    try:
        return ordered(elements)
    except EvaluationError:
        if type(elements) is not frozenset:
            raise
        return tuple(sorted(elements, key=_stable_key))


def _stable_key(value: Value) -> tuple[str, str]:
    """Return a key that sorts values of any kinds deterministically, though not in TLC's order."""
    kind = comparison_class(value)
    kind_name = kind.__name__ if isinstance(kind, type) else "ModelValue"
    return kind_name, render(value, display_order)


def sort(elements: Iterable[Value]) -> tuple[Value, ...]:
    """Sort values into TLC's order."""
    values = list(elements)
    if len(values) < 2:
        return tuple(values)  # the only element may be an infinite set, which has no sort key
    try:
        return tuple(sorted(values, key=sort_key))  # type: ignore[type-var, arg-type]
    except TypeError:
        # The sort keys could not be compared. Either model values are mixed with other values, which is valid, or some
        # values are incomparable. Sort again with the slower `compare`, which tells these cases apart.
        try:
            return tuple(sorted(values, key=cmp_to_key(compare)))
        except EvaluationError:
            # Set iteration order varies between runs. Presort so that the error message does not.
            return tuple(sorted(sorted(values, key=_stable_key), key=cmp_to_key(compare)))


def compare(a: Value, b: Value) -> int:
    """Return a negative, zero or positive number like TLC's `compareTo`. Raises EvaluationError if incomparable."""
    if a == b:
        return 0
    if type(a) is ModelValue or type(b) is ModelValue:
        return _compare_model_values(a, b)
    kind = comparison_class(a)
    if kind is not comparison_class(b):
        raise incomparable(a, b)
    if kind is tuple:
        return _compare_functions(expanded(a), expanded(b))
    if kind is frozenset:
        left = ordered(a)
        right = ordered(b)
        return len(left) - len(right) or _compare_each(left, right)
    return -1 if sort_key(a) < sort_key(b) else 1  # type: ignore[operator]


def _compare_model_values(a: Value, b: Value) -> int:
    if type(a) is type(b):
        if a.type is not None and b.type is not None and a.type != b.type:
            raise incomparable(a, b)
        return rank_of(a.name) - rank_of(b.name)
    model_value = a if type(a) is ModelValue else b
    if model_value.type is not None:
        raise incomparable(a, b)
    return -1 if type(a) is ModelValue else 1


def _compare_functions(a: Value, b: Value) -> int:
    if len(a) != len(b):
        return len(a) - len(b)
    return _compare_each(a[0].keys_in_order, b[0].keys_in_order) or _compare_each(a[1:], b[1:])


def _compare_each(left: Iterable[Value], right: Iterable[Value]) -> int:
    for x, y in zip(left, right, strict=True):
        order = compare(x, y)
        if order:
            return order
    return 0


def require_comparable(values: frozenset[Value]) -> None:
    """Raise EvaluationError if some elements are incomparable, so that TLC could not normalise the set."""
    kinds = set(map(type, values))
    if len(kinds) > 1 or (len(values) > 1 and kinds.isdisjoint(ATOMIC)):
        ordered(values)


def incomparable(a: Value, b: Value) -> EvaluationError:
    """Build the error for comparing values of different kinds."""
    expected = "two values of one kind (model values compare with anything)"
    if type(a) is ModelValue or type(b) is ModelValue:
        expected = "model values of one type: a name such as `A_x` has the type A"
    error = EvaluationError(
        f"cannot compare the {kind_of(a)} {_brief(a)} with the {kind_of(b)} {_brief(b)}", expected=expected
    )
    if comparison_class(a) is frozenset or comparison_class(b) is not frozenset:
        return error
    return tagged(error, ErrorTag.COMPARED_WITH_SET)


def not_a_set(value: Value) -> EvaluationError:
    """Build the error for using another kind of value as a set."""
    elements = "{s[i] : i \\in DOMAIN s}"
    is_sequence = kind_of(value) in ("tuple", "empty sequence")
    hint = f"the set of the elements of a sequence s is {elements}" if is_sequence else None
    text = _brief(value)
    error = EvaluationError(f"{text} is not a set", expected="a set", got=kind_of(value), hint=hint)
    return tagged(error, ErrorTag.NOT_A_SET, text)


def _brief(value: Value) -> str:
    return shortened(render(value, display_order))
