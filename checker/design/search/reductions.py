"""Tests whether the VIEW or SYMMETRY of a model that has passed hides a violation.

Both make the search merge states. If merged states behave differently, it can miss a violation. So after a pass, the
model is searched again without each reduction that is not proved. If that *second search* reaches one of its limits, a
doubt remains. An acceptance excuses this doubt, but never the search. A symmetry that can hide only evaluation errors
is searched for them, but leaves no doubt.

The VIEW is part of the meaning of a temporal property that reads the search's counts. So the second search omits that
property, but checks all others, unless `merges.py` has settled them. It also decides each _POSSIBLE predicate that the
first search has never seen TRUE.

Neither proof covers evaluation errors, in another order of a set or in an omitted variable. A small sample of the
unreduced model looks for those (`engine/interpreted/unreduced.py`).
"""

from __future__ import annotations

from collections.abc import Callable
from functools import reduce
from typing import TYPE_CHECKING

from ....model.problem import Problem
from ....model.structs import replace
from ....model.values.limits import ValueTooLarge
from ....model.warning_kinds import Notice, WarningKind
from ...common.control.interface import PROVED, TRUST, Interrupted, Limits, Options
from ...common.results.check_result import CheckResult, Verdict
from ...engine.analysis.reachable import searched
from ...engine.analysis.repeatable import deciding_uses, literal_key, unrepeatable_uses
from ...engine.analysis.views import is_view_proved, omits_variables, on_statistics, without_statistics
from ...engine.compiled.optimise.effects import Dependence, dependence_of_search
from ...engine.interpreted.action_warnings import IDLE
from ...engine.interpreted.program import Program
from ...engine.interpreted.runtime import EVALUATION_FAILURES
from ...engine.interpreted.unreduced import PROVED_STATES, UnreducedSample
from ...engine.liveness.plan import atoms
from .doubts import has_formula
from .errors import locate_failure, verdict_of
from .hunted import hidden_by, refutes
from .reachability import undecided

if TYPE_CHECKING:
    from .run import CheckRun

MOST_STATES = 100_000
"""The distinct states after which the second search gives up. Compiled code takes about a second for them."""
MOST_SECONDS = 60.0
"""The time after which it gives up in a model whose steps are very slow. An ordinary model must reach the limit on
states long before, even on a busy machine, or its verdict would depend on the load."""
DEPTH_FACTOR = 2
EXTRA_DEPTH = 100
"""The second search also gives up beyond this multiple of the first one's depth, plus these levels. A VIEW often omits
a history, whose states would grow without bound."""
NEVER = (*IDLE, WarningKind.NEVER_TRUE, WarningKind.FALSE_PREMISE, WarningKind.UNTESTED)
"""The kinds of warnings about what a search has never seen."""

Search = Callable[[Problem, Limits, Options], CheckResult]


def settled(run: CheckRun, passed: CheckResult, search: Search) -> CheckResult:
    """Return a pass with the outcome of its second search: a confirmation, a violation, or a doubt."""
    reductions = _unproved_reductions(run)
    if not reductions:
        return passed

    def doubted(reason: str, second: CheckResult | None = None) -> CheckResult:
        doubts = [_doubt(keyword, name, reason) for keyword, name in doubtful_reductions(run).items()]
        result = _with_possible_of(second, replace(passed, warnings=(*passed.warnings, *doubts)))
        missing = [goal for goal in run.problem.possible if (goal.name, False) in result.possible]
        if missing and all(doubt.label in run.problem.accepted for doubt in doubts):
            return _impossible(run, result)
        return reduce(undecided, missing, result)

    if (
        not _is_repeatable(run.program)
        or _has_unrepeatable_property(run, reductions)
        or _has_impure_view(run, reductions)
    ):
        return doubted("the model has effects that a search without it cannot repeat")
    try:
        second = search(*_second_search(run, passed, keeps_view="VIEW" not in reductions))
    except Interrupted as interrupt:
        if refutes(interrupt.result):
            raise Interrupted(_refuted(run, passed, interrupt.result)) from interrupt
        stopped = doubted("the search without it was stopped")
        raise Interrupted(replace(stopped, verdict=Verdict.INCOMPLETE)) from interrupt

    # A history that the VIEW omits may outgrow a limit on values, which is no fault of the model.
    if refutes(second) and not isinstance(second.error, ValueTooLarge):
        return _refuted(run, passed, second)
    if second.verdict is Verdict.PASS:
        return _confirmed(run, _with_possible_of(second, passed), second)
    if second.error is not None:
        return doubted(f"the search without it has failed: {second.error.message}")
    if second.verdict is Verdict.ASSUMPTION and (second.violated, False) in passed.possible:
        return _impossible(run, _with_possible_of(second, passed))
    return doubted("the model is too large to search without it", second)


def doubtful_reductions(run: CheckRun) -> dict[str, str]:
    """Return the unproved reductions that may hide more than an evaluation error."""
    harmless = {"SYMMETRY"} if run.symmetry.hides_only_errors else set()
    return {keyword: name for keyword, name in _unproved_reductions(run).items() if keyword not in harmless}


def _unproved_reductions(run: CheckRun) -> dict[str, str]:
    """Return the names of the reductions that may merge states which behave differently, by their keywords."""
    problem = run.problem
    reductions: dict[str, str] = {}
    if problem.view is not None and not (is_view_proved(run.program) or _serves_only_statistics(run)):
        reductions["VIEW"] = problem.view.name
    if problem.symmetry is not None and run.symmetry.is_doubtful and run.options.symmetry != TRUST:
        reductions["SYMMETRY"] = problem.symmetry.name
    return reductions


def _serves_only_statistics(run: CheckRun) -> bool:
    """Test whether a property reads the counts of the search, and the VIEW can have hidden nothing from the others."""
    if not on_statistics(run.program):
        return False
    return run.has_harmless_merges or not (run.problem.check_deadlock or has_formula(without_statistics(run.program)))


def _with_possible_of(second: CheckResult | None, result: CheckResult) -> CheckResult:
    """Add the _POSSIBLE predicates that were TRUE in the second search."""
    reached = {name for name, was_true in second.possible if was_true} if second is not None else set()
    return replace(result, possible=tuple((name, was_true or name in reached) for name, was_true in result.possible))


def _impossible(run: CheckRun, passed: CheckResult) -> CheckResult:
    """Return the failure of the first _POSSIBLE predicate that was never TRUE."""
    missing = next(name for name, was_true in passed.possible if not was_true)
    return replace(passed, verdict=Verdict.ASSUMPTION, violated=missing, warnings=run.all_warnings(), untested=())


def _doubt(keyword: str, name: str, reason: str) -> Notice:
    text = f"{keyword} {name} may hide a violation: it is not proved, and {reason}"
    cure = f"check the model once without the {keyword}, or with smaller constants"
    if keyword == "VIEW":
        cure += "; if the VIEW hides an unbounded variable, such as a counter, bound that with a CONSTRAINT"
    return Notice(WarningKind.REDUCTION, text, name, cure=cure)


def _is_repeatable(program: Program) -> bool:
    is_ordered = dependence_of_search(program) is Dependence.ORDER
    return not (is_ordered and any(unrepeatable_uses(program, searched(program.problem))))


def _has_unrepeatable_property(run: CheckRun, reductions: dict[str, str]) -> bool:
    """Test whether a temporal property could mean something else in another search. A state's level is its own."""
    omitted = set() if "SYMMETRY" in reductions else {formula.expr for formula in on_statistics(run.program)}
    obligations = (obligation for obligation in run.obligations() if obligation.expr not in omitted)
    uses = deciding_uses(run.program, (atom.expr for atom in atoms(obligations)))
    return any(literal_key(use.node) != "level" for use in uses)


def _has_impure_view(run: CheckRun, reductions: dict[str, str]) -> bool:
    """Test whether a VIEW to omit tells states apart by more than their variables, such as their level."""
    view = run.problem.view
    return "VIEW" in reductions and view is not None and bool(run.program.analysis.facts(view.expr).impure)


def _second_search(run: CheckRun, passed: CheckResult, *, keeps_view: bool) -> tuple[Problem, Limits, Options]:
    problem = run.problem
    unreduced = replace(without_statistics(run.program), view=problem.view if keeps_view else None)
    limits = Limits(MOST_STATES, DEPTH_FACTOR * passed.stats.depth + EXTRA_DEPTH, MOST_SECONDS)
    # With the same counters, most of the C++ is that of the first search, and is not compiled again.
    options = Options(
        vacuity=run.options.vacuity,
        all_warnings=True,
        memory_bytes=run.options.memory_bytes,
        symmetry=PROVED,
        is_second_search=True,
    )
    return unreduced, limits, options


def _confirmed(run: CheckRun, passed: CheckResult, second: CheckResult) -> CheckResult:
    """Return a pass that the second search has confirmed. That one knows better what never happens."""
    omitted = {formula.name for formula in on_statistics(run.program)}

    def is_refuted(warning: Notice) -> bool:
        return warning.kind in NEVER and warning.subject not in omitted and warning not in second.warnings

    kept = (warning for warning in passed.warnings if not is_refuted(warning))
    new = (warning for warning in second.warnings if warning.doubt and warning not in passed.warnings)
    untested = (*second.untested, *((name, reason) for name, reason in passed.untested if name in omitted))
    return replace(passed, warnings=(*kept, *new), untested=untested, unreduced_states=second.stats.distinct)


def _refuted(run: CheckRun, passed: CheckResult, second: CheckResult) -> CheckResult:
    """Return the finding of the second search. The first has missed it, so its vacuity warnings are unreliable."""
    first = replace(passed, warnings=(*run.all_warnings(), hidden_by(run.problem)))
    return replace(second, warnings=()).with_reports_of(first)


def has_proved_reduction(run: CheckRun) -> bool:
    """Test whether a proof alone vouches for the states that the search has merged."""
    if run.symmetry.is_proved and run.options.symmetry != TRUST:
        return True
    return run.problem.view is not None and omits_variables(run.problem) and is_view_proved(run.program)


def order_dependent_failure(searching: Program, engine: str) -> CheckResult | None:
    """Return the error or violation in a sample of a model without its proved reductions, if there is one."""
    if not _is_repeatable(searching):
        return None
    # If the model reads TLCGet("level"), a walk would reach states at other levels than a breadth-first search does.
    walk_budget = 0 if dependence_of_search(searching) is Dependence.LEVEL else PROVED_STATES
    sample = UnreducedSample(searching, search_budget=PROVED_STATES, walk_budget=walk_budget)
    # The time of the hand-over must not change how many evaluation steps the sample takes.
    with searching.registers.aside(), searching.constants.deferring_again():
        try:
            verdict = sample.run()
        except EVALUATION_FAILURES as failure:
            error = locate_failure(failure, searching, sample)
            return CheckResult(verdict_of(error), sample.stats, engine, counterexample=sample.so_far(), error=error)
    if not (violations := sample.violations()):
        return None
    first = violations[0]
    return CheckResult(verdict, sample.stats, engine, first.violated, first.counterexample, violations=violations)
