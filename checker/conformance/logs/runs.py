"""Groups log files into runs of the system, and converts each run to a trace as the trace mapping file specifies."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from ....model.diagnostics import InputError, TraceError, did_you_mean
from ....model.files import is_folder
from ....model.source import Source
from ..mapping import Mapping
from ..trace import Event, Header, Trace, read_trace
from .files import STANDARD_INPUT, Recording, cut_line, read_recording
from .formats import SECOND, Lines, field_at, groups, nanoseconds
from .json_lines import check_characters
from .json_places import Path as JsonPath
from .merging import Line, ordered
from .table import FILE, Log

GZIP_SUFFIX = ".gz"
SEPARATOR = " "
"""Joins the field values when several fields make up an event's name."""
TYPO_SIMILARITY = 0.85
"""Minimum similarity at which an unknown event name is reported as a likely typo."""
MAX_NAMES = 6
"""Maximum number of event names listed in an error."""


def runs(paths: Iterable[Path], log: Log) -> list[Path]:
    """Return one path per run: a log file, or a folder whose logs form one run. Raises InputError."""
    found: list[Path] = []
    for path in paths:
        inside = _logs_in(path, log, "**/") if _is_folder(path) else [path]
        if not inside:
            raise InputError(f"there is no log in the folder {path}", expected=f"files such as {log.files}")
        found += inside
    if not log.is_folder:
        return found
    folders = list(dict.fromkeys(path if str(path) == STANDARD_INPUT else path.parent for path in found))
    for folder in folders:
        left_out = [path for path in (_logs_in(folder, log) if _is_folder(folder) else ()) if path not in found]
        if left_out:
            raise InputError(f"{left_out[0]} is a log of the same run", hint=f"name the folder: {folder}")
    return folders


def _is_folder(path: Path) -> bool:
    return str(path) != STANDARD_INPUT and is_folder(path)


def _logs_in(folder: Path, log: Log, below: str = "") -> list[Path]:
    return sorted(path for path in folder.glob(below + log.files) if path.is_file() and not path.name.startswith("."))


def read_run(path: Path, mapping: Mapping, spec: str) -> Trace:
    """Read one run, a file or a folder of logs, as a trace of the module `spec`.

    Raises:
        InputError: a file cannot be read.
        TraceError: the logs are damaged, or hold no event that the mapping knows.
    """
    log = mapping.log
    if log is None:
        return read_trace(path)
    run = _logs_in(path, log) if _is_folder(path) else [path]
    if log.format == "trace":
        return _reordered([read_trace(one) for one in run], log)
    reader = _Reader(log, mapping, is_alone=len(run) == 1)
    files = [reader.lines(one) for one in run]
    if not any(files):
        raise reader.no_events(path)
    lines, after = ordered(
        files,
        _order(log, len(run)),
        round(log.skew * SECOND),
        frozenset(log.sending),
        is_whole=not mapping.begins_anywhere,
    )
    root = () if log.format == "json" else None
    events = [_event(line, seq, needed, root) for seq, (line, needed) in enumerate(zip(lines, after, strict=True), 1)]
    source = lines[0].source if len(run) == 1 else Source(str(path), "")
    warnings = (*reader.warnings, *reader.misspelt({line.name for line in lines}))
    return Trace(source, Header(0, spec, {}, None, None), events, reader.ignored, warnings)


def read_lines(recording: Recording, path: Path, mapping: Mapping, spec: str, first: int) -> Trace:
    """Convert a batch of log lines to a trace whose events are numbered from `first`.

    The lines must already be in the order in which their events happened.
    """
    log = mapping.log
    assert log is not None
    if _order(log, 1) != "file" or log.sending:
        expected = 'order = "file" in the mapping, and no `sending`'
        raise InputError(f"{path} cannot be validated while it is written", expected=expected)
    reader = _Reader(log, mapping, is_alone=True)
    root = () if log.format == "json" else None
    events = [_event(line, seq, None, root) for seq, line in enumerate(reader.lines(path, recording), first)]
    return Trace(recording.source, Header(0, spec, {}, None, None), events, reader.ignored, tuple(reader.warnings))


def _event(line: Line, seq: int, after: tuple[int, ...] | None, root: JsonPath | None) -> Event:
    """Convert a log line to an Event without arguments or observations. The function `mapped` adds those later."""
    names = (line.name,)
    return Event(line.source, line.number, seq, line.node, names, {}, {}, {}, line.message, line.fields, after, root)


def _order(log: Log, files: int) -> str:
    if log.order is not None:
        return log.order
    if log.clock is not None:
        return "clocks"
    if files == 1:
        return "file"
    return "nodes" if log.time is None else "time"


def _reordered(traces: Sequence[Trace], log: Log) -> Trace:
    """Apply the `order` setting of the trace mapping file to a trace in Comitia's own format.

    With `order = "nodes"`, only events of the same node stay ordered. In this format a run is always a single file, so
    InputError is raised if `traces` holds more than one trace.
    """
    if len(traces) > 1:
        raise InputError(f"{traces[1].source.name} is a second trace", expected="one trace file per run")
    (trace,) = traces
    if log.order != "nodes":
        return trace
    last: dict[str | None, int] = {}
    events: list[Event] = []
    for index, event in enumerate(trace.events):
        before = last.get(event.node)
        events.append(replace(event, after=() if before is None else (before,)))
        last[event.node] = index
    return Trace(trace.source, trace.header, events, trace.ignored, trace.warnings)


class _Reader:
    """Reads the logs of one run, and counts the lines that it skips."""

    def __init__(self, log: Log, mapping: Mapping, *, is_alone: bool) -> None:
        self.log = log
        self.is_alone = is_alone
        self.known = frozenset(mapping.events)
        self.only = {name: value if isinstance(value, list) else [value] for name, value in log.only.items()}
        self.ignored = 0
        self.warnings: list[str] = []
        self.others: Counter[str] = Counter()
        """Number of log lines for each event name that the trace mapping file does not define."""

    def prefix(self, path: Path) -> str:
        """Return the prefix for a warning about the log file `path`: the file name, or "" if there is only one log."""
        return "" if self.is_alone else f"{path.name}: "

    def mentions_event(self, text: str) -> bool:
        """Return True if a damaged line may have been an event."""
        if self.log.patterns:
            return any(pattern.search(text) for pattern in self.log.patterns.values())
        if len(self.log.event) > 1:
            return any(all(part in text for part in name.split(SEPARATOR)) for name in self.known)
        return any(name in text for name in self.known)

    def lines(self, path: Path, recording: Recording | None = None) -> list[Line]:
        """Return the events of the log file `path`, in file order.

        If `recording` is given, it supplies the text, and the file is not read.
        """
        recording = recording or read_recording(path)
        self.warnings += [f"{self.prefix(path)}{warning}" for warning in recording.warnings]
        lines = Lines(recording, self.log, self.mentions_event)
        found: list[Line] = []
        sizes: dict[str, int] = {}
        for number, fields in lines:
            line = self._line(recording, path, number, fields)
            if line is None:
                self.ignored += 1
            elif number == recording.last_line and len(line.fields) < sizes.get(line.name, 0):
                lines.is_cut = True
            else:
                sizes[line.name] = len(line.fields)
                found.append(line)
        self.ignored += lines.ignored
        if lines.is_cut:
            self.warnings.append(f"{self.prefix(path)}{cut_line(recording)}")
        return found

    def _line(self, recording: Recording, path: Path, number: int, fields: dict[str, Any]) -> Line | None:
        """Parse the event in one log line, or return None if the line is to be skipped.

        A line is skipped if the `only` filter of the trace mapping file excludes it, or if that file does not know its
        event name.
        """
        if any(field_at(fields, name) not in values for name, values in self.only.items()):
            return None
        log = self.log
        parts = [part for part in (field_at(fields, name) for name in log.event) if part is not None]
        if not parts or any(isinstance(part, dict | list) for part in parts):
            return None
        event = SEPARATOR.join(map(str, parts))
        for name, pattern in log.patterns.items():
            match = pattern.search(event)
            if match is not None:
                event, fields = name, {**fields, **groups(match)}
                break
        if event not in self.known:
            self.others[event] += 1
            return None
        recording.check_encoding(number)
        if log.format == "json":
            check_characters(recording.source, number)
        node = _stem(path) if log.node == FILE else self._text(fields, log.node)
        line = Line(recording.source, number, path if node is None else node, node, event, fields)
        line.message = self._text(fields, log.message)
        if log.time is not None:
            line.time = self._time(line, log.time)
        if log.clock is not None:
            line.clock = self._clock(line, log.clock)
        return line

    def _text(self, fields: dict[str, Any], name: str | None) -> str | None:
        value = None if name is None else field_at(fields, name)
        return None if value is None else str(value)

    def _time(self, line: Line, name: str) -> int:
        try:
            return nanoseconds(field_at(line.fields, name))
        except TraceError as error:
            raise TraceError(f"the field `{name}` does not hold a time", line.place, expected=error.expected) from None

    def _clock(self, line: Line, name: str) -> dict[str, int]:
        clock = field_at(line.fields, name)
        if not isinstance(clock, dict) or not all(type(tick) is int for tick in clock.values()):
            raise TraceError(
                f"the field `{name}` does not hold a vector clock",
                line.place,
                expected='an object such as {"n1": 3, "n2": 1}',
            )
        if line.node is None:
            raise TraceError("the event has a vector clock but no node", line.place)
        return clock

    def misspelt(self, found: set[str]) -> Iterator[str]:
        """Yield a warning for each unknown event name in the logs that is probably a typo.

        A name is suspect if it resembles an event that the mapping defines and that the logs never contain.
        """
        for name, count in self.others.items():
            near = get_close_matches(name, sorted(self.known - found), n=1, cutoff=TYPO_SIMILARITY)
            if near:
                lines = "1 line" if count == 1 else f"{count} lines"
                yield f"{lines} ignored: the mapping does not know the event `{name}`; did you mean `{near[0]}`?"

    def no_events(self, path: Path) -> TraceError:
        """Build the error for logs that contain none of the events defined in the trace mapping file."""
        names = ", ".join(name[:40] for name, _ in self.others.most_common(MAX_NAMES))
        event = next(iter(self.others), "")
        return TraceError(
            f"no line of {path} is an event that the mapping knows",
            expected=", ".join(sorted(self.known)) or "events under [events]",
            got=names or f"no line with the field `{self.log.event[0]}`",
            hint=did_you_mean(event, self.known),
        )


def _stem(path: Path) -> str:
    """Return the file name without its extension and without `.gz`."""
    return Path(path.name.removesuffix(GZIP_SUFFIX)).stem
