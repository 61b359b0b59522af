"""Looks for the steps of the original that a change removes. `progress` says why."""

from __future__ import annotations

from collections.abc import Callable, Set
from pathlib import Path

from ....model.problem import Problem
from ...control.interface import Aim
from ...results.check_result import CheckResult
from ...targets.catalog import Target
from ...targets.loading import LoadedModules, load_problem
from .alignment import Change
from .original import ORIGINAL, NotComparable, in_original, with_original
from .probes import PROBE, Probes
from .undoing import own_edits
from .uses import Edits


class Removals:
    """Takes walks in the models of the original, which lies in `folder`."""

    def __init__(
        self, edits: Edits, folder: Path, modules: LoadedModules, walk: Callable[[Problem, int, Aim], CheckResult]
    ) -> None:
        self._edits = edits
        self._folder = folder
        self._modules = modules
        self._walk = walk

    def met_in(self, target: Target, changes: Set[Change], steps: int) -> set[Change]:
        """Return those of the changes that remove a step of a walk in a model of the copy."""
        if not changes:
            return set()
        problem = load_problem(target, self._modules)
        own = own_edits(problem, self._edits, self._edits.uses(problem).in_behaviour)
        try:
            compared = with_original(problem, in_original(target, self._folder), self._modules)
        except NotComparable:
            return set()
        probed = Probes(compared, self._edits, own).for_removed_steps(changes)
        if probed is None:
            return set()
        aim = Aim(frozenset({ORIGINAL}), probes=frozenset({PROBE}))
        self._walk(probed.problem, steps, aim)
        return probed.met(aim.signs)
