"""Diagnoses a refused trace: why the event fails, where its values came from, and which edits would fix it."""

from __future__ import annotations

import time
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
    is_partial: bool = False
    """True if the time budget ran out, so that hints may be missing."""


def find_causes(search: Search, seconds: float, search_seconds: float, *, hinted: bool) -> Causes:
    """Diagnose why the search failed or reached its step limit, within about `seconds` of CPU time.

    Hints need the matched prefix to be replayed once more. That may take `search_seconds`, the time of the search, on
    top of the budget.
    """
    search.deadline = time.process_time() + seconds / 2
    refusals = tuple(Explainer(search).refusals())
    if not refusals or not hinted:
        return Causes(refusals)
    left = max(0.0, search.deadline - time.process_time()) + seconds / 2
    nearest = refusals[0]
    locations = {location: None for one in refusals if one.state == nearest.state for _, location in one.locations}
    history = History(search, nearest, tuple(locations))
    search.deadline = time.process_time() + search_seconds + left
    if not history.replay(search.deadline):
        return Causes(refusals, is_partial=search.is_late)
    end = min(search.deadline, time.process_time() + left)
    search.deadline = end - left / 4  # reserve time for shrinking
    hints, is_partial = find_hints(search, history, nearest), search.is_late
    search.deadline = end
    return Causes(refusals, history.last_writes, hints, Shrinker(search, history).part(), is_partial)
