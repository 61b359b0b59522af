"""The default engine: starts in the interpreter, and switches to compiled code if the search takes long.

The module `handover` decides when to switch. A model with a large constant set is compiled at once. If the model cannot
be compiled, or the compiled search meets a value that it cannot represent, the interpreter does the whole search and a
warning says why. The modules that generate and run C++ are imported only when needed, because most checks end before
the switch.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ...model.problem import Problem
from ...model.semantics import ir
from ..compiled.optimise.folding import Folding
from ..engine.interface import Limits, Observer, Options, Simulation
from ..results.check_result import CheckResult
from .constants import Offloading
from .handover import CompilerHandover, HandedOver
from .interpreted import InterpretedSearch
from .run import Run, check_with, simulate_with

if TYPE_CHECKING:
    from .compiled_search import CompiledSearch

PATIENCE_SECONDS = 0.5
"""The time to compile a short specification. A search that is expected to take less stays in the interpreter."""


class AutoEngine:
    """The default engine: starts in the interpreter, and switches to compiled code if the search takes long.

    It implements `engine.Engine`.
    """

    name = "auto"

    def __init__(self, workers: int = 1, patience_seconds: float = PATIENCE_SECONDS) -> None:
        self.workers = workers
        self.patience_seconds = patience_seconds

    def check(
        self,
        problem: Problem,
        limits: Limits = Limits(),  # noqa: B008
        observer: Observer | None = None,
        options: Options = Options(),  # noqa: B008
    ) -> CheckResult:
        return check_with(self._make_search, problem, limits, observer, options)

    def simulate(self, problem: Problem, simulation: Simulation, observer: Observer | None = None) -> CheckResult:
        return simulate_with(self._make_search, problem, simulation, observer)

    def _make_search(self, run: Run) -> AutoSearch:
        return AutoSearch(run, self.workers, self.patience_seconds)


class AutoSearch:
    """Searches with the interpreter, and changes to the compiled engine if that becomes ready first.

    It implements `run.EngineSearch`.
    """

    def __init__(self, run: Run, workers: int, patience_seconds: float) -> None:
        self.name = InterpretedSearch.name
        self._run = run
        self._workers = workers
        self._offloading = Offloading(run.program)
        self._patience_seconds = patience_seconds
        self._resumed: CompiledSearch | None = None
        """The compiled search, if the check resumes a checkpoint of the compiled engine. No interpreter runs then."""

    def prepare(self) -> None:
        checkpointing = self._run.checkpointing
        if checkpointing is None or checkpointing.resume is None:
            return
        from .checkpoints.header import COMPILED, writer_of

        if writer_of(checkpointing.resume) == COMPILED:
            self._resumed = self._switch_to_compiled()
            self._resumed.prepare()

    def false_assumption(self) -> ir.Assumption | None:
        violated = self._offloading.false_assumption()
        if self._offloading.has_compiled and self._run.problem.next is None:
            self._switch_to_compiled()
        return violated

    def check(self, limits: Limits) -> CheckResult:
        run, resumed = self._run, self._resumed
        if resumed is not None:
            return self._or_interpret(lambda: resumed.check(limits), lambda: run.check(limits))
        if run.options.counterexamples > 1:
            return InterpretedSearch(run).check(limits)
        handover = CompilerHandover(run, self._patience_seconds)
        try:
            if not run.options.coverage and Folding(run.program).has_large_constant():
                handover.compile_now()
            with handover.watching():
                return InterpretedSearch(run, handover).check(limits)
        except HandedOver as ready:
            built, hits = ready.built, ready.initial_hits
        finally:
            handover.stop_compiler()
        compiled = self._switch_to_compiled()
        return self._or_interpret(lambda: compiled.take_over(built, hits, limits), lambda: run.check(limits))

    def simulate(self, simulation: Simulation) -> CheckResult:
        run = self._run
        if run.samples_temporal:
            self.name = InterpretedSearch.name
            return InterpretedSearch(run).simulate(simulation)
        handover = CompilerHandover(run, self._patience_seconds)
        try:
            return InterpretedSearch(run, handover).simulate(simulation)
        except HandedOver as ready:
            built = ready.built
        finally:
            handover.stop_compiler()
        compiled = self._switch_to_compiled()
        return self._or_interpret(lambda: compiled.simulate(simulation, built), lambda: run.simulate(simulation))

    def _switch_to_compiled(self) -> CompiledSearch:
        from .compiled_search import CompiledSearch

        self.name = CompiledSearch.name
        return CompiledSearch(self._run, self._workers, self._offloading)

    def _or_interpret(self, compiled: Callable[[], CheckResult], restart: Callable[[], CheckResult]) -> CheckResult:
        """Run the compiled search by calling `compiled`, and fall back to the interpreter by calling `restart`.

        The fallback is used if the executable cannot start, or if the search meets a limit of the compiled engine.
        """
        from ..compiled.driver.process import NotStarted
        from ..compiled.driver.replay import EngineLimit, NotReplayable

        run = self._run
        try:
            return compiled()
        except (EngineLimit, NotReplayable, NotStarted) as error:
            run.warnings[:] = [f"interpreted, since {error.message}"]
        if run.program.coverage is not None:
            run.program.coverage.hits[:] = [0] * len(run.program.coverage.hits)
        run.stop_resuming()
        run.search = InterpretedSearch(run)
        return restart()
