"""Lets a copy of Raft from 0.7.0 or earlier judge the traces of today's cores.

The tracer reports a change that it cannot explain as an optional step, which such a copy lacks. The copy's own edits
may allow that change, so the step is left out. The server's next event then observes the change, as it did in 0.7.0.
"""

from __future__ import annotations

from dataclasses import replace

from ....model.semantics.resolved import ResolvedModule
from ..trace import Event

OPTIONAL_STEPS = frozenset({"MoveNextIndex", "Withdraw"})


def missing_steps(module: ResolvedModule) -> frozenset[str]:
    """Return the names of the optional steps that a copy of RaftExtended lacks."""
    return OPTIONAL_STEPS.difference(module.definitions) if module.name == "RaftExtended" else frozenset()


def without_steps(events: list[Event], names: frozenset[str]) -> list[Event]:
    """Return the events, with an unchanged state in place of each step that has one of these names."""
    return [
        event if names.isdisjoint(event.actions or ()) else replace(event, actions=(), args={}, fields={}, obs={})
        for event in events
    ]
