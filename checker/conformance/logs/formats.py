"""Parses log lines into fields, for the JSON, logfmt and plain text formats."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, time
from typing import Any

from ....model.diagnostics import TraceError
from .files import Recording
from .json_lines import JsonLines, read_number
from .table import Log

PAIR = re.compile(r'([^\s="]+)=("(?:[^"\\]|\\.)*"|\S*)')
NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?")
WORDS: dict[str, bool | None] = {"true": True, "false": False, "null": None}
UNITS = ((1e17, 1), (1e14, 1_000), (1e11, 1_000_000))
"""Table for guessing the unit of a numeric timestamp: (least timestamp in that unit, nanoseconds per unit).

Timestamps below 1e11 are in seconds. Larger ones cannot be, because they would lie centuries in the future.
"""
SECOND = 1_000_000_000


class Lines:
    """Iterates over the parseable lines of one log. `ignored` counts the other lines."""

    def __init__(self, recording: Recording, log: Log, mentions_event: Callable[[str], bool]) -> None:
        """Prepare to parse the log text `recording` with the settings `log`.

        `mentions_event` is called with each line that cannot be parsed. It returns True if the line looks like a
        damaged event rather than unrelated text.
        """
        self.recording = recording
        self.log = log
        self.mentions_event = mentions_event
        self.ignored = 0
        self.is_cut = False

    def __iter__(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yield (line number, fields) pairs. Raises TraceError if a line with an event is damaged."""
        if self.log.format == "json":
            objects = JsonLines(self.recording, self.mentions_event)
            yield from objects
            self.ignored, self.is_cut = objects.ignored, objects.is_cut
            return
        for number, text in enumerate(self.recording.source.lines, 1):
            if text and not text.isspace():
                found = _logfmt(text) if self.log.format == "logfmt" else _text(text, self.log)
                if found is None:
                    self.ignored += 1
                else:
                    yield number, found


def _logfmt(text: str) -> dict[str, Any] | None:
    return {key: _scalar(value) for key, value in PAIR.findall(text)} or None


def _text(text: str, log: Log) -> dict[str, Any] | None:
    if log.pattern is None:
        return {log.event[0]: text}
    found = log.pattern.search(text)
    return None if found is None else groups(found)


def groups(found: re.Match[str]) -> dict[str, Any]:
    """Convert the named groups of a match to fields."""
    return {name: _scalar(value) for name, value in found.groupdict().items() if value is not None}


def _scalar(text: str) -> Any:
    """Interpret untyped text as a boolean, null, number or JSON data, or else keep it as a string."""
    if text in WORDS:
        return WORDS[text]
    if NUMBER.fullmatch(text):
        return read_number(text) if "." in text else int(text)
    if text[:1] in ('"', "{", "["):
        try:
            return json.loads(text, parse_float=read_number)
        except (ValueError, RecursionError):
            return text.strip('"')
    return text


def field_at(fields: dict[str, Any], name: str) -> Any:
    """Look up a field, or a nested field such as `event.name`. Return None if it is missing."""
    if name in fields:
        return fields[name]
    value: Any = fields
    for key in name.split("."):
        if isinstance(value, list) and key.isdecimal() and int(key) < len(value):
            value = value[int(key)]
        elif isinstance(value, dict) and key in value:
            value = value[key]
        else:
            return None
    return value


def nanoseconds(value: Any) -> int:
    """Convert a timestamp (a number, an ISO 8601 date and time, or a time of day) to nanoseconds.

    Raises TraceError without a location if the value is not a time.
    """
    if isinstance(value, str) and NUMBER.fullmatch(value):
        value = float(value) if "." in value else int(value)
    if isinstance(value, int | float) and not isinstance(value, bool):
        unit = next((unit for least, unit in UNITS if abs(value) >= least), SECOND)
        return value * unit if isinstance(value, int) else round(value * unit)
    if isinstance(value, str):
        text = value.strip().replace("/", "-").replace(",", ".")
        try:
            moment = datetime.fromisoformat(text)
        except ValueError:
            try:
                moment = datetime.combine(datetime(1970, 1, 1), time.fromisoformat(text))
            except ValueError:
                moment = None
        if moment is not None:
            since = (moment if moment.tzinfo else moment.replace(tzinfo=UTC)) - datetime(1970, 1, 1, tzinfo=UTC)
            return ((since.days * 86_400 + since.seconds) * 1_000_000 + since.microseconds) * 1_000
    raise TraceError(
        f"{json.dumps(value, ensure_ascii=False)} is not a time",
        expected="a number of seconds, or a time such as 2026-05-01T12:00:00.123Z",
    )
