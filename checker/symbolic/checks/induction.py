"""Runs the prover of `comitia prove inductive` on a loaded model, and explains its counterexamples."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from dataclasses import dataclass

from ....model.diagnostics import EvaluationError, UnsupportedError
from ....model.problem import NamedExpr, Problem
from ....model.semantics import ir
from ....model.structs import replace
from ...analysis.apalache import find_use
from ...engine.interface import Limits
from ...explain.violations import MAX_EXPLAINED, explain_violation
from ...interpreted.program import Program
from ...results.check_result import CheckResult, Verdict, Violation
from ..finite import Bounds, prepared
from ..induction import prove_inductive
from ..parts import lemmas_of
from ..results import BEHAVIOUR, Answer, Goal, Obligation, ProofResult
from ..solver import SolverOptions
from .bounded import check_bounded, with_only_invariants
from .generators import expand_generators

COUNTEREXAMPLE_RESOURCES = 20_000_000
"""The solver's limit for each query of the search that follows a proof for any size."""
DEPTH = 6
"""The depth of the bounded check that takes over if that search is refused or undecided."""


@dataclass(frozen=True)
class Claim:
    """The claim that the conjunction of `invariants` is inductive, and implies each of `implied`.

    `assumed` restricts the states from which a step is taken.
    """

    invariants: Sequence[NamedExpr]
    implied: Sequence[NamedExpr] = ()
    assumed: Sequence[NamedExpr] = ()
    only: Sequence[str] = ()
    """The lemmas to check alone."""

    @property
    def invariant(self) -> NamedExpr:
        first, *others = self.invariants
        conjunction = ir.Junction(first.expr.span, True, tuple(one.expr for one in self.invariants))
        return NamedExpr(" /\\ ".join(one.name for one in self.invariants), conjunction) if others else first


def prove(
    problem: Problem, claim: Claim, bounds: Bounds, options: SolverOptions, *, only_evaluation: bool = False
) -> ProofResult:
    """Prove a claim for the constants of the model. Raise SpecError for a construct that cannot be encoded."""
    with prepared(problem) as program:
        predicates = filter(None, (*claim.invariants, *claim.implied, *claim.assumed, problem.constant_init))
        if (call := find_use(program, "Gen", *(one.expr for one in predicates))) is not None:
            hint = r"write a conjunct such as `x \in Seq(S)` or `x \subseteq S` instead"
            raise UnsupportedError("a proof can use Gen only in Init and Next", call.span, hint=hint)
        generated = expand_generators(program)
    proof = prove_inductive(
        problem,
        claim.invariant,
        implies=claim.implied,
        assume=claim.assumed,
        bounds=bounds,
        options=options,
        only_evaluation=only_evaluation,
    )
    proof = dataclasses.replace(
        proof, bounds=(*proof.bounds, *generated), warnings=(*problem.warnings, *proof.warnings)
    )
    return explained(problem, claim, proof)


def prove_any_size(
    problem: Problem, claim: Claim, keep: Sequence[str], bounds: Bounds, options: SolverOptions
) -> ProofResult:
    """Prove a claim for generalised constants, and then examine it for the model's constants.

    If the proof fails, that search looks for a counterexample, which alone refutes the claim. Otherwise it looks only
    for evaluation errors, because the proof does not notice operands of the wrong kind. `bounds` applies to it alone.
    """
    from ..anysize.proof import prove_for_any_size

    proof = prove_for_any_size(
        problem, claim.invariant, implies=claim.implied, keep=keep, options=options, only=claim.only
    )
    proof = dataclasses.replace(proof, warnings=(*problem.warnings, *proof.warnings))
    if claim.only or proof.answer not in (Answer.PROVED, Answer.UNDECIDED):
        return proof
    is_proved, options = (
        proof.answer is Answer.PROVED,
        dataclasses.replace(options, resources=COUNTEREXAMPLE_RESOURCES, recheck=False, smtlib=None),
    )
    try:
        finite = prove(problem, claim, bounds, options, only_evaluation=is_proved)
    except UnsupportedError as error:
        obstacle, is_bounded = error.message, False
        outcome = f"no counterexample could be sought for the model's constants: {error.message}"
    else:
        spent = {"queries": proof.queries + finite.queries, "seconds": proof.seconds + finite.seconds}
        if finite.answer in (Answer.REFUTED, Answer.ERROR):
            return dataclasses.replace(finite, **spent)
        proof = dataclasses.replace(proof, **spent)
        obstacle, is_bounded = finite.failures[0].reason if finite.failures else None, bool(finite.bounds)
        outcome = "no counterexample was found for the model's constants; other sizes may have one"
    if not is_proved:
        return dataclasses.replace(proof, warnings=(*proof.warnings, outcome))
    if obstacle is None:
        return _with_premise(proof, f"checked for the model's constants{', within bounds' if is_bounded else ''}")
    result = _short_behaviours(problem, claim, options)
    if isinstance(result.error, EvaluationError):
        failure = Obligation(Goal.EVALUATION, None, BEHAVIOUR, Answer.ERROR, result.counterexample, error=result.error)
        return dataclasses.replace(proof, obligations=(*proof.obligations, failure))
    checked = f"checked only for the model's behaviours up to depth {result.stats.depth}"
    return _with_premise(proof, f"{checked if result.stats.depth else 'not checked'}: {obstacle}")


def _short_behaviours(problem: Problem, claim: Claim, options: SolverOptions) -> CheckResult:
    """Look for an evaluation error in the model's short behaviours. Leave the claim out if it cannot be encoded."""

    def check(*predicates: NamedExpr) -> CheckResult:
        return check_bounded(with_only_invariants(problem, predicates), Limits(max_depth=DEPTH), None, options)

    result = check(*claim.invariants, *claim.implied)
    assert not result.violations, f"{result.violated} was proved, but a behaviour of the model violates it"
    return check() if isinstance(result.error, UnsupportedError) else result


def _with_premise(proof: ProofResult, checked: str) -> ProofResult:
    """State what a proof for any size does not show about evaluation, and how far that was `checked` otherwise."""
    assert proof.generality is not None
    abstracted = ", and what is abstracted can be evaluated" if proof.generality.abstracted else ""
    premises = [*proof.generality.premises, f"every operand is of the right kind{abstracted} ({checked})"]
    return dataclasses.replace(proof, generality=dataclasses.replace(proof.generality, premises=premises))


def explained(problem: Problem, claim: Claim, proof: ProofResult) -> ProofResult:
    """Add to the first refuted obligations why their lemma is FALSE."""
    lemmas = lemmas_of(problem, claim.invariant)
    refuted = [one for one in proof.obligations if one.answer is Answer.REFUTED and one.counterexample][:MAX_EXPLAINED]

    def with_explanation(one: Obligation) -> Obligation:
        if one.counterexample is None or not any(one is other for other in refuted):
            return one
        program = Program(replace(problem, invariants=list(claim.implied) if one.goal is Goal.IMPLICATION else lemmas))
        explanation = explain_violation(program, Violation(Verdict.INVARIANT, one.lemma, one.counterexample))
        return dataclasses.replace(one, explanation=explanation)

    return dataclasses.replace(proof, obligations=tuple(map(with_explanation, proof.obligations)))
