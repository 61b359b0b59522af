"""Reads one JSON object per line, skipping lines that are not JSON."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any

from ....model.diagnostics import TraceError
from ....model.source import Source, Span
from ....model.values.core import PYTHON_DIGITS
from .files import Recording
from .json_places import element_range

ESCAPE = re.compile(r"\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w|(?P<half>\\u[dD][89a-fA-F]\w\w)|\\.")
"""Matches an escape in a JSON string. The group `half` is an unpaired surrogate, which is not a character."""
TRUNCATED_TOKEN = re.compile(r"|-|\.|[eE][+-]?|t(ru?)?|f(a(ls?)?)?|n(ul?)?|u[0-9a-fA-F]{0,4}")
"""Matches what remains of a JSON literal, number or escape when a line is truncated inside it."""


@dataclass(slots=True)
class JsonLines:
    """Iterates over the JSON objects in a file. `ignored` counts the other lines, such as a library's debug output."""

    recording: Recording
    mentions_event: Callable[[str], bool] | None = None
    """A callback that says whether a line that cannot be parsed may have been an event.

    It is set only for a system's own logs, where such lines may also be unrelated text.
    """
    ignored: int = 0
    is_cut: bool = False
    """True if the last line ends in the middle of an object. That line is skipped."""
    _first_ignored: TraceError | None = field(default=None)

    def __iter__(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yield (line number, object) pairs. Raises TraceError if a line holds a damaged event."""
        source = self.recording.source
        has_objects = False
        for number, text in enumerate(source.lines, 1):
            if not text or text.isspace():
                continue
            try:
                data = self._read(number, text)
            except TraceError as error:
                if self.is_cut:
                    return
                if self._is_event(text):
                    raise
                self.ignored += 1
                self._first_ignored = self._first_ignored or error
                continue
            if self.mentions_event is not None:
                if isinstance(data, dict):
                    yield number, data
                else:
                    self.ignored += 1
                continue
            self.recording.check_encoding(number)
            check_characters(source, number)
            if not isinstance(data, dict):
                start, end = element_range(text, ())
                place = Span(source, number, start + 1, number, end)
                raise TraceError("each line of a trace must be a JSON object", place, got=type(data).__name__)
            has_objects = True
            yield number, data
        if not has_objects and self._first_ignored is not None and self.mentions_event is None:
            raise self._first_ignored

    def _is_event(self, text: str) -> bool:
        return text.lstrip().startswith("{") and (self.mentions_event is None or self.mentions_event(text))

    def _read(self, number: int, text: str) -> Any:
        """Parse one line of JSON. On failure raise TraceError, and set `is_cut` if the line is truncated."""
        source = self.recording.source
        pairs = _unique if self.mentions_event is None else None
        try:
            return json.loads(text, object_pairs_hook=pairs, parse_float=read_number)
        except json.JSONDecodeError as error:
            is_last = number == self.recording.last_line
            self.is_cut = is_last and text.lstrip().startswith("{") and _is_cut(text, error)
            raise _no_json(source, number, error.colno, error.msg) from error
        except _DuplicateKey as error:
            column = max(0, text.rfind(json.dumps(str(error), ensure_ascii=False))) + 1
            raise _no_json(source, number, column, f"the key `{error}` occurs twice in one object") from error
        except RecursionError as error:
            raise _no_json(source, number, 1, "it is nested too deeply") from error
        except ValueError as error:
            raise _no_json(source, number, 1, f"a number has more than {PYTHON_DIGITS:,} digits") from error


def check_characters(source: Source, line: int) -> None:
    """Raise TraceError if a JSON string in the line has an unpaired surrogate."""
    text = source.line(line)
    for escape in ESCAPE.finditer(text) if "\\u" in text else ():
        if escape["half"]:
            raise TraceError(
                f"`{escape['half']}` is an unpaired surrogate",
                Span(source, line, escape.start() + 1, line, escape.end()),
                expected="a complete surrogate pair",
            )


def read_number(text: str) -> int | float:
    """Parse a number with a decimal point or an exponent. As in JSON Schema, `1.0` is an integer."""
    number = Decimal(text)
    is_integer = number.adjusted() < PYTHON_DIGITS and number == number.to_integral_value()
    return int(number) if is_integer else float(text)


class _DuplicateKey(Exception):
    """A JSON object has a duplicate key."""


def _unique(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    out = dict(pairs)
    if len(out) < len(pairs):
        seen: set[str] = set()
        raise _DuplicateKey(next(key for key, _ in pairs if key in seen or seen.add(key)))
    return out


def _is_cut(text: str, error: json.JSONDecodeError) -> bool:
    """Return True if parsing failed only because the line ends too early."""
    return (
        error.msg.startswith("Unterminated string") or TRUNCATED_TOKEN.fullmatch(text.rstrip(), error.pos) is not None
    )


def _no_json(source: Source, line: int, column: int, why: str) -> TraceError:
    return TraceError(f"not a line of JSON: {why}", Span(source, line, column, line, column))
