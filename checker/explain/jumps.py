"""Finds the steps of a temporal counterexample that Next does not allow.

Under a VIEW or a SYMMETRY, the search keeps one state for all equivalent ones. So a step of the graph may start from
another state than the one at which the step before has ended.
"""

from __future__ import annotations

from itertools import pairwise

from ...model.structs import replace
from ..results.explanation import Explanation
from .evaluator import Scope
from .temporal import Behaviour


def with_jumps(explanation: Explanation, behaviour: Behaviour) -> Explanation:
    """Add the steps that Next does not allow to an explanation, with a hint that names the cause."""
    evaluator = behaviour.evaluator
    problem = evaluator.problem
    reductions = " or ".join(name for name, used in (("VIEW", problem.view), ("SYMMETRY", problem.symmetry)) if used)
    if not reductions or problem.next is None:
        return explanation

    closing = [] if behaviour.loop is None else [behaviour.states[behaviour.loop]]
    jumps = tuple(
        index
        for index, (before, after) in enumerate(pairwise([*behaviour.states, *closing]), start=1)
        if before != after and evaluator.truth(problem.next, Scope(before, after)) is False
    )
    if not jumps:
        return explanation
    hint = (
        f"the specification does not allow step {jumps[0] + 1} as shown, because the {reductions} has merged different "
        f"states; check without the {reductions} to confirm the violation"
    )
    return replace(explanation, jumps=jumps, hints=(*explanation.hints, hint))
