"""Finds the order of a history's entries from their lines, their field `index` and their times.

If the times contradict the lines, as when `cat` has joined the files of several clients, the times decide. Calls that
only touch at one instant then overlap, so that a violation is certain. That also lets two calls of one client overlap,
which may hide a violation. So a *rival* order keeps them apart, and a pass must hold in both.

Clients may also append to one file, and have different clocks. So the order of the lines within each joined file
is a rival too. An `index` states the order. The order of the times is then the rival.
"""

from __future__ import annotations

import heapq
import math
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from ...model.diagnostics import TraceError
from ...model.source import Source
from ...model.warning_kinds import Notice, WarningKind
from ..conformance.logs.docker import DOCKER
from ..conformance.logs.times import NUMERAL, SECOND, Times
from ..conformance.logs.unnamed_times import (
    EPOCH_SECONDS,
    FUTURE_NAME,
    JITTER_SECONDS,
    TIME_NAME,
    ClockWatch,
    seeming_times,
    setback,
)
from .formats import Entry, entry_type, is_nemesis, line_place
from .joints import Joined, find_joints, positions_by_process, seeming_files

TIME_FIELDS = ("time", "seconds")
"""Jepsen's field, and that of Comitia's recorder."""

UNIT_JUMP = 500
"""If a time that counts from 1970 is followed by one that is this many times as large, their units differ."""


class Rival(NamedTuple):
    """Another order of the entries that the history suggests. A pass that does not hold in it is in doubt."""

    order: list[int]
    description: str
    cure: str
    excuses: bool = False
    """True if a violation that does not hold in it is in doubt too."""


class Orders(NamedTuple):
    """Each order lists positions of entries. `order` is None for that of the lines."""

    order: list[int] | None = None
    rivals: tuple[Rival, ...] = ()
    doubts: tuple[Notice, ...] = ()
    joints: tuple[int, ...] = ()
    """If the doubt is only about how joined files interleave: the position at which each file ends."""


def index_gaps(source: Source, entries: list[Entry]) -> Iterator[Notice]:
    """Yield a doubt if `index` shows that entries are missing. Raises TraceError if it contradicts the lines."""
    gaps = []
    for (_, before), (line, index) in pairwise(_indexes(entries)):
        if index <= before:
            expected = f"an index above {before}; sort joined files by it"
            raise TraceError("the entries are out of order", line_place(source, line), expected=expected)
        if index > before + 1:
            gaps.append(line)
    if gaps:
        text = f"`index` shows that entries are missing, first before line {gaps[0]}"
        yield Notice(WarningKind.LEFT_OUT, text, "entries", cure="Check the whole history.")


def orders_by_time(entries: list[Entry]) -> Orders:
    """Compare the lines with their times. The calls' entries must be valid."""
    name = _time_field(entries)
    if name is None:
        names = set[str]().union(*(entry.fields for entry in entries))
        has_usual_name = DOCKER in names or any(map(TIME_NAME.fullmatch, names))
        found = (_unnamed_time(entries) if has_usual_name else None) or _unnamed_clock(entries)
        if found := found or _clock_of_whole_calls(entries):
            clock, entry = found
            text = f"`{clock}` goes back in line {entry.line}, but the entries were taken in the order of their lines"
            return _doubt(text, "If that is their time, call the field `time`.")
    files = None if states_order(entries) else seeming_files(entries)
    if files is not None and not _shows_time_pass(files.busy):
        return _joined(entries, files, "no time tells when the calls ran")
    if name is None:
        return Orders()
    try:
        times = _read_times(entries, name)
    except ValueError as problem:
        return _doubt(str(problem), "Log all times in one form.")

    calls = [position for position, entry in enumerate(entries) if not is_nemesis(entry)]
    low, _ = EPOCH_SECONDS
    if any(low <= lower and lower * UNIT_JUMP < higher for lower, higher in pairwise(sorted(times.values()))):
        return _doubt(f"the values of `{name}` seem to have different units", "Log all times in one unit.")
    early = _first_early([position for position in calls if position in times], times)
    is_coarse = all(_is_whole_second(times[position]) for position in calls if position in times)
    if early is None:
        # One file may begin in the second in which another ends. The time then tells no more than the lines.
        ends = set(files.ends if files and is_coarse else ())
        if files and any(b in ends and times.get(a) == times.get(b) for a, b in pairwise(calls)):
            return _joined(entries, files, f"the whole seconds of `{name}` do not tell which calls overlap")
        return Orders()
    back = f"`{name}` goes back in line {entries[early].line}"
    if untimed := [position for position in calls if position not in times]:
        return _doubt(f"{back}, but line {entries[untimed[0]].line} has none to sort by", "Give each entry a time.")

    for positions in positions_by_process(entries).values():
        if (early := _first_early(positions, times)) is not None:
            text = f"`{name}` goes back within one process in line {entries[early].line}, so the lines were not sorted"
            return _doubt(text, "Read all times from one monotonic clock, and give each client its own `process`.")

    overlapping, sequential = _sorted(entries, times)
    if states_order(entries):
        cure = "Number the entries as they happen. If the clients' clocks differ, leave the times out."
        return Orders(None, (Rival(overlapping, f"in the order of `{name}` instead of `index`", cure),))
    instants = {(times[position], entries[position].fields["process"]) for position in calls}
    is_shared = len({time for time, _ in instants}) < len(instants)
    if is_shared and is_coarse:
        text = f"`{name}` has whole seconds, too coarse to order the calls of different clients"
        return _doubt(text, "Log milliseconds or finer.")._replace(order=overlapping)
    rivals = []
    if sequential != overlapping:
        description = "if the calls of each client keep their order where their times are equal"
        rivals.append(Rival(sequential, description, "Log finer times."))
    if (by_lines := _order_of_shared_files(entries, times)) is not None:
        cure = "If the clients' clocks differ, leave the times out. If they share a clock, sort the entries by it."
        rivals.append(Rival(by_lines, f"in the order of the lines instead of `{name}`", cure, excuses=True))
    return Orders(overlapping, tuple(rivals))


def time_range(entries: list[Entry]) -> tuple[float, float]:
    """Return the lowest and the highest time. Without readable times, the calls may have run at any time."""
    name = _time_field(entries)
    seeming = (moment.value for entry in entries for moment in seeming_times(entry.fields).values())
    try:
        times = _read_times(entries, name).values() if name else list(seeming)
    except ValueError:  # `orders_by_time` reports it
        times = ()
    return min(times, default=-math.inf), max(times, default=math.inf)


def states_order(entries: list[Entry]) -> bool:
    """Test whether each call has an `index`."""
    return len(_indexes(entries)) >= sum(not is_nemesis(entry) for entry in entries)


def _is_whole_second(time: float) -> bool:
    """Test a time that counts seconds from 1970, or nanoseconds, as a date does that was read from text."""
    low, high = EPOCH_SECONDS
    return any(low * unit <= time < high * unit and time % unit == 0 for unit in (1, SECOND))


def _joined(entries: list[Entry], files: Joined, reason: str) -> Orders:
    text = f"only new clients follow from line {entries[files.ends[0]].line}, as in joined files, and {reason}"
    cure = "Give each entry a `time` from one fine clock, or an `index` if the lines are in order."
    return _doubt(text, cure)._replace(joints=files.ends)


def _shows_time_pass(clients: list[list[Entry]]) -> bool:
    """Test whether each client logs times, and those of one of them change."""
    has_times = all(next(_logged_times(client), None) for client in clients)
    return has_times and any(
        earlier != later for client in clients for earlier, later in pairwise(_logged_times(client))
    )


def _logged_times(entries: list[Entry]) -> Iterator[object]:
    """Yield the times of each entry that has any, under a usual name."""
    for entry in entries:
        named, seeming = [_logged(entry, name) for name in TIME_FIELDS], seeming_times(entry.fields)
        if seeming or named != [None] * len(named):
            yield named, seeming


def _order_of_shared_files(entries: list[Entry], times: dict[int, float]) -> list[int] | None:
    """Merge the joined files by time, but keep the lines of each in order. Return None if that tells nothing new."""
    joints = find_joints(entries)
    calls = [position for position, entry in enumerate(entries) if not is_nemesis(entry)]
    clients = [entry.fields["process"] for entry in entries]
    setbacks = {(clients[a], clients[b]) for a, b in pairwise(calls) if times[b] < times[a] and b not in joints}
    # A client may write both entries of a call at once. Unlike a skew, that takes the time back in both directions.
    if not setbacks or (_has_whole_calls(entries) and any(pair[::-1] in setbacks for pair in setbacks)):
        return None
    files = [range(*bounds) for bounds in pairwise([0, *sorted(joints), len(entries)])]
    # As in `_sorted`, calls that touch at one instant overlap.
    keys = {position: (times[position], not _is_invocation(entries[position])) for position in calls}
    return list(heapq.merge(*files, key=lambda position: keys.get(position, (-math.inf, False))))


def _has_whole_calls(entries: list[Entry]) -> bool:
    """Test whether the end of each call follows its invocation at once."""
    calls = (entry for entry in entries if not is_nemesis(entry))
    return all(a.fields["process"] == b.fields["process"] for a, b in pairwise(calls) if _is_invocation(a))


def _is_invocation(entry: Entry) -> bool:
    return entry_type(entry) == "invoke"


def _unnamed_time(entries: list[Entry]) -> tuple[str, Entry] | None:
    """Return another field with the name of a time, and the entry in which it goes back."""
    for (_, earlier_times), (later, later_times) in pairwise((entry, seeming_times(entry.fields)) for entry in entries):
        if back := setback(earlier_times, later_times):
            return back.name, later
    return None


def _unnamed_clock(entries: list[Entry]) -> tuple[str, Entry] | None:
    """Return a field that behaves like a clock, and the entry in which it goes back by more than a shared file's."""
    watch = ClockWatch[int]()
    for position, entry in enumerate(entries):
        if not is_nemesis(entry):
            watch.add(entry.fields, entry.fields["process"], position)
    if watch.largest_setback is None:
        return None
    back, position = watch.largest_setback
    return (
        (back.name, entries[position]) if back.seconds >= JITTER_SECONDS or position in find_joints(entries) else None
    )


def _clock_of_whole_calls(entries: list[Entry]) -> tuple[str, Entry] | None:
    """Return a field that shows that calls overlap although their lines do not, and the entry in which it goes back.

    Such a field is a number in each invocation that never goes back within a client. Unlike a client's counter, it has
    other steps than 0 and 1.
    """
    calls = [entry for entry in entries if not is_nemesis(entry)]
    if not calls or not _has_whole_calls(calls):
        return None
    for name in calls[0].fields:
        if name in ("process", "key", "value", "index") or FUTURE_NAME.search(name):
            continue
        timed = [entry for entry in calls if name in entry.fields or _is_invocation(entry)]
        if not all(type(entry.fields.get(name)) in (int, float) for entry in timed):
            continue
        values = {position: entry.fields[name] for position, entry in enumerate(timed)}
        steps = {values[b] - values[a] for own in positions_by_process(timed).values() for a, b in pairwise(own)}
        early = _first_early(list(values), values)
        if early is not None and steps - {0, 1} and min(steps) >= 0:
            return name, timed[early]
    return None


def _time_field(entries: list[Entry]) -> str | None:
    names = (
        name for name in TIME_FIELDS if any(name in one.fields and _logged(one, name) is not None for one in entries)
    )
    return next(names, None)


def _doubt(text: str, cure: str) -> Orders:
    return Orders(doubts=(Notice(WarningKind.ORDER, text, "time", cure=cure),))


def _first_early(positions: list[int], times: dict[int, float]) -> int | None:
    return next((later for earlier, later in pairwise(positions) if times[later] < times[earlier]), None)


def _sorted(entries: list[Entry], times: dict[int, float]) -> tuple[list[int], list[int]]:
    """Sort by time. In the first order, an instant has its invocations first. The second keeps each client's order."""
    keys: list[tuple[float, bool, int]] = []
    completions = Counter[tuple[float, object]]()
    time = 0.0
    for position, entry in enumerate(entries):
        time = times.get(position, time)  # A fault need not have a time.
        is_end = not is_nemesis(entry) and not _is_invocation(entry)
        client = time, entry.fields["process"]
        keys.append((time, is_end, completions[client]))
        completions[client] += is_end

    positions = range(len(entries))
    overlapping = sorted(positions, key=lambda position: keys[position][:2])
    sequential = sorted(positions, key=lambda position: (keys[position][0], keys[position][2], keys[position][1]))
    return overlapping, sequential


def _logged(entry: Entry, name: str) -> object:
    """Return an entry's time as it is logged, or None. Jepsen writes -1 for none."""
    value = entry.fields.get(name)
    if isinstance(value, dict):
        value = value.get("_value", value)  # EDN's #inst
    if isinstance(value, str) and NUMERAL.fullmatch(value):
        value = int(value) if value.isdecimal() else float(value)
    return None if value == -1 else value


def _read_times(entries: list[Entry], name: str) -> dict[int, float]:
    """Return the time at each position that has one. Raises ValueError at the first that cannot be compared."""
    times: dict[int, float] = {}
    reader = Times()
    forms: set[bool] = set()  # A text cannot be compared with a number.
    for position, entry in enumerate(entries):
        value = _logged(entry, name)
        if value is None:
            continue
        try:
            times[position] = value if isinstance(value, int | float) else reader.read(value)
        except TraceError:
            raise ValueError(f"`{name}` in line {entry.line} cannot be read") from None
        forms.add(isinstance(value, str))
        if reader.problem or len(forms) > 1:
            raise ValueError(f"`{name}` in line {entry.line} {reader.problem or 'has another form than the first'}")
    return times


def _indexes(entries: list[Entry]) -> list[tuple[int, float]]:
    """Return (line, index) for the entries that have an index. Jepsen writes -1 for none."""
    values = ((entry.line, entry.fields.get("index")) for entry in entries)
    return [(line, value) for line, value in values if isinstance(value, int | float) and value >= 0]
