"""Lets a copy of Raft from 0.7.0 or earlier judge the traces of today's cores.

The tracer reports a change that it cannot explain as an optional step, which such a copy lacks. The copy's own edits
may allow that change, so the step is left out. The server's next event then observes the change, as it did in 0.7.0.
A later read becomes an ordinary one.
"""

from __future__ import annotations

from dataclasses import replace

from ....model.semantics.resolved import ResolvedModule
from ..trace import Event

REPLACEMENTS: dict[str, str | None] = {
    "MoveNextIndex": None,
    "Withdraw": None,
    "AskLaterRead": "AskRead",
    "ReadLaterByLease": "ReadByLease",
}
"""Each optional step, with the action that 0.7.0 reported for it, if any."""


def missing_steps(module: ResolvedModule) -> frozenset[str]:
    """Return the names of the optional steps that a copy of RaftExtended lacks."""
    return frozenset(REPLACEMENTS.keys() - module.definitions.keys() if module.name == "RaftExtended" else ())


def without_steps(events: list[Event], names: frozenset[str]) -> list[Event]:
    """Return the events, with a replacement for each step that has one of these names."""
    return [_replaced(event) if event.actions and names.issuperset(event.actions) else event for event in events]


def _replaced(event: Event) -> Event:
    actions = tuple(filter(None, map(REPLACEMENTS.get, event.actions or ())))
    return replace(event, actions=actions) if actions else replace(event, actions=(), args={}, fields={}, obs={})
