"""Groups log files into runs of the system, and converts each run to a trace as the mapping specifies."""

from __future__ import annotations

import glob
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ....model.diagnostics import InputError, TraceError, did_you_mean
from ....model.files import is_folder
from ....model.source import Source
from ..mapping import Mapping
from ..trace import Event, Header, Trace, parse_recording, read_trace
from .files import STANDARD_INPUT, Recording, cut_line, read_recording, uncoloured
from .formats import ABSENT, SECOND, Lines, field_at, groups, is_torn, joined_logfmt, nanoseconds
from .ignored import EXCLUDED, NO_EVENT, IgnoredLines, line_place, unanchored
from .itf import is_itf, parse_itf
from .json_lines import DuplicateKey, check_characters
from .merging import Line, ordered
from .rotation import current_of, origin_of, rotations
from .table import FILE, Log

GZIP_SUFFIX = ".gz"
SEPARATOR = " "
"""Joins the field values when several fields make up an event's name."""
MAX_NAMES = 6
"""Maximum number of event names listed in an error."""


def runs(paths: Iterable[Path], log: Log) -> list[Path]:
    """Return one path per run: a log file, or a folder whose logs form one run. Raises InputError."""
    found: list[Path] = []
    for path in paths:
        inside = _logs_in(path, log, "**/") if _is_folder(path) else [path]
        if not inside:
            raise InputError(f"there is no log in the folder {path}", expected=f"files such as {log.files}")
        read = {one.parent for one in inside} if log.is_folder else set()
        for part in _unread_rotations(path, log, "**/") if _is_folder(path) else ():
            if part.parent not in read and current_of(part) is None:
                raise InputError(f"{part} is an older part of a log that is missing", expected=str(origin_of(part)))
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


def read_run(path: Path, mapping: Mapping, spec: str, actions: Iterable[str] = ()) -> Trace:
    """Read one run, a file or a folder of logs, as a trace of the module `spec`, whose actions are `actions`.

    Raises:
        InputError: a file cannot be read.
        TraceError: the logs are damaged, or hold no event that the mapping knows.
    """
    log = mapping.log
    if log is None:
        recording = read_recording(path)
        return parse_itf(recording) if is_itf(recording) else parse_recording(recording)
    run = _logs_in(path, log) if _is_folder(path) else [path]
    if log.format == "trace":
        return _reordered([read_trace(one) for one in run], log)
    reader = LogReader(mapping, spec, actions, is_alone=len(run) == 1)
    files = [
        [line for one in parts for line in reader.lines(read_recording(one), parts[-1])] for parts in rotations(run)
    ]
    if not any(files):
        raise reader.no_events(path)
    order = _order(log, sum(map(bool, files)))
    if _is_folder(path):
        reader.warnings += [
            f"{part.name} is an older part of a log, but `files` under [log] does not select it"
            for part in _unread_rotations(path, log)
        ]
    elif not mapping.begins_anywhere:
        reader.warnings += [
            f'{part.name} is an older part of this log; it is read only with run = "folder"'
            for part in sorted(path.parent.glob(f"{glob.escape(path.name)}?*"))
            if origin_of(part) == path
        ][:1]
    reader.warnings += _unknown_order(files, order, log)
    lines, after = ordered(
        files, order, round(log.skew * SECOND), frozenset(log.sending), is_whole=not mapping.begins_anywhere
    )
    return reader.trace(lines[0].source if len(run) == 1 else Source(str(path), ""), lines, after)


def _unread_rotations(folder: Path, log: Log, below: str = "") -> Iterator[Path]:
    """Yield the rotated files that `files` does not select, although it selects the name of their current log."""
    selected = set(_logs_in(folder, log, below))
    for path in sorted(folder.glob(below + str(Path(log.files).with_name("*")))):
        origin = origin_of(path)
        is_part = origin is not None and origin.match(log.files) and not path.name.startswith(".")
        if is_part and path not in selected and path.is_file():
            yield path


def _unknown_order(files: list[list[Line]], order: str, log: Log) -> Iterator[str]:
    """Yield a warning for each way in which the logs say less about the order of events than the mapping assumes."""
    lines = [line for file in files for line in file]
    if order == "clocks":
        nodes = {line.node for line in lines}
        silent = {node: None for line in lines for node, tick in (line.clock or {}).items() if tick > 0}
        yield from (
            f"the vector clocks count events of `{node}`, but it has none" for node in silent if node not in nodes
        )
    elif order == "time":
        yield from filter(None, (_clock_set_back(file, round(log.skew * SECOND)) for file in files))
    elif order == "nodes" and log.time is None and len(files) > 1:
        chains = Counter(chain for file in files for chain in {line.chain for line in file})
        for chain in sorted(str(chain) for chain, count in chains.items() if count > 1):
            yield f"`{chain}` has events in several logs, which were taken in the order of their names; set `time`"
    unsent = next((line for line in lines if line.name in log.sending and line.message is None), None)
    if unsent is not None:
        where = f"{unsent.source.name}:{unsent.number}"
        yield f"`{unsent.name}` has no field `{log.message}` ({where}), so no event is ordered after it"


def _clock_set_back(file: list[Line], skew: int) -> str | None:
    """Return a warning if a node's timestamps go back by more than `skew` nanoseconds, as a time of day may."""
    latest: dict[Hashable, int] = {}
    for line in file:
        latest[line.chain] = max(line.time, latest.get(line.chain, line.time))
        if latest[line.chain] - line.time > skew:
            return (
                f"the time goes back by {(latest[line.chain] - line.time) / SECOND:g} s "
                f"({line.source.name}:{line.number}), so the order between nodes is unreliable; "
                "log full dates, or raise `skew`"
            )
    return None


def _order(log: Log, files: int) -> str:
    if log.order is not None:
        return log.order
    if log.clock is not None:
        return "clocks"
    if files == 1:
        return "file"
    return "nodes" if log.time is None else "time"


def _reordered(traces: Sequence[Trace], log: Log) -> Trace:
    """Apply the `order` setting of the mapping to a trace in Comitia's own format.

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
    return replace(trace, events=events)


class LogReader:
    """Reads the logs of one run, whole or in batches, and accounts for every line."""

    def __init__(self, mapping: Mapping, spec: str, actions: Iterable[str], *, is_alone: bool = True) -> None:
        assert mapping.log is not None
        self.mapping = mapping
        self.log = log = mapping.log
        self.spec = spec
        self.is_alone = is_alone
        self.only = {name: value if isinstance(value, list) else [value] for name, value in log.only.items()}
        self.ignored = IgnoredLines(log, mapping.events, actions)
        self.warnings: list[str] = []
        self.events = 0
        self._latest: dict[str, dict[str, Any]] = {}
        """Event name → the fields of its latest line."""

    def trace(self, source: Source, lines: list[Line], after: Sequence[tuple[int, ...] | None]) -> Trace:
        """Convert the next lines to a trace. Its warnings and counts cover all lines read so far.

        The events have no arguments or observations yet. The function `mapped` adds them.
        """
        root = () if self.log.format == "json" else None
        events = [
            Event(one.source, one.number, seq, one.node, (one.name,), {}, {}, {}, one.message, one.fields, needed, root)
            for seq, (one, needed) in enumerate(zip(lines, after, strict=True), self.events + 1)
        ]
        self.events += len(events)
        counts, warnings = self.ignored.counts, (*self.warnings, *self.ignored.warnings())
        header = Header(0, self.spec, {}, None, None)
        return Trace(source, header, events, counts.total(), warnings, ignored_names=dict(counts))

    def lines(self, recording: Recording, path: Path) -> list[Line]:
        """Return the events in `recording`, in file order. `path` is the log that it is a part of."""
        lines = Lines(recording, self.log, self.ignored)
        found: list[Line] = []
        is_cut, last = False, 0
        for number, fields in lines:
            last = number
            if self.log.format == "logfmt" and self._hides_event(fields, recording.source, number):
                self.ignored.add_second_event(recording.source, number)
            if self._is_excluded(fields):
                if self.log.format == "text":
                    self._check_rest(recording.source, number)
                self.ignored.add_excluded()
                continue
            name, fields = self._named(fields, recording.source, number)
            if self.log.format == "text" and name is not None:
                self._check_rest(recording.source, number)
            if number == recording.last_line and self._is_cut(name, fields):
                is_cut = True
            elif name is None:
                self.ignored.add_line(uncoloured(recording.source.line(number)), recording.source, number)
            elif name not in self.mapping.events:
                self.ignored.add_event(name, recording.source, number)
            else:
                self._latest[name] = fields
                found.append(self._line(recording, path, number, name, fields))
        if recording.last_line is not None and self.log.ignore is None:
            # Unless it is an event or a whole JSON object, the last line may have lost the part that makes it an event.
            whole = last if self.log.format == "json" else found[-1].number if found else 0
            is_cut = whole != recording.last_line
        prefix = "" if self.is_alone else f"{Path(recording.source.name).name}: "
        warnings = [*recording.warnings, *([cut_line(recording)] if is_cut or lines.is_cut else [])]
        if found and found[-1].number == recording.last_line and self.log.format == "logfmt" and is_torn(recording):
            warnings.append(f"line {recording.last_line} seems to be truncated: later events may be missing")
        self.warnings += [f"{prefix}{warning}" for warning in warnings]
        return found

    def _is_excluded(self, fields: dict[str, Any]) -> bool:
        return any(field_at(fields, name) not in values for name, values in self.only.items())

    def _is_event(self, fields: dict[str, Any], source: Source, number: int) -> bool:
        return not self._is_excluded(fields) and self._named(fields, source, number)[0] in self.mapping.events

    def _hides_event(self, fields: dict[str, Any], source: Source, number: int) -> bool:
        """Return True if a line of logfmt would hold another event with a line end inside one of its words."""
        keys = (*self.only, *self.log.event)
        for first, second in joined_logfmt(uncoloured(source.line(number)), keys, self.only):
            if self._is_event(second, source, number):
                return True
            if self._is_event(first, source, number) and not self._is_event(fields, source, number):
                return True
        return False

    def _named(self, fields: dict[str, Any], source: Source, number: int) -> tuple[str | None, dict[str, Any]]:
        """Return the event name of a line, or None, and its fields together with those that a pattern captures."""
        parts = [part for part in (field_at(fields, name) for name in self.log.event) if part is not None]
        if not parts or any(isinstance(part, dict | list) for part in parts):
            return None, fields
        event = uncoloured(SEPARATOR.join(map(str, parts)))
        for name, pattern in self.log.patterns.items():
            match = pattern.search(event)
            if match is not None:
                try:
                    return name, {**fields, **groups(match)}
                except DuplicateKey as error:
                    raise TraceError(f"the key `{error}` occurs twice", line_place(source, number)) from error
        return event, fields

    def _check_rest(self, source: Source, number: int) -> None:
        """Warn if a line of text holds a second event outside the part that was matched, as after a lost line end."""
        text = uncoloured(source.line(number))
        for pattern in filter(None, (self.log.pattern, *self.log.patterns.values())):
            match = pattern.search(text)
            for rest in filter(None, (text[: match.start()], text[match.end() :]) if match else ()):
                if self._holds_event(rest, source, number):
                    self.ignored.add_second_event(source, number)
                    return

    def _holds_event(self, text: str, source: Source, number: int) -> bool:
        if self.log.pattern is not None and (match := unanchored(self.log.pattern).search(text)):
            return self._named(groups(match), source, number)[0] in self.mapping.events
        patterns = self.log.patterns.items()
        return any(name in self.mapping.events and unanchored(one).search(text) for name, one in patterns)

    def _is_cut(self, name: str | None, fields: dict[str, Any]) -> bool:
        """Return True if an event in a last line without a line end is too incomplete to judge.

        That is the case if it lacks a field that the mapping uses and that the previous line of the same event has. A
        line of JSON that parses is always complete.
        """
        rule, log = self.mapping.events.get(name or ""), self.log
        if log.format == "json" or name is None or rule is None:
            return False
        used = {*rule.fields, *(one for member in rule.members for one in member.names)}
        used |= {one for one in (log.node, log.time, log.clock, log.message) if one is not None}
        latest = self._latest.get(name, {})
        return any(field_at(latest, one) is not None and field_at(fields, one, ABSENT) is ABSENT for one in used)

    def _line(self, recording: Recording, path: Path, number: int, name: str, fields: dict[str, Any]) -> Line:
        log = self.log
        recording.check_encoding(number)
        if log.format == "json":
            check_characters(recording.source, number)
        node = _stem(path) if log.node == FILE else self._text(fields, log.node)
        line = Line(recording.source, number, path if node is None else node, node, name, fields)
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

    def no_events(self, path: Path) -> TraceError:
        """Build the error for logs that contain none of the mapping's events."""
        names = [name for name, _ in self.ignored.counts.most_common() if name not in (NO_EVENT, EXCLUDED)]
        nothing = "no line that passes `only`" if EXCLUDED in self.ignored.counts else None
        return TraceError(
            f"no line of {path} is an event that the mapping knows",
            expected=", ".join(sorted(self.mapping.events)) or "events under [events]",
            got=", ".join(names[:MAX_NAMES]) or nothing or f"no line with the field `{self.log.event[0]}`",
            hint=did_you_mean(names[0], self.mapping.events) if names else None,
        )


def _stem(path: Path) -> str:
    """Return the file name without its extension and without `.gz`."""
    return Path(path.name.removesuffix(GZIP_SUFFIX)).stem
