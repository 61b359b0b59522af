"""Loops over sets of records whose bodies begin by comparing a field: `\\E m \\in msgs : m.type = "1b" /\\ …`.

The runtime remembers for which elements of an interned set the comparison is plainly FALSE, and the loop skips these
(`FieldPrefilter` in `runtime/sets.hpp`). The body stays whole, so it meets every error that it would meet otherwise.
"""

from __future__ import annotations

from ....model.semantics import ir
from ...codegen.bindings import Context, Evaluated
from ..generate.emitter import Emitter
from ..generate.packed import deferred_of
from .bit_set_prefilter import conjuncts


class FieldSifted(ir.SetFilter):
    """The set of a bound, without the elements for which `predicate`, `element[key] = wanted`, is plainly FALSE.

    `action` is the action of Next that the predicate is a conjunct of, if it is one.
    """

    key: ir.Literal
    wanted: ir.Expr
    action: str | None


def field_sifted(
    emitter: Emitter, bound: ir.Bound, condition: ir.Expr, context: Context, action: str | None = None
) -> ir.Bound:
    """The bound of a loop whose rounds do nothing unless the condition holds."""
    first = next(conjuncts(condition), None)
    if bound.is_tuple or len(bound.locals) != 1 or emitter.unit.counts_all or emitter.is_init:
        return bound
    if not isinstance(first, ir.Builtin) or first.operator.name != "=" or emitter.analysis.is_closed(bound.set):
        return bound
    for field, wanted in (first.args, first.args[::-1]):
        match field:
            case ir.FunctionApplication(function=ir.LocalRef(local=local), arg=ir.Literal() as key) if (
                local is bound.locals[0]
                and isinstance(wanted, ir.Expr)
                and _is_at_hand(emitter, wanted, local, context)
            ):
                narrower = FieldSifted(bound.set.span, bound, first, key, wanted, action)
                return ir.Bound(bound.span, bound.locals, narrower)
            case _:
                continue
    return bound


def _is_at_hand(emitter: Emitter, node: ir.Expr, element: ir.Local, context: Context) -> bool:
    """Whether a value exists before the loop, so that reading it cannot fail."""
    if isinstance(node, ir.LocalRef) and node.local is element:
        return False
    if (deferred := deferred_of(node, context)) is not None:
        return _is_at_hand(emitter, deferred.expr, element, deferred.context)
    if isinstance(node, ir.LocalRef):
        return isinstance(context.env.get(node.local), Evaluated)
    return isinstance(node, ir.Literal) or ((constant := emitter.constant(node)) is not None and constant.simple)


def sifted_set(emitter: Emitter, node: FieldSifted, values: str, context: Context) -> str:
    """The text of what is left of a set."""
    name, coverage = emitter.fresh("sieve"), emitter.unit.coverage
    key, wanted = (emitter.value(one, context).btext for one in (node.key, node.wanted))
    point = None if coverage is None else coverage.conjunct(node.predicate, node.action)
    failed = "NO_HIT" if point is None else 2 * emitter.unit.place_of(point) + 1
    emitter.writer.write(f"FieldPrefilter {name};")
    return f"{name}.filter({values}, {key}, {wanted}, {failed})"
