"""Carries a violation or error from the random walks to the result of a run.

A finding is recorded as soon as the walks make it. If the search is cut short, the finding becomes the result, unless
the search has a counterexample of its own.

How far the walks get depends on the machine's load, so they must not decide the verdict of a complete search. Only a
VIEW or SYMMETRY lets such a search miss what they find. Its verdict then stands, as in TLC, with a warning. Without
either, a miss means that fingerprints have collided. The search was not complete after all, and the finding counts.
"""

from __future__ import annotations

from collections.abc import Callable

from ...model.problem import Problem
from ...model.structs import replace
from ..engine.interface import SearchFailed
from ..results.check_result import CheckResult, Verdict

NOT_SHORTEST = "random walks found this counterexample, so it may not be the shortest"
HIDDEN = (
    "the VIEW or SYMMETRY hides a real violation ({}), which random walks have found; "
    "check without it, or with `--search hunt`"
)
NOT_REPLAYED = "random walks found a counterexample, but its replay did not finish"


def refutes(result: CheckResult) -> bool:
    """Test whether a result has a counterexample, and not just the path to a limit of the engine."""
    return result.counterexample is not None and (result.error is None or result.error.kind != SearchFailed.kind)


class Hunted:
    """The finding of the walks in one run. It outlasts a restart of the search."""

    def __init__(self, problem: Problem) -> None:
        self._is_reduced = bool(problem.view or problem.symmetry)
        self._replay: Callable[[], CheckResult] | None = None
        self._replayed: CheckResult | None = None
        self.is_shown = False

    def __bool__(self) -> bool:
        return bool(self._replay or self._replayed)

    def record(self, replay: Callable[[], CheckResult]) -> None:
        """Record a finding, or its shortened form, as a function that replays it in the interpreter."""
        self._replay = replay

    def replayed(self) -> CheckResult | None:
        """Return the latest finding, if any. Replay it unless that has been done."""
        if self._replay is not None:
            self._replayed, self._replay = self._replay(), None
        return self._replayed

    def apply(self, result: CheckResult, *, is_complete: bool = False, may_replay: bool = True) -> CheckResult:
        """Apply the rule to the result of the search. A finding without a replay is an error, never a verdict.

        `is_complete` says that the search has expanded all states, whatever has happened after that.
        """
        if not self or refutes(result):
            return result
        found = self.replayed() if may_replay else self._replayed
        causes = [] if result.error is None else [str(result.error)]
        if found is None:
            error = SearchFailed(NOT_REPLAYED, hint="`--search hunt` looks for it again")
            return replace(result, verdict=Verdict.ERROR, error=error, warnings=(*result.warnings, *causes))
        if not refutes(found):
            return result
        if is_complete and self._is_reduced:
            return replace(result, warnings=(*result.warnings, HIDDEN.format(found.violated or found.verdict)))
        found = replace(found, warnings=(*result.warnings, *causes, NOT_SHORTEST))
        return replace(found, stats=result.stats, unchecked=result.unchecked, graph=result.graph, why=result.why)
