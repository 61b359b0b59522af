"""Decides whether the report of a deadlock may say how to accept it.

The advice makes the check pass. So it is withheld on any sign that the stop is the very finding: the model may follow a
log, a process is in the middle of its work, or Next already has a step for the intended end.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...model.semantics import ir
from ..results.check_result import Step
from .actions import Refusals, Refused, only_stutters
from .evaluator import Evaluator, Scope
from .log_position import may_follow_log
from .ranking import Ranking

HINT = "if the system is meant to stop here, use --no-deadlock, or add CHECK_DEADLOCK FALSE to the configuration"


def may_be_intended(evaluator: Evaluator, steps: Sequence[Step], refusals: Refusals) -> bool:
    if not refusals.is_complete or any(action.waits for action in refusals.unexplained):
        return False
    ranking = Ranking(evaluator, is_step_known=False)
    for choice in refusals.refused:
        if choice.action.waits or _is_halfway(evaluator, ranking, choice) or _is_end_step(evaluator, choice):
            return False
    return not may_follow_log(evaluator, steps)


def _is_halfway(evaluator: Evaluator, ranking: Ranking, choice: Refused) -> bool:
    """Test whether a process has reached the case of an action, such as `pc[p] = "wait"`, and did not start there."""
    if choice.closeness.mismatches:
        return False

    def is_reached_case(expr: ir.Expr, scope: Scope) -> bool:
        if not scope.history or evaluator.facts(expr, scope).primed:
            return False
        return ranking.score(expr, scope).matches > 0 and evaluator.truth(expr, scope.earlier(0)) is False

    return any(is_reached_case(expr, scope) for expr, scope in choice.guards[0].before)


def _is_end_step(evaluator: Evaluator, choice: Refused) -> bool:
    return not choice.action.is_empty and not choice.guards[0].is_empty_choice and only_stutters(evaluator, choice)
