"""Finds loops over bit sets whose leading conjuncts can be evaluated for every possible element at translation time.

`m.type = "1b"` becomes one bit set, and `m.acc = a` becomes a table of bit sets that is indexed by `a`. The generated
code intersects the loop's set with them, and the loop evaluates the rest of the body. If a conjunct fails with an error
for some element, both the element and the conjunct stay in the loop, which then reports the error.
"""

from __future__ import annotations

import operator
from collections.abc import Iterator, Sequence
from typing import Literal

from ....model.diagnostics import EvaluationError
from ....model.semantics import ir
from ....model.values import core
from ....model.values.core import FALSE, TRUE, Value
from ...analysis.reachable import nodes_of
from ...codegen.context import Context, Deferred, Evaluated
from ..generate.emitter import Emitter
from .expression_layouts import deferred_of, known_value, layout_of
from .layouts import Array, BitSet, Enumeration, Integers, Layout
from .leading_conjuncts import binary_operands, match_leading
from .prefilter_plans import BitSetPrefilter, BitTest

RELATIONS = {
    "=": (operator.eq, "="),
    "#": (operator.ne, "#"),
    "<": (operator.lt, ">"),
    ">": (operator.gt, "<"),
    r"\leq": (operator.le, r"\geq"),
    r"\geq": (operator.ge, r"\leq"),
    r"\in": (lambda value, values: value in values, r"\ni"),
    r"\ni": (operator.contains, r"\in"),
}
"""The relations whose results can be precomputed for a loop's elements.

Each maps to its Python function and to its converse: `<` has the converse `>`, for example.
"""
MAX_INTEGER_KEYS = 64
"""The widest range of values of an integer b for which a test like `m.bal < b` is precomputed, one bit set each."""


def bit_set_prefilter(
    emitter: Emitter, bound: ir.Bound, body: ir.Expr, context: Context, action: str | None
) -> tuple[BitSetPrefilter, ir.Expr] | None:
    """Return the tests that filter a loop's bit set before the loop, and the rest of the loop body.

    Return None if there are no such tests.
    """
    if not emitter.optimisations.bit_set_prefilter or not emitter.optimisations.constant_folding:
        return None
    layout = layout_of(emitter, bound.set, context)
    if not isinstance(layout, BitSet) or not isinstance(element := layout.element, Enumeration):
        return None
    remaining = (1 << element.count) - 1

    def match(conjunct: ir.Expr) -> tuple[BitTest, bool] | None:
        nonlocal remaining
        found = _bit_test(emitter, element, bound.locals[0], conjunct, remaining, context)
        if found is not None and found[0].key is None:
            remaining &= found[0].bit_sets[0]
        return found

    tests, rest = match_leading(body, match)
    return (BitSetPrefilter(tests, action), rest) if tests else None


def _bit_test(
    emitter: Emitter, element: Enumeration, local: ir.Local, conjunct: ir.Expr, remaining: int, context: Context
) -> tuple[BitTest, bool] | None:
    """Precompute a conjunct of a loop body for every possible value of the loop variable, or return None.

    Return (test, is_exact). The test holds the elements that pass, as bit sets. `is_exact` means that the loop need not
    evaluate the conjunct again. `remaining` is the bit set of the elements that pass the earlier conjuncts.
    """
    values = _tabulate(emitter, element, local, conjunct, context)
    if values is not None:
        passing = [index for index in range(element.count) if values[index] is not FALSE]
        is_exact = all(values[index] is TRUE for index in passing if remaining >> index & 1)
        return BitTest(conjunct, (sum(1 << index for index in passing),)), is_exact
    for relation, side, key in _orientations(conjunct):
        if local in emitter.analysis.facts(key).free:
            continue  # the key is evaluated before the loop binds its variable
        kind = _key_kind(emitter, key, context)
        values = None if kind is None else _tabulate(emitter, element, local, side, context)
        if kind is not None and values is not None:
            known = {index: value for index, value in enumerate(values) if remaining >> index & 1}
            return _keyed_test(conjunct, relation, known, key, kind)
    return None


def _tabulate(
    emitter: Emitter, element: Enumeration, local: ir.Local, node: ir.Expr, context: Context
) -> Sequence[Value | None] | None:
    """Evaluate `node` for each possible value of the loop variable `local`. A failed evaluation gives a None entry.

    Return None instead of a list if the expression depends on anything but the loop variable and constants.
    """
    facts = emitter.analysis.facts(node)
    if local not in facts.free or facts.reads or facts.primed or facts.impure or _has_coverage_point(emitter, node):
        return None
    others: dict[ir.Local, Value] = {}
    for name in facts.free - {local}:
        binding = context.env.get(name)
        value = known_value(emitter, binding.expr, binding.context) if isinstance(binding, Deferred) else None
        if value is None or not isinstance(name, ir.Local):
            return None
        others[name] = value
    return emitter.unit.by_element(element, local, node, others)


def _has_coverage_point(emitter: Emitter, node: ir.Expr) -> bool:
    """Return True if coverage is on and `node` contains `=>`. Coverage then needs `node` evaluated at run time."""
    if emitter.unit.coverage is None:
        return False
    parts = nodes_of(emitter.program, node)
    return any(isinstance(part, ir.Builtin) and part.operator.name == "=>" for part in parts)


def _orientations(conjunct: ir.Expr) -> Iterator[tuple[str, ir.Expr, ir.Expr]]:
    """Yield the relation and operands of a comparison, first as written and then with the operands swapped."""
    operands = binary_operands(conjunct)
    if operands is not None and operands[0] in RELATIONS:
        name, left, right = operands
        yield from (operands, (RELATIONS[name][1], right, left))


def _key_kind(emitter: Emitter, node: ir.Expr, context: Context) -> Layout | Literal["int"] | None:
    """Return the type of the run-time operand of a precomputed test, such as `a` in `m.acc = a`.

    The operand indexes a table of bit sets before the loop, so its type must be a fixed list of values (an enumeration)
    or "int". Return None if `node` cannot be used in this way.
    """
    if not _is_safe(emitter, node, context):
        return None
    layout = layout_of(emitter, node, context)
    if isinstance(layout, Enumeration):
        return layout
    deferred = deferred_of(node, context)
    if deferred is not None:
        return _key_kind(emitter, deferred.expr, deferred.context)
    atom = context.env.get(node.local) if isinstance(node, ir.LocalRef) else None
    is_integer = isinstance(layout, Integers) or (isinstance(atom, Evaluated) and atom.value.kind == "int")
    return "int" if is_integer else None


def _is_safe(emitter: Emitter, node: ir.Expr, context: Context) -> bool:
    """Return True if an expression is cheap and cannot fail: it is a name, or a field of a packed value."""
    deferred = deferred_of(node, context)
    if deferred is not None:
        return _is_safe(emitter, deferred.expr, deferred.context)
    match node:
        case ir.LocalRef():
            binding = context.env.get(node.local)
            return isinstance(binding, Evaluated) and binding.value.simple
        case ir.VariableRef():
            return not emitter.has_partial_states and layout_of(emitter, node, context) is not None
        case ir.FunctionApplication() if isinstance(layout := layout_of(emitter, node.function, context), Array):
            key = known_value(emitter, node.arg, context)
            own = layout_of(emitter, node.arg, context)
            keys = [key] if key is not None else own.values if isinstance(own, Enumeration) and layout.common else ()
            is_in_domain = bool(keys) and all(layout.position(one) is not None for one in keys)
            is_key_safe = key is not None or _is_safe(emitter, node.arg, context)
            return is_in_domain and is_key_safe and _is_safe(emitter, node.function, context)
        case _:
            return False


def _keyed_test(
    conjunct: ir.Expr, relation: str, known: dict[int, Value | None], key: ir.Expr, kind: Layout | str
) -> tuple[BitTest, bool] | None:
    """Precompute a comparison such as `m.acc = a`, where m is the loop variable and a is known only at run time.

    For each possible value of a (`key`), compute the bit set of the elements m that pass. `known` maps the index of
    each m to the value of `m.acc`, or to None if evaluating that fails. Return (test, is_exact). `is_exact` means that
    no evaluation failed, so the loop need not evaluate the comparison again. Return None if TLC might report an error
    when it compares the operands.
    """
    present = {value for value in known.values() if value is not None}
    holds = RELATIONS[relation][0]
    if isinstance(kind, Enumeration):
        low, keys = 0, list(kind.values)
        others = keys if relation in ("=", "#") else _union(keys) if relation == r"\in" else None
        if others is None:
            return None
    elif relation in (r"\in", r"\ni"):
        return None
    else:
        numbers = [value for value in present if type(value) is int]
        if not numbers or len(numbers) < len(present) or max(numbers) - min(numbers) >= MAX_INTEGER_KEYS:
            return None
        low, keys = min(numbers) - 1, list(range(min(numbers) - 1, max(numbers) + 2))
        others = keys
    if not all(_is_comparable(value, others) for value in present):
        return None
    table = [sum(1 << index for index, value in known.items() if value is None or holds(value, one)) for one in keys]
    return BitTest(conjunct, tuple(table), key, low), None not in known.values()


def _union(values: Sequence[Value]) -> list[Value] | None:
    """Return the elements of all the given sets, or None if one of the values is not a set."""
    if not all(type(value) is frozenset for value in values):
        return None
    return list(frozenset[Value]().union(*values))


def _is_comparable(value: Value, keys: Sequence[Value]) -> bool:
    """Return True if TLC compares `value` with each key without an error."""
    try:
        return all(value == one or not core.differ(value, one) for one in keys)
    except EvaluationError:
        return False
