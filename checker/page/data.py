"""Converts a run to the JSON data that the scripts of the page display."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import asdict
from functools import cache
from pathlib import PurePath
from typing import Any

from ...model.diagnostics import SpecError
from ...model.problem import Problem
from ...model.source import GeneratedSpan, Source, Span
from ..interpreted.failures import prepared_interpreter
from ..interpreted.program import Program
from ..results.difference import Change, state_changes
from ..results.python_values import PythonValue
from .description import Description, describe
from .diagram import Diagram
from .inference import RESTART, name_of
from .messages import Message
from .options import DiagramOptions
from .pluscal import step_spans
from .run import MAX_FRAMES, Frame, ShownRun, Variables
from .value_table import ValueTable

MAX_CHANGES = 40
"""The number of changes that are listed for one step. The state tree marks all of them."""

Data = dict[str, Any]


class Encoder:
    """Encodes steps and places. They refer to values and source files by index, and `tables` returns those."""

    def __init__(self) -> None:
        self.values = ValueTable()
        self._sources: dict[Source, int] = {}
        self._pluscal_steps = cache(step_spans)

    def tables(self) -> Data:
        sources = [{"name": PurePath(source.name).name, "text": source.text} for source in self._sources]
        return {"values": self.values.rows, "sources": sources}

    def source(self, source: Source) -> int:
        """Add a source file unless it is known, and return its index."""
        return self._sources.setdefault(source, len(self._sources))

    def place(self, span: Span | None) -> list[int] | None:
        """Encode a span as [source, line, column, last line, last column]."""
        if span is None:
            return None
        return [self.source(span.source), span.line, span.column, span.end_line, span.end_column]

    def _action_place(self, span: Span | None) -> list[int] | None:
        if isinstance(span, GeneratedSpan):
            span = self._pluscal_steps(span.source).get((span.line, span.column), span)
        return self.place(span)

    def named(self, values: Variables) -> list[tuple[str, int]]:
        return [(name, self.values.index(value)) for name, value in values.items()]

    def _change(self, change: Change) -> tuple[str, int | None, int | None]:
        before = None if change.before is None else self.values.index(change.before)
        after = None if change.after is None else self.values.index(change.after)
        return change.path, before, after

    def step(self, before: Variables | None, frame: Frame) -> Data:
        """Encode a frame, with its changes from the state `before` as (path, old value, new value)."""
        changes = []
        if before is not None:
            changes, _ = state_changes(before, frame.state)
        return {
            "number": frame.number,
            "kind": frame.kind,
            "action": frame.action,
            "arguments": self.named(frame.arguments),
            "place": self._action_place(frame.span),
            "origin": frame.origin,
            "state": self.named(frame.state),
            "watched": self.named(frame.watched),
            "changes": [self._change(change) for change in changes[:MAX_CHANGES]],
            "moreChanges": max(0, len(changes) - MAX_CHANGES),
        }


def run_data(run: ShownRun, options: DiagramOptions) -> Data:
    """Return the data of one run. If the diagram cannot be computed, `problems` in the result says why."""
    encoder = Encoder()
    dropped_frames = max(0, len(run.frames) - MAX_FRAMES)
    frames = run.frames[dropped_frames:]
    problems: list[str] = []
    with prepared_interpreter():
        if run.problem is not None and run.problem.module.sources:
            encoder.source(run.problem.module.sources[0])  # The page shows source 0 if no place is marked.
        states_before = [None, *(frame.state for frame in frames)]
        steps = [encoder.step(before, frame) for before, frame in zip(states_before, frames, strict=False)]
        try:
            diagram = _diagram_data(run, frames, options, encoder.values, problems) if frames else None
        except SpecError as error:
            diagram = None
            problems.append(f"the page has no diagram: {error}")

    return {
        "name": run.name,
        "verdict": run.verdict,
        "outcome": run.outcome,
        "statistics": run.statistics,
        "explanation": run.explanation,
        "answer": None if run.answer is None else asdict(run.answer),
        "departures": [asdict(departure) for departure in run.departures],
        "endsInViolation": run.ends_in_violation,
        "warnings": list(map(str, run.warnings)),
        "scope": run.scope,
        "problems": problems,
        "marks": [{"label": mark.label, "place": encoder.place(mark.span)} for mark in run.marks],
        "steps": steps,
        "omitted": run.omitted + dropped_frames,
        "loop": None if run.loop is None else run.loop - dropped_frames,
        "diagram": diagram,
        **encoder.tables(),
    }


def _diagram_data(
    run: ShownRun, frames: Sequence[Frame], options: DiagramOptions, values: ValueTable, problems: list[str]
) -> Data | None:
    """Return the diagram, or None if there are no processes. Append warnings for the user to `problems`."""
    if run.diagram is not None:
        return run.diagram(values)

    description, program = _usable_description(run.problem, frames, options, problems)
    diagram = Diagram(frames, description, program)
    if not diagram.processes:
        if options.messages:
            problems.append("the page has no diagram: no processes were found; name them with --processes")
        return None
    if diagram.necessity.is_cut_short:
        problems.append("the diagram lacks the arrows to its later steps, which took too long to infer")

    lines = [{"name": name_of(process), "value": values.index(process)} for process in diagram.processes]
    if diagram.other in diagram.actors:
        lines.append({"name": description.others, "value": None})
    return {
        "lines": lines,
        "inferredFrom": None if description.messages or description.processes else list(diagram.channels),
        # A described kind of message may share its name with an unrelated variable, so give its expression.
        "channels": [formula.text for formula in description.messages.values()] or list(diagram.channels),
        "actors": diagram.actors,
        "restarts": [step for step, frame in enumerate(frames) if RESTART.search(frame.action or "")],
        "bands": list(diagram.roles.bands(diagram.actors)),
        "messages": [_message_data(message, values) for message in diagram.messages if message.sender is not None],
    }


def _usable_description(
    problem: Problem | None, frames: Sequence[Frame], options: DiagramOptions, problems: list[str]
) -> tuple[Description, Program | None]:
    """Return the user's settings of the diagram and a program to evaluate them, or else empty settings and None."""
    if problem is None:
        return Description(), None
    description = describe(problem, options)
    variables = [variable.name for variable in problem.module.variables]
    # Expressions can be evaluated only on the model's own variables, and an ALIAS shows others instead.
    if all(list(frame.state) == variables for frame in frames):
        return description, Program(problem, checked=True)
    if description != Description():
        problems.append("the diagram is inferred, because ALIAS replaces the variables that its settings read")
    return Description(), None


def python_diagram(
    values: ValueTable,
    nodes: Sequence[str],
    actors: Sequence[int | None],
    *,
    restarts: Sequence[int] = (),
    faulty: Collection[str] = (),
    messages: Sequence[Message] = (),
) -> Data:
    """Return the diagram of a run of Python code. `actors` has, for each frame, the index of the node that acts."""
    return {
        "lines": [{"name": name, "value": values.index(PythonValue(repr(name)))} for name in nodes],
        "channels": ["messages"],
        "actors": actors,
        "restarts": restarts,
        "bands": [(nodes.index(name), "faulty", 0, len(actors) - 1) for name in faulty],
        "messages": [_message_data(message, values) for message in messages],
    }


def _message_data(message: Message, values: ValueTable) -> Data:
    return {
        "type": message.type,
        "value": values.index(message.value),
        "step": message.step,
        "sender": message.sender,
        "addressee": message.addressee,
        "receipts": message.receipts,
        "lost": message.lost,
    }
