"""Recognises the actions that PlusCal makes of labels, so that explanations can speak of processes.

The action of a label L has the guard `pc[self] = "L"`, or with `pc = "L"` if there are no processes.
"""

from __future__ import annotations

from typing import NamedTuple

from ...model.problem import Problem
from ...model.semantics import ir
from .evaluator import operands_of

TERMINATING = "Terminating"
"""The action that PlusCal adds so that an algorithm that has ended is not deadlocked."""


class LabelTest(NamedTuple):
    """The guard of a label's action. `process` is the argument of `pc`, if it has one."""

    guard: ir.Expr
    process: ir.Expr | None


def label_test(problem: Problem, expr: ir.Expr) -> LabelTest | None:
    """Return the conjunct of a formula by which the action of a label tests that its own process is there."""
    return next(filter(None, (_as_label_test(problem, one) for one in _conjuncts(expr))), None)


def _as_label_test(problem: Problem, expr: ir.Expr) -> LabelTest | None:
    sides = operands_of(expr, "=")
    if sides is None or not isinstance(sides[1], ir.Literal) or not isinstance(sides[1].value, str):
        return None
    action = problem.module.definitions.get(sides[1].value)
    if action is None or all(one.span != expr.span for one in _conjuncts(action.body)):
        return None
    left = sides[0]
    counter, process = (left.function, left.arg) if isinstance(left, ir.FunctionApplication) else (left, None)
    if action.params and not (isinstance(process, ir.LocalRef) and process.local.name == action.params[0].name):
        return None
    return LabelTest(expr, process) if isinstance(counter, ir.VariableRef) and counter.variable.name == "pc" else None


def _conjuncts(expr: ir.Expr) -> list[ir.Expr]:
    if isinstance(expr, ir.Junction) and expr.is_and:
        return [one for item in expr.items for one in _conjuncts(item)]
    return [expr]
