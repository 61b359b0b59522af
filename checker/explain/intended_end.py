"""Says how a specification declares its intended end, so that this end is no deadlock.

Nothing shows whether a deadlock is intended. So the advice asks for the condition of the end, and names no option that
accepts every deadlock: a wrong log or a blocked process then still fails.
"""

from __future__ import annotations

from ...model.semantics import ir
from .actions import Refusals, only_stutters
from .evaluator import Evaluator, Scope


def end_hint(evaluator: Evaluator, refusals: Refusals) -> str | None:
    """Return the advice, unless a PlusCal process waits, or Next has a step for the end already."""
    actions = [*refusals.unexplained, *(choice.action for choice in refusals.refused)]
    guards = (guard for choice in refusals.refused for guard in choice.guards)
    if any(action.waits for action in actions) or any(only_stutters(evaluator, guard) for guard in guards):
        return None
    relation = evaluator.problem.next
    name = relation.target.name if isinstance(relation, ir.Call) else "the next-state action"
    step = f"\\/ (END /\\ UNCHANGED {_all_variables(evaluator)})"
    return f"for an intended end, add `{step}` to {name}, where END says that all work is done"


def _all_variables(evaluator: Evaluator) -> str:
    """Return `vars` if that has all variables and is defined above Next, or else their tuple."""
    module = evaluator.problem.module
    relation = evaluator.problem.next
    place = relation.target.span if isinstance(relation, ir.Call) else None
    named = module.definitions.get("vars")
    if isinstance(named, ir.Definition) and named.span and place:
        is_above = named.span.source.name == place.source.name and named.span.line < place.line
        if is_above and len(evaluator.facts(named.body, Scope(())).reads) == len(module.variables):
            return "vars"
    names = [variable.name for variable in module.variables]
    return names[0] if len(names) == 1 else f"<<{', '.join(names)}>>"
