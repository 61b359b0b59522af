"""The compiled engine: translates a model to C++, builds it, and runs the search as a child process."""

from __future__ import annotations

from ...model.diagnostics import UnsupportedModelError
from ...model.problem import Problem
from ..engine.interface import Limits, Observer, Options, Simulation
from ..interpreted.failures import prepared_interpreter
from ..results.check_result import CheckResult
from .compilation import Compilation
from .compiled_search import CompiledSearch
from .run import Run, check_with, simulate_with


class CompiledEngine:
    """The fastest engine, and the only one with several workers. It needs a C++ compiler, and time to compile.

    It implements `engine.Engine`. An unsupported model and a missing compiler are errors in the result.
    """

    name = CompiledSearch.name

    def __init__(self, workers: int = 1) -> None:
        self.workers = workers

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

    def _make_search(self, run: Run) -> CompiledSearch:
        return CompiledSearch(run, self.workers)


def translation(problem: Problem, options: Options) -> str:
    """Return the C++ for a model.

    Raise UnsupportedModelError if the compiled engine cannot check the model, and SpecError if it is invalid.
    """
    if problem.init is None or problem.next is None:
        raise UnsupportedModelError("a model without behaviours has no C++: only its assumptions are checked")
    with prepared_interpreter():
        return Compilation(Run(problem, None, options, CompiledSearch)).translate()[1].text
