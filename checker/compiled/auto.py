"""The engine that is fastest for the search at hand: interpreted at once, compiled meanwhile where that takes long.

The interpreter begins. A search that it has not ended after a moment is translated and compiled; the interpreter goes
on meanwhile if it is near the end or if compiling takes long. When the compiled search is ready, it begins anew and the
interpreter stops. A model with a large constant set is compiled at once. Where nothing can be compiled the interpreter
goes on to the end, and a warning says why.
"""

from __future__ import annotations

import time
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING

from ...model.diagnostics import SpecError
from ...model.problem import Problem
from ...model.structs import replace
from ..engine import Limits, Observer, Options, Simulation
from ..interpreted.engine import InterpretedEngine, Run, concluded
from ..interpreted.search import Checkpoints, Search
from ..result import CheckResult
from .engine import CompiledEngine, CompiledRun
from .optimise.effects import Dependence
from .optimise.folding import Folding

if TYPE_CHECKING:
    from ..interpreted.temporal import BehavioursFor
    from .generate.unit import Unit
    from .toolchain.build import Compiler
    from .toolchain.translation import Translation

PATIENCE_SECONDS = 0.3
"""How long the interpreter searches before anything is compiled: most models are small."""
PAUSE_SECONDS = 3.0
"""How long it pauses for the compiler. Searching meanwhile would make compiling take twice as long."""
PAUSE_STEP_SECONDS = 0.05
ENDING_RATIO = 8
"""A search that has expanded this many states for each one on its queue may end before the compiler does."""


class AutoEngine:
    """Interpreted or compiled, whichever is first to the verdict."""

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
        """Check assumptions, then the behaviours. Errors in the spec are in the result, not raised."""
        run = _AutoRun(problem, observer, options, self.workers, self.patience_seconds)
        try:
            return concluded(run, lambda run: run.check(limits))
        finally:
            run.stop_compiler()

    def simulate(self, problem: Problem, simulation: Simulation, observer: Observer | None = None) -> CheckResult:
        """Check random behaviours: the same in either engine."""
        run = _AutoRun(problem, observer, Options(vacuity=False), self.workers, self.patience_seconds)
        try:
            return replace(concluded(run, lambda run: run.simulate(simulation)), seed=simulation.seed)
        finally:
            run.stop_compiler()


class _AutoRun(CompiledRun):
    """One check."""

    def __init__(
        self, problem: Problem, observer: Observer | None, options: Options, workers: int, patience_seconds: float
    ) -> None:
        super().__init__(problem, observer, options, workers)
        self.patience_seconds = patience_seconds
        self.engine = InterpretedEngine.name
        self.handover: _Handover | None = None
        self.may_hand_over = True

    def check(self, limits: Limits) -> CheckResult:
        if not self._goes_on_compiled():
            result = Run.check(self, limits)
            if self.handover is None or self.handover.compiled is None:
                return result
        from .driver.process import NotStarted
        from .driver.replay import BeyondEngine

        self.may_hand_over = False
        self.engine = CompiledEngine.name
        try:
            if self.handover is None or self.handover.compiled is None:
                return CompiledRun.check(self, limits)
            self.warnings.clear()
            self.found_before = 0 if self.search is None else self.search.stats.distinct
            self.obligations()
            self.begin_anew()
            self.restore()
            return self.searched(*self.handover.compiled, limits)
        except (BeyondEngine, NotStarted) as error:
            self._gone_back(error)
            self.begin_anew()
            return Run.check(self, limits)

    def _goes_on_compiled(self) -> bool:
        """Whether there is a checkpoint of the compiled engine to go on from."""
        if self.checkpointing is None or self.checkpointing.resume is None:
            return False
        from .driver.checkpoint import ENGINE, writer_of

        return writer_of(self.checkpointing.resume) == ENGINE

    def simulate(self, simulation: Simulation) -> CheckResult:
        handover = self.handover = _Handover(self, self.patience_seconds)
        result = Run.simulate(self, simulation)
        if handover.compiled is None:
            return result
        from .driver.process import NotStarted
        from .driver.replay import BeyondEngine

        self.engine = CompiledEngine.name
        try:
            return self.simulated(*handover.compiled, simulation)
        except (BeyondEngine, NotStarted) as error:
            self._gone_back(error)
            self.handover = None
            return Run.simulate(self, simulation)

    def stop_compiler(self) -> None:
        """End a compiler whose program nobody waits for any more."""
        if self.handover is not None:
            self.handover.stop_compiler()

    def is_superseded(self) -> bool:
        return self.may_hand_over and self.handover is not None and self.handover.is_ready

    def check_early(self, search: Search, behaviours_for: BehavioursFor, count: int) -> int:
        """The compiled search, if there is to be one, does that in less time."""
        if self.may_hand_over and self.handover is not None and self.handover.is_expected:
            return count + 1
        return super().check_early(search, behaviours_for, count)

    def hands_over(self) -> bool:
        return self.may_hand_over and self.handover is not None and self.handover.compiled is not None

    def _gone_back(self, error: SpecError) -> None:
        """What was compiled does not run, or has met what it cannot do: all is evaluated again."""
        self.engine = InterpretedEngine.name
        if self.program.coverage is not None:
            self.program.coverage.hits[:] = [0] * len(self.program.coverage.hits)
        self.warnings.clear()
        self.warnings.append(f"interpreted, since {error.message}")

    def checkpoints(self) -> Checkpoints | None:
        kept = super().checkpoints()
        if not self.may_hand_over:
            return kept
        self.handover = _Handover(self, self.patience_seconds, kept)
        if not self.options.coverage and Folding(self.program).has_large_constant():
            self.handover.compile_now()
        return self.handover


class _Handover(Checkpoints):
    """Ends the interpreted search when the compiled one is ready, by way of what ends searches that are interrupted.

    `kept` is the checkpoint of the interpreted search.
    """

    def __init__(self, run: _AutoRun, patience_seconds: float, kept: Checkpoints | None = None) -> None:
        self.run = run
        self.kept = kept
        self.warnings: list[str] = [] if kept is None else kept.warnings
        self.compiled: tuple[Unit, Translation, Path] | None = None
        self._due = time.monotonic() + patience_seconds
        self._pause_end = 0.0
        self._translated: tuple[Unit, Translation] | None = None
        self._builder: Thread | None = None
        self._compiler: Compiler | None = None
        self._executable: Path | None = None
        self._failure: Exception | None = None

    @property
    def is_interrupted(self) -> bool:
        return (self.kept is not None and self.kept.is_interrupted) or self.is_ready

    @property
    def is_expected(self) -> bool:
        """Whether the compiled search is not ready yet, and may be later."""
        return self._builder is not None or self._due < float("inf")

    @property
    def is_ready(self) -> bool:
        """Whether the compiled search can begin. Compiling starts when the interpreter has taken a while."""
        if self.compiled is not None:
            return True
        if self._builder is not None:
            while self._builder.is_alive() and self._pauses():
                self._builder.join(PAUSE_STEP_SECONDS)
            return self._is_built(self._builder)
        if time.monotonic() >= self._due:
            self._due = float("inf")
            self._start()
        return False

    def _pauses(self) -> bool:
        """Whether the interpreter waits for the compiler: its search is far from the end."""
        search = self.run.search
        if not isinstance(search, Search) or (self.kept is not None and self.kept.is_interrupted):
            return False
        waiting = len(search.states) - search.position
        return waiting * ENDING_RATIO > search.position and time.monotonic() < self._pause_end

    def compile_now(self) -> None:
        """Translate and compile before the interpreter begins."""
        self.run.keep_hits()
        self._due = float("inf")
        self._start()
        if self._builder is not None:
            self._builder.join()
            self._is_built(self._builder)

    def heeded(self) -> AbstractContextManager[None]:
        return nullcontext() if self.kept is None else self.kept.heeded()

    def is_due(self, now: float) -> bool:
        return self.kept is not None and self.kept.is_due(now)

    def save(self, search: Search, *, is_last: bool = False) -> None:
        """What was interpreted is not taken over."""
        if self.kept is not None and self.compiled is None:
            self.kept.save(search, is_last=is_last)

    def restore(self, search: Search) -> bool:
        self.run.keep_hits()
        return self.kept is not None and self.kept.restore(search)

    def _start(self) -> None:
        """Translate, here and now, and start to compile."""
        from .generate.unit import NotCompilable
        from .toolchain import build

        try:
            beyond = self.run.beyond_state()
            if beyond.dependence is Dependence.ORDER:
                what = f"`{beyond.name}` depends on what was evaluated before, and a search is not begun anew with it"
                raise NotCompilable(what, beyond.span)
            compiler = build.find_compiler()
            unit = self.run.unit()
            translation = unit.translation()
        except (NotCompilable, build.CompilerMissing) as reason:
            span = reason.span if isinstance(reason, NotCompilable) else None
            place = "" if span is None else f" ({span.place})"
            self.run.warnings.append(f"interpreted, which is slower: {reason}{place}")
            return
        self._translated, self._compiler = (unit, translation), compiler
        if build.has_runtime(compiler):
            self._pause_end = time.monotonic() + PAUSE_SECONDS

        def compile_text() -> None:
            try:
                self._executable = build.build(translation, compiler)
            except Exception as failure:  # `_is_built` handles it in the main thread
                self._failure = failure

        self._builder = Thread(target=compile_text, daemon=True)
        self._builder.start()

    def stop_compiler(self) -> None:
        if self._builder is not None and self._compiler is not None:
            self._compiler.jobs.stop()
            self._builder.join()

    def _is_built(self, builder: Thread) -> bool:
        from .toolchain import build

        if builder.is_alive():
            return False
        self._builder = None
        if self._failure is not None:
            if not isinstance(self._failure, build.CompilationFailed | OSError):
                raise self._failure
            told = build.told_in_a_line(self._failure)
            cause = "" if isinstance(self._failure, OSError) else "the C++ compiler failed: "
            self.run.warnings.append(f"interpreted, since {cause}{told}")
            return False
        assert self._translated is not None and self._executable is not None
        self.compiled = (*self._translated, self._executable)
        return True
