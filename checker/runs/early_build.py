"""Compiles a long specification in a forked process, before any forecast says that this pays.

Until the forecast, a check examines the SYMMETRY, generates Python and interprets, all on one processor. The child uses
another one meanwhile. It guesses that the whole SYMMETRY will be applied, and leaves its executable in the cache.

The hand-over finds that there as it would find an earlier run's. So a wrong guess or a failure costs only time: the key
of the cache differs or the entry is missing, and the check translates the model itself.
"""

from __future__ import annotations

from ...model.values.order import string_count
from ...model.verifying import is_verifying
from ..analysis.reachable import nodes_of, searched
from ..compiled.external.ranks import JOINED
from ..control.background import Background, may_fork
from ..control.interface import AUTO
from ..control.workers import has_idle_processor
from .plan import Plan
from .run import Run

LEAST_NODES = 1_200
"""The size of the IR from which a specification counts as long. A shorter one gains too little for the wasted work."""


def is_promising(run: Run) -> bool:
    """Test whether an early build is safe, and likely to save time if the search proves long."""
    options = run.options
    # The child needs memory, and cannot guess which symmetries `auto` will add.
    if options.memory_bytes is not None or options.symmetry == AUTO:
        return False
    # A run that verifies its code takes none from the cache, and MPI may not survive a fork.
    if is_verifying() or JOINED.get() is not None or not may_fork():
        return False
    size = sum(1 for _ in nodes_of(run.program, *searched(run.problem)))
    return size >= LEAST_NODES and has_idle_processor()


class EarlyBuild(Background):
    """The child that builds the model of a run. Create it after the assumptions, and before the SYMMETRY is known."""

    def __init__(self, run: Run, plan: Plan) -> None:
        self._run = run
        self._strings = string_count()
        super().__init__(lambda: _build(run, plan))

    @property
    def has_guessed_right(self) -> bool:
        return self._run.problem.changed_symmetry is None and string_count() == self._strings


def _build(run: Run, plan: Plan) -> None:
    from .compilation import Compilation
    from .translation_cache import has_effects

    if has_effects(run.program):  # they must not happen twice, and the cache would refuse the translation
        return
    run.observer = None
    run.assume_symmetry()
    compilation = Compilation(run, plan)
    if compilation.is_quick() and compilation.has_cache_key():
        compilation.compile()
