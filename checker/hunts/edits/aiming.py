"""Decides which hunts of a protocol's copy get how many steps, and gathers what they have met.

The listed hunts come first. One that is just as in the original, which passes it, takes few steps. The others watch for
signs of harm. *Further* hunts then repeat the most promising ones with other seeds.

Work is measured in *units*. A unit is one listed hunt, up to UNIT_STEPS, since these take about the same time.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil
from pathlib import Path

from ....model.files import is_file
from ....model.problem import Problem
from ....model.semantics.resolved import ResolvedModule
from ....model.structs import Struct, replace
from ....model.warning_kinds import Notice
from ...control.interface import Aim
from ...results.check_result import CheckResult, Comparison, NewStep
from ...results.signs import Signs
from ...targets.catalog import CatalogHunt, Suite, Target, bundled_suite, specs_folder
from ...targets.hunt_configuration import Configuration
from ...targets.installed import installed_name
from ...targets.loading import LoadedModules
from .differences import config_words, copied_protocol, differences, stems_from
from .original import ORIGINAL, NotComparable, in_original, with_original
from .proofs import NOT_PROVED, Outcome, larger_constants, run_quick_proofs

UNIT_STEPS = 1_000_000
BRIEF_SHARE = 0.1
"""The share of its steps that a hunt takes if no edit affects it. The further hunts get the rest."""
FURTHER_UNITS = {"raft": 2, "pbft": 1}
"""The additional work of the further hunts. The checks of the other protocols have no time to spare."""
HARM_UNITS = 3
"""The work of the further hunts after a lemma has failed, for each listed hunt. The check fails then anyway."""
PROOF_UNITS = 2
"""The work of the hunt with the constants of a failed proof."""
UNKNOWN_ORIGINAL = "the original is unknown, since this folder was not copied from the installed release"
NO_VALUE = "the original cannot be evaluated"

Walk = Callable[[Problem, int, Aim], CheckResult]
"""Takes a number of steps in a model."""


class Visit(Struct):
    """How one hunt has treated the edits, and what it has met."""

    scope: str
    is_brief: bool = False
    is_further: bool = False
    reads_edit: bool = False
    obstacle: str | None = None
    """The reason why its steps were not compared with the original's, although it reads an edit."""
    signs: Signs = Signs()


class CopyCheck:
    """The edits of a copy, and the visits of its hunts. `protocol` is None if the original is unknown."""

    def __init__(self, target: Target, protocol: str | None, *, has_own_seed: bool) -> None:
        assert target.model is not None
        self._target = target
        self._model = target.model
        self._folder = self._model.root / self._model.protocol
        self._protocol = protocol
        self._differences = {} if protocol is None else differences(self._folder, specs_folder() / protocol)
        self._has_own_seed = has_own_seed
        self._visits: list[tuple[CatalogHunt, Visit]] = []
        self._failed: list[CatalogHunt] = []
        self._proofs: list[Outcome] = []

    @staticmethod
    def of(target: Target, *, has_own_seed: bool) -> CopyCheck | None:
        """Return None unless the target's suite is a copy of a bundled protocol."""
        assert target.model is not None
        folder = target.model.root / target.model.protocol
        protocol = copied_protocol(folder)
        if protocol is None:
            return None
        is_known = stems_from(folder, specs_folder() / protocol)
        return CopyCheck(target, protocol if is_known else None, has_own_seed=has_own_seed)

    # --- one hunt -----------------------------------------------------------------------------------------------------

    def visit(
        self, configuration: Configuration, problem: Problem, modules: LoadedModules, walk: Walk, *, checks_lemmas: bool
    ) -> tuple[CheckResult, Visit]:
        """Run a hunt, whose model has been loaded as `problem`."""
        lemmas = frozenset(() if checks_lemmas else configuration.target.lemmas)
        if not checks_lemmas:
            problem = replace(problem, check_deadlock=False)  # a deadlock is no harm to safety
        steps = configuration.steps
        visit = Visit(configuration.scope)

        if (original := self.original_of(configuration.target, problem.module)) is not None:
            visit = replace(visit, reads_edit=True)
            aim = Aim(frozenset({ORIGINAL}), lemmas)
            try:
                result = walk(with_original(problem, original, modules), steps, aim)
                # An error without a behaviour may be the original's. If it is the copy's, it occurs again below.
                if result.error is None or result.counterexample is not None:
                    return result, replace(visit, signs=aim.signs)
                visit = replace(visit, obstacle=f"{NO_VALUE}: {result.error.message}")
            except NotComparable as reason:
                visit = replace(visit, obstacle=str(reason))
        elif self._is_as_bundled(configuration, problem):
            visit = replace(visit, is_brief=True)
            steps = ceil(steps * BRIEF_SHARE)

        aim = Aim(lemmas=lemmas)
        result = walk(problem, steps, aim)
        return result, replace(visit, signs=aim.signs)

    def original_of(self, target: Target, module: ResolvedModule) -> Target | None:
        """Return the model with the original's modules, if its own `module` reads an edited one."""
        if self._protocol is None or not any(path.name in self._differences for path in _own_files(module)):
            return None
        return in_original(target, specs_folder() / self._protocol)

    def _is_as_bundled(self, configuration: Configuration, problem: Problem) -> bool:
        """Test whether the original lists this hunt, with the same configuration and options."""
        if self._protocol is None or self._has_own_seed or configuration.seed_offset:
            return False
        hunt = configuration.hunt
        name = f"{self._protocol}/{self._model.name.rpartition('/')[2]}"
        model = next((model for model in bundled_suite(self._protocol).models if model.name == name), None)
        if model is None or hunt not in model.hunts:
            return False
        if not all(path.parent.samefile(self._folder) for path in _own_files(problem.module)):
            return False
        bundled = model.target().of_hunt(hunt).with_constants(hunt.constants)
        return _inputs(configuration.target) == _inputs(bundled)

    def note(self, hunt: CatalogHunt, visit: Visit) -> None:
        self._visits.append((hunt, visit))

    def note_failure(self, hunt: CatalogHunt) -> None:
        """Remember a hunt with a violation. If that is a lemma's, the search for harm takes it first."""
        self._failed = [hunt]

    # --- further hunts ------------------------------------------------------------------------------------------------

    def prove(self, workers: int) -> None:
        if self._differences:
            proofs = Suite(self._model.protocol, self._model.root).proofs
            self._proofs = run_quick_proofs(proofs, self._differences, workers)

    def further_hunts(self, model: Problem, *, checks_lemmas: bool) -> list[tuple[CatalogHunt, int]]:
        """Choose the hunts that follow the listed ones, each with its steps. `model` is the checked one."""
        suspects = [(hunt, visit.signs) for hunt, visit in self._visits if _has_sign(visit)]
        # Walks reach a deep new step late, so they have taken the fewest steps after it.
        suspects.sort(key=lambda suspect: (not suspect[1].has_broken_lemma, -suspect[1].level))
        affected = [hunt for hunt, visit in self._visits if visit.reads_edit]
        hunts = list(dict.fromkeys([*self._failed, *(hunt for hunt, _ in suspects)] or affected))

        if checks_lemmas:
            saved = (1 - BRIEF_SHARE) * sum(visit.is_brief for _, visit in self._visits)
            units = FURTHER_UNITS.get(self._protocol or "", 0) + saved
        else:
            units = HARM_UNITS * len(self._model.hunts)
        del hunts[round(units) :]  # each must be loaded again, which does not pay for much less than a unit
        further = [(hunt, round(min(hunt.steps, UNIT_STEPS) * units / len(hunts))) for hunt in hunts]
        if checks_lemmas:
            further = [
                (hunt, min(hunt.steps, UNIT_STEPS) * PROOF_UNITS) for hunt in self._hunts_of_proofs(model)
            ] + further
        return further

    def _hunts_of_proofs(self, model: Problem) -> list[CatalogHunt]:
        """Return a hunt for each failed proof that is larger than the checked model in some respect."""
        failed = [outcome.proof for outcome in self._proofs if outcome.answer == NOT_PROVED]
        enlargements = dict.fromkeys(larger_constants(proof, model) for proof in failed)
        return [CatalogHunt(constants, self._model.hunts[0].steps) for constants in enlargements if constants]

    # --- the result ---------------------------------------------------------------------------------------------------

    def warnings(self) -> list[Notice]:
        return [outcome.warning() for outcome in self._proofs if outcome.answer == NOT_PROVED]

    def comparison(self, load: Callable[[CatalogHunt], Problem]) -> Comparison:
        """Summarise a pass. `load` loads the model of a hunt."""
        if self._protocol is None:
            return Comparison(None, not_compared=(UNKNOWN_ORIGINAL,))
        visits = [visit for _, visit in self._visits]
        reasons = [visit.obstacle for visit in visits]
        reasons += [f"{NO_VALUE}: {visit.signs.failure}" for visit in visits if visit.signs.failure]
        return Comparison(
            self._protocol,
            self._differences,
            compared_hunts=sum(visit.reads_edit and visit.obstacle is None for visit in visits),
            new_step=self._shortest_new_step(load),
            not_compared=tuple(dict.fromkeys(filter(None, reasons))),
            brief_hunts=tuple(visit.scope for visit in visits if visit.is_brief),
            further_hunts=tuple(visit.scope for visit in visits if visit.is_further),
            proofs={outcome.proof.name.rpartition("/")[2]: outcome.answer for outcome in self._proofs},
        )

    def _shortest_new_step(self, load: Callable[[CatalogHunt], Problem]) -> NewStep | None:
        met = [(hunt, visit) for hunt, visit in self._visits if visit.signs.level]
        if not met:
            return None
        from .new_steps import new_step_of

        hunt, visit = min(met, key=lambda pair: pair[1].signs.level)
        return new_step_of(load(hunt), visit.signs, visit.scope)


def _has_sign(visit: Visit) -> bool:
    return bool(visit.signs.level or visit.signs.failure or visit.signs.has_broken_lemma)


def _own_files(module: ResolvedModule) -> list[Path]:
    """List the files that a module reads, except those that come with Comitia."""
    return [source.path for source in module.sources if source.path and not installed_name(source.path)]


def _inputs(target: Target) -> object:
    """Return all that decides the result of a hunt, apart from the texts of its modules."""
    assert target.model is not None
    config = config_words(target.config) if is_file(target.config) else None
    deadlock = target.check_deadlock, target.model.sets_deadlock
    return target.module.name, config, target.settings, target.library, deadlock
