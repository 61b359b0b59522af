"""Parses traces in the NDJSON format that trace-schema.json describes, reporting errors with line and column.

Values remain JSON data here. The `binding` module interprets them for a specification.
"""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from importlib.resources import files
from itertools import pairwise
from pathlib import Path as FilePath
from typing import Any, NoReturn

from ...model.diagnostics import TraceError, did_you_mean
from ...model.source import Source, Span
from .logs.files import Recording, cut_line, read_recording
from .logs.json_lines import JsonLines
from .logs.json_places import Path, element_range

SCHEMA = "trace-schema.json"
TYPES: dict[str, type] = {"object": dict, "array": list, "string": str, "integer": int}
ARTICLES = {"object": "an object", "array": "an array", "string": "a string", "integer": "an integer"}
UNORDERED = {"vc": "a vector clock", "t": "a time interval"}
"""Event keys that describe a partial order, such as a vector clock.

A trace that uses them is rejected, because replaying it in file order would ignore their meaning.
"""


@dataclass(frozen=True, slots=True)
class Header:
    """The first line of a trace. `nodes` and `observed` are None if the trace omits them.

    A log has no header line, so it gets a synthetic header with `line` 0.
    """

    line: int
    spec: str
    constants: dict[str, Any]
    nodes: tuple[str, ...] | None
    observed: tuple[str, ...] | None
    events: int | None = None
    """The announced number of events, used to detect a truncated trace."""


@dataclass(frozen=True, slots=True)
class Event:
    """One event of a trace. The values that it records are still JSON data.

    `actions` lists the actions that the event may stand for. It is None if any step of the specification matches.

    The events of a run may come from several files and be only partially ordered. `after` holds the indices in
    `Trace.events` of this event's direct predecessors. It is None if this event follows all earlier events.
    """

    source: Source
    line: int
    seq: int
    node: str | None
    actions: tuple[str, ...] | None
    args: dict[str, Any]
    """Arguments for the action. It is an error if no action takes one of them."""
    pre: dict[str, Any]
    """Observations of the state before the event."""
    obs: dict[str, Any]
    """Observations of the state after the event."""
    message_id: str | None
    fields: dict[str, Any] = field(default_factory=dict)
    """The event's named values, which the mapping can refer to.

    For a system's own log, these are all fields of the line. For a trace in Comitia's format, they are the `args`.
    """
    after: tuple[int, ...] | None = None
    root: Path | None = ("args",)
    """The keys that lead to the event's `fields` within its line of JSON. None if the line is not JSON."""

    @property
    def where(self) -> str:
        """Return `file:line`, for use in messages."""
        return f"{self.source.name}:{self.line}"

    @property
    def title(self) -> str:
        name = " or ".join(self.actions) if self.actions is not None else "any step"
        return f"{name} by {self.node}" if self.node is not None else name

    def place(self, path: Path = (), *, key: bool = False) -> Span:
        """Return the source location of the JSON element at `path` in the event's line, or of its key if `key`
        is true.
        """
        if self.root == ("args",):
            return place_in(self.source, self.line, path, key=key)
        if path[:1] == ("args",) and len(path) > 1:
            return self._place_of(str(path[1]), path[2:])
        return Span(self.source, self.line, 1, self.line, max(1, len(self.source.line(self.line))))

    def _place_of(self, name: str, path: Path) -> Span:
        """Return the location of the element at `path` inside the log field `name`, or else that of the whole line."""
        if self.root is not None:
            for way in ((name,), tuple(int(key) if key.isdecimal() else key for key in name.split("."))):
                with suppress(AssertionError, IndexError, ValueError):
                    return place_in(self.source, self.line, (*self.root, *way, *path))
        return self.place()


@dataclass(frozen=True, slots=True)
class Trace:
    """A recorded run. `source` is the file with the header; `events` are in the order that the search tries first."""

    source: Source
    header: Header
    events: list[Event] = field(repr=False)
    ignored: int = 0
    """Number of lines that are not events."""
    warnings: tuple[str, ...] = ()
    """Warnings from reading the files, such as a truncated last line."""
    is_mapped: bool = False
    """True once the events' arguments and observations have been derived from their fields."""

    def place(self, path: Path = (), *, key: bool = False) -> Span:
        """Return the location of the JSON element at `path` in the header, or of its key if `key` is true.

        A log has no header, so for a log return the start of the file.
        """
        if self.header.line == 0:
            return Span(self.source, 1, 1, 1, 1)
        return place_in(self.source, self.header.line, path, key=key)


def place_in(source: Source, line: int, path: Path = (), *, key: bool = False) -> Span:
    """Return the source location of the element at `path` in a line of JSON, or of its key if `key` is true."""
    start, end = element_range(source.line(line), path, key=key)
    return Span(source, line, start + 1, line, end)


def read_trace(path: FilePath) -> Trace:
    """Read the trace at `path`, which may be gzipped. `-` means standard input.

    Raises:
        InputError: the file cannot be read.
        TraceError: the file is not a trace, or has no events.
    """
    return _parse(read_recording(path))


def parse_trace(source: Source) -> Trace:
    """Parse a trace from text. Raises TraceError."""
    return _parse(Recording(source))


def _parse(recording: Recording) -> Trace:
    reader = _Reader(recording.source)
    lines = JsonLines(recording)
    objects = list(lines)
    if not objects:
        raise TraceError("the trace is empty", expected="a header line, then one event per line")
    header = reader.header(*objects[0])
    count = header.events
    if objects[-1][1].get("kind") == "end":
        count = reader.end(*objects.pop())
    events = [reader.event(number, data) for number, data in objects[1:]]
    if not events:
        raise TraceError(
            "the trace has no events",
            reader.place(header.line),
            hint="an empty trace would conform to any specification",
        )
    reader.check_order(events)
    if count is not None and count != len(events):
        raise TraceError(
            "the trace is not complete", events[-1].place(), expected=f"{count} events", got=str(len(events))
        )
    warnings = list(recording.warnings)
    if lines.is_cut:
        warnings.append(cut_line(recording))
    return Trace(recording.source, header, events, lines.ignored, tuple(warnings))


def check_beginning(trace: Trace) -> None:
    """Raise TraceError unless the trace includes the first event of its run, whose `seq` is 0 or 1."""
    first = min(trace.events, key=lambda event: event.seq)
    if first.seq > 1:
        raise TraceError(
            f"events before {first.seq} are missing",
            first.place(("seq",)),
            expected="the first event of the run, whose `seq` is 1",
            got=str(first.seq),
            hint='`init = "observed"` in the mapping allows a trace to begin anywhere',
        )


@cache
def schema() -> dict[str, Any]:
    """Return the definitions in the JSON Schema of a trace line, keyed by name."""
    assert __package__ is not None
    return json.loads((files(__package__) / SCHEMA).read_text(encoding="utf-8"))["$defs"]


class _Reader:
    def __init__(self, source: Source) -> None:
        self.source = source

    def place(self, line: int, path: Path = (), *, key: bool = False) -> Span:
        return place_in(self.source, line, path, key=key)

    def header(self, line: int, data: dict[str, Any]) -> Header:
        if data.get("kind") != "header":
            raise TraceError(
                "the trace does not begin with a header",
                self.place(line),
                expected='{"kind":"header","format":1,"spec":…,"constants":{…},…}',
            )
        self._check_shape(line, data, "header")
        nodes, observed = data.get("nodes"), data.get("observed")
        return Header(
            line,
            data["spec"],
            data["constants"],
            None if nodes is None else tuple(nodes),
            None if observed is None else tuple(observed),
            data.get("events"),
        )

    def end(self, line: int, data: dict[str, Any]) -> int:
        """Validate the end marker and return its event count."""
        self._check_shape(line, data, "end")
        return data["events"]

    def event(self, line: int, data: dict[str, Any]) -> Event:
        if data.get("kind") == "header":
            raise TraceError(
                "a second header", self.place(line, ("kind",)), expected="one run per file, with the header first"
            )
        self._check_shape(line, data, "event")
        action = data.get("action")
        actions = (action,) if isinstance(action, str) else action
        args = data.get("args", {})
        return Event(
            self.source,
            line,
            data["seq"],
            data.get("node"),
            None if actions is None else tuple(actions),
            args,
            data.get("pre", {}),
            data.get("obs", {}),
            data.get("msg_id"),
            args,
        )

    def check_order(self, events: list[Event]) -> None:
        """Raise TraceError unless sequence numbers are consecutive. A gap would leave part of the run unchecked."""
        for previous, event in pairwise(events):
            if event.seq != previous.seq + 1:
                is_gap = event.seq > previous.seq
                raise TraceError(
                    "events are missing before this one" if is_gap else "events are out of order",
                    self.place(event.line, ("seq",)),
                    expected=f"seq {previous.seq + 1}, after {previous.seq} in line {previous.line}",
                    got=str(event.seq),
                )

    def _check_shape(self, line: int, data: dict[str, Any], kind: str) -> None:
        definition = schema()[kind]
        known = definition["properties"]
        for key, value in data.items():
            if key not in known:
                self._unknown_key(line, key, kind, known)
            found = _schema_violation(value, known[key])
            if found is not None:
                path, expected = found
                place = self.place(line, (key, *path))
                raise TraceError(f"`{key}` is malformed", place, expected=expected, got=place.text)
        for key in definition["required"]:
            if key not in data:
                raise TraceError(f"the {kind} has no `{key}`", self.place(line), expected=_describe(known[key]))

    def _unknown_key(self, line: int, key: str, kind: str, known: dict[str, Any]) -> NoReturn:
        place = self.place(line, (key,), key=True)
        if key in UNORDERED:
            raise TraceError(
                f"`{key}` ({UNORDERED[key]}) is not supported: events are replayed in the order of their lines",
                place,
                hint="merge the logs of the nodes into one order that respects causality, and leave the key out",
            )
        raise TraceError(
            f"the {kind} has an unknown key `{key}`",
            place,
            expected=", ".join(known),
            hint=did_you_mean(key, known),
        )


def _schema_violation(value: object, shape: dict[str, Any]) -> tuple[Path, str] | None:
    """Return the path of the first schema violation and what was expected, or None. TLA+ values are checked later."""
    if "$ref" in shape:
        return None
    if "const" in shape:
        fits = type(value) is type(shape["const"]) and value == shape["const"]
        return None if fits else ((), _describe(shape))
    if "oneOf" in shape:
        fits = any(_schema_violation(value, option) is None for option in shape["oneOf"])
        return None if fits else ((), _describe(shape))
    if type(value) is not TYPES[shape["type"]]:
        return (), _describe(shape)
    if isinstance(value, list):
        if len(value) < shape.get("minItems", 0):
            return (), "at least one element"
        for index, item in enumerate(value):
            found = _schema_violation(item, shape["items"])
            if found is not None:
                return (index, *found[0]), found[1]
    return None


def _describe(shape: dict[str, Any]) -> str:
    """Describe in words the value that a schema requires."""
    if "const" in shape:
        return json.dumps(shape["const"])
    if "oneOf" in shape:
        words = " or ".join(_describe(option) for option in shape["oneOf"])
    else:
        words = ARTICLES[shape["type"]]
        if "items" in shape and "type" in shape["items"]:
            words += f" of {shape['items']['type']}s"
    return f"{words}: {shape['description']}" if "description" in shape else words
