"""Binds an event quickly, by repeating what was done for an earlier event of the same shape.

The shape of an event is its name, its node and the names of its fields. `Binder` checks the first event of each shape,
and any event that its plan cannot bind.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ....model.diagnostics import TraceError
from ....model.values import Value
from ..conditions import Selections, selected
from ..trace import Event
from .bound import Step
from .values import MISSING, Keys, cache_key, look_up

MAX_RECENT = 16
Alternatives = tuple[tuple[Step, ...], ...]


class Origin(NamedTuple):
    """A value, and its place in an event. Without a `name`, all events of a shape have that value."""

    value: Value
    name: str | None = None
    keys: Keys = ()
    selections: Selections | None = None
    """For a field that `where` reads, the parts that it reads. None for an argument."""

    def inner(self, fields: Sequence[str]) -> Origin:
        keys = tuple((field,) for field in fields)
        return Origin(look_up(self.value, keys), self.name, self.keys + keys)


class Plan:
    """The steps of the events of one shape, with the origin of each argument."""

    def __init__(self, convert: Callable[[Any], Value], intern: Callable[[Value], Value]) -> None:
        self._convert, self._intern = convert, intern
        self._added: list[tuple[Step, list[Origin]]] = []
        self._alternatives: list[list[tuple[Step, list[Origin]]]] = []
        self._required: list[Origin] = []
        self._wanted: tuple[Value, ...] = ()
        self._recent: dict[bytes, Alternatives] | None = {}
        """The results for recent arguments. None if they also depend on other fields."""

    def add(self, step: Step, origins: list[Origin]) -> Step:
        self._added.append((step, origins))
        if any(origin.selections is not None for origin in origins):
            self._recent = None
        return step

    def require(self, origin: Origin, value: Value) -> None:
        """Apply this plan only to events that have `value` at `origin`."""
        self._required.append(origin)
        self._wanted += (value,)

    def complete(self, alternatives: Alternatives) -> bool:
        """Take the steps of the first event. Return False if that event does not meet the requirements itself."""
        origins = {id(step): found for step, found in self._added}
        self._alternatives = [[(step, origins.get(id(step), [])) for step in steps] for steps in alternatives]
        return tuple(origin.value for origin in self._required) == self._wanted

    def alternatives(self, event: Event) -> Alternatives | None:
        """Return the sequences of steps that an event may stand for, or None if it needs all checks."""
        recent = self._recent
        try:
            if recent is None:
                return self._bound(event)
            key = cache_key(event.args)
            found = recent.get(key)
            if found is None:
                if len(recent) >= MAX_RECENT:
                    recent.clear()
                found = recent[key] = self._bound(event)
        except (TraceError, RecursionError, LookupError):
            return None
        return found

    def _bound(self, event: Event) -> Alternatives:
        args = {name: self._intern(self._convert(data)) for name, data in event.args.items()}
        if self._required and self._values(self._required, event, args) != self._wanted:
            raise LookupError
        found: Alternatives = ()
        for planned in self._alternatives:
            steps: tuple[Step, ...] = ()
            for one, origins in planned:
                steps += (Step(one.action, one.given, self._values(origins, event, args), one.steps, one.is_optional),)
            found += (steps,)
        return found

    def _values(self, origins: list[Origin], event: Event, args: dict[str, Value]) -> tuple[Value, ...]:
        found: list[Value] = []
        for value, name, keys, selections in origins:
            if name is None:
                found.append(value)
            elif selections is not None:
                data = event.fields[name] if name in event.fields else event.args[name]
                found.append(data if type(data) is int else self._convert(selected(data, selections)))
            elif not keys:
                found.append(args[name])
            elif (inner := look_up(args[name], keys)) is not MISSING:
                found.append(inner)
            else:
                raise LookupError
        return tuple(found)
