"""Diagnoses a refused trace: why the event fails, where its values came from, and which edits would fix it."""

from __future__ import annotations

from dataclasses import dataclass, field

from ..replay.search import Search
from .explanation import Explainer, Location, Refusal
from .hints import Hint, find_hints
from .history import History, LastWrite
from .shrinking import Part, Shrinker


@dataclass(frozen=True, slots=True)
class Causes:
    """The diagnosis of a refused trace: why no behaviour of the specification can continue with its next event."""

    refusals: tuple[Refusal, ...] = ()
    """The reasons why the event cannot be replayed. The attempt that came closest to matching is first."""
    last_writes: dict[Location, LastWrite] = field(default_factory=dict)
    """Maps a part of the state, such as `term[n1]`, to the event that last set it.

    Only the parts that appear in the explanation `refusals[0]` are included.
    """
    hints: tuple[Hint, ...] = ()
    """Suggested edits of the trace, most helpful first. Any one of them makes the refused event match."""
    part: Part | None = None
    """The shrunk trace: a small subset of the events that the specification still refuses.

    None if shrinking could not remove any event.
    """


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
