"""Notices histories that seem to be the files of one run's clients. Checked apart, they hide each other's writes."""

from __future__ import annotations

import math
from typing import NamedTuple

from ...model.warning_kinds import Notice, WarningKind
from .history import History
from .ordering import states_order, time_range
from .values import canonical


class _Outline(NamedTuple):
    name: str
    clients: set[int | str]
    keys: set[str]
    start: float
    end: float

    def may_share_a_run(self, other: _Outline) -> bool:
        overlaps = self.start <= other.end and other.start <= self.end
        return overlaps and self.clients.isdisjoint(other.clients) and not self.keys.isdisjoint(other.keys)


class SiblingWatch:
    """Compares each history of a command with the earlier ones. Separate runs share clients, or differ in time."""

    def __init__(self) -> None:
        self._earlier: list[_Outline] = []

    def doubts(self, history: History) -> list[Notice]:
        clients = {operation.process for operation in history.operations}
        keys = {canonical(operation.key) for operation in history.operations}
        this = _Outline(history.source.name, clients, keys, *time_range(history.entries))
        # Jepsen's history of each key has other clients too. It has an `index`, or else no times.
        if states_order(history.entries) or (len(clients) > 1 and this.end == math.inf):
            return []
        other = next(filter(this.may_share_a_run, self._earlier), None)
        self._earlier.append(this)
        if other is None:
            return []
        text = f"this history has other clients than {other.name}, so both may be parts of one run"
        cure = "If they are, join them, with a `time` in each entry. If they are separate runs, accept this."
        return [Notice(WarningKind.ORDER, text, "files", cure=cure)]
