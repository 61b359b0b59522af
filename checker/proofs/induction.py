"""Runs the prover of `comitia prove inductive` on a loaded model, and explains its counterexamples."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from dataclasses import dataclass

from ...model.problem import NamedExpr, Problem
from ...model.semantics import ir
from ...model.structs import replace
from ..explain.violations import MAX_EXPLAINED, explain_violation
from ..interpreted.program import Program
from ..result import Verdict, Violation
from ..symbolic.finite import Bounds, prepared
from ..symbolic.induction import prove_inductive
from ..symbolic.parts import lemmas_of
from ..symbolic.results import Answer, Goal, Obligation, ProofResult
from ..symbolic.solver import SolverOptions
from .generators import expand_generators


@dataclass(frozen=True)
class Claim:
    """The claim that the conjunction of `invariants` is inductive, and implies each of `implied`.

    `assumed` restricts the states from which a step is taken.
    """

    invariants: Sequence[NamedExpr]
    implied: Sequence[NamedExpr] = ()
    assumed: Sequence[NamedExpr] = ()

    @property
    def invariant(self) -> NamedExpr:
        first, *others = self.invariants
        conjunction = ir.Junction(first.expr.span, True, tuple(one.expr for one in self.invariants))
        return NamedExpr(" /\\ ".join(one.name for one in self.invariants), conjunction) if others else first


def prove(problem: Problem, claim: Claim, bounds: Bounds, options: SolverOptions) -> ProofResult:
    """Prove a claim for the constants of the model. Raise SpecError for a construct that cannot be encoded."""
    with prepared(problem) as program:
        formulas = (one.expr for one in (*claim.invariants, *claim.implied, *claim.assumed))
        generated = expand_generators(program, *formulas)
    assumed = [*filter(None, [problem.constant_init]), *claim.assumed]
    proof = prove_inductive(
        problem, claim.invariant, implies=claim.implied, assume=assumed, bounds=bounds, options=options
    )
    proof = dataclasses.replace(
        proof, bounds=(*proof.bounds, *generated), warnings=(*problem.warnings, *proof.warnings)
    )
    return explained(problem, claim, proof)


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
