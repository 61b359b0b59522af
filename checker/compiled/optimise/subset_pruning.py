"""Finds loops over `r \\in SUBSET S` that first test `r \\subseteq X`, `Y \\subseteq r`, `x \\in r` or `r # {}`.

If X, Y and x do not depend on r, the runtime enumerates only the subsets that satisfy these conjuncts, and the loop
evaluates the rest of the body. X, Y or x is evaluated only if some subset satisfies the earlier conjuncts. The
optimised loop therefore meets the same errors as a loop that tests every subset.
"""

from __future__ import annotations

from typing import TypeGuard

from ....model.semantics import ir
from ...codegen.context import Context, Deferred, Evaluated, InlineOperator
from ..generate.emitter import Emitter
from ..generate.memo import has_complete_facts
from .leading_conjuncts import binary_operands, match_leading
from .prefilter_plans import SubsetCondition, SubsetPruning

MAX_CONDITIONS = 8
"""The number of conditions that the runtime's class `Subsets` can hold."""


def subset_pruning(
    emitter: Emitter, bound: ir.Bound, body: ir.Expr, context: Context, action: str | None
) -> tuple[SubsetPruning, ir.Expr] | None:
    """Return the conditions that restrict a loop over `SUBSET S`, and the rest of the loop body.

    Return None if the body begins with no such condition.
    """
    subsets, subset = bound.set, bound.locals[0]
    if not emitter.optimisations.subset_pruning or not is_powerset(subsets):
        return None

    def match(conjunct: ir.Expr) -> tuple[SubsetCondition, bool] | None:
        found = _condition(subset, conjunct)
        if found is None or (found.operand is not None and not _is_invariant(emitter, subset, found.operand, context)):
            return None
        return found, True

    conditions, rest = match_leading(body, match, MAX_CONDITIONS)
    base = subsets.args[0]
    assert not isinstance(base, (ir.Lambda, ir.OperatorRef))
    return (SubsetPruning(base, conditions, action), rest) if conditions else None


def is_powerset(node: ir.Expr) -> TypeGuard[ir.Builtin]:
    return isinstance(node, ir.Builtin) and node.operator.name == "SUBSET"


def _condition(subset: ir.Local, conjunct: ir.Expr) -> SubsetCondition | None:
    operands = binary_operands(conjunct)
    if operands is None:
        return None
    name, left, right = operands
    is_left, is_right = (isinstance(side, ir.LocalRef) and side.local is subset for side in (left, right))
    match name:
        case r"\subseteq" if is_left:
            return SubsetCondition(conjunct, "within", right)
        case r"\subseteq" if is_right:
            return SubsetCondition(conjunct, "containing", left)
        case r"\in" if is_right:
            return SubsetCondition(conjunct, "having", left)
        case "#" if (is_left and _is_empty_set(right)) or (is_right and _is_empty_set(left)):
            return SubsetCondition(conjunct, "nonempty", None)
        case _:
            return None


def _is_empty_set(node: ir.Expr) -> bool:
    return isinstance(node, ir.SetEnumeration) and not node.elements


def _is_invariant(emitter: Emitter, subset: ir.Local, operand: ir.Expr, context: Context) -> bool:
    """Return True if `operand` has the same value in every iteration of a loop over subsets.

    It must not use the loop variable `subset`, nor a state variable that the action or Init may still assign.
    """
    if subset in emitter.analysis.facts(operand).free:
        return False
    stack: list[tuple[ir.Expr, Context, tuple[ir.Local, ...]]] = [(operand, context, ())]
    while stack:
        expr, within, params = stack.pop()
        facts = emitter.analysis.facts(expr)
        if facts.primed or facts.impure or within.primed or (emitter.is_init and facts.state):
            return False
        if not has_complete_facts(emitter.unit, expr):
            return False
        for name in facts.free.difference(params):
            binding = within.env.get(name)
            if isinstance(binding, Deferred):
                stack.append((binding.expr, binding.context, ()))
            elif isinstance(binding, InlineOperator):
                stack.append((binding.body, binding.context, binding.params))
            elif not isinstance(binding, Evaluated):
                return False
    return True
