"""Checks the ASSUME statements of a model.

If the model has nothing else to check and the interpreter is slow to evaluate them, they are compiled to C++.
"""

from __future__ import annotations

from contextlib import suppress

from ...model.semantics import ir
from ..interpreted.failures import false_assumption
from ..interpreted.program import Program
from .run import Run

PATIENCE_SECONDS = 0.02
"""How long the interpreter evaluates assumptions before they are compiled."""


def check_assumptions(run: Run) -> tuple[ir.Assumption | None, bool]:
    """Return the first ASSUME that is FALSE, if any, and whether compiled code gave that answer."""
    if not _may_compile(run.program):
        return false_assumption(run.program), False
    from ..interpreted.deadline import DeadlineExceeded, deadline

    with suppress(DeadlineExceeded), deadline(PATIENCE_SECONDS):
        return false_assumption(run.program), False
    from ..compiled.driver.assumptions import are_confirmed

    # Create a new Program, because the timeout may have interrupted the old one while it was generating code.
    run.program = Program(run.problem)
    if are_confirmed(run.problem):
        return None, True
    return false_assumption(run.program), False


def _may_compile(program: Program) -> bool:
    """Return whether the assumptions may be evaluated in C++.

    They must have no side effects, and the model must have no Next and no postcondition. The reason for the second rule
    is that strings compare by the time of their creation. The interpreter does not see the strings that the C++
    creates, so anything that it evaluated afterwards could order strings wrongly.
    """
    problem = program.problem
    if problem.next is not None or problem.postconditions or not program.optimisations.compiled_assumptions:
        return False
    from ..compiled.optimise.effects import callback_uses

    assumed = [one.expr for one in problem.module.assumptions]
    is_pure = all(map(program.analysis.is_closed, assumed))
    return is_pure and not any(callback_uses(program, assumed, in_constants=True))
