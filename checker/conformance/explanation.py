"""Why a trace goes no further: what refuses its event in each state in which the longest prefixes end.

Every step that the event may stand for is taken again in checked code, with a probe that is told of each guard that
fails. A refusal is the nearer the fewer steps of a sequence remained, then the later the guard that failed; nearest are
those where all steps are possible and only observations differ.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, NamedTuple

from ...model.diagnostics import EvaluationError, SpecError
from ...model.semantics import ir
from ...model.semantics.operators import LANGUAGE
from ...model.source import Span
from ...model.values import Value, expanded, is_function, show
from ...model.values.persistent_sets import written_out
from ..difference import Change, changes
from ..interpreted.program import Program, State
from .binding import BoundEvent, Observation, Step
from .reading import MISSING, Keys, look_up
from .search import Overflow, Search, Taken
from .subject import Given, Steps

MEMBERSHIP = next(row for row in LANGUAGE if row.name == r"\in")

MAX_STATES = 100
"""States in which an event is explained: the first that were reached, and those after the fewest silent steps."""
MAX_REFUSALS = 5
MAX_VALUES = 8
"""Values shown beside a guard."""


class Kind(StrEnum):
    """What refuses an event."""

    BEFORE = "before"
    """An observation before the event differs."""
    CHOICE = "choice"
    """There is nothing to choose the parameters from."""
    EVALUATION = "evaluation"
    """The action has no value for these arguments."""
    GUARD = "guard"
    EFFECT = "effect"
    """An observation after the event differs."""


@dataclass(frozen=True, slots=True)
class Mismatch:
    """An observation that differs: the specification has `expected` (MISSING: nothing) where the trace says `got`."""

    path: str
    expected: Value
    got: Value
    place: Span | None
    """Where the action decides it, if that is one place."""
    is_unchanged: bool = False
    """The action leaves the variable as it is."""

    @property
    def differences(self) -> tuple[Change, ...]:
        """In which parts the two differ, by the way to them."""
        return () if self.expected is MISSING else tuple(changes("", self.expected, self.got))


@dataclass(frozen=True, slots=True)
class Nearest:
    """For `x \\in S`: the element of S that differs least from x, and what x has otherwise."""

    size: int
    differences: tuple[Change, ...]


class Location(NamedTuple):
    """A part of a state: a variable, and the way into its value."""

    variable: int
    keys: Keys

    def value(self, state: State) -> Value:
        return look_up(state[self.variable], self.keys)


@dataclass(frozen=True, slots=True)
class Refusal:
    """Why one way to take an event is not possible from one state."""

    kind: Kind
    rank: tuple[float, ...]
    step: Step | None
    """The step that is refused, or whose effect differs; None for stuttering."""
    done: tuple[Step, ...] = ()
    """The steps of a sequence taken before it."""
    silenced: Taken | None = None
    """The last of the silent steps taken before the event."""
    place: Span | None = None
    values: tuple[tuple[str, Value], ...] = ()
    """What the failing conjunct compares, by its text."""
    nearest: Nearest | None = None
    mismatches: tuple[Mismatch, ...] = ()
    agreeing: int = 0
    error: SpecError | None = None
    start: State = ()
    """The state after the event before, in which the silent steps begin."""
    locations: tuple[tuple[str, Location], ...] = ()
    """Where in that state values stand that the event still finds there: by the text of a value, or a path."""

    @property
    def silent(self) -> tuple[Step, ...]:
        """The silent steps taken before the event."""
        return tuple(taken.step for taken in steps_of(self.silenced))

    @property
    def state(self) -> State:
        """The state before the event."""
        return self.start if self.silenced is None else self.silenced.state

    @property
    def key(self) -> tuple[object, ...]:
        """Refusals that differ in nothing but the silent steps before them have the same key."""
        differing = tuple(
            show(difference.expected) if difference.expected is not MISSING else "" for difference in self.mismatches
        )
        place = None if self.place is None else (self.place.line, self.place.column)
        done = tuple(step.title for step in self.done)
        values = tuple((name, show(value)) for name, value in self.values)
        return (self.kind, self.step and self.step.title, done, place, differing, values)


@dataclass(slots=True)
class _Miss:
    node: ir.Expr
    bindings: dict[str, Value]
    operands: tuple[Value, ...]


class _Attempt(NamedTuple):
    """How far one way to take an event has come."""

    start: State
    silenced: Taken | None
    before: State
    """The state before the event, after the silent steps."""
    state: State
    done: tuple[Step, ...]

    def refusal(self, kind: Kind, rank: tuple[float, ...], step: Step | None, **more: Any) -> Refusal:
        """A refusal of what comes next."""
        return Refusal(kind, rank, step, self.done, self.silenced, start=self.start, **more)


@dataclass(slots=True)
class Explainer:
    """Explains the state of a search that has failed."""

    search: Search
    program: Program = field(init=False)
    _misses: list[_Miss] = field(default_factory=list)
    _steps: dict[tuple[ir.Definition | None, Given], Steps] = field(default_factory=dict)
    _orders: dict[tuple[ir.Definition | None, Given], dict[object, int]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        subject = self.search.subject
        self.program = Program(subject.problem, checked=True, registers=subject.program.registers, probe=self._missed)

    def _missed(self, node: ir.Expr, bindings: dict[str, Value], operands: tuple[Value, ...]) -> None:
        self._misses.append(_Miss(node, bindings, operands))

    def refusals(self) -> list[Refusal]:
        """What refuses the event at which the search ended, nearest first."""
        event = self.search.events[self.search.figures.refused]
        found: dict[tuple[object, ...], Refusal] = {}
        for start, taken in self._states():
            for refusal in self._refusals_in(event, start, taken):
                found.setdefault(refusal.key, refusal)
        # Among equals the first found needs the fewest silent steps: sorting keeps their order.
        return sorted(found.values(), key=lambda refusal: refusal.rank, reverse=True)[:MAX_REFUSALS]

    def _states(self) -> Iterator[tuple[State, Taken | None]]:
        """The states before the event, without silent steps first, then with them."""
        frontier = self.search.figures.frontier[:MAX_STATES]
        yield from ((state, None) for state in frontier)
        left = MAX_STATES - len(frontier)
        for state in frontier:
            try:
                for _, taken in self.search.after_silence(state):
                    if left == 0:
                        return
                    left -= 1
                    yield state, taken
            except Overflow:
                return

    def _refusals_in(self, event: BoundEvent, start: State, silenced: Taken | None) -> Iterator[Refusal]:
        state = start if silenced is None else silenced.state
        at = _Attempt(start, silenced, state, state, ())
        differing = [observation for observation in event.before if not observation.holds(state)]
        if differing:
            mismatches = tuple(self._mismatch(observation, state, None) for observation in differing)
            agreeing = len(event.before) - len(differing)
            longest = max(len(steps) for steps in event.alternatives)
            rank = (-longest - 1.0, agreeing)
            locations = _locations(differing)
            yield at.refusal(Kind.BEFORE, rank, None, mismatches=mismatches, agreeing=agreeing, locations=locations)
            return
        for steps in event.alternatives:
            attempts = self._attempts(event, steps, at)
            best = max(attempts, key=lambda refusal: refusal.rank, default=None)
            if best is not None:
                yield best

    # --- one way to take the event ------------------------------------------------------------------------------------

    def _attempts(self, event: BoundEvent, steps: tuple[Step, ...], at: _Attempt) -> Iterator[Refusal]:
        """Why the event is refused, with each choice of the optional ones among the steps that remain."""
        if not steps:
            refusal = self._effect(event, at)
            if refusal is not None:
                yield refusal
            return
        step = steps[0]
        following, refusal = self._take(step, len(steps), at)
        if refusal is not None:
            yield refusal
        for after in following:
            yield from self._attempts(event, steps[1:], at._replace(state=after, done=(*at.done, step)))
        if step.is_optional:
            yield from self._attempts(event, steps[1:], at)

    def _take(self, step: Step, remaining: int, at: _Attempt) -> tuple[list[State], Refusal | None]:
        """The states after a step, or why there are none."""
        self._misses.clear()
        try:
            following = self._compiled(step)(at.state, step.values)
        except (SpecError, RecursionError) as failure:
            place = self.program.locate(failure.__traceback__)
            error = failure if isinstance(failure, SpecError) else EvaluationError("the evaluation recurses too deeply")
            rank = (-remaining, 0.0, self._order(step, place))
            return [], at.refusal(Kind.EVALUATION, rank, step, place=place, error=error.located(place))
        if following:
            return following, None
        if not self._misses:
            return [], at.refusal(Kind.CHOICE, (-remaining, -1.0), step)
        miss = self._nearest_miss(step)
        rank = (-remaining, 0.0, self._order(step, miss.node.span), -_remoteness(miss))
        miss = self._not_offered(step, miss, at.state) or self._whole(step, miss)
        shown = _values(miss, at.state)
        return [], at.refusal(
            Kind.GUARD,
            rank,
            step,
            place=miss.node.span,
            values=tuple((text, value) for text, value, _ in shown),
            locations=tuple(
                (text, location)
                for text, value, location in shown
                if location is not None and location.value(at.before) == value
            ),
            nearest=_nearest(miss),
        )

    def _nearest_miss(self, step: Step) -> _Miss:
        """Of the guards that have failed the latest; of its failures, one for each choice, the nearest."""
        latest = max(self._order(step, miss.node.span) for miss in self._misses)
        misses = [miss for miss in self._misses if self._order(step, miss.node.span) == latest]
        return min(misses, key=_remoteness)

    def _not_offered(self, step: Step, miss: _Miss, state: State) -> _Miss | None:
        """For `range = <<b, e>>`, where Next chooses b and e: the one that it cannot choose so that they are equal."""
        node = miss.node
        if not (isinstance(node, ir.Builtin) and node.operator.name == "=" and isinstance(node.args[1], ir.Tuple)):
            return None
        wanted = expanded(miss.operands[0])
        chosen = node.args[1].elements
        if not is_function(wanted) or len(wanted) != len(chosen) + 1:
            return None
        bounds = {
            local: inner
            for expr in self._texts(step)
            for inner in self._nodes(expr, set())
            if isinstance(inner, ir.Bound) and not inner.is_tuple
            for local in inner.locals
        }
        for element, value in zip(chosen, wanted[1:], strict=True):
            if not isinstance(element, ir.LocalRef) or element.local not in bounds:
                continue
            bound = bounds[element.local]
            if not self.program.analysis.facts(bound.set).free:
                found = self._not_in(element.local, bound.set, value, state)
                if found is not None:
                    return found
        return None

    def _not_in(self, local: ir.Local, elements: ir.Expr, value: Value, state: State) -> _Miss | None:
        """The miss of `local \\in elements` for that value, if it is none of them."""
        first, last = local.span or elements.span, elements.span
        span = Span(last.source, first.line, first.column, last.end_line, last.end_column)
        test = ir.Builtin(span, MEMBERSHIP, (ir.LocalRef(first, local), elements))
        self._misses.clear()
        refused = ir.Junction(span, True, (test, ir.Literal(span, False)))
        self.program.compile_action(refused, (local,))(state, [].append, value)
        return next((miss for miss in self._misses if miss.node is test), None)

    def _whole(self, step: Step, miss: _Miss) -> _Miss:
        """The disjunction that a miss is an arm of, where it is a guard as a whole and every arm has failed."""
        failed = [other.node for other in self._misses]
        for expr in self._texts(step):
            for node in self._nodes(expr, set()):
                if not isinstance(node, ir.Junction) or node.is_and or self.program.analysis.facts(node).primed:
                    continue
                arms = [list(self._nodes(arm, set())) for arm in node.items]
                if any(inner is miss.node for arm in arms for inner in arm) and all(
                    any(inner is other for inner in arm for other in failed) for arm in arms
                ):
                    return _Miss(node, miss.bindings, ())
        return miss

    def _effect(self, event: BoundEvent, at: _Attempt) -> Refusal | None:
        observed = [observation.since(at.before) for observation in event.after]
        differing = [observation for observation in observed if not observation.holds(at.state)]
        if not differing:
            return None
        last = at.done[-1] if at.done else None
        agreeing = len(event.after) - len(differing)
        kept = [one for one in differing if at.before[one.variable] == at.state[one.variable]]
        return at._replace(done=at.done[:-1]).refusal(
            Kind.EFFECT,
            (0, 1.0, agreeing),
            last,
            mismatches=tuple(self._mismatch(observation, at.state, last) for observation in differing),
            agreeing=agreeing,
            locations=_locations(kept),
        )

    def _compiled(self, step: Step) -> Steps:
        key = (step.action, step.given)
        found = self._steps.get(key)
        if found is None:
            found = self._steps[key] = self.search.subject.compiled(self.program, *key)
        return found

    # --- places -------------------------------------------------------------------------------------------------------

    def _order(self, step: Step, place: Span | None) -> float:
        """How late in an action a place is evaluated."""
        key = (step.action, step.given)
        order = self._orders.get(key)
        if order is None:
            order = self._orders[key] = {}
            for expr in self._texts(step):
                for node in self._nodes(expr, set()):
                    order.setdefault(_start(node.span), len(order))
        return order.get(_start(place), -1) if place is not None else -1

    def _texts(self, step: Step) -> list[ir.Expr]:
        subject = self.search.subject
        if step.action is None:
            assert subject.problem.next is not None
            return [subject.problem.next]
        return [one.expr for one in subject.occurrences(step.action, step.given)]

    def _nodes(self, node: ir.Node, entered: set[ir.Definition]) -> Iterator[ir.Node]:
        """The nodes of an action in the order of evaluation, definitions entered where they are first called."""
        yield node
        for child in ir.children(node):
            yield from self._nodes(child, entered)
        if isinstance(node, ir.Call) and isinstance(node.target, ir.Definition):
            target = self.program.resolve(node.target)
            if isinstance(target, ir.Definition) and target not in entered:
                entered.add(target)
                yield from self._nodes(target.body, entered)

    def _mismatch(self, observation: Observation, state: State, step: Step | None) -> Mismatch:
        expected = observation.found(state)
        places = [] if step is None else self._assignments(step, observation.variable)
        place = places[0] if len(places) == 1 else None
        return Mismatch(observation.text, expected, observation.value, place, step is not None and not places)

    def _assignments(self, step: Step, variable: int) -> list[Span]:
        """Where the action speaks of the next value of a variable, save to say that it stays."""
        found: dict[object, Span] = {}
        for expr in self._texts(step):
            for node in self._nodes(expr, set()):
                if isinstance(node, ir.Builtin) and node.operator.name in ("=", r"\in") and len(node.args) == 2:
                    left = node.args[0]
                    target = left.expr if isinstance(left, ir.Prime) else None
                    if isinstance(target, ir.VariableRef) and target.variable.index == variable:
                        found.setdefault(_start(node.span), node.span)
        return list(found.values())


def steps_of(taken: Taken | None) -> list[Taken]:
    """The steps that end with `taken`, first to last."""
    steps: list[Taken] = []
    while taken is not None:
        steps.append(taken)
        taken = taken.earlier
    steps.reverse()
    return steps


def _start(span: Span) -> object:
    return (span.source, span.line, span.column)


# --- values ----------------------------------------------------------------------------------------------------------


_Shown = tuple[str, Value, Location | None]
"""A value by its text, and where in the state it stands, if it is a part of it."""


def _locations(observations: list[Observation]) -> tuple[tuple[str, Location], ...]:
    return tuple((one.text, Location(one.variable, one.keys)) for one in observations if one.compute is None)


def _values(miss: _Miss, state: State) -> list[_Shown]:
    """What a guard compares, then what it reads of the state and of its parameters, each by its text."""
    read = list(_read_by(miss.node, miss.bindings, state, set()))
    located = {text: location for text, _, location in read}
    shown: dict[str, _Shown] = {}
    if isinstance(miss.node, ir.Builtin) and miss.operands:
        for arg, value in zip(miss.node.args, miss.operands, strict=True):
            if isinstance(arg, ir.Node) and _text(arg) != show(value):
                text = _text(arg)
                shown.setdefault(text, (text, value, located.get(text)))
    for one in read:
        shown.setdefault(one[0], one)
    return list(shown.values())[:MAX_VALUES]


def _read_by(node: ir.Node, bindings: dict[str, Value], state: State, entered: set[ir.Definition]) -> Iterator[_Shown]:
    """The largest parts of an expression that are a variable or a parameter, perhaps applied.

    Definitions without parameters are entered, those of a LET for the most part.
    """
    value = _applied(node, bindings, state)
    if value is not MISSING:
        yield _text(node), value, _location(node, bindings, state)
        return
    if isinstance(node, ir.Call) and isinstance(node.target, ir.Definition) and not node.args:
        if node.target not in entered:
            entered.add(node.target)
            yield from _read_by(node.target.body, bindings, state, entered)
        return
    for child in ir.children(node):
        yield from _read_by(child, bindings, state, entered)


def _text(node: ir.Node) -> str:
    return node.local.name if isinstance(node, ir.LocalRef) else " ".join(node.span.text.split())


def _applied(node: ir.Node, bindings: dict[str, Value], state: State) -> Value:
    match node:
        case ir.VariableRef():
            return state[node.variable.index]
        case ir.LocalRef():
            return bindings.get(node.local.name, MISSING)
        case ir.FunctionApplication():
            function, key = _applied(node.function, bindings, state), _key(node, bindings, state)
            return MISSING if function is MISSING or key is MISSING else look_up(function, ((key,),))
        case _:
            return MISSING


def _key(node: ir.FunctionApplication, bindings: dict[str, Value], state: State) -> Value:
    key = node.arg.value if isinstance(node.arg, ir.Literal) else _applied(node.arg, bindings, state)
    return MISSING if isinstance(key, bool) else key


def _location(node: ir.Node, bindings: dict[str, Value], state: State) -> Location | None:
    """Where in the state the value of a variable stands, or of a variable applied."""
    if isinstance(node, ir.VariableRef):
        return Location(node.variable.index, ())
    if isinstance(node, ir.FunctionApplication):
        function = _location(node.function, bindings, state)
        if function is not None:
            return Location(function.variable, (*function.keys, (_key(node, bindings, state),)))
    return None


def _remoteness(miss: _Miss) -> float:
    """How much a relation between two values would have to change to hold."""
    if len(miss.operands) != 2:
        return 0
    left, right = expanded(miss.operands[0]), expanded(miss.operands[1])
    if is_function(left) and is_function(right):
        return _distance(left, right) if left[0] is right[0] else 0
    return abs(left - right) if type(left) is int and type(right) is int else 0


def _nearest(miss: _Miss) -> Nearest | None:
    """The near miss of a failing `x \\in S` where x is a record or another function."""
    node = miss.node
    if not (isinstance(node, ir.Builtin) and node.operator.name == r"\in" and len(miss.operands) == 2):
        return None
    item, elements = expanded(miss.operands[0]), written_out(miss.operands[1])
    if not is_function(item) or type(elements) is not frozenset:
        return None
    alike = [element for element in elements if is_function(element) and element[0] is item[0]]
    if not alike:
        return Nearest(len(elements), ())
    least = min(_distance(element, item) for element in alike)
    best = min((element for element in alike if _distance(element, item) == least), key=show)
    return Nearest(len(elements), tuple(changes("", best, item)))


def _distance(a: Any, b: Any) -> int:
    return sum(x != y for x, y in zip(a[1:], b[1:], strict=True))
