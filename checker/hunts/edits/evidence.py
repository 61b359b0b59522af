"""Collects the uses of a copy's edits and the results of its hunts, and decides whether each edit is tested."""

from __future__ import annotations

from collections.abc import Container, Sequence

from ....model.problem import Problem
from ....model.structs import Struct, replace
from ...report.comparison import REMEDIES
from ...results.check_result import EditReport, Exercise, ProofReport
from ...results.signs import Signs
from ...targets.catalog import CatalogHunt
from .differences import Edit
from .probes import own_edits
from .proofs import Outcome, Proofs
from .uses import Edits, Uses

PRECEDENCE = (Exercise.EXERCISED, Exercise.NOT_COMPARED, Exercise.NOT_REACHED, Exercise.NARROWS, Exercise.REMOVES_STEPS)
"""If the hunts differ about an edit, the first of their results counts."""


class Visit(Struct):
    """How one hunt has treated the edits, and what it has met."""

    scope: str
    is_brief: bool = False
    is_further: bool = False
    reads_edit: bool = False
    is_compared: bool = False
    obstacle: str | None = None
    """The reason why its steps were not compared with the original's, although it reads an edit."""
    signs: Signs = Signs()
    exercises: tuple[tuple[Edit, Exercise], ...] = ()
    """The result of the hunt for each edit in its behaviour."""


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

    def list_edits(self, edits: Edits, checked_model: str, proofs: Proofs) -> None:
        """Fill in `reports`, once all models are examined."""
        for edit in edits.definitions:
            users = [hunt for hunt, uses in self.uses.items() if edit in uses.anywhere]
            if edit in self._own or not (users or edit.is_in_new_module or edit in self._of_other_models):
                models = dict.fromkeys((hunt and hunt.model) or checked_model for hunt in users)
                self.reports[edit] = EditReport(edit.name, edit.file, tuple(models), proofs.using(edit))

    def removing(self) -> set[Edit]:
        """Return the edits that only remove steps."""
        return {edit for edit in self.reports if self._exercise_of(edit) is Exercise.REMOVES_STEPS}

    def report_of(self, edit: Edit, proof_outcomes: Sequence[Outcome]) -> EditReport:
        outcomes = [outcome for outcome in proof_outcomes if edit in outcome.edits]
        proved = [outcome for outcome in outcomes if outcome.answer == ProofReport.PROVED]
        failed = [outcome for outcome in outcomes if outcome.answer == ProofReport.NOT_PROVED]
        exercise = self._exercise_of(edit)
        if exercise is Exercise.UNUSED and any(edit not in outcome.in_steps for outcome in (*proved, *failed)):
            exercise = Exercise.AS_WRITTEN  # a lemma of a proof
        # A proof may claim nothing about the harm of an edit. So it only confirms an edit that looks harmless anyway.
        is_general = any(outcome.proof.any_size for outcome in proved)
        is_covered = exercise is Exercise.NARROWS and is_general
        skipped = [outcome for outcome in outcomes if outcome.answer == ProofReport.NOT_RUN and outcome.proof.any_size]
        needs_proof = exercise is Exercise.EXERCISED and not is_general
        return replace(
            self.reports[edit],
            exercise=exercise,
            proved_by=tuple(outcome.report().short_name for outcome in proved),
            fails=tuple(outcome.report().short_name for outcome in failed),
            unfinished_proof=skipped[0].proof.name if skipped and needs_proof else None,
            is_tested=exercise not in REMEDIES or is_covered,
        )

    def _exercise_of(self, edit: Edit) -> Exercise:
        """Combine the results of all hunts for an edit."""
        shown = {exercise for _, visit in self.visits for visited, exercise in visit.exercises if visited == edit}
        for exercise in PRECEDENCE:
            if exercise in shown:
                return exercise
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
