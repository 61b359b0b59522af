"""The interpreted engine: a Problem to a CheckResult, by compiling it to Python and searching breadth first."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext
from functools import cache
from typing import TYPE_CHECKING

from ...model.diagnostics import (
    ConfigError,
    EvaluationError,
    InputError,
    MemoryExhausted,
    SpecError,
    did_you_mean,
)
from ...model.problem import NamedExpr, Possible, Problem
from ...model.semantics import ir
from ...model.structs import replace
from ...model.values.core import FALSE, TRUE
from ...model.values.order import set_string_order
from ...model.values.text import brief
from ..codegen.coverage import Coverage
from ..engine import Interrupted, Limits, Observer, Options, Simulation
from ..liveness.plan import Obligation, atoms, make_plan, soundness_warnings
from ..result import ActionReport, CheckResult, Counterexample, Stats, Verdict, Violation
from .arguments import with_arguments
from .failures import (
    checked_program,
    constant_value,
    false_assumption,
    prepared_interpreter,
    reproduced,
)
from .library import AssertionViolated
from .predicates import compile_predicates
from .program import Program, State
from .quantifiers import constant_truth, instances
from .recording import Recording, state_graph
from .reduction import (
    Exact,
    Identity,
    Mapping,
    Symmetric,
    SymmetricView,
    View,
    lists_permutations,
    symmetry_group,
    viewed_states,
)
from .runtime import EVALUATION_FAILURES
from .search import UNNAMED_ACTION, Checkpoints, Search
from .startup import create_startup_strings
from .temporal import BehavioursFor, Superseded, temporal_violations
from .vacuity import Implication, implications, missing_arguments, vacuity_warnings

if TYPE_CHECKING:
    from .behaviours import Behaviours
    from .simulation import RandomBehaviours

PROPERTY_EXIT_CODE = 76
"""TLC's code for an invariant or property whose evaluation fails (tlc2/output/EC.java)."""
TEMPORAL_EXIT_CODE = 77
"""The code that TLC has for evaluation failures of liveness, though it leaves with 255 at most of them."""
ASSUMPTION_EXIT_CODE = 10
"""TLC's code for an assumption or a postcondition that is false or has no value."""


class InterpretedEngine:
    """Runs everywhere, starts at once."""

    name = "interpreted"

    def check(
        self,
        problem: Problem,
        limits: Limits = Limits(),  # noqa: B008
        observer: Observer | None = None,
        options: Options = Options(),  # noqa: B008
    ) -> CheckResult:
        """Check assumptions, then the behaviours. Errors in the spec are in the result, not raised."""
        return concluded(Run(problem, observer, options), lambda run: run.check(limits))

    def simulate(self, problem: Problem, simulation: Simulation, observer: Observer | None = None) -> CheckResult:
        """Check assumptions, then random behaviours: `incomplete` where these show nothing wrong."""
        options = Options(vacuity=False)
        result = concluded(Run(problem, observer, options), lambda run: run.simulate(simulation))
        return replace(result, seed=simulation.seed)


def concluded(run: Run, check: Callable[[Run], CheckResult]) -> CheckResult:
    """The result of a run, whatever becomes of it. Raises Interrupted."""
    with prepared_interpreter():
        try:
            return run.presented(check(run))
        except SpecError as error:
            return run.presented(run.failed(error))
        except KeyboardInterrupt as interrupt:
            raise Interrupted(run.presented(run.so_far())) from interrupt
        except MemoryError as error:
            return run.exhausted(error)


class Run:
    """One check."""

    engine = InterpretedEngine.name
    first_early_check, early_growth = 20_000, 10
    """Temporal properties are checked once so many states are found, and then whenever there are so many times more."""

    def __init__(self, problem: Problem, observer: Observer | None, options: Options) -> None:
        self.problem = problem
        self.observer = observer
        self.options = options
        self.checkpointing = options.checkpointing
        set_string_order(problem.strings)
        self.implications: list[Implication] = []
        self.program = Program(problem, coverage=self.coverage())
        self.search: Search | RandomBehaviours | None = None
        self.in_property = False
        """Whether what is evaluated again in checked code is a property, and no restriction of the search."""
        self.warnings: list[str] = []
        self.lacks_vacuity = False
        """Whether what vacuity warnings depend on was not recorded for all states."""
        self._plan: list[Obligation] | None = None
        self._group: list[Mapping] | None = None
        self._unused: list[Mapping] = []
        """The permutations of SYMMETRY where TLC does not look at them."""
        self._found_early: tuple[Violation, ...] = ()
        self._failed_early: tuple[SpecError, int | None] | None = None
        """What a temporal property met before the end of the search, and the state on which it did."""

    def coverage(self) -> Coverage | None:
        """What has to be recorded for the reports that were asked for."""
        options = self.options
        possible = self.problem.possible
        if self.problem.next is None or not (options.coverage or options.vacuity or possible):
            return None
        if options.vacuity:
            self.implications = implications(self.problem)
        antecedents = [*(one.antecedent for one in self.implications), *(one.predicate for one in possible)]
        return Coverage(everything=options.coverage, antecedents=antecedents)

    def check(self, limits: Limits) -> CheckResult:
        violated = self.preliminaries()
        if violated is not None:
            return violated
        obligations = self.obligations()
        if self.problem.init is None or self.problem.next is None:
            return self.with_postconditions(CheckResult(Verdict.PASS, Stats(), self.engine))
        options = self.options
        checkpoints = self.checkpoints()
        if self.hands_over():
            return CheckResult(Verdict.INCOMPLETE, Stats(), self.engine)
        recording = None
        try:
            identity = self.identity()
            if options.record_graph or obligations:
                recording = Recording(keeps_states=bool(obligations) and not isinstance(identity, Exact))
            search = self.search = Search(
                self.program,
                limits,
                self.observer,
                identity,
                compile_predicates(self.program),
                recording,
                options.keep_going,
                checkpoints,
            )
            if recording is not None and self.checks_early():
                search.goes_on = self.early_checks(search, recording)
            verdict = search.run()
        except EVALUATION_FAILURES as failure:
            raise self.explained(failure) from failure
        if checkpoints is not None:
            self.warnings.extend(checkpoints.warnings)
        violations = search.violations() or self.found_early(search)
        if obligations and recording is not None and (options.keep_going or not violations):
            behaviours = cache(lambda: self.recorded(search, recording))
            try:
                violations += self.temporal_violations(search, obligations, lambda _: behaviours())
            except KeyboardInterrupt:
                if checkpoints is not None:
                    checkpoints.save(search, is_last=True)
                raise
        verdict = violations[0].verdict if violations else verdict
        result = self.result(verdict, search.stats, violations)
        if options.record_graph and recording is not None:
            result = replace(result, graph=state_graph(search, recording))
        return self.with_coverage(result, search)

    def checkpoints(self) -> Checkpoints | None:
        """Where the search writes what it has found, and what may end it between two states."""
        if self.checkpointing is None:
            return None
        from . import checkpoint

        return checkpoint.Checkpoints(self.checkpointing, self.problem, self.options, self.identity)

    def begin_anew(self) -> None:
        """What was found before does not count; what is found from now on is still written."""
        if self.checkpointing is not None:
            self.checkpointing = replace(self.checkpointing, resume=None)

    def simulate(self, simulation: Simulation) -> CheckResult:
        from .simulation import RandomBehaviours

        violated = self.before_simulation()
        if violated is not None:
            return violated
        try:
            run = self.search = RandomBehaviours(
                self.program, simulation, self.observer, compile_predicates(self.program), self.is_superseded
            )
            found = run.run()
        except EVALUATION_FAILURES as failure:
            raise self.explained(failure) from failure
        return self.result(Verdict.INCOMPLETE if found is None else found.verdict, run.stats, (found,) if found else ())

    def is_superseded(self) -> bool:
        """Whether random behaviours, or the check of temporal properties, need not go on."""
        return False

    def before_simulation(self) -> CheckResult | None:
        """What is checked and told before random behaviours; the result where that ends the check."""
        self.program.registers.is_simulation = True
        violated = self.preliminaries()
        if violated is not None:
            return violated
        if self.problem.init is None or self.problem.next is None:
            raise InputError("there is nothing to simulate: the configuration names no initial predicate and no action")
        self.warnings.extend(
            f"{item.name} is a temporal property, and no behaviour of a simulation is checked for it"
            for item in self.problem.temporal_properties
        )
        return None

    def preliminaries(self) -> CheckResult | None:
        """What is checked before any behaviour; the result where that ends the check."""
        create_startup_strings(self.program)
        why = self.options.why
        if why is not None and self.problem.next is not None:
            # In a program of its own: what a checkpoint numbers is in the order in which the search compiles it.
            asked = Program(self.problem, registers=self.program.registers)
            asked.compile_next(self.problem.next)
            actions = [asked.labels[index].name or UNNAMED_ACTION for index in asked.action_labels]
            if why not in actions:
                raise InputError(
                    f"`{why}` is no action of Next",
                    self.problem.next.span,
                    expected=f"one of: {', '.join(dict.fromkeys(actions))}",
                    hint=did_you_mean(why, actions),
                )
        try:
            violated = self.violated_assumption()
        except EvaluationError as error:
            error.exit_code = ASSUMPTION_EXIT_CODE
            raise
        if violated is not None:
            return CheckResult(Verdict.ASSUMPTION, Stats(), self.engine, violated.name, violated_at=violated.span)
        for conjunct in self.problem.constant_conjuncts:
            if constant_truth(self.program, conjunct.expr, {}) is False:
                message = f"no behaviour satisfies the specification: `{conjunct.name}` is FALSE"
                raise ConfigError(message, conjunct.span)
        return None

    def violated_assumption(self) -> ir.Assumption | None:
        return false_assumption(self.program)

    def identity(self) -> Identity:
        """What makes two states one under this configuration."""
        view = self.program.compile_value(self.problem.view.expr) if self.problem.view else None
        group = self.group()
        if group and view is not None:
            return SymmetricView(group, self.program.interned, view, self.problem.module.comparison_order)
        if group:
            return Symmetric(group, self.program.interned)
        return View(view) if view is not None else Exact()

    def group(self) -> list[Mapping]:
        """The permutations that take states to states that are the same under this configuration, but the identity."""
        if self._group is None:
            self._group = []
            symmetry = self.problem.symmetry
            if symmetry is not None:
                value = constant_value(self.program, symmetry.expr)
                self._group = symmetry_group(value, symmetry.span)
                if lists_permutations(symmetry.expr, value):
                    self._unused, self._group = self._group, []
        return self._group

    # --- temporal properties ------------------------------------------------------------------------------------------

    def obligations(self) -> list[Obligation]:
        """The temporal properties, translated: formulas that are not checked are refused before the search."""
        self.warnings.extend(soundness_warnings(self.problem, is_symmetric=bool(self.group())))
        if self._unused and self.problem.symmetry is not None:
            name = self.problem.symmetry.name
            self.warnings.append(f"SYMMETRY {name} is not used, as in TLC: it lists permutations; use Permutations(S)")
        self.warnings.extend(
            f"{one.name}: nothing can violate it, whatever the states are; does it quantify over an empty set?"
            for one in self.plan()
            if not one.violations
        )
        return self.plan()

    def plan(self) -> list[Obligation]:
        """The temporal properties, translated once."""
        if self._plan is None:
            self._plan = []
            if self.problem.temporal_properties:
                self._plan = make_plan(
                    self.problem,
                    lambda bounds, values: instances(self.program, bounds, values),
                    lambda expr, values: constant_truth(self.program, expr, values),
                )
        return self._plan

    def recorded(self, search: Search, recording: Recording) -> Behaviours:
        from .behaviours import recorded_behaviours

        return recorded_behaviours(self.program, search, recording, self.is_superseded)

    def temporal_violations(
        self, search: Search, obligations: Sequence[Obligation], behaviours_for: BehavioursFor
    ) -> tuple[Violation, ...]:
        """The first violated temporal property, or all of them, once the search is over."""
        names = ", ".join(dict.fromkeys(obligation.name for obligation in obligations))
        is_complete = search.is_complete and not self.program.registers.is_exiting
        if not is_complete and (self.hands_over() or self.is_interrupted() or self.asks_about_run()):
            self.warnings.append(f"{names}: not checked, since the search did not come to its end")
            return ()
        if self.is_interrupted():
            raise KeyboardInterrupt  # it came when the search had just ended

        try:
            found = self.violated(search, obligations, behaviours_for)
        except Superseded:
            return ()
        if not is_complete and not found:
            self.warnings.append(f"{names}: checked only on the states found before the search was stopped")
        return found

    def hands_over(self) -> bool:
        """Whether another engine is about to search anew."""
        return False

    def is_interrupted(self) -> bool:
        return self.checkpointing is not None and self.checkpointing.interruption.is_requested

    def asks_about_run(self) -> bool:
        """Whether what a temporal property says of a state depends on more than the state."""
        facts = self.program.analysis.facts
        return any(facts(atom.expr).impure for atom in atoms(self.plan()))

    def violated(
        self, search: Search, obligations: Sequence[Obligation], behaviours_for: BehavioursFor
    ) -> tuple[Violation, ...]:
        """The first temporal property, or all, that a behaviour among the states found so far violates.

        Where that search goes on, more behaviours are found, and none of these is lost.
        """
        try:
            with self.program.registers.temporal():
                violations = temporal_violations(behaviours_for, search, obligations)
                found = tuple(violations if self.options.keep_going else itertools.islice(violations, 1))
        except EvaluationError as error:
            if type(error) is EvaluationError:
                error.exit_code = TEMPORAL_EXIT_CODE
            raise
        finally:
            search.stats.seconds = time.monotonic() - search.started
        if not self.problem.fairness:
            self.warnings.extend(
                f"{one.violated}: the specification has no fairness condition, so any behaviour may stutter for ever"
                for one in found
                if one.counterexample.is_stuttering
            )
        return found

    def checks_early(self) -> bool:
        """Whether temporal properties are checked while the search goes on, which may have no end."""
        options = self.options
        return bool(self.plan()) and not (options.keep_going or options.coverage or self.asks_about_run())

    def early_checks(self, search: Search, recording: Recording) -> Callable[[int], bool]:
        """What asks, at the end of each level, whether the search is to go on."""
        due = self.first_early_check

        def goes_on(count: int) -> bool:
            nonlocal due
            if count < due:
                return True
            interruption = None if self.checkpointing is None else self.checkpointing.interruption
            try:
                with nullcontext() if interruption is None else interruption.heeded(is_heeded=False):
                    due = self.check_early(search, lambda _: self.recorded(search, recording), count)
            except KeyboardInterrupt:
                if interruption is None or not interruption.is_requested:
                    raise  # else the search is about to look at that
            return due > 0

        return goes_on

    def check_early(self, search: Search, behaviours_for: BehavioursFor, count: int) -> int:
        """Check temporal properties on the `count` states found so far.

        Gives at how many states that is to be done again; 0 where the search is over.
        """

        place = search.current, search.pending
        try:
            self._found_early = self.violated(search, self.plan(), behaviours_for)
        except Superseded:
            return count  # the search is about to end
        except SpecError as error:
            self._failed_early = error, search.current
        finally:
            search.current, search.pending = place
        return 0 if self._found_early or self._failed_early else count * self.early_growth

    def found_early(self, search: Search) -> tuple[Violation, ...]:
        """What ended the search by `check_early`. Raises SpecError."""
        if self._failed_early is not None:
            error, search.current = self._failed_early
            search.pending = self._failed_early = None  # another engine may search anew
            raise error
        return self._found_early

    # --- results ------------------------------------------------------------------------------------------------------

    def result(self, verdict: Verdict, stats: Stats, violations: tuple[Violation, ...]) -> CheckResult:
        """The result of a search or simulation that came to a verdict."""
        return self.with_postconditions(self.with_possible(self._found(verdict, stats, violations)))

    def so_far(self) -> CheckResult:
        """The result of a run that is interrupted: no verdict but that of what it has found violated."""
        search = self.search
        found = search.violations() if isinstance(search, Search) else ()
        return self._found(
            found[0].verdict if found else Verdict.INCOMPLETE, search.stats if search else Stats(), found
        )

    def _found(self, verdict: Verdict, stats: Stats, violations: tuple[Violation, ...]) -> CheckResult:
        warnings = (*self.warnings, *self.lack_of_initial_states(verdict, stats))
        result = CheckResult(verdict, stats, self.engine, warnings=warnings, violations=violations)
        if not violations:
            return result
        return replace(result, violated=violations[0].violated, counterexample=violations[0].counterexample)

    def lack_of_initial_states(self, verdict: Verdict, stats: Stats) -> Iterator[str]:
        """The warning that a search has passed because it had nowhere to begin."""
        if verdict is not Verdict.PASS or stats.distinct or self.search is None:
            return
        if stats.generated:
            limits = ", ".join(item.name for item in self.problem.constraints if not isinstance(item, Possible))
            yield f"nothing was checked: the CONSTRAINT {limits} excludes all initial states"
        else:
            yield "nothing was checked: no state satisfies the initial predicate"

    def with_possible(self, result: CheckResult) -> CheckResult:
        """The result with what became of _POSSIBLE, each of which has to be TRUE by the end of a search that passes."""
        coverage = self.program.coverage
        if coverage is None or not self.problem.possible:
            return result
        found = tuple((one.name, coverage.held(one.predicate)) for one in self.problem.possible)
        result = replace(result, possible=found)
        missing = [name for name, was_true in found if not was_true]
        is_ended = result.verdict is Verdict.PASS or (
            result.verdict is Verdict.INCOMPLETE and result.stats.behaviours is not None
        )
        if not missing or not is_ended:
            return result
        if self.group():
            what = f"{', '.join(missing)}: this may be TRUE of a state that SYMMETRY leaves out"
            result = replace(result, warnings=(*result.warnings, what))
        return replace(result, verdict=Verdict.ASSUMPTION, violated=missing[0])

    def with_postconditions(self, result: CheckResult) -> CheckResult:
        """The result, the postconditions taken into account: the first that is FALSE counts.

        They are evaluated after every search but one that stopped early, and change no violation (Tool.java,
        checkPostCondition, and Worker.java).
        """
        is_violated = result.verdict not in (Verdict.PASS, Verdict.INCOMPLETE)
        if result.verdict is Verdict.INCOMPLETE and result.stats.behaviours is None:
            return result
        self.program.registers.counterexample = result.counterexample
        for postcondition in self.problem.postconditions:
            try:
                if self.holds_in_the_end(postcondition):
                    continue
            except EvaluationError as error:
                if not is_violated:
                    return replace(result, verdict=_verdict_of(error), error=error)
                return replace(result, warnings=(*result.warnings, str(error)))
            if is_violated:
                return replace(result, warnings=(*result.warnings, f"the postcondition {postcondition.name} is FALSE"))
            return replace(result, verdict=Verdict.ASSUMPTION, violated=postcondition.name, is_postcondition=True)
        return result

    def holds_in_the_end(self, postcondition: NamedExpr) -> bool:
        """The value of a postcondition. Raises EvaluationError where it has none."""
        try:
            value = constant_value(self.program, postcondition.expr)
            if value is not TRUE and value is not FALSE:
                raise EvaluationError(
                    "the postcondition is not a boolean", postcondition.span, expected="TRUE or FALSE", got=brief(value)
                )
        except EvaluationError as error:
            error.exit_code = ASSUMPTION_EXIT_CODE
            raise
        return value is TRUE

    def with_coverage(self, result: CheckResult, search: Search) -> CheckResult:
        """The result with what was asked for of coverage, and with what a passing search never came by."""
        coverage, options = self.program.coverage, self.options
        is_complete = result.verdict is Verdict.PASS and not self.program.registers.is_exiting
        has_begun = search.stats.distinct > 0  # else one warning says it all
        if coverage is not None and options.coverage:
            result = replace(result, coverage=coverage.counts())
        if coverage is not None and options.vacuity and not self.lacks_vacuity:
            result = replace(result, warnings=(*result.warnings, *missing_arguments(coverage)))
        if coverage is not None and options.vacuity and is_complete and has_begun and not self.lacks_vacuity:
            result = replace(result, warnings=(*result.warnings, *vacuity_warnings(search, self.implications)))
        if options.why is not None:
            result = replace(result, why=self.action_report(options.why, search))
        return result

    def action_report(self, name: str, search: Search) -> ActionReport:
        from .blocking import guards

        generated, distinct = search.stats.actions[name]
        labels = [self.program.labels[index] for index in self.program.action_labels]
        span = next((label.span for label in labels if label.name == name), None)
        action = "" if name == UNNAMED_ACTION and span is None else name
        program = Program(self.problem, registers=self.program.registers)
        return ActionReport(name, span, generated, distinct, guards(program, action, search.states))

    def presented(self, result: CheckResult) -> CheckResult:
        """The result with the arguments of actions and the aliases of states in its counterexamples."""
        result = with_arguments(self.program, result)
        if self.problem.alias is None or result.counterexample is None:
            return result
        from .alias import Alias

        alias = Alias(self.program, self.problem.alias.expr)
        shown = {
            id(found): alias.shown(found) for found in (result.counterexample, *map(_behaviour, result.violations))
        }
        violations = [replace(one, counterexample=shown[id(one.counterexample)]) for one in result.violations]
        first = shown[id(result.counterexample)]
        return replace(result, counterexample=first, violations=tuple(violations))

    # --- failures -----------------------------------------------------------------------------------------------------

    def explained(self, failure: Exception) -> SpecError:
        """The located error behind a failure of fast code: what failed is run again in checked code."""
        checked = checked_program(self.program)
        search = self.search
        if search is None:
            return reproduced(failure, self.program, checked, lambda: compile_predicates(checked))
        self.program.registers.in_step = False
        with self.program.registers.searching(search):
            return self._explained(failure, checked, search)

    def _explained(self, failure: Exception, checked: Program, search: Search | RandomBehaviours) -> SpecError:
        state = search.current_state
        if search.pending is None or not search.examining:
            return reproduced(failure, self.program, checked, lambda: self.enumerate_again(checked, state))
        following = search.pending[0]
        error = reproduced(failure, self.program, checked, lambda: self.examine_again(checked, state, following))
        # In TLC whatever fails about an initial state has the code of Init.
        if isinstance(error, EvaluationError) and self.in_property:
            error.exit_code = EvaluationError.exit_code if state is None else PROPERTY_EXIT_CODE
        return error

    def enumerate_again(self, checked: Program, state: State | None) -> None:
        """Initial states, or the successors of a state, in checked code."""
        assert self.problem.init is not None and self.problem.next is not None
        if state is None:
            checked.compile_init(self.problem.init)(lambda found: None)
        else:
            checked.compile_next(self.problem.next)(state, lambda found: None)

    def examine_again(self, checked: Program, state: State | None, following: State) -> None:
        """The predicates of a state, or of a step, in checked code, in the order in which a search has them."""
        predicates = compile_predicates(checked, self.search.dropped if isinstance(self.search, Search) else ())
        self.in_property = False
        predicates.constraints(following)
        if state is not None:
            predicates.step_constraints(state, following)
        if self.problem.view is not None and isinstance(self.search, Search):
            view = checked.compile_value(self.problem.view.expr)
            for viewed in viewed_states(self.search.identity, following):
                view(viewed)
        self.in_property = True
        predicates.invariants(following)
        if state is None:
            predicates.initial(following)
        else:
            predicates.steps(state, following)

    def exhausted(self, error: BaseException | None) -> CheckResult:
        """The figures of a run that ended for want of memory, which is freed first: a report takes some."""
        while error is not None:
            error.__traceback__ = None
            error = error.__context__
        stats = self.search.stats if self.search else Stats()
        if isinstance(self.search, Search):
            self.search.forget()
        self.program.interned.clear()
        return CheckResult(Verdict.ERROR, stats, self.engine, error=MemoryExhausted(), warnings=tuple(self.warnings))

    def failed(self, error: SpecError) -> CheckResult:
        """The result for an error in the spec, with the states that led to it and what was found before."""
        search = self.search
        stats = search.stats if search else Stats()
        shown: Counterexample | None = search.so_far() if search else None
        found = search.violations() if isinstance(search, Search) else ()
        verdict = _verdict_of(error)
        return CheckResult(verdict, stats, self.engine, None, shown, error, tuple(self.warnings), violations=found)


def _verdict_of(error: SpecError) -> Verdict:
    return Verdict.ASSERT if isinstance(error, AssertionViolated) else Verdict.ERROR


def _behaviour(violation: Violation) -> Counterexample:
    return violation.counterexample
