"""Merges the events of several nodes into the partial order that their timestamps or vector clocks guarantee."""

from __future__ import annotations

import heapq
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from ....model.diagnostics import TraceError
from ....model.source import Source, Span
from .ignored import line_place


@dataclass(slots=True)
class Line:
    """One logged event.

    `chain` identifies the node or file that the event comes from. Events with the same `chain` stay in log order.
    """

    source: Source
    number: int
    chain: Hashable
    node: str | None
    name: str
    fields: dict[str, Any]
    message: str | None = None
    time: int = 0
    """Timestamp in nanoseconds, or 0 if there is none. Within a chain and a log, it never decreases."""
    clock: dict[str, int] | None = None

    @property
    def where(self) -> str:
        return f"{self.source.name}:{self.number}"

    @property
    def place(self) -> Span:
        """Return the span of the whole line."""
        return line_place(self.source, self.number)


Order = tuple[list[Line], list[tuple[int, ...] | None]]
"""A partial order of events, as a pair of parallel lists (events, predecessors).

`events` is sorted in one order that respects the partial order. `predecessors[i]` holds the indices of the events that
must precede `events[i]`. It is None if all of `events[:i]` must precede it.
"""


def ordered(
    files: Sequence[Sequence[Line]],
    order: str,
    skew: int,
    sending: frozenset[str] = frozenset(),
    *,
    is_whole: bool = True,
) -> Order:
    """Order the events of one run by the method `file`, `time`, `clocks` or `nodes`. Raises TraceError.

    `sending` names the events that send a message. Any other event with the same message id comes after the sending
    event. `is_whole` says that the files hold the whole run, so that a message which no event sends is an error.
    """
    if order == "file":
        lines = [line for file in files for line in file]
        if sending:
            _after_sending([lines], [[[] for _ in lines]], sending, is_whole=is_whole)
        return lines, [None] * len(lines)
    chains = _by_own_clock(files) if order == "clocks" else _chains(files)
    if order == "time":
        before = _before_by_time(chains, skew)
    elif order == "clocks":
        before = _before_by_clocks(chains)
    else:
        before = [[[] for _ in chain] for chain in chains]
    if sending:
        _after_sending(chains, before, sending, is_whole=is_whole)
    return _in_one_order(chains, before)


def sorted_by_time(lines: Iterable[Line], disorder: int) -> Iterator[Line]:
    """Sort a log in which no event is more than `disorder` nanoseconds older than one before it."""
    held: list[tuple[int, int, Line]] = []
    for index, line in enumerate(lines):
        if not disorder:
            yield line
            continue
        heapq.heappush(held, (line.time, index, line))
        while held and held[0][0] <= line.time - disorder:
            yield heapq.heappop(held)[2]
    yield from (line for _, _, line in sorted(held))


def after_by_time(lines: Iterable[Line], skew: int) -> Iterator[tuple[Line, tuple[int, ...] | None, int]]:
    """Order events that are sorted by time, holding only those of the last `skew` nanoseconds.

    Yield each with its predecessors, and with the number of first events that precede it and all later ones.
    """
    recent: deque[Line] = deque()
    last_settled: dict[Hashable, int] = {}
    previous: dict[Hashable, tuple[int, int]] = {}
    settled = streak = 0
    for index, line in enumerate(lines):
        if recent and line.time < recent[-1].time:
            raise TraceError("this event cannot be ordered: it lacks its node, or the log has changed", line.place)
        while recent and recent[0].time < line.time - skew:
            last_settled[recent.popleft().chain] = settled
            settled += 1
        own, implied = previous.get(line.chain, (-1, 0))
        if own != index - 1:
            streak = index
        after = None
        if streak > settled:
            needed = [last for chain, last in last_settled.items() if last >= implied and chain != line.chain]
            after = tuple(sorted(needed if own < 0 else [own, *needed]))
        previous[line.chain] = index, settled
        recent.append(line)
        yield line, after, settled


def _chains(files: Sequence[Sequence[Line]]) -> list[list[Line]]:
    """Group the events into one chain per node or file.

    If a node's events are spread over several files, they are merged by timestamp.
    """
    parts: dict[Hashable, list[list[Line]]] = {}
    for file in files:
        of_file: dict[Hashable, list[Line]] = {}
        for line in file:
            of_file.setdefault(line.chain, []).append(line)
        for chain, lines in of_file.items():
            parts.setdefault(chain, []).append(lines)
    return [list(heapq.merge(*lines, key=lambda line: line.time)) for lines in parts.values()]


def _by_own_clock(files: Sequence[Sequence[Line]]) -> list[list[Line]]:
    """Group the events by node, and sort each node's events by its own entry in the vector clock.

    If an entry occurs twice, the clock may have been reset. The order of the lines is then kept, and checked later.
    """
    chains = _chains(files)
    for chain in chains:
        ticks = list(map(_own_tick, chain))
        if len(set(ticks)) == len(ticks):
            chain.sort(key=_own_tick)
    return chains


def _own_tick(line: Line) -> int:
    assert line.clock is not None and line.node is not None
    if line.node not in line.clock:
        raise TraceError(f"the vector clock has no entry for its own node `{line.node}`", line.place)
    return line.clock[line.node]


Place = tuple[int, int]
"""Identifies an event: the index of its chain (the events of one node or file), and its position in that chain."""


def _before_by_time(chains: list[list[Line]], skew: int) -> list[list[list[Place]]]:
    """Derive each event's predecessors from timestamps, given that two clocks differ by at most `skew`.

    A chain holds the events of one node or file. An event at time t gets one predecessor from each other chain: the
    last event there with a timestamp below `t - skew`.
    """
    times = [[line.time for line in chain] for chain in chains]
    return [
        [
            [
                (other, last - 1)
                for other, stamps in enumerate(times)
                if other != index and (last := bisect_left(stamps, line.time - skew))
            ]
            for line in chain
        ]
        for index, chain in enumerate(chains)
    ]


def _before_by_clocks(chains: list[list[Line]]) -> list[list[list[Place]]]:
    """Derive each event's predecessors from vector clocks.

    An event gets one predecessor from each other node: the last event of that node which happened before it.
    """
    own: dict[str, tuple[int, list[int]]] = {}
    for index, chain in enumerate(chains):
        ticks: list[int] = []
        for line in chain:
            ticks.append(_own_tick(line))
            if len(ticks) > 1 and ticks[-1] < ticks[-2]:
                raise TraceError(
                    f"the vector clock of `{line.node}` goes back",
                    line.place,
                    expected=f"{ticks[-2]} or more",
                    got=str(ticks[-1]),
                )
        if chain:
            own[str(chain[0].node)] = (index, ticks)
    return [[_seen(line, own) for line in chain] for chain in chains]


def _seen(line: Line, own: dict[str, tuple[int, list[int]]]) -> list[Place]:
    found: list[Place] = []
    assert line.clock is not None
    for node, tick in line.clock.items():
        if node != line.node and node in own:
            index, ticks = own[node]
            last = bisect_right(ticks, tick)
            if last:
                # The other node may have logged several events at the very tick that `line` has seen. Only the first of
                # those is certain to have happened before `line`. All events at earlier ticks have.
                found.append((index, min(bisect_left(ticks, tick), last - 1)))
    return found


def _after_sending(
    chains: list[list[Line]], before: list[list[list[Place]]], sending: frozenset[str], *, is_whole: bool
) -> None:
    """Order the event that sends a message before all other events with that message's id.

    The constraints are added to `before`, which lists the predecessors of each event.
    """
    sent: dict[str, Place] = {}
    for index, chain in enumerate(chains):
        for at, line in enumerate(chain):
            if line.message is not None and line.name in sending:
                sent.setdefault(line.message, (index, at))
    for index, chain in enumerate(chains):
        for at, line in enumerate(chain):
            if line.message is None or line.name in sending:
                continue
            place = sent.get(line.message)
            if place is None:
                if is_whole:
                    raise TraceError(f"no event sends the message `{line.message}`", line.place)
            elif place[0] != index:
                before[index][at].append(place)
            elif place[1] > at:
                raise TraceError(f"the message `{line.message}` is sent after this event", line.place)


def _in_one_order(chains: list[list[Line]], before: list[list[list[Place]]]) -> Order:
    """Sort the events topologically, breaking ties by timestamp."""
    positions: list[list[int]] = [[] for _ in chains]
    waiting: dict[Place, list[int]] = {}
    """The blocked nodes or files of the topological sort, keyed by the event that each one waits for."""
    known = [[-1] * len(chains) for _ in chains]
    lines: list[Line] = []
    after: list[tuple[int, ...]] = []
    ready = [(chain[0].time, chain[0].number, index) for index, chain in enumerate(chains)]
    heapq.heapify(ready)
    while ready:
        _, _, index = heapq.heappop(ready)
        at = len(positions[index])
        missing = next((place for place in before[index][at] if len(positions[place[0]]) <= place[1]), None)
        if missing is not None:
            waiting.setdefault(missing, []).append(index)
            continue
        needed = positions[index][-1:]
        for other, last in before[index][at]:
            if last > known[index][other]:
                known[index][other] = last
                needed.append(positions[other][last])
        positions[index].append(len(lines))
        lines.append(chains[index][at])
        after.append(tuple(sorted(needed)))
        for resumed in [index, *waiting.pop((index, at), [])]:
            if len(positions[resumed]) < len(chains[resumed]):
                line = chains[resumed][len(positions[resumed])]
                heapq.heappush(ready, (line.time, line.number, resumed))
    if len(lines) < sum(map(len, chains)):
        place = min(waiting)
        line = chains[place[0]][place[1]]
        raise TraceError(
            "the clocks and messages contradict each other: an event would have to come before itself", line.place
        )
    is_total = all(not index or needed[-1:] == (index - 1,) for index, needed in enumerate(after))
    return lines, [None] * len(lines) if is_total else list(after)
