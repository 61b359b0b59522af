"""Recognises the actions that PlusCal makes of labels, so that explanations can speak of processes.

The action of a label L starts with the guard `pc[self] = "L"`, or with `pc = "L"` if there are no processes.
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
    """Return the test of `pc` that a formula is or starts with, if the action of that label starts with it."""
    expr = _first_conjunct(expr)
    sides = operands_of(expr, "=")
    if sides is None or not isinstance(sides[1], ir.Literal) or not isinstance(sides[1].value, str):
        return None
    action = problem.module.definitions.get(sides[1].value)
    if action is None or _first_conjunct(action.body).span != expr.span:
        return None
    left = sides[0]
    counter, process = (left.function, left.arg) if isinstance(left, ir.FunctionApplication) else (left, None)
    if action.params and not (isinstance(process, ir.LocalRef) and process.local.name == action.params[0].name):
        return None
    return LabelTest(expr, process) if isinstance(counter, ir.VariableRef) and counter.variable.name == "pc" else None


def _first_conjunct(expr: ir.Expr) -> ir.Expr:
    while isinstance(expr, ir.Junction) and expr.is_and and expr.items:
        expr = expr.items[0]
    return expr
