r"""Turns the claim that an invariant is inductive into first-order queries.

The invariant's own conjuncts `x \in S` and `x \subseteq S` give the variables their shape. These lemmas are proved of
every successor like all others, so no state is overlooked. A variable without such a conjunct is an unknown value.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from ....model.problem import NamedExpr
from ....model.semantics import ir
from ...analysis.actions import actions_of
from ...interpreted.program import Program
from ..parts import lemmas_of
from ..results import Goal
from ..solver import SolverOptions
from . import sets
from .constants import mentioned
from .context import Argument, Context, Requirement, State
from .search import Query, Search
from .steps import Steps
from .terms import TRUE, Term, and_
from .translate import Translator
from .values import Unknown, Value, unknown


@dataclass(frozen=True)
class Task:
    """An obligation, which is proved if all its queries are."""

    goal: Goal
    lemma: str | None
    action: str | None
    queries: tuple[Query, ...]
    requirement: Requirement | None = None
    """The requirement of an EVALUATION obligation."""
    shortcut: Query | None = None
    """The query whether the lemma follows from those before it. If so, it needs no induction of its own."""


class Encoding:
    """The translation of a problem, an invariant and the properties that it should imply."""

    def __init__(
        self,
        program: Program,
        invariant: NamedExpr,
        implied: Sequence[NamedExpr],
        keep: Collection[str],
        options: SolverOptions,
    ) -> None:
        problem = self._problem = program.problem
        assert problem.init is not None and problem.next is not None
        self.search = Search(options)
        self.translator = Translator(
            problem, keep, lambda definition: program.constant_value(definition.body), self.search.follows
        )
        self.lemmas, self.actions = lemmas_of(problem, invariant), actions_of(problem, problem.next)
        for assumption in problem.module.assumptions:
            self.search.assumptions.append(self.translator.formula(assumption.expr, Context()))
        self.untyped: list[str] = []
        """The variables that no lemma gives a shape."""
        self._typing: set[str] = set()
        """The lemmas that give variables their shape."""
        self._state = self._first_state()
        names = {lemma.name: mentioned(problem, [lemma.expr]) for lemma in self.lemmas}
        self._reads = {lemma: [x for x in self._state if x in used] for lemma, used in names.items()}
        self.tasks: list[Task] = []
        self._known: dict[str, Term] = {}
        """The formula of each lemma in the first state."""
        self._shortcuts: dict[str, Query] = {}
        for lemma in sorted(self.lemmas, key=lambda lemma: lemma.name not in self._typing):
            formula = self._predicate(lemma)
            if lemma.name not in self._typing:
                self._shortcuts[lemma.name] = Query(formula, self._types(), self._others())
            self._known[lemma.name] = formula
        self.initial = self._steps(Goal.INITIATION, NamedExpr("Init", problem.init))
        """The guards of the cases of Init."""
        self.guards = {action.name: self._steps(Goal.CONSECUTION, action) for action in self.actions}
        for one in implied:
            query = Query(self._predicate(one), self._types(), self._others())
            self.tasks.append(Task(Goal.IMPLICATION, one.name, None, (query,)))
        self.search.facts = [*self.translator.choices, *self.translator.counting.facts()]

    def _first_state(self) -> State:
        state: dict[ir.Variable, Value] = {}
        for lemma in self.lemmas:
            for variable, conjunct, context in self._typings(lemma.expr, Context()):
                if variable not in state:
                    bound = conjunct.args[1]
                    assert isinstance(bound, ir.Expr)
                    elements = self.translator.set(bound, context)
                    elements = elements if conjunct.operator.name == r"\in" else sets.powerset(elements)
                    state[variable] = sets.pick(elements, Unknown(f"variable {variable.index}", reads_state=True))
                    self._typing.add(lemma.name)
        for variable in self._problem.module.variables:
            if variable not in state:
                state[variable] = Unknown(f"variable {variable.index}", reads_state=True)
                self.untyped.append(variable.name)
        return state

    def _typings(self, expr: ir.Expr, context: Context) -> Iterator[tuple[ir.Variable, ir.Builtin, Context]]:
        r"""Yield x, the conjunct and its context for each conjunct `x \in S` or `x \subseteq S` with a constant S."""
        self.translator.count_step(expr.span)
        if (inlined := self.translator.inlined(expr, context)) is not None:
            yield from self._typings(*inlined)
        elif isinstance(expr, ir.Junction) and expr.is_and:
            for item in expr.items:
                yield from self._typings(item, context)
        elif isinstance(expr, ir.Builtin) and expr.operator.name in (r"\in", r"\subseteq"):
            (subject, bound), inner = expr.args, context
            assert isinstance(subject, ir.Expr)
            while (inlined := self.translator.inlined(subject, inner)) is not None:
                subject, inner = inlined
            if isinstance(subject, ir.VariableRef) and not self._reads_state(Argument(bound, context.names)):
                yield subject.variable, expr, context

    def _reads_state(self, argument: Argument) -> bool:
        """Test whether an expression mentions a variable, directly or through definitions and parameters."""
        used = mentioned(self._problem, [argument.node])
        passed = (one for name, one in argument.names.items() if name in used and isinstance(one, Argument))
        return any(isinstance(name, ir.Variable) for name in used) or any(map(self._reads_state, passed))

    def _types(self) -> tuple[Term, ...]:
        return tuple(formula for name, formula in self._known.items() if name in self._typing)

    def _others(self) -> tuple[Term, ...]:
        return tuple(formula for name, formula in self._known.items() if name not in self._typing)

    def _predicate(self, predicate: NamedExpr) -> Term:
        """Translate a state predicate, and require that it has a value wherever the lemmas so far hold."""
        requirements: list[Requirement] = []
        formula = self.translator.formula(predicate.expr, Context(self._state, requirements=requirements))
        self.tasks += self._evaluation(requirements, predicate.name, None, self._types(), self._others())
        return formula

    def _evaluation(
        self,
        requirements: Sequence[Requirement],
        lemma: str | None,
        action: str | None,
        given: tuple[Term, ...],
        optional: tuple[Term, ...],
    ) -> Iterator[Task]:
        by_place: dict[tuple[object, str], list[Requirement]] = {}
        for requirement in requirements:
            by_place.setdefault((requirement.span, requirement.failure), []).append(requirement)
        for group in by_place.values():
            distinct = {unknown("", one.formula).name: one.formula for one in group}
            query = Query(and_(*distinct.values()), given, optional)
            yield Task(Goal.EVALUATION, lemma, action, (query,), group[0])

    def _steps(self, goal: Goal, relation: NamedExpr) -> list[Term]:
        """Add the tasks of Init or of an action, and return the guards of its cases."""
        is_initial = goal is Goal.INITIATION
        requirements: list[Requirement] = []
        steps = Steps(self.translator, is_initial)
        cases = steps.complete_cases(
            relation.expr, Context({} if is_initial else self._state, requirements=requirements)
        )
        given, optional = ((), ()) if is_initial else (self._types(), self._others())
        self.tasks += self._evaluation(requirements, None, relation.name, given, optional)
        for lemma in self.lemmas:
            before = TRUE if is_initial else self._known[lemma.name]
            queries: list[Query] = []
            for case in cases:
                if not is_initial and all(case.successor[x] is self._state[x] for x in self._reads[lemma.name]):
                    continue
                # The lemma has a value in the successor if the lemmas before it hold there: see `_predicate`.
                after = self.translator.formula(lemma.expr, Context(steps.assigned(case)))
                if after is not before:
                    others = tuple(one for one in optional if one is not before)
                    queries.append(Query(after, (*given, before, case.path), others))
            action = None if is_initial else relation.name
            self.tasks.append(Task(goal, lemma.name, action, tuple(queries), shortcut=self._shortcuts.get(lemma.name)))
        return [case.path for case in cases]
