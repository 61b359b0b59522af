"""Checks that an invariant is inductive for every size of the model's constant sets.

The translation over-approximates, so a failed search refutes nothing: each obligation is proved or undecided.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Sequence

from ....model.diagnostics import InputError
from ....model.problem import NamedExpr, Problem
from ...interpreted.failures import false_assumption
from ..finite import prepared
from ..parts import conjuncts_of
from ..results import Answer, Generality, Goal, Obligation, ProofResult
from ..solver import SolverOptions
from .obligations import Encoding, Task
from .search import Query
from .terms import not_, or_

SHARES = (4000, 1000, 100)
"""A query is resumed with these fractions of the resource limit: 1/4000, then 1/1000, then 1/100.

The limit is meant for SAT solving, which spends resources much faster. Once an obligation is left open, the others do
not get the last share.
"""
SATURATED = "the search ended without a proof: a lemma or an ASSUME may be missing, or an abstraction too coarse"
GAVE_UP = "the search reached its limit"


def prove_for_any_size(
    problem: Problem,
    invariant: NamedExpr,
    *,
    implies: Sequence[NamedExpr] = (),
    keep: Collection[str] = (),
    options: SolverOptions | None = None,
) -> ProofResult:
    """Check that `invariant` is inductive and implies each of `implies`, for generalised constants.

    The constants that are named in `keep` stay at the model's values. Raises UnsupportedError for a construct that
    can be neither translated nor abstracted.
    """
    if problem.init is None or problem.next is None:
        raise InputError("the model has no behaviour", hint="name a SPECIFICATION, or INIT and NEXT")
    started, options = time.monotonic(), options or SolverOptions()
    with prepared(problem) as program:
        assumption = false_assumption(program)
        encoding = Encoding(program, invariant, implies, keep, options)
        if assumption is not None:
            obligations = [_vacuous(f"the assumption at {assumption.span.place} is FALSE")]
        elif encoding.search.follows(not_(or_(*encoding.initial))):
            obligations = [_vacuous("no state satisfies Init")]
        else:
            obligations = list(_Prover(encoding, options).obligations())
        encoding.search.close()
    generality = _generality(encoding)
    warnings = [f"{name} is never enabled" for name, guards in encoding.guards.items() if not guards]
    if not generality.generalised:
        warnings.append("no constant is generalised: the model has no set of model values, and no ASSUME has a number")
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
    )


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


class _Prover:
    """Spends the resources on the tasks of one encoding."""

    def __init__(self, encoding: Encoding, options: SolverOptions) -> None:
        self._tasks, self._search = encoding.tasks, encoding.search
        self._limits = [max(1, (options.resources or 2**62) // share) for share in SHARES]
        self._attempts: dict[Query, tuple[int, bool | None]] = {}
        """For each query, the number of limits that it has had, and its answer so far."""

    def obligations(self) -> Iterator[Obligation]:
        answers = [self._answer(task, task.shortcut) for task in self._tasks]
        # A shortcut relies on the earlier lemmas in the same successor, so it is void if the action may break one.
        broken = {(task.goal, task.action) for task, answer in zip(self._tasks, answers, strict=True) if not answer}
        for task, answer in zip(self._tasks, answers, strict=True):
            if answer and (task.goal, task.action) in broken:
                answer = self._answer(task, None)
            if not answer:
                reason = GAVE_UP if answer is None else SATURATED
                if task.requirement is not None:
                    span = task.requirement.span
                    reason = f"in `{span.brief()}` at {span.place}, {task.requirement.failure}"
                yield Obligation(task.goal, task.lemma, task.action, Answer.UNDECIDED, reason=reason)
            elif task.requirement is None:
                yield Obligation(task.goal, task.lemma, task.action, Answer.PROVED)

    def _answer(self, task: Task, shortcut: Query | None) -> bool | None:
        """Return True if the task's queries or the shortcut are proved, and False if more resources would not help."""
        if shortcut and self._attempt(shortcut, 0):
            return True
        for query in task.queries:
            answer = None
            for rounds in range(1, len(self._limits) + 1):
                if answer := self._attempt(query, rounds):
                    break
                if shortcut and self._attempt(shortcut, rounds):
                    return True
            else:
                del self._limits[len(SHARES) - 1 :]
                return answer
        return True

    def _attempt(self, query: Query, rounds: int) -> bool | None:
        """Continue the search for a query until it has had the first `rounds` limits."""
        done, answer = self._attempts.get(query, (0, None))
        while answer is None and done < rounds:
            done, answer = done + 1, self._search.prove(query, self._limits[done])
        self._attempts[query] = done, answer
        return answer
