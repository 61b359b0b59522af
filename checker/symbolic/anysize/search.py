"""Decides first-order queries under the specification's assumptions and the proved facts that are relevant."""

from __future__ import annotations

from dataclasses import dataclass

from ..solver import SolverOptions
from . import terms
from .counting import Fact
from .instantiation import Refutation
from .terms import FALSE, TRUE, Term, not_

SIDE_RESOURCES = 1_000_000
"""The limit for the small queries about constants that are asked during the translation."""
OPTIONAL_GENERATION, EXISTENCE_GENERATION = 1, 3
"""The generations at which the search turns to optional premises, and to facts that merely say that a quorum exists."""


@dataclass(frozen=True, eq=False)
class Query:
    """The claim that `given` and `optional` imply `goal`. The search turns to `optional` only later."""

    goal: Term
    given: tuple[Term, ...] = ()
    optional: tuple[Term, ...] = ()


class Search:
    """Keeps the unfinished searches of one proof. `assumptions` and `facts` are premises of every query."""

    def __init__(self, options: SolverOptions) -> None:
        self._options = options
        self._started: dict[Query, Refutation] = {}
        self.assumptions: list[Term] = []
        self.facts: list[Fact] = []
        self.queries = 0

    def follows(self, formula: Term) -> bool:
        """Test whether the solver can derive a formula from the assumptions alone."""
        return self.prove(Query(formula), SIDE_RESOURCES) is True

    def prove(self, query: Query, resources: int) -> bool | None:
        """Start or resume the search for a proof. Return False if it ends without one, and None if it may go on."""
        if query.goal is TRUE or FALSE in query.given:
            return True
        if query not in self._started:
            self.queries += 1
            self._started[query] = Refutation(self._formulas(query), self._options)
        if (answer := self._started[query].run(resources)) is not None:
            self._started.pop(query).close()
        return answer

    def close(self) -> None:
        """Abandon the unfinished searches."""
        while self._started:
            self._started.popitem()[1].close()

    def _formulas(self, query: Query) -> dict[Term, int]:
        """Map each formula of a query, and each fact about their symbols, to its generation."""
        formulas = dict.fromkeys(query.optional, OPTIONAL_GENERATION)
        formulas |= dict.fromkeys([*self.assumptions, *query.given, not_(query.goal)], 0)
        free = {x for formula in formulas for x in formula.free}
        facts = [fact for fact in self.facts if free.issuperset(fact.formula.free)]
        while True:
            names = {term.name for term in terms.subterms(*formulas)}
            relevant = [fact for fact in facts if fact.formula not in formulas and fact.symbols <= names]
            if not relevant:
                return formulas
            formulas |= {fact.formula: EXISTENCE_GENERATION if fact.formula.is_a("exists") else 0 for fact in relevant}
