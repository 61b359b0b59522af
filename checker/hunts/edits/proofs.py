"""Repeats those parts of a copy's proofs that its edits have changed, within an allowance of work.

A failed proof is no violation, since a safe variant may need other lemmas. But it is a reason to look harder.

No clock is read. The `seconds` of an entry, times the share of its actions that have changed, decide whether a proof
starts. The solver's count of resources ends one that an edit has made much harder.
"""

from __future__ import annotations

from collections.abc import Set
from functools import partial
from importlib.util import find_spec
from typing import TYPE_CHECKING

from ....model.diagnostics import SpecError, UnsupportedError
from ....model.modules.closure import load_closure
from ....model.modules.library import Library
from ....model.problem import NamedExpr, Problem
from ....model.semantics import ir
from ....model.structs import Struct, replace
from ....model.warning_kinds import Notice, WarningKind
from ...analysis.actions import actions_of
from ...control.forks import run_one
from ...results.check_result import ProofReport
from ...targets.catalog import CatalogProof, Suite, assignment
from .differences import Edit
from .uses import Edits

if TYPE_CHECKING:
    from ...symbolic.checks.induction import Claim
    from ...symbolic.results import Obligation, ProofResult

RESOURCES = 60_000_000
"""The work after which a proof is given up, in z3's units."""
QUICK_SECONDS = 6
"""The greatest `seconds` of a proof that counts as quick."""
FAILED_CURE = "this is no violation: a safe variant may need other lemmas, so restate them"


class Outcome(Struct):
    """The result of a proof. `answer` is as in `ProofReport`, or None if the proof says nothing about the edits."""

    proof: CatalogProof
    answer: str | None
    reason: str = ""
    edits: frozenset[Edit] = frozenset()
    """The edits of which it is proved, or those in the part that fails. If it is not run, all that it uses."""
    in_steps: frozenset[Edit] = frozenset()
    """The edits that its Init and Next use."""
    actions: tuple[str, ...] | None = None
    seconds: float = 0
    """The part of the allowance that it has taken."""

    def report(self) -> ProofReport:
        proof = self.proof
        assert self.answer is not None
        return ProofReport(proof.name, self.answer, _properties(proof), proof.scope, self.actions, self.reason)

    def warning(self) -> Notice:
        name = self.report().short_name
        text = f"the proof {self.proof.name} fails: {self.reason}"
        return Notice(WarningKind.FAILED_PROOF, text, name, cure=FAILED_CURE)

    def omission(self) -> Notice:
        text = f"the proof {self.proof.name} was not run, since {self.reason}"
        cure = "if it holds, accept this doubt; a safe variant may need other lemmas"
        return Notice(WarningKind.OMITTED_PROOF, text, f"{self.report().short_name} not run", cure=cure)


class Proofs:
    """The proofs of the suite `copy`, and what has become of those that an edit may change."""

    def __init__(self, copy: Suite, original: Suite | None, edits: Edits) -> None:
        self._copy = copy
        self._original = original
        self._edits = edits
        self._affected: list[tuple[CatalogProof, frozenset[Edit]]] = []
        """The proofs that an edit may change, each with the edited definitions that it uses."""
        self.outcomes: list[Outcome] = []

    @property
    def failure(self) -> Outcome | None:
        return next((outcome for outcome in self.outcomes if outcome.answer == ProofReport.NOT_PROVED), None)

    def warnings(self, removing: Set[Edit]) -> list[Notice]:
        """Return the doubt of the first proof that fails, or else of the strongest that an edit needs and lacks."""
        if self.failure is not None:
            return [self.failure.warning()]
        proved = set(removing)
        for outcome in self.outcomes:
            if outcome.answer == ProofReport.PROVED:
                proved |= outcome.edits
            elif not (outcome.edits and outcome.edits <= proved):
                return [outcome.omission()]
        return []

    def using(self, edit: Edit) -> tuple[str, ...]:
        return tuple(_short_name(proof) for proof, used in self._affected if edit in used)

    def _edits_used_by(self, proof: CatalogProof) -> frozenset[Edit] | None:
        """Return None if no edit can change a proof."""
        from ...symbolic.checks.requests import load_listed_proof

        module = proof.root / proof.module
        try:
            names = load_closure(module, Library(module, proof.library)).names
            if not any(f"{name}.tla" in self._edits.files for name in names):
                return None
            problem, claim = load_listed_proof(proof.target())
        except SpecError:  # the proof reports it
            return frozenset()
        uses = self._edits.uses(problem, _claimed(claim))
        return uses.anywhere if uses.may_change_result else None

    def run(self, allowance_seconds: float, removing: Set[Edit], overridden: Set[str]) -> None:
        """Run the strongest proofs first, and none after a failure. Leave out one that would show nothing further.

        The edits in `removing` only remove steps. They keep all invariants, so they get only a quick proof.
        `overridden` names the new definitions that a model's configuration replaces.
        """
        uses = ((proof, self._edits_used_by(proof)) for proof in self._copy.proofs)
        self._affected = [(proof, used) for proof, used in uses if used is not None]
        by_strength = sorted(self._affected, key=lambda pair: _weakness(pair[0]))
        for proof, used in by_strength:
            if used and all(self._is_proved(edit, proof) for edit in used):
                continue
            if used and used <= removing and proof.seconds > QUICK_SECONDS:
                continue
            if find_spec("z3") is None:
                outcome = Outcome(proof, ProofReport.NOT_RUN, "the prover is not installed")
            elif overridden:
                outcome = Outcome(proof, ProofReport.NOT_RUN, f"a model's configuration replaces {min(overridden)}")
            elif self.failure is not None:
                outcome = Outcome(proof, ProofReport.NOT_RUN, "another proof has failed")
            else:
                # A child process frees the solver's memory, and leaves the order of strings alone.
                attempt = partial(_run, proof, self._as_released(proof), self._edits, allowance_seconds)
                outcome = run_one(attempt).result or Outcome(proof, ProofReport.NOT_RUN, "it has run out of memory")
            allowance_seconds -= outcome.seconds
            if outcome.answer == ProofReport.NOT_RUN:
                outcome = replace(outcome, edits=used)
            if outcome.answer is not None:
                self.outcomes.append(outcome)

    def _is_proved(self, edit: Edit, proof: CatalogProof) -> bool:
        """Test whether the properties of `proof` are already proved of an edit, for any size."""
        proved = (each.proof for each in self.outcomes if each.answer == ProofReport.PROVED and edit in each.edits)
        return any(other.any_size and set(_properties(other)) >= set(_properties(proof)) for other in proved)

    def _as_released(self, proof: CatalogProof) -> CatalogProof | None:
        """Return the original's entry for a proof, unless that has other options. Formulas are compared later."""
        for released in self._original.proofs if self._original else ():
            if _short_name(released) == _short_name(proof) and _options(released) == _options(proof):
                return released
        return None


def larger_constants(proof: CatalogProof, model: Problem) -> tuple[str, ...]:
    """Return those numbers in a proof's entry that exceed the model's, as assignments."""
    pairs = ((name, value, model.assigned.get(name, "")) for name, value in proof.constants.items())
    numbers = ((name, value, own) for name, value, own in pairs if value.isdecimal() and own.isdecimal())
    return tuple(assignment(name, value) for name, value, own in numbers if int(value) > int(own))


def _short_name(proof: CatalogProof) -> str:
    return proof.name.rpartition("/")[2]


def _properties(proof: CatalogProof) -> tuple[str, ...]:
    return proof.implies or (proof.invariant,)


def _options(proof: CatalogProof) -> object:
    return proof.any_size, proof.max_length, proof.max_size, proof.max_integer


def _weakness(proof: CatalogProof) -> tuple[bool, int, int]:
    return not proof.any_size, -len(_properties(proof)), proof.seconds


def _claimed(claim: Claim) -> list[ir.Expr]:
    """List the formulas of a proof, apart from the model's own."""
    predicates = [predicate.expr for predicate in (*claim.invariants, *claim.implied, *claim.assumed)]
    related = filter(None, (claim.refined, claim.original))
    return [*predicates, *(formula for each in related for formula in (each.init, each.next, each.subscript))]


def _run(proof: CatalogProof, released: CatalogProof | None, edits: Edits, allowance_seconds: float) -> Outcome:
    import dataclasses

    from ...symbolic.checks.requests import load_listed_proof, run_listed_proof
    from ...symbolic.parts import separate_actions
    from .changes import changes_between

    if not proof.seconds:
        return Outcome(proof, ProofReport.NOT_RUN, "its entry has no `seconds`")
    try:
        problem, claim = load_listed_proof(proof.target())
        if problem.next is None:
            return Outcome(proof, ProofReport.NOT_PROVED, "its model has no behaviour")
        changes = None
        if released is not None:
            changes = changes_between((problem, claim), load_listed_proof(released.target()), any_size=proof.any_size)
        if changes is not None and not (changes.actions or changes.followed):
            return Outcome(proof, None)
        actions = separate_actions(problem, any_size=proof.any_size) if changes else actions_of(problem, problem.next)
        share = 1 if changes is None else len(changes.actions) / len(actions)
        seconds = proof.seconds * share
        if seconds > allowance_seconds:
            return Outcome(proof, ProofReport.NOT_RUN, _too_long(proof))
        claim = dataclasses.replace(claim, changes=changes)
        result = run_listed_proof(proof.target(), problem, claim, RESOURCES)
    except UnsupportedError as error:
        return Outcome(proof, ProofReport.NOT_RUN, error.message)
    except SpecError as error:
        return Outcome(proof, ProofReport.NOT_PROVED, error.message)
    return replace(_outcome(proof, problem, claim, actions, result, edits), seconds=seconds)


def _too_long(proof: CatalogProof) -> str:
    return f"it needs more work than a check allows; try `comitia prove inductive {proof.name}`"


def _outcome(
    proof: CatalogProof, problem: Problem, claim: Claim, actions: list[NamedExpr], result: ProofResult, edits: Edits
) -> Outcome:
    from ...symbolic.results import Answer, Goal

    changes = claim.changes
    actions = [action for action in actions if action.name in result.actions]
    uses = edits.uses(problem, _claimed(claim))
    outcome = Outcome(proof, None, in_steps=uses.in_behaviour, actions=changes and result.actions)

    if result.answer is Answer.PROVED:
        roots = [action.expr for action in actions if action.name not in result.idle]
        proved = edits.used_by(problem, roots)
        if changes is None:
            in_actions = edits.used_by(problem, [problem.next, claim.original and claim.original.next])
            proved |= edits.used_by(problem, [problem.init]) | (uses.anywhere - in_actions)
        elif not roots:
            return outcome
        return replace(outcome, answer=ProofReport.PROVED, edits=proved)

    failure = next((failure for failure in result.failures if not failure.is_waiting), None)
    # Only the prover for any size shows a failure by giving up.
    if failure is None or failure.goal is Goal.REST or (failure.answer is Answer.UNDECIDED and not proof.any_size):
        return replace(outcome, answer=ProofReport.NOT_RUN, reason=_too_long(proof))
    culprits = edits.used_by(problem, [action.expr for action in actions if action.name == failure.action])
    return replace(outcome, answer=ProofReport.NOT_PROVED, reason=_reason(failure), edits=culprits or uses.anywhere)


def _reason(failure: Obligation) -> str:
    from ...symbolic.results import Answer, Goal

    subject = failure.action or "Init"
    verbs = {Goal.INITIATION: "satisfy", Goal.CONSECUTION: "preserve", Goal.REFINEMENT: "refine"}
    negation = "does not" if failure.answer is Answer.REFUTED else "is not shown to"
    if failure.error is not None:
        return failure.error.message
    if failure.goal in verbs:
        return f"{subject} {negation} {verbs[failure.goal]} {failure.lemma}"
    if failure.goal is Goal.IMPLICATION:
        return f"the invariant {negation} imply {failure.lemma}"
    if failure.goal is Goal.HISTORY:
        return f"the model of the proof is not shown to follow {subject}"
    return failure.reason or str(failure.answer)
