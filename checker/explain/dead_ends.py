"""Explains why a behaviour cannot go on, as that of a trace specification at a wrong line of its log.

Either Next allows no step, or the action constraints refuse every step that it allows. Most actions of a trace
specification are for other kinds of event, so only the closest ones are shown.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from ...model.problem import NamedExpr, Possible
from ...model.properties import called_definition
from ...model.semantics import ir
from ...model.values import is_function
from ..interpreted.program import State
from ..results.check_result import Step
from ..results.explanation import Binding, DeadEnd
from .actions import Action, closest_refusals, split, waiting
from .evaluator import Evaluator, Scope, attempt
from .operands import binding
from .quoting import source_text

MAX_ACTIONS = 3


def dead_ends(evaluator: Evaluator, behaviours: Iterable[Sequence[Step]]) -> Iterator[DeadEnd]:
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

    most_passed = -1
    for steps in behaviours:
        scope = Scope.at(steps)
        successors = attempt(partial(successors_of, scope))
        if successors is None:
            continue
        if successors:
            actions = _refusing_constraints(evaluator, constraints, scope, successors)
        else:
            actions = waiting(evaluator, list(split(evaluator, problem.next, scope)))
        passed, statuses = closest_refusals(evaluator, actions, MAX_ACTIONS)
        if passed > most_passed:
            most_passed = passed
            formulas = [problem.next, *(constraint.expr for constraint in constraints)]
            yield DeadEnd(len(steps) - 1, statuses, _log_entry(evaluator, formulas, scope))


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


def _log_entry(evaluator: Evaluator, formulas: Iterable[ir.Expr], scope: Scope) -> Binding | None:
    """Find an expression such as `Log[l]`, which applies a constant to a number that depends on the state.

    If there are several, take the one with the largest constant, and then that with the shortest index, so that
    `Log[l]` wins over `Log[l + 1]`.
    """
    entries: dict[tuple[int, int], Binding] = {}
    seen: set[ir.Node] = set()
    for formula in formulas:
        for application, inner in _constant_applications(evaluator, formula, scope, seen):
            index = evaluator.value(application.arg, inner)
            if type(index) is not int:
                continue
            log = evaluator.value(application.function, inner)
            entry = evaluator.value(application, inner)
            if log is not None and entry is not None and is_function(log):
                rank = (len(log), -len(application.arg.span.text))
                entries.setdefault(rank, binding(f"{source_text(application.function.span)}[{index}]", entry))
    return entries[max(entries)] if entries else None


def _constant_applications(
    evaluator: Evaluator, node: ir.Node, scope: Scope, seen: set[ir.Node]
) -> Iterator[tuple[ir.FunctionApplication, Scope]]:
    """Yield each `f[e]` below `node` in which only `e` depends on the state, with its scope."""
    if node in seen:
        return
    seen.add(node)
    if isinstance(node, ir.FunctionApplication) and not isinstance(node.arg, ir.Literal | ir.LocalRef):
        function = evaluator.facts(node.function, scope)
        if not (function.reads or function.primed) and evaluator.facts(node.arg, scope).reads:
            yield node, scope

    parts: list[ir.Node] = list(ir.children(node))
    if isinstance(node, ir.Let):
        scope = scope.inside(node)
    elif isinstance(node, ir.Call) and (definition := called_definition(evaluator.problem, node)):
        parts.append(definition.body)
    for part in parts:
        yield from _constant_applications(evaluator, part, scope, seen)
