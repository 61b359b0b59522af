"""From a specification to tests: paths through its state graph, in the words of a mapping, to be played on a system.

What a trace tells of a system, a scenario asks of it: events with arguments. Paths are laid so that every event that
the specification allows occurs in one of them, or every edge of the state graph.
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
from .choices import Choices
from .disjuncts import Occurrence
from .mapping import NODE, OPEN, Alternative, Mapping, Member
from .reading import FIELD, renamed
from .subject import initial_states

MAX_LENGTH = 100
"""Steps after which a new scenario begins."""


@dataclass(frozen=True, eq=False, slots=True)
class Sequel:
    """An event, and the steps that it stands for. Steps without an event are taken by the environment."""

    event: str | None
    members: Alternative

    @property
    def title(self) -> str:
        actions = ", ".join(member.action for member in self.members)
        return f"{self.event} ({actions})" if self.event not in (None, actions) else actions


class Move(NamedTuple):
    """An event in one state, with its arguments in the words of the mapping."""

    sequel: Sequel
    actions: tuple[str, ...]
    fields: dict[str, Any]
    after: State


@dataclass(slots=True)
class Graph:
    """The state graph of a model, explored as far as it is asked for."""

    problem: Problem
    mapping: Mapping
    program: Program = field(init=False)
    sequels: list[Sequel] = field(init=False)
    _is_inside: Callable[[State, State], bool] = field(init=False)
    _choices: Choices = field(init=False)
    _moves: dict[State, list[Move]] = field(default_factory=dict)
    _names: dict[object, str] = field(init=False)
    """The mapping's names of values."""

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
        self.sequels = list(self._sequels())

    def _sequels(self) -> Iterator[Sequel]:
        named: set[str] = set(self.mapping.silent)
        for event, rule in self.mapping.events.items():
            for members in rule.alternatives:
                if members:
                    named.update(member.action for member in members)
                    yield Sequel(event, members)
        for action in self.mapping.silent:
            yield Sequel(None, (Member(action),))
        for index in self.program.action_labels:
            name = self.program.labels[index].name
            if name not in named and name in self.problem.module.definitions:
                yield Sequel(name, (Member(name),))

    def initial(self) -> list[State]:
        return initial_states(self.program)

    def moves(self, state: State) -> list[Move]:
        """Every event that the specification allows in a state."""
        found = self._moves.get(state)
        if found is None:
            found = self._moves[state] = [
                move for sequel in self.sequels for move in self._expanded(Move(sequel, (), {}, state), 0)
            ]
        return found

    def _expanded(self, move: Move, index: int) -> Iterator[Move]:
        """The move, continued by the steps of its event from that index on."""
        members = move.sequel.members
        if index == len(members):
            if move.actions:
                yield move
            return
        member = members[index]
        for after, values in self._successors(member.action, move.after):
            fields = _joined(move.fields, self._fields(member, values))
            yield from self._expanded(Move(move.sequel, (*move.actions, member.action), fields, after), index + 1)
        if member.is_optional:
            yield from self._expanded(move, index + 1)

    def _successors(self, action: str, state: State) -> list[tuple[State, tuple[Value, ...]]]:
        """The states that an action leads to, with its arguments."""

        def failed(failure: Exception, way: Occurrence) -> None:
            checked = checked_program(self.program)
            again = lambda: checked.compile_action(way.expr)(state, [].append)  # noqa: E731
            raise reproduced(failure, self.program, checked, again) from failure

        definition = self.problem.module.definitions[action]
        return [found for found in self._choices.steps(definition, state, failed) if self._is_inside(state, found[0])]

    def _fields(self, member: Member, values: tuple[Value, ...]) -> dict[str, Any]:
        """The arguments of a step as the mapping finds them in an event."""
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
        """A value as JSON data, in the words of the mapping."""
        return renamed(to_itf(value), lambda leaf: self._names.get(leaf, leaf) if isinstance(leaf, str) else leaf)


def _joined(first: dict[str, Any], second: dict[str, Any]) -> dict[str, Any]:
    """Both tables in one, and so the tables within them."""
    joined = dict(first)
    for key, value in second.items():
        known = joined.get(key)
        joined[key] = _joined(known, value) if isinstance(known, dict) and isinstance(value, dict) else value
    return joined


# --- paths -----------------------------------------------------------------------------------------------------------


@dataclass(slots=True)
class Planner:
    """Lays paths through a graph until each event has occurred; with `each_edge`, until each edge is part of one."""

    graph: Graph
    each_edge: bool = False
    max_states: int = 100_000
    covered: set[object] = field(default_factory=set)
    is_cut: bool = False
    """Whether the search for what is not covered yet has met its bound."""

    @property
    def missing(self) -> list[Sequel]:
        """The events that occur in no path so far."""
        return [sequel for sequel in self.graph.sequels if sequel not in self.covered]

    def paths(self) -> Iterator[tuple[State, list[Move]]]:
        """Each path with the state in which it begins."""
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
        """The shortest way from one of the states through something that is not covered yet."""
        came: dict[State, tuple[State, int] | None] = dict.fromkeys(states)
        queue = deque(came)
        while queue:
            state = queue.popleft()
            for index, move in enumerate(self.graph.moves(state)):
                if self._key(state, index) not in self.covered:
                    return self._cover(came, state, index)
                if move.after not in came:
                    if len(came) >= self.max_states:
                        self.is_cut = True
                        return None
                    came[move.after] = state, index
                    queue.append(move.after)
        return None

    def _key(self, state: State, index: int) -> object:
        return (state, index) if self.each_edge else self.graph.moves(state)[index].sequel

    def _cover(self, came: dict[State, tuple[State, int] | None], state: State, index: int) -> tuple[State, list[Move]]:
        path: list[Move] = []
        step: tuple[State, int] | None = state, index
        while step is not None:
            state, index = step
            move = self.graph.moves(state)[index]
            path.append(move)
            self.covered |= {self._key(state, index), move.sequel}
            step = came[state]
        return state, path[::-1]


def scenario_lines(graph: Graph, number: int, start: State, path: list[Move]) -> Iterator[dict[str, Any]]:
    """One scenario as JSON objects: the state in which it begins, then an event each, with what it changes."""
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
            "event": move.sequel.event,
            **node,
            "args": args,
            "actions": list(move.actions),
            "changes": changes,
        }
        before = move.after
