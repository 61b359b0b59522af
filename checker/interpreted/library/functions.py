"""The community module Functions: ranges, inverses and folds."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from ....model.diagnostics import EvaluationError
from ....model.values.core import FALSE, TRUE, LazyFunction, Value, boolean, expanded, function, kind_of
from ....model.values.order import ordered
from ....model.values.sets import RecordSet, cardinality
from ....model.values.text import brief
from ..runtime import apply, as_function, domain_set, equal, iterate

Binary = Callable[[Value, Value], Value]
FEW_VALUES = 16
"""This many values are faster to compare in pairs than to sort."""


def as_range(value: Value) -> Value:
    """Return `Range(f)`, the set of a function's values."""
    return frozenset(as_function(value)[1:])


def is_injective(value: Value) -> Value:
    if isinstance(value, RecordSet):
        values = value.sets  # TLC's IsInjective treats the record set [a: S] as the record [a |-> S]
    else:
        value = expanded(value)
        if type(value) is not tuple:
            raise EvaluationError(
                f"IsInjective needs a function, not {brief(value)}", expected="a function", got=kind_of(value)
            )
        values = value[1:]
    if set(map(type, values)) in ({int}, {str}):
        return boolean(len(set(values)) == len(values))
    if len(values) > FEW_VALUES:
        with suppress(EvaluationError):  # the loop below decides whether incomparable values are an error
            return boolean(len(ordered(frozenset(values))) == len(values))
    for position, item in enumerate(values):
        if any(equal(item, other) for other in values[position + 1 :]):
            return FALSE
    return TRUE


def anti_function(value: Value) -> Value:
    """Invert a function on its range. If several arguments map to one value, the first argument wins."""
    value = as_function(value)
    pairs: dict[Value, Value] = {}
    for key, item in zip(value[0].keys_in_order, value[1:], strict=True):
        pairs.setdefault(item, key)
    return function(pairs)


def fold_function_on_set(op: Binary, base: Value, value: Value, values: Value) -> Value:
    _require_function("FoldFunctionOnSet", value)
    result = base
    for argument in iterate(values):
        result = op(apply(value, argument), result)
    return result


def fold_function(op: Binary, base: Value, value: Value) -> Value:
    _require_function("FoldFunction", value)
    return fold_function_on_set(op, base, value, domain_set(value))


def _require_function(operator: str, value: Value) -> None:
    if not isinstance(value, LazyFunction) and type(expanded(value)) is not tuple:
        raise EvaluationError(
            f"{operator} needs a function, not {brief(value)}", expected="a function", got=kind_of(value)
        )


def sum_function_on_set(value: Value, values: Value) -> Value:
    total = 0
    for argument in iterate(values):
        item = apply(value, argument)
        if type(item) is not int:
            raise EvaluationError(f"a sum of {brief(item)}", expected="an integer", got=kind_of(item))
        total += item
    return total


def sum_function(value: Value) -> Value:
    return sum_function_on_set(value, domain_set(value))


def exists_injection(source: Value, target: Value) -> Value:
    return boolean(cardinality(source) <= cardinality(target))


def exists_surjection(source: Value, target: Value) -> Value:
    size, least = cardinality(source), cardinality(target)
    return boolean(size >= least and (least > 0 or size == 0))


def exists_bijection(source: Value, target: Value) -> Value:
    return boolean(cardinality(source) == cardinality(target))
