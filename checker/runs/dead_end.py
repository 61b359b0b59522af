"""Finds the deepest states of a check whose property or postcondition has failed, and explains why they end there.

A trace specification turns deadlock checking off, since every log ends. It rejects a log by such a failure instead.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from ...model.structs import replace
from ...model.values.steps import deadline
from ..analysis.reachable import searched
from ..analysis.repeatable import deciding_uses
from ..explain.evaluator import FAILURES
from ..explain.violations import LIMITS, why_stuck
from ..interpreted.program import Program
from ..interpreted.reduction import Identity
from ..interpreted.search import Search
from ..operators import Trait
from ..results.check_result import CheckResult, Step

MAX_STATES = 8
"""The number of deepest states that are compared."""
REPEATED_STATES = 100_000
REPEAT_SECONDS = 20.0
"""The limits on repeating a compiled search in the interpreter."""


def with_dead_end(
    program: Program, result: CheckResult, traversal: object, make_identity: Callable[[], Identity]
) -> CheckResult:
    """Add the explanation of the deepest state to a failed result, if that state has no successor."""
    problem = program.problem
    if problem.next is None or program.progress.is_simulation:
        return result
    if problem.check_deadlock and not problem.action_constraints:
        return result
    if any(Trait.QUERY not in use.row.traits for use in deciding_uses(program, [problem.next])):
        return result  # Next has effects that must not be repeated.

    behaviours: list[Sequence[Step]] = []
    with program.registers.aside():
        if result.counterexample is None:
            search = traversal if isinstance(traversal, Search) else _repeat_search(program, result, make_identity)
            if search is not None:
                behaviours += _deepest_behaviours(search, result.stats.depth)
        elif len(result.counterexample.steps) >= result.stats.depth:
            behaviours.append(result.counterexample.steps)
        return replace(result, dead_end=why_stuck(program, behaviours)) if behaviours else result


def _repeat_search(program: Program, result: CheckResult, make_identity: Callable[[], Identity]) -> Search | None:
    """Find the states again, since a compiled search keeps none. Return None if that is unsafe or takes too long."""
    has_effects = any(Trait.QUERY not in use.row.traits for use in deciding_uses(program, searched(program.problem)))
    if has_effects or result.stats.distinct > REPEATED_STATES:
        return None
    with suppress(*LIMITS, *FAILURES), program.registers.journal.restartable(), deadline(REPEAT_SECONDS):
        separate = Program(program.problem, beside=program)
        separate.adopt_constants(program)
        search = Search(separate, make_identity())
        search.run()
        return search
    return None


def _deepest_behaviours(search: Search, depth: int) -> Iterator[Sequence[Step]]:
    for number in range(len(search.states))[-MAX_STATES:]:
        steps = search.path(number, None, None).steps
        if len(steps) == depth:
            yield steps
