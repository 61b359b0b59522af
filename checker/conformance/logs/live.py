"""Reads a trace that is still being written, a few lines at a time."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import BinaryIO

from ....model.diagnostics import InputError, TraceError
from ....model.files import decode
from ....model.source import Source, Span
from ..mapping import Mapping
from ..trace import Trace, parse_trace
from .files import STANDARD_INPUT, Recording
from .runs import read_lines

POLL_SECONDS = 0.2
"""Seconds to wait before polling a file that has not grown."""
CHUNK_BYTES = 1 << 20
"""Number of bytes per read. A line may span several reads."""


class Chunk(Source):
    """An excerpt of a file that is not held in memory as a whole. Its lines keep their numbers from the file."""

    def __init__(self, source: Source, skipped: int) -> None:
        super().__init__(source.name, source.text, source.path)
        self.skipped = skipped

    def line(self, number: int) -> str:
        return super().line(number - self.skipped)


def live_traces(path: Path) -> Iterator[Trace]:
    """Yield the events of a trace in batches as they arrive, each batch as a Trace with the original header.

    Stops at the end of standard input, at a `{"kind": "end"}` line, or after the number of events that the header
    announces. Raises InputError or TraceError.
    """
    header, expected, skipped, events = "", None, 0, 0
    for text in _whole_lines(path):
        first, last = skipped, text.rstrip().rpartition("\n")[2]
        skipped += text.count("\n")
        if not header:
            blank = len(text) - len(text.lstrip())
            header, _, rest = text[blank:].partition("\n")
            if not header:
                continue
            first += text.count("\n", 0, blank) + 1
            header, expected = _without_count(header)
            text = rest
        is_over, announced = _end(last)
        if is_over:
            text = text.rstrip().removesuffix(last)
            expected = announced if expected is None else expected
        if text.strip():
            # The batch starts at line `first` of the file, and is parsed with the header line in front of it. Shift the
            # line numbers so that they match the file.
            trace = _parsed(Source(str(path), f"{header}\n{text}", path), first - 1)
            events += len(trace.events)
            yield trace
        if is_over or events == expected:
            if expected not in (None, events):
                raise TraceError(f"{path} is not complete", expected=f"{expected} events", got=str(events))
            return


def _without_count(header: str) -> tuple[str, int | None]:
    """Remove the `events` count from a trace's JSON header line. Return the new line, and the count or None.

    The header is reused for each batch of events, where the count for the whole trace would be wrong.
    """
    try:
        data = json.loads(header)
    except ValueError:
        return header, None
    if not isinstance(data, dict) or type(data.get("events")) is not int:
        return header, None
    expected = data.pop("events")
    return json.dumps(data, ensure_ascii=False), expected


def _end(line: str) -> tuple[bool, int | None]:
    """Return whether `line` is the trace's end marker, and the event count in it."""
    if '"end"' not in line:
        return False, None
    try:
        data = json.loads(line)
    except ValueError:
        return False, None
    is_end = isinstance(data, dict) and data.get("kind") == "end"
    return is_end, data.get("events") if is_end else None


def _whole_lines(path: Path) -> Iterator[str]:
    """Yield complete lines from a file as it grows, or from standard input until it ends."""
    if str(path) == STANDARD_INPUT:
        for line in sys.stdin.buffer:
            yield decode(line, STANDARD_INPUT).text
        return
    try:
        with path.open("rb") as file:
            yield from _growing(file, path)
    except OSError as error:
        raise InputError(f"cannot read {path}: {error.strerror}") from error


def _growing(file: BinaryIO, path: Path) -> Iterator[str]:
    partial_line = b""
    while True:
        data = file.read(CHUNK_BYTES)
        if not data:
            if path.stat().st_size < file.tell():
                raise InputError(f"{path} was truncated while it was being read")
            time.sleep(POLL_SECONDS)
            continue
        whole, end, rest = (partial_line + data).rpartition(b"\n")
        partial_line = rest
        if end:
            yield decode(whole + end, str(path), path).text


def live_logs(path: Path, mapping: Mapping, spec: str) -> Iterator[Trace]:
    """Yield the events of a log in batches as they arrive.

    A log has no header or end marker. Reading ends only if the log is standard input and that is closed.
    """
    events = skipped = 0
    for text in _whole_lines(path):
        source = Source(str(path), text, path)
        parse = lambda one, first=events + 1: read_lines(Recording(one), path, mapping, spec, first)  # noqa: E731
        trace = _parsed(source, skipped, parse)
        skipped += text.count("\n")
        events += len(trace.events)
        if trace.events:
            yield trace


def _parsed(source: Source, skipped: int, parse: Callable[[Source], Trace] = parse_trace) -> Trace:
    """Parse a batch of lines from the middle of a trace file.

    `skipped` is added to the line numbers in events and errors, so that they refer to the whole file.
    """
    chunk = Chunk(source, skipped)
    try:
        trace = parse(source)
    except TraceError as error:
        span = error.span
        if span is not None and span.source is source:
            error.span = Span(chunk, span.line + skipped, span.column, span.end_line + skipped, span.end_column)
        raise
    return replace(trace, events=[replace(event, source=chunk, line=event.line + skipped) for event in trace.events])
