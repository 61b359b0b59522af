"""Samples the larger configurations of a suite's model, after its complete search has passed.

A model that can be searched completely is too small for many bugs. Its entry may therefore list `hunts`: other
constants, in which seeded random walks take a fixed number of steps. The result depends on neither the machine's load
nor the number of workers. It keeps the counts of the complete search, even if a hunt finds a violation.
"""

from __future__ import annotations

from collections.abc import Callable

from ..model.diagnostics import ConfigError, SpecError, UnsupportedError, quantity
from ..model.platforms import IS_POSIX, needs_posix
from ..model.problem import Problem
from ..model.structs import Struct, replace
from ..model.values import FALSE, TRUE, show
from ..model.values.order import current_order
from ..model.warning_kinds import Notice, WarningKind
from .compiled.toolchain.compilers import CompilerMissing, find_compiler
from .control.interface import HUNT, INTERPRETED, Interrupted, Limits, Observer, Options, StageObserver
from .interactive.session import Session
from .results.check_result import CheckResult, Verdict
from .runs.compiled import CompiledEngine
from .targets.catalog import CatalogHunt, CatalogModel, Suite, Target


class Configuration(Struct):
    """A larger configuration. `constants` has the assignments of the hunt that the user has not overridden."""

    target: Target
    constants: tuple[str, ...]
    steps: int
    scope: str
    """A phrase that describes the configuration, such as "5 servers, crashes"."""


class LeftOut(Exception):
    """Raised if a hunt cannot run. The message is the reason."""


class Hunts:
    """The hunts of a model. Raises SpecError at once if one is invalid, so that no long search is wasted."""

    def __init__(
        self, target: Target, engine: str, workers: int, memory_bytes: int | None, load: Callable[[Target], Problem]
    ) -> None:
        assert target.model is not None
        self._model = target.model
        self._target = target
        self._engine = engine
        self._workers = workers
        self._options = Options(search=HUNT, vacuity=False, memory_bytes=memory_bytes)
        self._load = load
        self._scope = _describe(target, self._model) or "the model with these constants"
        self._configurations = [self._configure(hunt) for hunt in self._model.hunts]

    def _configure(self, hunt: CatalogHunt) -> Configuration:
        constants = self._target.without_overridden(hunt.constants)
        target = self._target.with_constants(constants)
        try:
            scope = _describe(target, self._model)
        except SpecError as error:
            if error.span is not None and error.span.source.text in constants:
                _locate(error, self._model, "hunts")
            raise
        return Configuration(target, constants, hunt.steps, scope or ", ".join(constants) or "the same constants")

    def follow(self, passed: CheckResult, observer: Observer | None, loaded: Callable[[Problem], None]) -> CheckResult:
        """Run the hunts after the search that gave `passed`. If one fails, pass its model to `loaded`."""
        # Loading a hunt's model replaces the process-wide order of strings. Restore it unless the hunt gives the
        # result.
        order = current_order()
        sampled: list[str] = []
        # For each reason, the scopes of the hunts that could not run.
        left_out: dict[str, list[str]] = {}
        for number, configuration in enumerate(self._configurations, 1):
            stage = f"hunt {number} of {len(self._configurations)}"
            if isinstance(observer, StageObserver):
                observer.stage(stage)
            try:
                problem, hunted = self._hunt(configuration, observer)
            except LeftOut as reason:
                left_out.setdefault(str(reason), []).append(configuration.scope)
                order.select()
                continue
            except KeyboardInterrupt as interrupt:
                order.select()
                warnings = (*passed.warnings, f"the complete search passed, but {stage} did not finish")
                stopped = replace(passed, verdict=Verdict.INCOMPLETE, checked=None, warnings=warnings)
                raise Interrupted(stopped) from interrupt
            # A hunt never passes: without a finding, it is incomplete.
            if hunted.verdict is not Verdict.INCOMPLETE:
                loaded(problem)
                return _combine(passed, hunted, configuration)
            order.select()  # the values in `passed` are still to be printed
            remark = " (safety only)" if hunted.unchecked else ""
            sampled.append(configuration.scope + remark)
        return self._with_summary(passed, sampled, left_out)

    def _with_summary(self, passed: CheckResult, sampled: list[str], left_out: dict[str, list[str]]) -> CheckResult:
        """Add to a pass which configurations were sampled, and which were left out for which reason."""
        assert passed.checked is not None
        omissions = tuple(f"{'; '.join(scopes)} ({reason})" for reason, scopes in left_out.items())
        checked = replace(passed.checked, searched=self._scope, sampled=tuple(sampled), left_out=omissions)
        # Whoever chooses the interpreter expects the omission. Any other one must fail a strict check.
        warnings = (
            []
            if self._engine == INTERPRETED
            else [Notice(WarningKind.HUNTS_LEFT_OUT, f"hunts were left out: {reason}") for reason in left_out]
        )
        return replace(passed, checked=checked, warnings=(*passed.warnings, *warnings))

    def _hunt(self, configuration: Configuration, observer: Observer | None) -> tuple[Problem, CheckResult]:
        """Take the steps in one configuration. Raise LeftOut if that is impossible."""
        if self._engine == INTERPRETED:
            raise LeftOut("the interpreter cannot hunt")
        try:
            find_compiler()
        except CompilerMissing as missing:
            raise LeftOut("a hunt needs a C++ compiler" if IS_POSIX else needs_posix("a hunt")) from missing
        problem = self._load(configuration.target)
        try:
            result = CompiledEngine(self._workers).check(problem, Limits(configuration.steps), observer, self._options)
        except Interrupted as interrupt:
            if interrupt.result.verdict is Verdict.INCOMPLETE:
                raise
            # Keep a violation that was found before the interrupt.
            result = replace(interrupt.result, is_interrupted=True)
        if isinstance(result.error, UnsupportedError):
            raise LeftOut(result.error.message)
        if result.verdict is Verdict.ASSUMPTION and self._target.changed_constants:
            raise LeftOut("an assumption is false with the given constants")
        if result.verdict is Verdict.INCOMPLETE and result.stats.depth <= 1:
            raise LeftOut("no step is possible within the constraints")
        return problem, result


def _combine(passed: CheckResult, hunted: CheckResult, configuration: Configuration) -> CheckResult:
    """Return the failure of a hunt, with the counts and the requested reports of the complete search."""
    hunted = hunted.with_counterexamples(lambda behaviour: replace(behaviour, constants=configuration.constants))
    warnings = [warning for warning in hunted.warnings if warning not in hunted.unchecked]
    return replace(
        hunted,
        hunted_in=configuration.scope,
        stats=passed.stats,
        engine=passed.engine,
        coverage=passed.coverage,
        why=passed.why,
        graph=passed.graph,
        warnings=tuple(dict.fromkeys([*passed.warnings, *warnings])),
        expected_warnings=passed.expected_warnings,
        unchecked=(),
    )


def _describe(target: Target, model: CatalogModel) -> str:
    """Load a configuration, and evaluate the model's `scope` in it, to a phrase such as "3 servers, no crashes"."""
    session = Session.open(target)
    try:
        with session.active():
            return ", ".join(_phrase(session, noun, text) for noun, text in model.scope.items())
    except SpecError as error:
        _locate(error, model, "scope")
        raise


def _phrase(session: Session, noun: str, text: str) -> str:
    value = session.value(session.expression(text))
    if type(value) is int:
        return quantity(value, noun)
    if value == TRUE:
        return noun
    if value == FALSE:
        return f"no {noun}"
    raise ConfigError(f"the scope `{noun}` has an invalid value", expected="a number or a Boolean", got=show(value))


def _locate(error: SpecError, model: CatalogModel, key: str) -> None:
    """Move an error to a field of the model's entry."""
    suite = Suite(model.protocol, model.root)
    error.span = suite.file.place(suite.address(model), key)
