"""Finds the joints of a history: the places at which another file may begin, since no client is on both sides."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from itertools import accumulate, takewhile
from typing import NamedTuple

from .formats import Entry, entry_type, is_nemesis

Clients = dict[int, object]
"""The client at each position that belongs to a call."""


class Joined(NamedTuple):
    """`ends` has the position after each file. `busy` has the entries of each client with several calls."""

    ends: tuple[int, ...]
    busy: list[list[Entry]]


def find_joints(entries: list[Entry]) -> set[int]:
    return set(_joints(_processes(entries)))


def positions_by_process(entries: list[Entry]) -> dict[object, list[int]]:
    return _positions(_processes(entries))


def seeming_files(entries: list[Entry]) -> Joined | None:
    """Split the entries at their joints, if two of the files have a client with several calls.

    A single call by a new client is no sign of a file. The first client may return at the end, as one that prepares
    the data and checks it.
    """
    clients = _processes(entries)
    first = next(iter(clients.values()), None)
    closing = list(takewhile(lambda position: clients[position] == first, reversed(clients)))
    end = closing[-1] if closing and entry_type(entries[closing[-1]]) == "invoke" else len(entries)
    clients = {position: client for position, client in clients.items() if position < end}
    if not _joints(clients):
        return None
    clients = _threads(entries, clients)
    joints = _joints(clients)
    busy = [positions for positions in _positions(clients).values() if len(positions) > 2]
    if len({bisect(joints, positions[0]) for positions in busy}) < 2:
        return None
    return Joined((*joints, end), [[entries[position] for position in positions] for positions in busy])


def _threads(entries: list[Entry], processes: Clients) -> Clients:
    """Undo Jepsen's numbering, if the history shows it: after `info`, one of n threads goes on as process + n.

    If all threads time out together, that leaves a joint. Joined files can have such numbers by chance, so a
    replacement counts as evidence only where there is no joint.
    """
    lives = {process: own for process, own in _positions(processes).items() if isinstance(process, int)}
    if len(lives) < len(set(processes.values())):
        return processes
    joints = _joints(processes)
    ended = {process: own[-1] for process, own in lives.items() if entry_type(entries[own[-1]]) == "info"}
    highest = max(lives)
    for count in sorted(highest - process for process in ended if process < highest):
        if not all(process < count or ended.get(process - count, own[0]) < own[0] for process, own in lives.items()):
            continue
        handovers = ((ended[process - count], own[0]) for process, own in lives.items() if process >= count)
        if any(bisect(joints, old) == bisect(joints, new) for old, new in handovers):
            return dict(sorted((position, process % count) for process, own in lives.items() for position in own))
    return processes


def _processes(entries: list[Entry]) -> Clients:
    return {position: entry.fields["process"] for position, entry in enumerate(entries) if not is_nemesis(entry)}


def _positions(clients: Clients) -> dict[object, list[int]]:
    positions = defaultdict[object, list[int]](list)
    for position, client in clients.items():
        positions[client].append(position)
    return positions


def _joints(clients: Clients) -> list[int]:
    last = {client: position for position, client in clients.items()}
    ends = accumulate((last[client] for client in clients.values()), max)
    return [later for end, later in zip(ends, list(clients)[1:], strict=False) if end < later]
