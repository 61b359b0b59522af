"""Runs `comitia prove infer` on a loaded model: the search for lemmas, and after a failure a search for a violation."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Sequence

from ...model.problem import NamedExpr, Problem
from ...model.structs import replace
from ..engine import Limits
from ..explain.violations import explain_violation
from ..interpreted.program import Program
from ..result import Violation
from ..symbolic.finite import Bounds
from ..symbolic.inference.given import GivenAtom
from ..symbolic.inference.infer import Inference, infer_lemmas
from ..symbolic.results import Answer
from ..symbolic.solver import SolverOptions
from .bounded import check_bounded

DEPTH = 12
"""The depth of the bounded check, which can find a violation that random walks miss."""
RESOURCES = 10_000_000
"""The solver's limit for each query of the bounded check."""


def infer(
    problem: Problem,
    invariants: Sequence[NamedExpr],
    atoms: Sequence[GivenAtom],
    bounds: Bounds,
    options: SolverOptions,
) -> Inference:
    """Find lemmas that make the invariants inductive, or a violation. Raise SpecError as `infer_lemmas` does."""
    started = time.monotonic()
    found = infer_lemmas(problem, invariants, atoms=atoms, bounds=bounds, options=options)
    safety = replace(
        problem,
        invariants=list(found.goals),
        action_properties=[],
        initial_properties=[],
        temporal_properties=[],
        constraints=[],
        action_constraints=[],
        alias=None,
        check_deadlock=False,
    )
    violation = found.violation
    if violation is not None:
        violation = replace(violation, explanation=explain_violation(Program(safety), violation))
    elif found.answer is Answer.UNDECIDED and (options.deadline is None or time.monotonic() < options.deadline):
        violation = _bounded_violation(safety, options)
    if violation is not None:
        found = dataclasses.replace(
            found, answer=Answer.REFUTED, violation=violation, text=None, proof=None, reason=None, obstacle=None
        )
    return dataclasses.replace(found, warnings=(*problem.warnings, *found.warnings), seconds=time.monotonic() - started)


def _bounded_violation(problem: Problem, options: SolverOptions) -> Violation | None:
    options = dataclasses.replace(options, resources=RESOURCES)
    result = check_bounded(problem, Limits(max_depth=DEPTH), None, options=options)
    if result.error is not None and result.counterexample is not None:
        raise result.error
    return next(iter(result.violations), None)
