"""Chooses the prefilter of a loop: a test before the loop that skips the elements for which its body is FALSE."""

from __future__ import annotations

from ....model.semantics import ir
from ...codegen.context import Context
from ..generate.emitter import Emitter
from .bit_set_prefilter import bit_set_prefilter
from .field_prefilter import field_prefilter
from .leading_conjuncts import binary_operands, is_empty_conjunction
from .prefilter_plans import Prefilter
from .subset_pruning import is_powerset, subset_pruning


def choose_prefilter(
    emitter: Emitter, bound: ir.Bound, body: ir.Expr, context: Context, action: str | None = None
) -> tuple[Prefilter | None, ir.Expr]:
    """Choose a filter to run before a loop that looks for elements for which `body` is TRUE.

    Return the filter or None, and the part of the body that the loop must still evaluate.

    `action` names the action of Next that the loop belongs to, for coverage.
    """
    if not _has_one_variable(bound):
        return None, body
    if is_powerset(bound.set):
        return subset_pruning(emitter, bound, body, context, action) or (None, body)
    found = bit_set_prefilter(emitter, bound, body, context, action)
    return found or (field_prefilter(emitter, bound, body, context, action), body)


def choose_forall_prefilter(
    emitter: Emitter, bound: ir.Bound, body: ir.Expr, context: Context
) -> tuple[Prefilter | None, ir.Expr]:
    """Choose a filter to run before the loop of `\\A x \\in S : p => q`, from the conjuncts of p.

    Return the filter or None, and the part of the body that the loop must still evaluate.
    """
    operands = binary_operands(body)
    if operands is None or operands[0] != "=>" or not _has_one_variable(bound):
        return None, body
    _, antecedent, consequent = operands
    # Coverage must record whether the left side of `=>` is ever TRUE, so all its conjuncts stay in the loop.
    if emitter.unit.coverage is not None:
        return field_prefilter(emitter, bound, antecedent, context, None), body
    prefilter, rest = choose_prefilter(emitter, bound, antecedent, context)
    if prefilter is None:
        return None, body
    if is_empty_conjunction(rest):
        return prefilter, consequent
    assert isinstance(body, ir.Builtin)
    return prefilter, ir.Builtin(body.span, body.operator, (rest, consequent))


def _has_one_variable(bound: ir.Bound) -> bool:
    return not bound.is_tuple and len(bound.locals) == 1
