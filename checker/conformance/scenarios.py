"""Generates test scenarios from a specification: paths through its state graph, written with the mapping's names.

A scenario is a list of events with arguments, for a test to replay on the real system. The paths together cover every
event that the specification allows or, on request, every edge of the state graph.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...model.problem import Problem
from ...model.values import Value, set_string_order, to_itf
from ..interpreted.failures import checked_program, reproduced
from ..interpreted.predicates import compile_predicates
from ..interpreted.program import Program, State
from ..interpreted.startup import create_startup_strings
from .binding.disjuncts import Occurrence
from .binding.subject import initial_states
from .binding.values import FIELD, renamed
from .mapping import NODE, OPEN, Alternative, Mapping, Member
from .replay.choices import Choices

MAX_LENGTH = 100
"""Maximum length of a scenario: a path through the state graph is not extended beyond this many steps."""


@dataclass(frozen=True, eq=False, slots=True)
class EventForm:
    """One way for a trace event to arise: the event's name, and a sequence of actions that it may stand for.

    `event` is None for an action that the system does not log.
    """

    event: str | None
    members: Alternative

    @property
    def title(self) -> str:
        actions = ", ".join(member.action for member in self.members)
        return f"{self.event} ({actions})" if self.event not in (None, actions) else actions


class Move(NamedTuple):
    """One trace event as a transition in the state graph. Its arguments have the names that traces use."""

    form: EventForm
    actions: tuple[str, ...]
    fields: dict[str, Any]
    after: State


@dataclass(slots=True)
class Graph:
    """The state graph of a model, explored on demand."""

    problem: Problem
    mapping: Mapping
    program: Program = field(init=False)
    forms: list[EventForm] = field(init=False)
    _is_inside: Callable[[State, State], bool] = field(init=False)
    _choices: Choices = field(init=False)
    _moves: dict[State, list[Move]] = field(default_factory=dict)
    _names: dict[object, str] = field(init=False)
    """Specification value → its name in traces. This is the inverse of the `values` table of the trace mapping file."""

    def __post_init__(self) -> None:
        assert self.problem.next is not None
        set_string_order(self.problem.strings)
        self.program = Program(self.problem)
        create_startup_strings(self.program)
        self.program.compile_next(self.problem.next)
        self._choices = Choices(self.problem, self.program)
        predicates = compile_predicates(self.program)
        self._is_inside = lambda before, after: (
            predicates.constraints(after) < 0 and predicates.step_constraints(before, after) < 0
        )
        self._names = {value: name for name, value in self.mapping.values.items() if isinstance(value, str)}
        self.forms = list(self._forms())

    def _forms(self) -> Iterator[EventForm]:
        named: set[str] = set(self.mapping.silent)
        for event, rule in self.mapping.events.items():
            for members in rule.alternatives:
                if members:
                    named.update(member.action for member in members)
                    yield EventForm(event, members)
        for action in self.mapping.silent:
            yield EventForm(None, (Member(action),))
        for index in self.program.action_labels:
            name = self.program.labels[index].name
            if name not in named and name in self.problem.module.definitions:
                yield EventForm(name, (Member(name),))

    def initial(self) -> list[State]:
        return initial_states(self.program)

    def moves(self, state: State) -> list[Move]:
        """Return every event, with its arguments, that the specification allows in `state`."""
        found = self._moves.get(state)
        if found is None:
            found = self._moves[state] = [
                move for form in self.forms for move in self._expanded(Move(form, (), {}, state), 0)
            ]
        return found

    def _expanded(self, move: Move, index: int) -> Iterator[Move]:
        """Yield every way to take the remaining steps of `move`.

        A move is a trace event, which may stand for a sequence of specification steps. The steps before position
        `index` in that sequence have already been taken.
        """
        members = move.form.members
        if index == len(members):
            if move.actions:
                yield move
            return
        member = members[index]
        for after, values in self._successors(member.action, move.after):
            fields = _joined(move.fields, self._fields(member, values))
            yield from self._expanded(Move(move.form, (*move.actions, member.action), fields, after), index + 1)
        if member.is_optional:
            yield from self._expanded(move, index + 1)

    def _successors(self, action: str, state: State) -> list[tuple[State, tuple[Value, ...]]]:
        """Return the successors under `action` that satisfy the model's constraints, each with its arguments."""

        def failed(failure: Exception, way: Occurrence) -> None:
            checked = checked_program(self.program)
            again = lambda: checked.compile_action(way.expr)(state, [].append)  # noqa: E731
            raise reproduced(failure, self.program, checked, again) from failure

        definition = self.problem.module.definitions[action]
        return [found for found in self._choices.steps(definition, state, failed) if self._is_inside(state, found[0])]

    def _fields(self, member: Member, values: tuple[Value, ...]) -> dict[str, Any]:
        """Convert the argument values of a step to the fields of a trace event.

        This inverts the trace mapping file, which says from which field each argument is read.
        """
        fields: dict[str, Any] = {}
        for param, value in zip(self.problem.module.definitions[member.action].params, values, strict=True):
            origin = member.args.get(param.name, param.name)
            if origin != OPEN:
                name, *inner = [origin] if origin == NODE else [origin.partition(".")[0], *FIELD.findall(origin)]
                data = self.data(value)
                for key in reversed(inner):
                    data = {key: data}
                fields = _joined(fields, {name: data})
        return fields

    def data(self, value: Value) -> Any:
        """Convert a TLA+ value to JSON data, renaming values to the names that traces use for them."""
        return renamed(to_itf(value), lambda leaf: self._names.get(leaf, leaf) if isinstance(leaf, str) else leaf)


def _joined(first: dict[str, Any], second: dict[str, Any]) -> dict[str, Any]:
    """Merge two dictionaries recursively."""
    joined = dict(first)
    for key, value in second.items():
        known = joined.get(key)
        joined[key] = _joined(known, value) if isinstance(known, dict) and isinstance(value, dict) else value
    return joined


# --- paths -----------------------------------------------------------------------------------------------------------


@dataclass(slots=True)
class Planner:
    """Chooses paths through a graph until every event is covered or, with `each_edge`, every edge."""

    graph: Graph
    each_edge: bool = False
    max_states: int = 100_000
    covered: set[object] = field(default_factory=set)
    is_cut: bool = False
    """True if the search for an event or edge that is not yet covered gave up after `max_states` states."""

    @property
    def missing(self) -> list[EventForm]:
        """Return the events that no path covers yet."""
        return [form for form in self.graph.forms if form not in self.covered]

    def paths(self) -> Iterator[tuple[State, list[Move]]]:
        """Yield each path together with its initial state."""
        while self.each_edge or self.missing:
            found = self._nearest(self.graph.initial())
            if found is None:
                return
            start, path = found
            while len(path) < MAX_LENGTH and (self.each_edge or self.missing):
                more = self._nearest([path[-1].after])
                if more is None:
                    break
                path += more[1]
            yield start, path

    def _nearest(self, states: Iterable[State]) -> tuple[State, list[Move]] | None:
        """Find the shortest path from one of `states` to an event or edge that is not yet covered, and mark it as
        covered.
        """
        parents: dict[State, tuple[State, int] | None] = dict.fromkeys(states)
        queue = deque(parents)
        while queue:
            state = queue.popleft()
            for index, move in enumerate(self.graph.moves(state)):
                if self._key(state, index) not in self.covered:
                    return self._cover(parents, state, index)
                if move.after not in parents:
                    if len(parents) >= self.max_states:
                        self.is_cut = True
                        return None
                    parents[move.after] = state, index
                    queue.append(move.after)
        return None

    def _key(self, state: State, index: int) -> object:
        return (state, index) if self.each_edge else self.graph.moves(state)[index].form

    def _cover(
        self, parents: dict[State, tuple[State, int] | None], state: State, index: int
    ) -> tuple[State, list[Move]]:
        path: list[Move] = []
        step: tuple[State, int] | None = state, index
        while step is not None:
            state, index = step
            move = self.graph.moves(state)[index]
            path.append(move)
            self.covered |= {self._key(state, index), move.form}
            step = parents[state]
        return state, path[::-1]


def scenario_lines(graph: Graph, number: int, start: State, path: list[Move]) -> Iterator[dict[str, Any]]:
    """Yield a scenario as JSON objects: the initial state, then each event with the variables that it changes."""
    names = [variable.name for variable in graph.problem.module.variables]
    yield {
        "scenario": number,
        "step": 0,
        "state": {name: graph.data(value) for name, value in zip(names, start, strict=True)},
    }
    before = start
    for step, move in enumerate(path, 1):
        args = {name: value for name, value in move.fields.items() if name != NODE}
        node = {"node": move.fields[NODE]} if NODE in move.fields else {}
        values = zip(names, before, move.after, strict=True)
        changes = {name: graph.data(new) for name, old, new in values if old != new}
        yield {
            "scenario": number,
            "step": step,
            "event": move.form.event,
            **node,
            "args": args,
            "actions": list(move.actions),
            "changes": changes,
        }
        before = move.after
