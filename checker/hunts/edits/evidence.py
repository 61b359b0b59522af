"""Collects the uses of a copy's edits and the results of its hunts, and decides whether each edit is tested."""

from __future__ import annotations

from collections.abc import Container

from ....model.problem import Problem
from ....model.structs import Struct, replace
from ...report.comparison import REMEDIES
from ...results.check_result import EditReport, Exercise, ProofReport
from ...results.signs import Signs
from ...targets.catalog import CatalogHunt
from .alignment import Change
from .differences import Edit
from .progress import Progress
from .proofs import Proofs
from .undoing import own_edits
from .uses import Edits, Uses

PRECEDENCE = (
    Exercise.EXERCISED,
    Exercise.NOT_COMPARED,
    Exercise.NOT_REACHED,
    Exercise.NARROWS,
    Exercise.REMOVES_STEPS,
    Exercise.EQUIVALENT,
)
"""If the hunts differ about a change, the first of their results counts."""
SEVERITY = (*PRECEDENCE[1:4], Exercise.EXERCISED, *PRECEDENCE[4:])
"""An edit takes the result of its changes that comes first in this order."""


class Visit(Struct):
    """How one hunt has treated the edits, and what it has met."""

    scope: str
    is_brief: bool = False
    is_further: bool = False
    reads_edit: bool = False
    is_compared: bool = False
    is_timed: bool = False
    """True in a liveness model. A timer may expire there because a rule is stricter, which is no step that it adds."""
    obstacle: str | None = None
    """The reason why its steps were not compared with the original's, although it reads an edit."""
    signs: Signs = Signs()
    exercises: tuple[tuple[Change, Exercise], ...] = ()
    """The result of the hunt for each change in its behaviour."""
    removing: tuple[Change, ...] = ()
    """The changes that may remove steps."""


class Evidence:
    """The evidence on the edits of one copy."""

    def __init__(self) -> None:
        self.uses: dict[CatalogHunt | None, Uses] = {}
        """Those of each listed hunt that can be loaded, and under None those of the complete search."""
        self.reports: dict[Edit, EditReport] = {}
        """The edits that get a line of their own, which helpers do not."""
        self.visits: list[tuple[CatalogHunt, Visit]] = []
        self.overridden: set[str] = set()
        """The new definitions that a model replaces. A proof would be about another protocol."""
        self.blocking: set[Change] = set()
        """The changes that remove a step of a hunt, but none of a liveness model."""
        self.settled: frozenset[Edit] = frozenset()
        """The edits that only change quorums, which still meet."""
        self._of_other_models: set[Edit] = set()
        self._own: set[Edit] = set()
        self._in_properties: set[Edit] = set()

    def examine(self, problem: Problem, edits: Edits, lemmas: Container[str]) -> Uses:
        """Note how a model uses the edits."""
        uses = edits.uses(problem)
        self._own |= own_edits(problem, edits, uses.in_behaviour) | (uses.anywhere - uses.in_behaviour)
        self._in_properties |= edits.rules_in_properties(problem, lemmas)
        self.overridden.update(edits.overridden(problem))
        return uses

    def note_other_model(self, uses: Uses) -> None:
        """Note the new properties of a model that this check does not run. They change nothing that it checks."""
        self._of_other_models.update(edit for edit in uses.anywhere - uses.in_behaviour if edit.is_new)

    def list_edits(self, edits: Edits, checked_model: str) -> None:
        """Fill in `reports`, once all models are examined."""
        for edit in edits.definitions:
            users = [hunt for hunt, uses in self.uses.items() if edit in uses.anywhere]
            if edit in self._own or not (users or edit.is_in_new_module or edit in self._of_other_models):
                models = dict.fromkeys((hunt and hunt.model) or checked_model for hunt in users)
                self.reports[edit] = EditReport(edit.name, edit.file, tuple(models), ())

    def with_exercise(self, *exercises: Exercise) -> set[Edit]:
        return {edit for edit in self.reports if self._exercise_of(edit) in exercises}

    def removing(self) -> set[Edit]:
        """Return the edits that add no step."""
        return self.with_exercise(Exercise.REMOVES_STEPS, Exercise.EQUIVALENT)

    def new_actions(self) -> set[Edit]:
        in_behaviour = {edit for uses in self.uses.values() for edit in uses.in_behaviour}
        return {edit for edit in self.reports if edit.is_new and edit in in_behaviour}

    def removing_changes(self) -> set[Change]:
        """Return the changes that may remove steps."""
        return {change for _, visit in self.visits for change in visit.removing}

    def only_adding(self) -> set[Edit]:
        """Return the edits that remove no step."""
        compared = self.with_exercise(Exercise.EXERCISED, Exercise.NOT_REACHED, Exercise.EQUIVALENT)
        return compared - {change.edit for change in self.removing_changes()}

    def report_of(self, edit: Edit, proofs: Proofs, progress: Progress) -> EditReport:
        outcomes = [outcome for outcome in proofs.outcomes if edit in outcome.edits]
        proved = [outcome for outcome in outcomes if outcome.answer == ProofReport.PROVED]
        failed = [outcome for outcome in outcomes if outcome.answer == ProofReport.NOT_PROVED]
        liveness_models = progress.using(edit, is_liveness=True)
        witness_models = progress.using(edit, is_liveness=False)
        exercise = self._exercise_of(edit)
        if exercise is Exercise.UNUSED and any(edit not in outcome.in_steps for outcome in (*proved, *failed)):
            exercise = Exercise.AS_WRITTEN  # a lemma of a proof
        if exercise is Exercise.UNUSED and (liveness_models or witness_models):
            exercise = Exercise.NOT_HUNTED

        # A proof may claim nothing about the harm of an edit. So it only confirms an edit that looks harmless anyway.
        is_harmless = exercise is Exercise.NARROWS or (exercise is Exercise.NOT_REACHED and edit in self.settled)
        is_general = any(outcome.proof.any_size for outcome in proved)
        is_tested = exercise not in REMEDIES or (is_harmless and is_general)
        changes = self.changes_of(edit)
        untested = [change for change, result in changes.items() if result is exercise and not is_tested]
        counting = [change for change, result in changes.items() if change.counts and result is Exercise.EXERCISED]
        if is_tested and counting and not is_general and edit not in self.settled:
            exercise, untested, is_tested = Exercise.COUNTS_NODES, counting, False
        if is_tested and (untested := [change for change in changes if change in self.blocking]):
            exercise, is_tested = Exercise.MAY_BLOCK, False
        return replace(
            self.reports[edit],
            proofs=proofs.using(edit),
            exercise=exercise,
            proved_by=tuple(outcome.report().short_name for outcome in proved),
            fails=tuple(outcome.report().short_name for outcome in failed),
            is_tested=is_tested,
            untested=tuple(dict.fromkeys(change.text for change in untested if change.text)),
            liveness_models=liveness_models,
            witness_models=witness_models,
        )

    def changes_of(self, edit: Edit) -> dict[Change, Exercise]:
        """Combine the results of all hunts for each change of an edit."""
        shown: dict[Change, set[Exercise]] = {}
        visits = [visit for _, visit in self.visits if any(change.edit == edit for change, _ in visit.exercises)]
        for visit in [visit for visit in visits if not visit.is_timed] or visits:
            for change, exercise in visit.exercises:
                if change.edit == edit:
                    shown.setdefault(change, set()).add(exercise)
        # A hunt that cannot tell the changes apart has one result for all of them.
        of_all = shown.pop(Change(edit), set()) if len(shown) > 1 else set()
        return {change: min(results | of_all, key=PRECEDENCE.index) for change, results in shown.items()}

    def _exercise_of(self, edit: Edit) -> Exercise:
        if changes := self.changes_of(edit):
            return min(changes.values(), key=SEVERITY.index)
        if edit in self.settled and self.visits:  # each hunt had the original's quorums
            return Exercise.NOT_REACHED
        if any(edit in uses.in_behaviour for uses in self.uses.values()):
            return Exercise.NOT_HUNTED
        if edit in self._in_properties:
            return Exercise.IN_PROPERTY
        if edit in self.uses[None].anywhere:
            return Exercise.AS_WRITTEN
        users = {hunt for hunt, uses in self.uses.items() if edit in uses.anywhere}
        if not users:
            return Exercise.UNUSED
        return Exercise.AS_WRITTEN if any(hunt in users for hunt, _ in self.visits) else Exercise.NOT_HUNTED
