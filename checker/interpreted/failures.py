"""From a failure of fast code to the located error behind it, by running what failed again in checked code."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ...model.diagnostics import EvaluationError, SpecError
from ...model.gc_pause import gc_paused
from ...model.semantics import ir
from ...model.values.core import FALSE, TRUE, Value
from ...model.values.text import brief
from .program import Program
from .runtime import EVALUATION_FAILURES

RECURSION_LIMIT = 20_000
MAX_CALLS = 8
"""Calls that led to an error that are told."""


@contextmanager
def prepared_interpreter() -> Iterator[None]:
    """States are acyclic; specs recurse deeper than Python code."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(max(limit, RECURSION_LIMIT))
    try:
        with gc_paused():
            yield
    finally:
        sys.setrecursionlimit(limit)


def checked_program(program: Program) -> Program:
    """The same problem in checked code."""
    return Program(program.problem, checked=True, registers=program.registers)


def reproduced(failure: Exception, program: Program, checked: Program, again: Callable[[], object]) -> SpecError:
    """The located error behind `failure`, raised by code of `program`; `again` repeats the evaluation in `checked`."""
    try:
        again()
    except SpecError as error:
        return _placed(error, checked)
    except RecursionError as error:
        return EvaluationError(
            "the evaluation recurses too deeply",
            checked.locate_recursion(error.__traceback__),
            hint="a recursive definition may have no base case",
        )
    if isinstance(failure, EvaluationError):
        # Nondeterministic operators (RandomElement, TLCGet) need not fail twice.
        return _placed(failure, program)
    raise AssertionError(f"fast code failed where checked code does not: {failure!r}") from failure


def _placed(error: SpecError, program: Program) -> SpecError:
    """An error with its place and the innermost of the calls that led there."""
    calls = program.calls(error.__traceback__)
    error.notes += [(f"in the call `{span.brief()}`", span) for span in calls[:MAX_CALLS]]
    if len(calls) > MAX_CALLS:
        error.notes.append((f"{len(calls) - MAX_CALLS} more calls led there", None))
    return error.located(program.locate(error.__traceback__))


def constant_value(program: Program, expr: ir.Expr) -> Value:
    """The value of a constant expression, or its located error."""
    try:
        return program.evaluate(expr)
    except EVALUATION_FAILURES as failure:
        checked = checked_program(program)
        raise reproduced(failure, program, checked, lambda: checked.evaluate(expr)) from failure


def false_assumption(program: Program) -> ir.Assumption | None:
    """The first ASSUME of the module that is FALSE."""
    for assumption in program.problem.module.assumptions:
        value = constant_value(program, assumption.expr)
        if value is FALSE:
            return assumption
        if value is not TRUE:
            raise EvaluationError(
                "an assumption is not a boolean", assumption.span, expected="TRUE or FALSE", got=brief(value)
            )
    return None
