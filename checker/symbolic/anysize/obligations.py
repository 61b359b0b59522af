r"""Turns the claim that an invariant is inductive into first-order queries.

The invariant's own conjuncts `x \in S` and `x \subseteq S` give the variables their shape. These lemmas are proved of
every successor like all others, so no state is overlooked. A variable without such a conjunct is an unknown value.

A translation is exact only where its requirements hold, so nothing is a premise without them. Those of a lemma or an
action are tasks, those of an ASSUME are its condition, and those of a type are proved of every successor.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from ....model.diagnostics import InputError, did_you_mean
from ....model.problem import NamedExpr
from ....model.semantics import ir
from ...analysis.actions import actions_of
from ...interpreted.program import Program
from ..parts import conjuncts_of, lemmas_of
from ..results import Goal
from ..solver import SolverOptions
from . import sets
from .constants import mentioned
from .context import Argument, Context, Requirement, State
from .search import Query, Search
from .statements import Statement, Statements
from .steps import Steps
from .terms import TRUE, Term, and_, implies
from .translate import Translator
from .values import Unknown, Value, unknown


@dataclass(frozen=True)
class Route:
    """One way to prove an obligation: by all of these queries."""

    queries: tuple[Query, ...]
    relies_on: tuple[str, ...] = ()
    """For a consequence, the earlier lemmas that must be proved of the same state."""


@dataclass(frozen=True, eq=False)
class Task:
    """An obligation, which is proved if one of its routes is."""

    goal: Goal
    lemma: str | None
    action: str | None
    routes: tuple[Route, ...]
    requirement: Requirement | None = None
    """The requirement of an EVALUATION obligation."""
    statement: Statement | None = None

    def without_consequence(self) -> Task:
        return replace(self, routes=tuple(route for route in self.routes if not route.relies_on))


class Encoding:
    """The translation of a problem, an invariant and the properties that it should imply.

    If `only` names lemmas or properties, the others get no tasks.
    """

    def __init__(
        self,
        program: Program,
        invariant: NamedExpr,
        implied: Sequence[NamedExpr],
        keep: Collection[str],
        options: SolverOptions,
        only: Collection[str] = (),
    ) -> None:
        problem = self._problem = program.problem
        assert problem.init is not None and problem.next is not None
        self.search = Search(options)
        self.translator = Translator(
            problem, keep, lambda definition: program.constant_value(definition.body), self.search.follows
        )
        self.lemmas, self.actions = lemmas_of(problem, invariant), actions_of(problem, problem.next)
        self.warnings: list[str] = []
        self._add_assumptions()
        self._partial_types: dict[str, list[tuple[ir.Expr, Context]]] = {}
        """For each lemma, the sets with requirements from which variables have their shape."""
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
        self._ordered = sorted(self.lemmas, key=lambda lemma: lemma.name not in self._typing)
        self.statements = Statements(problem, self._ordered, implied, self._typing)
        self._selected = _selected([one.name for one in (*self.lemmas, *implied)], only)
        self._consequences: dict[str, Route] = {}
        """For each lemma that gives no shape, the query whether it follows from those before it."""
        for lemma in self._ordered:
            formula = self._predicate(lemma)
            if lemma.name not in self._typing:
                self._consequences[lemma.name] = self._consequence(lemma.name, formula)
            self._known[lemma.name] = formula
        self.initial = self._steps(Goal.INITIATION, NamedExpr("Init", problem.init))
        """The guards of the cases of Init."""
        self.guards = {action.name: self._steps(Goal.CONSECUTION, action) for action in self.actions}
        for one in implied:
            if one.name in self._selected:
                routes = (Route(self._consequence(one.name, self._predicate(one)).queries),)
                self.tasks.append(Task(Goal.IMPLICATION, one.name, None, routes, None, self.statements.find(one.name)))
        self.search.facts = [*self.translator.choices, *self.translator.counting.facts()]
        self.search.laws = self.translator.counting.laws

    def _add_assumptions(self) -> None:
        search = self.search
        search.facts = self.translator.choices  # a recursion on a set descends because of what CHOOSE gives
        for assumption in self._problem.module.assumptions:
            search.assumptions.append(TRUE)
            for conjunct in conjuncts_of(self._problem, assumption.expr):
                formula = self.translator.formula(conjunct, Context())
                if not search.follows(is_exact := self.translator.exactness(conjunct, Context())):
                    formula = implies(is_exact, formula)
                    self.warnings.append(
                        f"the assumption at {conjunct.span.place} is used only where it is shown to have a value"
                    )
                search.assumptions[-1] = and_(search.assumptions[-1], formula)
        search.facts = []

    def _first_state(self) -> State:
        state: dict[ir.Variable, Value] = {}
        found = [(lemma, *one) for lemma in self.lemmas for one in self._typings(lemma.expr, Context())]
        typings = [(self._variables_of(Argument(one[2].args[1], one[3].names)), *one) for one in found]
        # Constant types come first. Another type can be used once the variables in it have theirs.
        while usable := [one for one in typings if one[0] <= state.keys() and one[2] not in state]:
            _, lemma, variable, conjunct, context = min(usable, key=lambda one: bool(one[0]))
            bound = conjunct.args[1]
            assert isinstance(bound, ir.Expr)
            elements = self.translator.set(bound, Context(state, names=context.names))
            if self.translator.exactness(bound, replace(context, state=state)) is not TRUE:
                self._partial_types.setdefault(lemma.name, []).append((bound, context))
            elements = elements if conjunct.operator.name == r"\in" else sets.powerset(elements)
            state[variable] = sets.pick(elements, Unknown(f"variable {variable.index}", reads_state=True))
            self._typing.add(lemma.name)
        for variable in self._problem.module.variables:
            if variable not in state:
                state[variable] = Unknown(f"variable {variable.index}", reads_state=True)
                self.untyped.append(variable.name)
        return state

    def _typings(self, expr: ir.Expr, context: Context) -> Iterator[tuple[ir.Variable, ir.Builtin, Context]]:
        r"""Yield x, the conjunct and its context for each conjunct `x \in S` or `x \subseteq S`."""
        self.translator.count_step(expr.span)
        if (inlined := self.translator.inlined(expr, context)) is not None:
            yield from self._typings(*inlined)
        elif isinstance(expr, ir.Junction) and expr.is_and:
            for item in expr.items:
                yield from self._typings(item, context)
        elif isinstance(expr, ir.Builtin) and expr.operator.name in (r"\in", r"\subseteq"):
            subject, inner = expr.args[0], context
            assert isinstance(subject, ir.Expr)
            while (inlined := self.translator.inlined(subject, inner)) is not None:
                subject, inner = inlined
            if isinstance(subject, ir.VariableRef):
                yield subject.variable, expr, context

    def _variables_of(self, argument: Argument) -> set[ir.Variable]:
        """Return the variables that an expression mentions, directly or through definitions and parameters."""
        used = mentioned(self._problem, [argument.node])
        passed = (one for name, one in argument.names.items() if name in used and isinstance(one, Argument))
        return {name for name in used if isinstance(name, ir.Variable)}.union(*map(self._variables_of, passed))

    def _types(self) -> tuple[Term, ...]:
        return tuple(formula for name, formula in self._known.items() if name in self._typing)

    def _others(self, named: Collection[str] | None = None) -> tuple[Term, ...]:
        """Return the lemmas so far that give no shape: all of them, or those that are `named`."""
        names = (name for name in self._known if named is None or name in named)
        return tuple(self._known[name] for name in names if name not in self._typing)

    def _consequence(self, name: str, formula: Term) -> Route:
        """Derive a formula from the lemmas so far."""
        statement = self.statements.find(name)
        used = tuple(one for one in self._known if not statement or one in statement.premises or one in self._typing)
        return Route((Query(formula, self._types(), self._others(used), f"{name} follows"),), used)

    def _predicate(self, predicate: NamedExpr) -> Term:
        """Translate a state predicate, and require that it has a value wherever the lemmas so far hold."""
        requirements: list[Requirement] = []
        formula = self.translator.formula(predicate.expr, Context(self._state, requirements=requirements))
        if predicate.name in self._selected:
            premises = self._others(self.statements.named(predicate.name)), self._others()
            self.tasks += self._evaluation(requirements, predicate.name, None, self._types(), premises)
        return formula

    def _evaluation(
        self,
        requirements: Sequence[Requirement],
        lemma: str | None,
        action: str | None,
        given: tuple[Term, ...],
        premises: Sequence[tuple[Term, ...]],
    ) -> Iterator[Task]:
        """Yield a task for each place that has requirements, with a route for each selection of premises."""
        by_place: dict[tuple[object, str], list[Requirement]] = {}
        for requirement in requirements:
            by_place.setdefault((requirement.span, requirement.failure), []).append(requirement)
        for group in by_place.values():
            distinct = {unknown("", one.formula).name: one.formula for one in group}
            goal, label = and_(*distinct.values()), f"{lemma or action} can be evaluated"
            routes = tuple(Route((Query(goal, given, optional, label),)) for optional in premises)
            yield Task(Goal.EVALUATION, lemma, action, routes, group[0])

    def _steps(self, goal: Goal, relation: NamedExpr) -> list[Term]:
        """Add the tasks of Init or of an action, and return the guards of its cases."""
        is_initial = goal is Goal.INITIATION
        requirements: list[Requirement] = []
        steps = Steps(self.translator, is_initial)
        cases = steps.complete_cases(
            relation.expr, Context({} if is_initial else self._state, requirements=requirements)
        )
        if self._selected >= self._typing:
            premises = self._others(self.statements.named(*self._typing)), self._others()
            given, premises = ((), [()]) if is_initial else (self._types(), premises)
            self.tasks += self._evaluation(requirements, None, relation.name, given, premises)
        for lemma in self._ordered:
            if lemma.name in self._selected:
                self.tasks.append(self._task(goal, lemma, None if is_initial else relation.name, cases))
        return [case.path for case in cases]

    def _task(self, goal: Goal, lemma: NamedExpr, action: str | None, cases: Sequence[Context]) -> Task:
        """Require that a lemma holds after each case of an action, or of Init if `action` is None."""
        name = lemma.name
        if action is not None:
            cases = [case for case in cases if any(case.successor[x] is not self._state[x] for x in self._reads[name])]
        if cases and (statement := self.statements.find(name)):
            return Task(goal, name, action, (self._consequences[name],), None, statement)
        statement, before, given, others = None, TRUE, (), ()
        if action is not None:
            statement, before, given = self.statements.find(name, action), self._known[name], self._types()
            others = tuple(one for one in self._others(statement and statement.premises) if one is not before)
        label = f"{action} preserves {name}" if action else f"Init implies {name}"
        queries: list[Query] = []
        for case in cases:
            # The lemma has a value in the successor if the lemmas before it hold there: see `_predicate`.
            # That is shown only for states that have their shape, so the types themselves cannot rely on it.
            state = case.state if action is None else case.successor
            after = self.translator.formula(lemma.expr, Context(state))
            for bound, context in self._partial_types.get(name, ()):
                after = and_(after, self.translator.exactness(bound, replace(context, state=state)))
            if after is not before:
                queries.append(Query(after, (*given, before, case.path), others, label))
        is_free = name not in self._typing and (statement is None or statement.premises >= self._known.keys())
        routes = Route(tuple(queries)), *([self._consequences[name]] if is_free else [])
        return Task(goal, name, action, routes, None, statement)


def _selected(names: Sequence[str], only: Collection[str]) -> set[str]:
    for name in only:
        if name not in names:
            raise InputError(f"the proof has no lemma `{name}`", hint=did_you_mean(name, names))
    return {*(only or names)}
