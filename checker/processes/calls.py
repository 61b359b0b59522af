"""Reads a run's history, in order to find out which writes the store has taken."""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from ..histories.recorder import Invocation
from .clients import CAS, READ

PROMPT_SECONDS = 0.1
"""A call that fails within this time has not timed out."""

Write = tuple[int, str]


class Call(NamedTuple):
    """A finished call. `value` is what it has read, or has tried to write."""

    is_read: bool
    key: int
    value: str | None
    outcome: str
    ended: float
    is_doubtful: bool
    """True for an unanswered write that may well have had an effect.

    A node whose writes keep failing promptly is down, or is a follower. Only the first of those writes is doubtful.
    """


def read_calls(history: Path) -> list[Call]:
    calls: list[Call] = []
    invocations: dict[str, Invocation] = {}
    writing_nodes: set[str] = set()
    for entry in map(json.loads, history.read_bytes().splitlines()):
        if entry["type"] == "invoke":
            invocations[entry["process"]] = entry
        elif "key" in entry:
            node, outcome, ended = entry["node"], entry["type"], entry["seconds"]
            is_read = entry["f"] == READ
            invocation = invocations[entry["process"]]
            is_prompt = ended - invocation["seconds"] < PROMPT_SECONDS
            is_doubtful = not is_read and outcome == "info" and (node in writing_nodes or not is_prompt)
            value = invocation["value"][1] if entry["f"] == CAS else (entry if is_read else invocation)["value"]
            calls.append(Call(is_read, int(entry["key"].removeprefix("k")), value, outcome, ended, is_doubtful))
            if not is_read and outcome == "ok":
                writing_nodes.add(node)
            elif not is_read and outcome == "info":
                writing_nodes.discard(node)
    return calls


def contents_after(calls: Iterable[Call]) -> dict[int, str]:
    """Return the latest value of each key that these calls have certainly written, or have seen."""
    return dict(_shown_writes(calls))


def certain_writes(calls: Iterable[Call], contents: dict[int, str]) -> list[Write]:
    """List the writes that have had an effect, in an order that leads to `contents`."""
    replaced = [write for write in dict.fromkeys(_shown_writes(calls)) if write not in contents.items()]
    return [*replaced, *contents.items()]


def _shown_writes(calls: Iterable[Call]) -> list[Write]:
    return [(call.key, call.value) for call in calls if call.outcome == "ok" and call.value is not None]
