"""Finds a minimal set of calls that cannot be linearized.

Deleting calls would be unsound: without the write of 1, a correct read of 1 looks wrong. Instead a call is relaxed: it
becomes optional, and its output is forgotten. That only allows more linearizations, so the calls that remain are
inconsistent whatever the others did.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from .search import Call, Outcome, Search

MIN_TRIAL_STEPS = 5_000
TRIAL_FACTOR = 5
"""A trial may take this many times the steps of the search that refused the history."""
MAX_TRIAL_STEPS = 200_000
FULL_TRIALS = 8
"""Each pass may take as many steps as this many trials that reach their limit."""
WINDOW = 8
"""If the whole history cannot be shrunk within the limit, only this many of its last calls are."""


class Part(NamedTuple):
    """The indices of `calls` that cannot be linearized together with the earlier calls in `given`."""

    calls: list[int]
    given: list[int]
    is_minimal: bool


def minimal_part(
    calls: Sequence[Call], refusal: Outcome, search: Callable[[list[Call]], Search], relaxed: Callable[[int], int]
) -> Part:
    """Shrink a history that a search has refused. `relaxed` maps an effect to the same effect with any output."""
    assert refusal.stuck is not None
    end = calls[refusal.stuck].returned or 0
    # The history is cut after the unexplained return. Calls that are pending then need not have taken effect yet.
    prefix = {
        index: call._replace(is_optional=True) if (call.returned or 0) > end else call
        for index, call in enumerate(calls)
        if call.called < end
    }
    limit = min(MAX_TRIAL_STEPS, max(MIN_TRIAL_STEPS, TRIAL_FACTOR * refusal.steps))

    def trial(required: set[int]) -> Outcome:
        return search(
            [
                call
                if index in required or call.returned is None
                else Call(relaxed(call.effect), call.called, call.returned, is_optional=True)
                for index, call in prefix.items()
            ]
        ).run(limit)

    returning = sorted((i for i, call in prefix.items() if call.returned), key=lambda i: calls[i].returned or 0)
    part = _shrunk(returning, [], trial, FULL_TRIALS * limit)
    if not part.is_minimal and len(part.calls) > WINDOW:
        # Relaxing many calls can multiply the states, as with a queue. So take the early calls as they are.
        part = _shrunk(returning[-WINDOW:], returning[:-WINDOW], trial, FULL_TRIALS * limit)
    return part


def _shrunk(kept: list[int], given: list[int], trial: Callable[[set[int]], Outcome], budget: int) -> Part:
    """Relax as many of the calls `kept` as possible: first all but the last few, then ever smaller chunks."""
    # The cause is usually near the end, so first try to keep only the last 1, 4, 16, ... calls.
    size = 1
    while size < len(kept) and budget > 0:
        outcome = trial({*given, *kept[-size:]})
        budget -= outcome.steps
        if outcome.is_linearizable is False:
            kept = kept[-size:]
        size *= 4
    # Then try to relax each half, each quarter and so on, as in delta debugging. The part is minimal if the last pass,
    # over single calls, has an answer for each of them.
    size = len(kept)
    while True:
        size = (size + 1) // 2
        is_minimal = True
        for chunk in [set(kept[start : start + size]) for start in range(0, len(kept), size)]:
            rest = [index for index in kept if index not in chunk]
            if rest:
                if budget <= 0:
                    return Part(kept, given, False)
                outcome = trial({*given, *rest})
                budget -= outcome.steps
                is_minimal &= outcome.is_linearizable is not None
                if outcome.is_linearizable is False:
                    kept = rest
        if size == 1:
            return Part(kept, given, is_minimal and not given)
