r"""Names a step after the protocol's action, if the action of a model has only chosen that.

A search names a step after the last definition that it enters through nothing but `\/` and `\E`, as TLC does. A model
that schedules the protocol, as in `Step == IF urgent THEN Save ELSE Next`, would give all steps one name. Here the
descent also passes the conditions in the modules of models, whose names begin with MC.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from math import inf

from ...model.semantics import ir
from ...model.source import Span
from ...model.structs import replace
from ..interpreted.program import Program
from ..results.check_result import UNNAMED_ACTION, Counterexample, Step
from .actions import Action, split
from .evaluator import BudgetExhausted, Evaluator, Scope


def with_inner_actions(program: Program, behaviour: Counterexample) -> Counterexample:
    """Rename the steps of a behaviour whose actions belong to a model."""
    steps = behaviour.steps
    if not any(_is_in_model(step.span) for step in steps[1:]):
        return behaviour
    finder = ActionFinder(program)
    renamed = [finder.named(last, step) if _is_in_model(step.span) else step for last, step in pairwise(steps)]
    return replace(behaviour, steps=(steps[0], *renamed))


def _is_in_model(span: Span | None) -> bool:
    return span is not None and span.source.path is not None and span.source.path.name.startswith("MC")


class ActionFinder:
    """Finds the action that takes a given step."""

    def __init__(self, program: Program) -> None:
        self._evaluator = Evaluator(program)

    def named(self, last: Step, step: Step) -> Step:
        """Return the step with the name and the arguments of the protocol's action, if one is found."""
        relation = self._evaluator.problem.next
        assert relation is not None
        scope = Scope(tuple(last.state.values()), tuple(step.state.values()))
        self._evaluator.renew(inf)  # only a count of evaluations limits the work, so the load cannot change a name
        with suppress(BudgetExhausted):
            actions = self._taken(Action(UNNAMED_ACTION, relation.span, (), relation, scope))
            outermost = next(actions, None)
            if outermost is not None and _is_in_model(outermost.span):
                action = next((inner for inner in actions if not _is_in_model(inner.span)), outermost)
            else:
                action = outermost
            if action is not None and action.name != UNNAMED_ACTION:
                arguments: dict[str, object] = {local.name: value for local, value in action.arguments}
                return replace(step, action=action.name, span=action.span, arguments=arguments)
        return step

    def _taken(self, whole: Action) -> Iterator[Action]:
        """Yield the first part of an action that takes the step, and then the parts behind its conditions."""
        evaluator = self._evaluator
        parts = split(evaluator, whole.expr, whole.scope)
        taken = next((part for part in parts if not part.is_empty and evaluator.truth(part.expr, part.scope)), None)
        if taken is None:
            return
        if taken.name == UNNAMED_ACTION:
            taken = whole._replace(expr=taken.expr, scope=taken.scope)
        yield taken
        for expr in self._behind_conditions(taken):
            yield from self._taken(taken._replace(expr=expr))

    def _behind_conditions(self, action: Action) -> list[ir.Expr]:
        """List the chosen arm of an IF, or the conjuncts that may call an action."""
        match action.expr:
            case ir.If(condition=condition, then=then, otherwise=otherwise):
                return [then if self._evaluator.truth(condition, action.scope) else otherwise]
            case ir.Junction(items=conjuncts):
                return [conjunct for conjunct in conjuncts if self._evaluator.facts(conjunct, action.scope).primed]
            case _:
                return []
