"""Explains why a behaviour cannot go on, as that of a trace specification at a wrong line of its log.

Either Next allows no step, or the action constraints refuse every step that it allows. Most actions of a trace
specification are for other kinds of event, so only the closest ones are shown.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from ...model.problem import NamedExpr, Possible
from ..interpreted.program import State
from ..results.check_result import Step
from ..results.explanation import DeadEnd
from .actions import Action, closest_refusals, refused_status, split, waiting
from .evaluator import Evaluator, Scope, attempt
from .guards import closest_guard
from .log_position import Log
from .predicates import closest

MAX_ACTIONS = 3


def dead_ends(evaluator: Evaluator, behaviours: Iterable[Sequence[Step]], log: Log | None) -> Iterator[DeadEnd]:
    """Explain the behaviours that cannot go on. Yield one only if it comes closer to a step than those before it."""
    problem = evaluator.problem
    program = evaluator.program
    assert problem.next is not None
    constraints = [constraint for constraint in problem.action_constraints if not isinstance(constraint, Possible)]
    generate = program.compile_next(problem.next)

    def successors_of(scope: Scope) -> list[State]:
        generated: list[tuple[State, int]] = []
        with program.progress.along(scope.steps):
            generate(tuple(program.interned[value] for value in scope.current), generated.append)
        return list(dict.fromkeys(state for state, _ in generated))

    best_rank = (-1, 0.0)
    for steps in behaviours:
        evaluator.spend()
        scope = Scope.at(steps)
        successors = attempt(partial(successors_of, scope))
        if successors is None:
            continue
        if successors:
            actions = _refusing_constraints(evaluator, constraints, scope, successors)
        else:
            actions = waiting(evaluator, list(split(evaluator, problem.next, scope)))
        refusals = closest_refusals(evaluator, actions)[:MAX_ACTIONS]
        if not refusals:
            continue
        guard = closest_guard(evaluator, refusals[0].guards)
        measured = closest(evaluator, [(guard.expr, guard.scope)])
        assert measured is not None
        rank = (guard.passed, measured.progress)
        if rank <= best_rank:
            continue
        best_rank = rank
        entry = None if log is None else log.entry(evaluator, refusals[0].action, guard)
        if entry is None and log is not None and log.has_ended(evaluator, guard):
            return
        yield DeadEnd(len(steps) - 1, tuple(refused_status(evaluator, refused) for refused in refusals), entry)


def _refusing_constraints(
    evaluator: Evaluator, constraints: Sequence[NamedExpr], scope: Scope, successors: Iterable[State]
) -> list[Action]:
    """Return the first FALSE constraint of each step, or nothing if some step has none."""
    actions: list[Action] = []
    for successor in successors:
        step = scope._replace(next=successor)
        refusing = next((named for named in constraints if evaluator.truth(named.expr, step) is False), None)
        if refusing is None:
            return []
        actions.append(Action(refusing.name, refusing.expr.span, (), refusing.expr, step))
    return actions
