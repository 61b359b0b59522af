"""Looks for the steps of the original that a change removes. `progress` says why."""

from __future__ import annotations

from collections.abc import Callable, Set
from math import ceil
from pathlib import Path

from ....model.problem import Problem
from ...control.interface import Aim
from ...results.check_result import CheckResult, Exercise
from ...targets.catalog import CatalogHunt, Target
from ...targets.hunt_configuration import Configuration
from ...targets.loading import LoadedModules, load_problem
from .alignment import Change
from .evidence import Evidence
from .further import UNIT_STEPS
from .original import ORIGINAL, NotComparable, in_original, with_original
from .probes import PROBE, Probes
from .progress import Progress
from .undoing import own_edits
from .uses import Edits

LIVENESS_STEPS = 200_000
HUNT_SHARE = 0.25
"""The share of a listed hunt's steps in which a removed step is looked for."""


class Removals:
    """Takes walks in the models of the original, which lies in `folder`."""

    def __init__(
        self, edits: Edits, folder: Path, modules: LoadedModules, walk: Callable[[Problem, int, Aim], CheckResult]
    ) -> None:
        self._edits = edits
        self._folder = folder
        self._modules = modules
        self._walk = walk

    def blocking_changes(
        self, evidence: Evidence, progress: Progress, configure: Callable[[CatalogHunt], Configuration]
    ) -> set[Change]:
        """Return the changes that remove a step of a hunt, but none of a liveness model."""
        changes = {change for change in evidence.removing_changes() if _may_block(change, evidence, progress)}
        for model in progress.passed:
            if model.is_liveness:
                wanted = {change for change in changes if change.edit in model.uses.anywhere}
                changes -= self._met_in(model.entry.target(), wanted, LIVENESS_STEPS)
        blocking: set[Change] = set()
        for hunt, visit in evidence.visits:
            if not visit.is_further:
                wanted = changes.intersection(visit.removing) - blocking
                blocking |= self._met_in(configure(hunt).target, wanted, ceil(min(hunt.steps, UNIT_STEPS) * HUNT_SHARE))
        return blocking

    def _met_in(self, target: Target, changes: Set[Change], steps: int) -> set[Change]:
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


def _may_block(change: Change, evidence: Evidence, progress: Progress) -> bool:
    """A changed effect replaces steps by others. That counts only if a liveness model could have shown its harm."""
    if change.edit in evidence.settled:
        return False
    adds_steps = evidence.changes_of(change.edit).get(change) is Exercise.EXERCISED
    return not adds_steps or bool(progress.using(change.edit, is_liveness=True))
