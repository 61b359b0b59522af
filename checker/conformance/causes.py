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
    """The reasons for refusing the event, closest match first."""
    last_writes: dict[Location, LastWrite] = field(default_factory=dict)
    """For each value that the closest refusal shows, the event that last set it."""
    hints: tuple[Hint, ...] = ()
    """Single edits that fix the trace, most helpful first."""
    part: Part | None = None
    """The smallest subset of events found that is still refused. None if no event could be removed."""


def find_causes(search: Search) -> Causes:
    """Diagnose a search that failed or reached its step limit."""
    refusals = tuple(Explainer(search).refusals())
    if not refusals:
        return Causes()
    nearest = refusals[0]
    locations = {location: None for one in refusals if one.state == nearest.state for _, location in one.locations}
    history = History(search, nearest, tuple(locations))
    if not history.replay():
        return Causes(refusals)
    return Causes(refusals, history.last_writes, find_hints(search, history, nearest), Shrinker(search, history).part())
