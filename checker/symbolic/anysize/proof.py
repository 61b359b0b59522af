"""Checks that an invariant is inductive for every size of the model's constant sets.

The translation over-approximates, so a failed search refutes nothing: each obligation is proved or undecided.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Sequence

from ....model.diagnostics import InputError
from ....model.problem import NamedExpr, Problem
from ..assumptions import check_assumptions
from ..finite import prepared
from ..parts import conjuncts_of
from ..results import Answer, Generality, Goal, Obligation, ProofResult
from ..solver import SolverOptions
from .obligations import Encoding
from .schedule import Schedule, attempts_of
from .search import Outcome, Query
from .terms import not_, or_


def prove_for_any_size(
    problem: Problem,
    invariant: NamedExpr,
    *,
    implies: Sequence[NamedExpr] = (),
    keep: Collection[str] = (),
    options: SolverOptions | None = None,
    only: Collection[str] = (),
) -> ProofResult:
    """Check that `invariant` is inductive and implies each of `implies`, for generalised constants.

    The constants that are named in `keep` stay at the model's values. Raises UnsupportedError for a construct that
    can be neither translated nor abstracted.
    """
    if problem.init is None or problem.next is None:
        raise InputError("the model has no behaviour", hint="name a SPECIFICATION, or INIT and NEXT")
    started, options = time.monotonic(), options or SolverOptions()
    with prepared(problem) as program:
        violation, unchecked = check_assumptions(program)
        encoding = Encoding(program, invariant, implies, keep, options, only)
        if violation is not None:
            obligations = [_vacuous(violation)]
        elif unchecked and _is_contradictory(encoding, options):
            obligations = [_vacuous("the assumptions contradict each other, the constants that are kept, or Init")]
        elif encoding.search.follows(not_(or_(*encoding.initial))):
            obligations = [_vacuous("no state satisfies Init")]
        else:
            obligations = list(Schedule(encoding.tasks, encoding.search, options).obligations())
            obligations += _abstractions(encoding)
    generality = _generality(encoding)
    generality.premises.extend(unchecked)
    warnings = [f"{name} is never enabled" for name, guards in encoding.guards.items() if not guards]
    warnings += [*encoding.warnings, *encoding.statements.warnings]
    return ProofResult(
        invariant.name,
        tuple(lemma.name for lemma in encoding.lemmas),
        tuple(action.name for action in encoding.actions),
        tuple(obligations),
        assumptions=tuple(
            " ".join(conjunct.span.text.split())
            for one in problem.module.assumptions
            for conjunct in conjuncts_of(problem, one.expr)
        ),
        warnings=tuple(warnings),
        queries=encoding.search.queries,
        seconds=time.monotonic() - started,
        generality=generality,
        only=tuple(only),
        cached=encoding.search.cached,
        is_rechecked=options.recheck,
    )


def _is_contradictory(encoding: Encoding, options: SolverOptions) -> bool:
    """Try as hard to refute the assumptions and Init as to prove any lemma from them."""
    query = Query(not_(or_(*encoding.initial)))
    outcomes = (outcome for one in attempts_of(options) for _, outcome in encoding.search.decide([query], one))
    return any(outcome in (Outcome.PROVED, Outcome.UNCONFIRMED) for outcome in outcomes)


def _abstractions(encoding: Encoding) -> Iterator[Obligation]:
    """Leave the proof undecided if it has abstracted operations, because they may have no value."""
    if encoding.translator.abstracted:
        reason = (
            "the prover does not know when these operations have a value; give each variable a type, or restate them"
        )
        yield Obligation(Goal.EVALUATION, None, "what is abstracted", Answer.UNDECIDED, reason=reason)


def _vacuous(reason: str) -> Obligation:
    return Obligation(Goal.SATISFIABILITY, None, None, Answer.VACUOUS, reason=reason)


def _generality(encoding: Encoding) -> Generality:
    translator = encoding.translator
    return Generality(
        dict(translator.constants.generalised),
        list(translator.constants.kept.values()),
        [fact.text for fact in encoding.search.facts if fact.text],
        [*encoding.untyped, *(f"{construct} at {span.place}" for construct, span in translator.abstracted.items())],
        translator.constants.premises(),
    )
