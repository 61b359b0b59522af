"""Runs the quick proofs of a copy that read an edited module.

A failed proof is no violation, since a safe variant may need other lemmas. But it is a reason to look harder.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from importlib.util import find_spec

from ....model.diagnostics import SpecError
from ....model.modules.closure import load_closure
from ....model.modules.library import Library
from ....model.problem import Problem
from ....model.structs import Struct
from ....model.warning_kinds import Notice, WarningKind
from ...control.forks import run_each
from ...targets.catalog import CatalogProof, assignment

QUICK_SECONDS = 6
"""The greatest `seconds` in the entry of a quick proof."""
CPU_SECONDS = 30
"""The time after which an edit counts as having broken a quick proof."""
PROVED = "proved"
NOT_PROVED = "not proved"
NOT_RUN = "not run"


class Outcome(Struct):
    """The result of a proof. `reason` says why it is NOT_PROVED."""

    proof: CatalogProof
    answer: str
    reason: str = ""

    def warning(self) -> Notice:
        name = self.proof.name
        advice = f"see `comitia prove inductive {name}`; a safe variant may restate its lemmas, or delete its entry"
        return Notice(WarningKind.FAILED_PROOF, f"the proof {name} fails: {self.reason}; {advice}", name)


def run_quick_proofs(proofs: Sequence[CatalogProof], edited: Collection[str], workers: int) -> list[Outcome]:
    """Run those of the quick proofs that read one of the `edited` files."""
    chosen = [proof for proof in proofs if 0 < proof.seconds <= QUICK_SECONDS and _reads_any(proof, edited)]
    if find_spec("z3") is None:
        return [Outcome(proof, NOT_RUN) for proof in chosen]
    checks = {number: partial(_run, proof) for number, proof in enumerate(chosen)}
    finished = dict(run_each(checks, workers, CPU_SECONDS))
    too_costly = "it no longer ends within its limits of time and memory"
    return [finished[number].result or Outcome(proof, NOT_PROVED, too_costly) for number, proof in enumerate(chosen)]


def larger_constants(proof: CatalogProof, model: Problem) -> tuple[str, ...]:
    """Return those numbers in a proof's entry that exceed the model's, as assignments."""
    pairs = ((name, value, model.assigned.get(name, "")) for name, value in proof.constants.items())
    numbers = ((name, value, own) for name, value, own in pairs if value.isdecimal() and own.isdecimal())
    return tuple(assignment(name, value) for name, value, own in numbers if int(value) > int(own))


def _reads_any(proof: CatalogProof, files: Collection[str]) -> bool:
    module = proof.root / proof.module
    try:
        names = load_closure(module, Library(module, proof.library)).names
    except SpecError:  # the proof reports it
        return True
    return any(f"{name}.tla" in files for name in names)


def _run(proof: CatalogProof) -> Outcome:
    from ...report.proof import headline
    from ...symbolic.checks.requests import ProofRequest, run_proof
    from ...symbolic.results import Answer, Goal

    try:
        result = run_proof(proof.target(), ProofRequest(()))
    except SpecError as error:
        return Outcome(proof, NOT_PROVED, error.message)
    if result.answer is Answer.PROVED:
        return Outcome(proof, PROVED)
    for failure in result.failures:
        if failure.goal is Goal.CONSECUTION and failure.answer is Answer.REFUTED:
            return Outcome(proof, NOT_PROVED, f"{failure.action} does not preserve {failure.lemma}")
    return Outcome(proof, NOT_PROVED, headline(result))
