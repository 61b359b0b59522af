"""Decides which hunts of a protocol's copy get how many steps, and gathers what they have met.

The listed hunts come first. One that is just as in the original, which passes it, takes few steps. The others watch for
signs of harm. *Further* hunts then repeat the most promising ones with other seeds.

Work is measured in *units*. A unit is one listed hunt, up to UNIT_STEPS, since these take about the same time.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from math import ceil
from pathlib import Path

from ....model.diagnostics import SpecError
from ....model.files import is_file
from ....model.problem import Problem
from ....model.structs import replace
from ....model.values.order import current_order
from ....model.warning_kinds import Notice, WarningKind
from ...control.interface import Aim
from ...report.comparison import EXERCISES, REMEDIES
from ...results.check_result import CheckResult, Comparison, EditReport, Exercise, NewStep, Verdict
from ...results.signs import Signs
from ...targets.catalog import CatalogHunt, CatalogModel, Suite, Target
from ...targets.hunt_configuration import Configuration
from ...targets.loading import LoadedModules
from .alignment import Change
from .differences import by_file, config_words, copied_protocol, edits_of
from .evidence import Evidence, Visit
from .growth import cluster_size, grown, with_constants, with_larger_bounds
from .new_steps import are_new, first_new_step, new_step_of
from .original import ORIGINAL, Compared, NotComparable, in_original, with_original
from .origins import original_of
from .probes import PROBE, Probes
from .progress import Progress, ProgressModel
from .proofs import Proofs, larger_constants
from .quorums import MOST_NODES, QuorumReport, check_quorums
from .removals import Removals
from .undoing import own_edits
from .uses import Edits, Uses, own_files

UNIT_STEPS = 1_000_000
BRIEF_SHARE = 0.1
"""The share of its steps that a hunt takes if no edit affects it. The further hunts get the rest."""
FURTHER_UNITS = {"raft": 2, "pbft": 1}
"""The additional work of the further hunts. The checks of the other protocols have no time to spare."""
HARM_UNITS = 4
"""The work of the further hunts after a lemma has failed. The check fails then anyway."""
PROOF_UNITS = 2
"""The work of the hunt with the constants of a failed proof."""
FAILED_STEP_UNITS = 6
FAILED_STEP_HUNTS = 3
"""So much more work goes to so many of the hunts that have met a new step of an edit whose proof fails."""
GROWN_UNITS = 2
"""The work of a hunt with more nodes. Its steps are slow, so it takes at most UNIT_STEPS."""
MOST_GROWN = 2
"""The most hunts with more nodes, and the most with larger bounds."""
FIXED_BOUNDS = {("pbft", None)}
"""The models whose steps grow exponentially with their bounds. A NEW-VIEW of PBFTCore may hold any set of reports."""
DISJOINT_UNITS = 4
"""The work of the hunt with nodes whose quorums do not meet."""
REMOVAL_SHARE = 0.25
"""The share of a hunt's steps in which it looks for removed steps. Those of a liveness model take LIVENESS_STEPS."""
LIVENESS_STEPS = 200_000
PROOF_SECONDS = 4
"""For each listed hunt, the allowance for the proofs, in the `seconds` of their entries."""
UNKNOWN_ORIGINAL = "the original is unknown, since `origin.toml` is missing, or is that of no release"
NO_VALUE = "the original cannot be evaluated"

Walk = Callable[[Problem, int, Aim], CheckResult]
"""Takes a number of steps in a model."""


class CopyCheck:
    """The edits of a copy, and the visits of its hunts. `original` is None if it is unknown."""

    def __init__(self, target: Target, original: Suite | None, *, has_own_seed: bool) -> None:
        assert target.model is not None
        self._target = target
        self._model = target.model
        self._folder = self._model.root / self._model.protocol
        self._original = original
        edits = [] if original is None else edits_of(self._folder, original.folder)
        self._differences = by_file(edits)
        self._edits = Edits(self._folder, edits)
        suite = Suite(self._model.protocol, self._model.root)
        self._proofs = Proofs(suite, original, self._edits)
        self.progress = Progress(suite, self._edits)
        self._quorums: QuorumReport | None = None
        self._has_own_seed = has_own_seed
        self._evidence = Evidence()
        self._failed: list[CatalogHunt] = []

    @staticmethod
    def of(target: Target, *, has_own_seed: bool) -> CopyCheck | None:
        """Return None unless the target's suite is a copy of a bundled protocol."""
        assert target.model is not None
        folder = target.model.root / target.model.protocol
        protocol = copied_protocol(folder)
        if protocol is None:
            return None
        return CopyCheck(target, original_of(folder, protocol), has_own_seed=has_own_seed)

    # --- before the search --------------------------------------------------------------------------------------------

    def evaluate_quorums(self, modules: LoadedModules) -> None:
        if self._original is not None and self._differences:
            self._quorums = check_quorums(self._original, self._model.target(), self._edits, modules)
        if self._quorums is not None:
            self._evidence.settled = self._quorums.settled

    def survey(self, searched: Problem, load: Callable[[CatalogHunt], Problem | None]) -> list[EditReport]:
        """Find the models that use each edited definition. Helpers are left out of the result."""
        if not self._differences:
            return []
        by_family: dict[object, Uses | None] = {}
        for hunt in (None, *self._model.hunts):
            family = (
                (None, ()) if hunt is None else (hunt.model, tuple(text for text in hunt.constants if "<-" in text))
            )
            if family not in by_family:
                problem = searched if hunt is None else load(hunt)
                lemmas = (self._target if hunt is None else self._target.of_hunt(hunt)).lemmas
                by_family[family] = problem and self._evidence.examine(problem, self._edits, lemmas)
            if (uses := by_family[family]) is not None:
                self._evidence.uses[hunt] = uses

        for problem in filter(None, map(load, self._added_models())):
            self._evidence.note_other_model(self._edits.uses(problem))

        self._evidence.list_edits(self._edits, _short_name(self._model))
        return list(self._evidence.reports.values())

    def _added_models(self) -> list[CatalogHunt]:
        """Return a hunt without steps for each model that the original lacks, or whose configuration is edited."""
        assert self._original is not None
        released = {_short_name(model) for model in self._original.models}
        return [
            CatalogHunt((), 0, _short_name(model))
            for model in Suite(self._model.protocol, self._model.root).models
            if _short_name(model) not in released or Path(model.config).name in self._edits.files
        ]

    def rank(self, hunt: CatalogHunt) -> tuple[bool, bool]:
        """Return a key that sorts first the hunts whose steps use an edit, and then those whose properties do."""
        uses = self._evidence.uses.get(hunt, Uses())
        return not uses.in_behaviour, not uses.may_change_result

    # --- one hunt -----------------------------------------------------------------------------------------------------

    def visit(
        self, configuration: Configuration, problem: Problem, modules: LoadedModules, walk: Walk, *, checks_lemmas: bool
    ) -> tuple[CheckResult, Visit]:
        """Run a hunt, whose model has been loaded as `problem`."""
        lemmas = frozenset(() if checks_lemmas else configuration.target.lemmas)
        if not checks_lemmas:
            problem = replace(problem, check_deadlock=False)  # a deadlock is no harm to safety
        steps = configuration.steps
        uses = self._edits.uses(problem)
        visit = Visit(configuration.scope, reads_edit=uses.may_change_result)

        is_unchanged = not uses.may_change_result or self._has_usual_quorums(uses, configuration.target, modules)
        if is_unchanged and self._is_as_bundled(configuration, problem):
            visit = replace(visit, is_brief=True)
            steps = ceil(steps * BRIEF_SHARE)
        elif self._original is not None and uses.may_change_steps:
            own = own_edits(problem, self._edits, uses.in_behaviour)
            try:
                compared = with_original(problem, in_original(configuration.target, self._original.folder), modules)
                probes = Probes(compared, self._edits, own)
                if probes.may_add_steps:
                    result, signs, met = _walk_with_probes(compared, probes, lemmas, steps, walk)
                else:
                    aim = Aim(lemmas=lemmas)
                    result, signs, met = walk(problem, steps, aim), aim.signs, set[Change]()
                # An error without a behaviour may be the original's. If it is the copy's, it occurs again below.
                if result.error is None or result.counterexample is not None:
                    exercises = probes.exercises(met, has_new_step=bool(signs.level))
                    visit = replace(visit, is_compared=True, signs=signs, removing=tuple(probes.removing))
                    return result, replace(visit, exercises=exercises)
                visit = replace(visit, obstacle=f"{NO_VALUE}: {result.error.message}")
            except NotComparable as reason:
                visit = replace(visit, obstacle=str(reason))
            visit = replace(visit, exercises=tuple((Change(edit), Exercise.NOT_COMPARED) for edit in own))

        aim = Aim(lemmas=lemmas)
        result = walk(problem, steps, aim)
        return result, replace(visit, signs=aim.signs)

    def original_of(self, hunt: CatalogHunt, target: Target) -> Target | None:
        """Return the model of a listed hunt with the original's modules, if the hunt will be compared with that."""
        if self._original is None or not self._evidence.uses.get(hunt, Uses()).may_change_steps:
            return None
        return in_original(target, self._original.folder)

    def _has_usual_quorums(self, uses: Uses, target: Target, modules: LoadedModules) -> bool:
        return self._quorums is not None and self._quorums.leaves_unchanged(uses, target, modules)

    def _is_as_bundled(self, configuration: Configuration, problem: Problem) -> bool:
        """Test whether the original lists this hunt, with the same configuration and options."""
        if self._original is None or self._has_own_seed or configuration.seed_offset:
            return False
        hunt = configuration.hunt
        name = f"{self._original.name}/{_short_name(self._model)}"
        model = next((model for model in self._original.models if model.name == name), None)
        if model is None or hunt not in model.hunts:
            return False
        if not all(path.parent.samefile(self._folder) for path in own_files(problem.module)):
            return False
        bundled = model.target().of_hunt(hunt).with_constants(hunt.constants)
        return _inputs(configuration.target) == _inputs(bundled)

    def note(self, hunt: CatalogHunt, visit: Visit) -> None:
        self._evidence.visits.append((hunt, visit))

    def note_failure(self, hunt: CatalogHunt) -> None:
        """Remember a hunt with a violation. If that is a lemma's, the search for harm takes it first."""
        self._failed = [hunt]

    # --- progress -----------------------------------------------------------------------------------------------------

    def progress_models(self, modules: LoadedModules) -> Iterator[ProgressModel]:
        equivalent = self._evidence.with_exercise(Exercise.EQUIVALENT)
        for model in self.progress.models(equivalent, self._evidence.only_adding(), modules):
            if not self._has_usual_quorums(model.uses, model.entry.target(), modules):
                yield model

    def find_blocking_changes(
        self, configure: Callable[[CatalogHunt], Configuration], modules: LoadedModules, walk: Walk
    ) -> None:
        """Find the changes that remove a step of a hunt, but none of a liveness model.

        A change of an effect replaces steps by others. It counts only if a liveness model could have shown its harm.
        """
        evidence = self._evidence
        changes = {
            change
            for change in evidence.removing_changes()
            if change.edit not in evidence.settled
            and (
                evidence.changes_of(change.edit).get(change) is not Exercise.EXERCISED
                or self.progress.using(change.edit, is_liveness=True)
            )
        }
        if self._original is None or not changes:
            return
        removals = Removals(self._edits, self._original.folder, modules, walk)
        for model in self.progress.passed:
            if model.is_liveness:
                wanted = {change for change in changes if change.edit in model.uses.anywhere}
                changes -= removals.met_in(model.entry.target(), wanted, LIVENESS_STEPS)
        for hunt, visit in evidence.visits:
            if not visit.is_further and (wanted := changes.intersection(visit.removing) - evidence.blocking):
                steps = ceil(min(hunt.steps, UNIT_STEPS) * REMOVAL_SHARE)
                evidence.blocking |= removals.met_in(configure(hunt).target, wanted, steps)

    # --- further hunts ------------------------------------------------------------------------------------------------

    def hunts_of_disjoint_quorums(self) -> list[tuple[CatalogHunt, int]]:
        """Return a hunt with the fewest nodes whose quorums do not meet, if there is such a number."""
        own = [hunt for hunt in self._model.hunts if hunt.model is None]
        if self._quorums is None or self._quorums.disjoint_in is None or not own:
            return []
        hunt = with_constants(max(own, key=cluster_size), (self._quorums.disjoint_in,))
        return [(hunt, min(hunt.steps, UNIT_STEPS) * DISJOINT_UNITS)]

    def prove(self) -> None:
        removing = self._evidence.removing()
        self._proofs.run(PROOF_SECONDS * len(self._model.hunts), removing, self._evidence.overridden)

    def further_hunts(
        self, model: Problem, load: Callable[[CatalogHunt], Problem | None], *, checks_lemmas: bool
    ) -> list[tuple[CatalogHunt, int]]:
        """Choose the hunts that follow the listed ones, each with its steps. `model` is the checked one."""
        suspects = [(hunt, visit.signs) for hunt, visit in self._evidence.visits if _has_sign(visit)]
        # Walks reach a deep new step late, so they have taken the fewest steps after it.
        suspects.sort(key=lambda suspect: (not suspect[1].has_broken_lemma, -suspect[1].level))
        affected = [hunt for hunt, visit in self._evidence.visits if visit.reads_edit and not visit.is_brief]
        hunts = list(dict.fromkeys([*self._failed, *(hunt for hunt, _ in suspects)] or affected))
        if not checks_lemmas:
            return _shares(hunts, HARM_UNITS)
        saved = (1 - BRIEF_SHARE) * sum(visit.is_brief and not visit.reads_edit for _, visit in self._evidence.visits)
        units = FURTHER_UNITS.get(self._original.name if self._original else "", 0) + saved
        steps = Counter(dict(self._hunts_of_failed_proof(model)))
        steps.update(dict(self._grown_hunts()))
        steps.update(dict(self._longer_hunts(load)))
        steps.update(dict(_shares(hunts, units)))
        return list(steps.items())

    def _grown_hunts(self) -> list[tuple[CatalogHunt, int]]:
        """Return a hunt with more nodes for each model in which an edit may add a step or weaken a rule.

        One new step does not excuse an edit, and neither does a proof, which may cover other properties. Quorums
        that meet at each size are excused.
        """
        edits = self._evidence.reports.keys() - self._evidence.removing() - self._evidence.settled
        by_model: dict[str | None, list[CatalogHunt]] = {}
        for hunt, _ in self._evidence.visits:
            uses = self._evidence.uses.get(hunt, Uses())
            if uses.has_declaration or not edits.isdisjoint(uses.anywhere):
                by_model.setdefault(hunt.model, []).append(hunt)
        hunts = list(filter(None, (grown(max(users, key=cluster_size)) for users in by_model.values())))
        return [(hunt, min(hunt.steps * GROWN_UNITS, UNIT_STEPS)) for hunt in hunts[:MOST_GROWN]]

    def _longer_hunts(self, load: Callable[[CatalogHunt], Problem | None]) -> list[tuple[CatalogHunt, int]]:
        """Return a hunt with larger bounds for each model in which no walk has reached a change."""
        unreached = self._evidence.with_exercise(Exercise.NOT_REACHED, Exercise.IN_PROPERTY) - self._evidence.settled
        by_model: dict[str | None, list[CatalogHunt]] = {}
        for hunt, _ in self._evidence.visits:
            may_grow = self._original is not None and (self._original.name, hunt.model) not in FIXED_BOUNDS
            if may_grow and not unreached.isdisjoint(self._evidence.uses.get(hunt, Uses()).anywhere):
                by_model.setdefault(hunt.model, []).append(hunt)
        # The hunt with the most steps has the quickest ones.
        quickest = [max(users, key=lambda hunt: hunt.steps) for users in by_model.values()][:MOST_GROWN]
        hunts = (with_larger_bounds(hunt, problem.assigned) for hunt in quickest if (problem := load(hunt)))
        return [(hunt, min(hunt.steps, UNIT_STEPS)) for hunt in hunts if hunt is not None]

    def _hunts_of_failed_proof(self, model: Problem) -> list[tuple[CatalogHunt, int]]:
        """Return the hunts that have exercised the edits of a failed proof, and one with its larger constants."""
        failure = self._proofs.failure
        if failure is None:
            return []
        suspects = [
            (hunt, visit)
            for hunt, visit in self._evidence.visits
            if any(change.edit in failure.edits and result is Exercise.EXERCISED for change, result in visit.exercises)
        ]
        suspects.sort(key=lambda suspect: -suspect[1].signs.level)
        further = _shares([hunt for hunt, _ in suspects[:FAILED_STEP_HUNTS]], FAILED_STEP_UNITS)
        if constants := larger_constants(failure.proof, model):
            steps = self._model.hunts[0].steps
            further.append((CatalogHunt(constants, steps), min(steps, UNIT_STEPS) * PROOF_UNITS))
        return further

    # --- the result ---------------------------------------------------------------------------------------------------

    def warnings(self, comparison: Comparison) -> list[Notice]:
        warnings = [_untested_warning(edit) for edit in comparison.edits if not edit.is_tested]
        of_quorums = [] if self._quorums is None else self._quorums.warnings()
        return [*of_quorums, *warnings, *self.progress.warnings, *self._proofs.warnings(self._evidence.removing())]

    def comparison(self, load: Callable[[CatalogHunt], Problem]) -> Comparison:
        """Summarise a pass. `load` loads the model of a hunt."""
        if self._original is None:
            return Comparison(None, not_compared=(UNKNOWN_ORIGINAL,))
        visits = [visit for _, visit in self._evidence.visits]
        reasons = [visit.obstacle for visit in visits]
        reasons += [f"{NO_VALUE}: {visit.signs.failure}" for visit in visits if visit.signs.failure]
        proofs = tuple(outcome.report() for outcome in self._proofs.outcomes)
        return Comparison(
            self._original.name,
            self._differences,
            compared_hunts=sum(visit.is_compared for visit in visits),
            new_step=self._shortest_new_step(load),
            not_compared=tuple(dict.fromkeys(filter(None, reasons))),
            brief_hunts=tuple(visit.scope for visit in visits if visit.is_brief),
            further_hunts=tuple(visit.scope for visit in visits if visit.is_further),
            proofs={proof.short_name: proof.answer for proof in proofs},
            edits=tuple(self._evidence.report_of(edit, self._proofs, self.progress) for edit in self._evidence.reports),
            proof_reports=proofs,
            quorums_meet_up_to=MOST_NODES if self._quorums and self._quorums.fault is None else None,
        )

    def comparison_of_failure(
        self, failed: CheckResult, target: Target, problem: Problem, modules: LoadedModules
    ) -> Comparison:
        """Compare the counterexample of a failure with the original. `problem` is its model, loaded from `target`."""
        if self._original is None:
            return Comparison(None, not_compared=(UNKNOWN_ORIGINAL,))
        comparison = Comparison(self._original.name, self._differences, edits=tuple(self._evidence.reports.values()))
        if failed.counterexample is None or not self._edits.uses(problem).may_change_steps:
            return comparison
        try:
            with current_order().installed():
                compared = with_original(problem, in_original(target, self._original.folder), modules)
            step = first_new_step(compared, failed.counterexample, failed.hunted_in or "")
        except (NotComparable, SpecError) as reason:
            return replace(comparison, not_compared=(str(reason).partition("\n")[0],))
        return replace(comparison, compared_hunts=1, new_step=step)

    def _shortest_new_step(self, load: Callable[[CatalogHunt], Problem]) -> NewStep | None:
        met = [(hunt, visit) for hunt, visit in self._evidence.visits if visit.signs.level]
        if not met:
            return None
        hunt, visit = min(met, key=lambda pair: pair[1].signs.level)
        return new_step_of(load(hunt), visit.signs, visit.scope)


def _walk_with_probes(
    compared: Compared, probes: Probes, lemmas: frozenset[str], steps: int, walk: Walk, *, is_whole: bool = False
) -> tuple[CheckResult, Signs, set[Change]]:
    """Return the result of a hunt, its signs, and the changes whose new steps it has met."""
    probed = probes.for_new_steps(is_whole=is_whole)
    aim = Aim(frozenset({ORIGINAL}), lemmas, frozenset({PROBE}))
    result = walk(probed.problem, steps, aim)
    if is_whole or result.verdict is not Verdict.INCOMPLETE or are_new(compared, aim.signs):
        return result, aim.signs, probed.met(aim.signs)
    return _walk_with_probes(compared, probes, lemmas, steps, walk, is_whole=True)


def _short_name(model: CatalogModel) -> str:
    return model.name.rpartition("/")[2]


def _has_sign(visit: Visit) -> bool:
    return bool(visit.signs.level or visit.signs.failure or visit.signs.has_broken_lemma)


def _shares(hunts: list[CatalogHunt], units: float) -> list[tuple[CatalogHunt, int]]:
    """Divide some work among the first hunts. Each is loaded again, which needs about a unit to pay."""
    chosen = hunts[: round(units)]
    return [(hunt, round(min(hunt.steps, UNIT_STEPS) * units / len(chosen))) for hunt in chosen]


def _untested_warning(edit: EditReport) -> Notice:
    assert edit.exercise is not None
    text = f"the edit of {edit.name} in {edit.file} is not tested, since {EXERCISES[edit.exercise]}"
    if edit.untested:
        text += f": {'; '.join(edit.untested)}"
    return Notice(WarningKind.UNTESTED_EDIT, text, edit.name, cure=REMEDIES[edit.exercise])


def _inputs(target: Target) -> object:
    """Return all that decides the result of a hunt, apart from the texts of its modules."""
    assert target.model is not None
    config = config_words(target.config) if is_file(target.config) else None
    deadlock = target.check_deadlock, target.model.sets_deadlock
    return target.module.name, config, target.settings, target.library, deadlock
