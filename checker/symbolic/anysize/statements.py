r"""Reads which lemmas a proof uses from statements such as `LEMMA A /\ Next => L'` and `LEMMA A /\ B => L`.

A statement is never assumed. It only selects among the premises that an obligation may use anyway: any lemma in the
state before a step, and the earlier lemmas in the same state. So no statement can make a proof circular.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from ....model.problem import NamedExpr, Problem
from ....model.semantics import ir
from ...analysis.actions import actions_of
from ...explain.evaluator import operands_of
from ..parts import conjoined, conjuncts_of


@dataclass(frozen=True)
class Statement:
    premises: frozenset[str]
    actions: frozenset[str]
    """The actions of an induction step. A consequence has none."""
    place: str


class Statements:
    """The statements about the lemmas, which are in the order of their proofs, and about the implied properties."""

    def __init__(
        self, problem: Problem, lemmas: Sequence[NamedExpr], implied: Sequence[NamedExpr], typing: Collection[str]
    ) -> None:
        self._problem, self._typing = problem, typing
        self._order = [lemma.name for lemma in lemmas]
        self._conjuncts = {one.name: {*conjuncts_of(problem, one.expr)} for one in (*implied, *lemmas)}
        self._about: dict[str, list[Statement]] = {name: [] for name in self._conjuncts}
        self.warnings: list[str] = []
        for theorem in problem.module.theorems:
            sides = operands_of(theorem.expr, "=>")
            if sides is not None and problem.levels.level_of(theorem.expr) < ir.Level.TEMPORAL:
                self._read(sides[0], sides[1], theorem.span.place)

    def find(self, lemma: str, action: str | None = None) -> Statement | None:
        """Return the most specific statement that `action` preserves a lemma, or without one, that it follows."""
        found = (one for one in self._about[lemma] if (action in one.actions if action else not one.actions))
        return min(found, key=lambda one: (len(one.actions), len(one.premises)), default=None)

    def named(self, *lemmas: str) -> frozenset[str] | None:
        """Return the premises of all statements about the lemmas, or None if there is no such statement."""
        found = [one.premises for lemma in lemmas for one in self._about[lemma]]
        return frozenset[str]().union(*found) if found else None

    def _read(self, hypothesis: ir.Expr, conclusion: ir.Expr, place: str) -> None:
        problem, level = self._problem, self._problem.levels.level_of
        steps = [one for one in conjoined(hypothesis) if level(one) is ir.Level.ACTION]
        steps = [one.action if isinstance(one, ir.ActionSubscript) else one for one in steps]
        actions = frozenset(action.name for step in steps for action in actions_of(problem, step))
        goals = [one.expr for one in conjoined(conclusion) if isinstance(one, ir.Prime)] if steps else [conclusion]
        shown = {part for goal in goals for part in conjuncts_of(problem, goal)}
        predicates = (one for one in conjoined(hypothesis) if level(one) < ir.Level.ACTION)
        given = [part for one in predicates for part in conjuncts_of(problem, one)]
        if problem.init is not None and {*conjuncts_of(problem, problem.init)} <= {*given}:
            return  # initiation has no lemmas to choose from
        owners = {part: next((name for name in self._order if part in self._conjuncts[name]), None) for part in given}
        premises = frozenset(filter(None, owners.values()))
        stranger = next((part for part in given if owners[part] is None and level(part) is ir.Level.STATE), None)
        for name, parts in self._conjuncts.items():
            if not parts <= shown or (not steps and name in premises):
                continue
            if stranger is not None:
                obstacle = f"`{stranger.span.brief(40)}` is no part of the invariant"
            else:
                obstacle = None if steps else self._obstacle_to_consequence(name, premises)
            if obstacle is None:
                self._about[name].append(Statement(premises, actions, place))
            elif (warning := f"the statement at {place} is not used: {obstacle}") not in self.warnings:
                self.warnings.append(warning)

    def _obstacle_to_consequence(self, name: str, premises: Collection[str]) -> str | None:
        if name in self._typing:
            return f"{name} gives a variable its type, so it needs induction"
        later = self._order[self._order.index(name) :] if name in self._order else []
        return next((f"{one} must precede {name} in the invariant" for one in later if one in premises), None)
