"""The compiled engine: translates a model to C++, builds it, and runs the search as a child process."""

from __future__ import annotations

from ...model.diagnostics import UnsupportedModelError
from ...model.problem import Problem
from ..engine.interface import COMPILED, Options
from ..interpreted.failures import prepared_interpreter
from .attempts import Attempts
from .compilation import Compilation
from .plan import Plan
from .run import Engine, Run


class CompiledEngine(Engine):
    """The fastest engine, and the only one with several workers. It needs a C++ compiler, and time to compile.

    An unsupported model and a missing compiler are errors in the result.
    """

    name = COMPILED

    def __init__(self, workers: int = 1) -> None:
        super().__init__(lambda run: Attempts(run, Plan(), workers))


def translation(problem: Problem, options: Options) -> str:
    """Return the C++ for a model.

    Raise UnsupportedModelError if the compiled engine cannot check the model, and SpecError if it is invalid.
    """
    if problem.init is None or problem.next is None:
        raise UnsupportedModelError("a model without behaviours has no C++: only its assumptions are checked")
    with prepared_interpreter():
        run = Run(problem, None, options, CompiledEngine().make_search)
        run.program.optimisations = run.program.optimisations.without("earlier_runs")  # equal models give equal text
        return Compilation(run, Plan()).translate()[1].text
