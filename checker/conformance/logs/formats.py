"""Parses log lines into fields, for the JSON, logfmt and plain text formats."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence, ValuesView
from typing import Any

from ....model.diagnostics import TraceError
from ....model.values.core import PYTHON_DIGITS
from .files import Recording, uncoloured
from .ignored import IgnoredLines, line_place
from .json_lines import LOG_DECODER, DuplicateKey, JsonLines, read_number, unambiguous
from .table import Log

PAIR = re.compile(r'([^\s="]+)=("(?:[^"\\]|\\.)*"|\S*)')
QUOTED = re.compile(r'"(?:[^"\\]|\\.)*"')
NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?")
WORDS: dict[str, bool | None] = {"true": True, "false": False, "null": None}
EACH = "*"
ABSENT = object()
"""A default for `field_at` that distinguishes a missing field from `null`."""


class Lines:
    """Iterates over the lines of one log that have fields. The other lines are added to `ignored`."""

    def __init__(self, recording: Recording, log: Log, ignored: IgnoredLines) -> None:
        self.recording = recording
        self.log = log
        self.ignored = ignored
        self.is_cut = False
        """True if the last line is truncated JSON."""

    def __iter__(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yield (line number, fields) pairs. Raises TraceError if a line with an event is damaged."""
        if self.log.format == "json":
            objects = JsonLines(self.recording, self.ignored.mentioned, self._skip)
            yield from objects
            self.is_cut = objects.is_cut
            return
        for number, text in self.recording.lines():
            try:
                found = _logfmt(text) if self.log.format == "logfmt" else _text(text, self.log)
            except DuplicateKey as error:
                if self.ignored.mentioned(text):
                    place = line_place(self.recording.source, number)
                    raise TraceError(f"the key `{error}` occurs twice in the line", place) from error
                found = None
            if found is None:
                self._skip(number, text)
            else:
                yield number, found

    def _skip(self, number: int, text: str) -> None:
        self.ignored.add_line(text, self.recording.source, number)


def _logfmt(text: str) -> dict[str, Any] | None:
    return unambiguous([(key, _scalar(value)) for key, value in PAIR.findall(text)]) or None


def is_torn(recording: Recording) -> bool:
    """Test whether the last line of logfmt ends inside a key, before a value, or inside quotes or brackets."""
    text = uncoloured(recording.source.lines[-1]).rstrip()
    pairs = list(PAIR.finditer(text))
    if not pairs or pairs[-1].end() < len(text):
        return True
    value = pairs[-1][2]
    opened = value.count("{") + value.count("[") - value.count("}") - value.count("]")
    return not QUOTED.fullmatch(value) if value.startswith('"') else not value or opened > 0


def joined_logfmt(
    text: str, keys: tuple[str, ...], wanted: dict[str, list[Any]]
) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yield the fields of both lines, for each place in `text` at which a line end may have been lost.

    Such a place is inside an unquoted word: before one of `keys`, as in `msg=hitag=trace`, or after a value that is
    `wanted` for its key, as in `tag=tracemsg=hi`. Longer keys such as `last_event`, and queries of URLs, do not count.
    """
    if not wanted and all(text.count(f"{key}=") == f" {text}".count(f" {key}=") for key in keys) and '"' not in text:
        return
    for pair in PAIR.finditer(text):
        key, value = pair.groups()
        cuts = [pair.end(1) - len(one) for one in keys if key.endswith(one) and key[: -len(one)][-1:].isalnum()]
        if "=" in value and not value.startswith('"'):
            places = (value.find(f"{one}=") for one in keys)
            cuts += [pair.start(2) + at for at in places if at >= 0 and value[:at][-1:] not in ("?", "&")]
            cuts += [pair.start(2) + len(str(one)) for one in wanted.get(key, ()) if value.startswith(str(one))]
        elif QUOTED.fullmatch(value) and text[pair.end() : pair.end() + 1].strip():
            # The closing quote opens a value of the next line.
            cuts += [pair.start(2) + at for one in keys if (at := value.find(f"{one}=")) >= 0]
        for cut in cuts:
            first, second = ({k: _scalar(v) for k, v in PAIR.findall(part)} for part in (text[:cut], text[cut:]))
            yield first, second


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
    if NUMBER.fullmatch(text) and len(text) < PYTHON_DIGITS:
        return read_number(text) if "." in text else int(text)
    if text[:1] in ('"', "{", "["):
        try:
            return LOG_DECODER.decode(text)
        except (ValueError, RecursionError):
            return text.strip('"')
    return text


def field_at(fields: dict[str, Any], name: str, default: Any = None) -> Any:
    """Look up a field, or a nested field such as `event.name`. Return `default` if it is missing."""
    if name in fields:
        return fields[name]
    if "." not in name:
        return default
    value: Any = fields
    for key in name.split("."):
        if (value := _child(value, key, ABSENT)) is ABSENT:
            return default
    return value


def values_at(data: Any, keys: Sequence[str]) -> list[Any]:
    """Return the values that the keys of a nested field lead to. The key `*` stands for each element."""
    found = [data]
    for key in keys:
        if key == EACH:
            groups = (one.get("#set", one.values()) if type(one) is dict else one for one in found)
            found = [one for group in groups if isinstance(group, list | ValuesView) for one in group]
        else:
            found = [value for one in found if (value := _child(one, key)) is not None]
    return found


def _child(data: Any, key: str, default: Any = None) -> Any:
    if isinstance(data, dict):
        return data.get(key, default)
    return data[int(key)] if isinstance(data, list) and key.isdecimal() and int(key) < len(data) else default
