"""Diagnoses a refused trace: why the event fails, where its values came from, and which edits would fix it."""

from __future__ import annotations

from dataclasses import dataclass, field

from .explanation import Explainer, Location, Refusal
from .hints import Hint, find_hints
from .history import History, LastWrite
from .search import Search
from .shrinking import Part, Shrinker


@dataclass(frozen=True, slots=True)
class Causes:
    """Explains why the event at which the search stopped fits no behaviour."""

    refusals: tuple[Refusal, ...] = ()
    """The reasons why the event cannot be replayed. The attempt that came closest to matching is first."""
    last_writes: dict[Location, LastWrite] = field(default_factory=dict)
    """For each value shown in the first of `refusals`, the event that last set that value."""
    hints: tuple[Hint, ...] = ()
    """Suggested edits, each of which alone lets the trace get past the refused event. The most helpful is first."""
    part: Part | None = None
    """The smallest subset of events found that is still refused. None if no event could be removed."""


def find_causes(search: Search) -> Causes:
    """Diagnose why the search for a matching behaviour failed or reached its step limit."""
    refusals = tuple(Explainer(search).refusals())
    if not refusals:
        return Causes()
    nearest = refusals[0]
    locations = {location: None for one in refusals if one.state == nearest.state for _, location in one.locations}
    history = History(search, nearest, tuple(locations))
    if not history.replay():
        return Causes(refusals)
    return Causes(refusals, history.last_writes, find_hints(search, history, nearest), Shrinker(search, history).part())
