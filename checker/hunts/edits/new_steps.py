"""Describes a new step that a hunt has met."""

from __future__ import annotations

from ....model.problem import Problem
from ....model.values.order import current_order, rank_of
from ...compiled.notation import Reader
from ...explain.inner_actions import ActionFinder
from ...interpreted.open_model import OpenModel
from ...report.steps import called
from ...results.check_result import UNNAMED_ACTION, NewStep, Step
from ...results.difference import state_changes
from ...results.signs import Signs


def new_step_of(problem: Problem, signs: Signs, scope: str) -> NewStep:
    """Name the action of the new step in `signs`, and list its changes. `problem` is the model of that hunt."""
    if len(signs.states) == 1:
        return NewStep(None, 0, scope, ())
    variables = [variable.name for variable in problem.module.variables]
    order = current_order()
    try:
        with OpenModel(problem).active() as program:
            for name in signs.names:
                rank_of(name)
            values = (Reader(text, list(signs.names)).values() for text in signs.states)
            before, after = (dict(zip(variables, state, strict=True)) for state in values)
            step = ActionFinder(program).named(Step(before), Step(after))
            changes = tuple(change.brief() for change in state_changes(before, after))
            return NewStep(called(step.action or UNNAMED_ACTION, step.arguments), signs.level - 1, scope, changes)
    finally:
        order.select()  # the values of the check's result are still to be printed
