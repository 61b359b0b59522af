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


class SiblingWatch:
    """Compares each history of a command with the previous one. Separate runs share clients, or differ in time."""

    def __init__(self) -> None:
        self._previous: _Outline | None = None

    def doubts(self, history: History) -> list[Notice]:
        clients = {operation.process for operation in history.operations}
        keys = {canonical(operation.key) for operation in history.operations}
        this = _Outline(history.source.name, clients, keys, *time_range(history.entries))
        # Jepsen's history of each key has other clients too. It has an `index`, or else no times.
        may_be_part = not states_order(history.entries) and (len(clients) == 1 or this.end < math.inf)
        other, self._previous = self._previous, this if may_be_part else None
        if not may_be_part or other is None or clients & other.clients or not keys & other.keys:
            return []
        if this.end < other.start or other.end < this.start:
            return []
        text = f"this history has other clients than {other.name}, so both may be parts of one run"
        return [
            Notice(WarningKind.ORDER, text, "files", cure="Join the files of one run, with a `time` in each entry.")
        ]
