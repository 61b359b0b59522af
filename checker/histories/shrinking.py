"""Finds a minimal set of calls that cannot be linearized.

Deleting calls would be unsound: without the write of 1, a correct read of 1 looks wrong. Instead a call is relaxed: it
becomes optional, and its output is forgotten. That only allows more linearizations, so the calls that remain are
inconsistent whatever the others did.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from .search import Call, Search, Step

MIN_TRIAL_STEPS = 5_000
MAX_TOTAL_STEPS = 400_000
TRIAL_FACTOR = 4
"""A trial may take this many times the steps of the search that refused the history."""


def minimal_part(
    calls: Sequence[Call], stuck: int, steps: int, initial: Sequence[int], step: Step, relaxed: Callable[[int], int]
) -> tuple[list[int], bool]:
    """Return the indices of calls that are not linearizable together, and True if none of them can be relaxed.

    `stuck` and `steps` come from the failed search. `relaxed` maps an effect to the same effect with any output.
    """
    end = calls[stuck].returned
    assert end is not None
    # The history is cut after the unexplained return. Calls that are pending then need not have taken effect yet.
    prefix = {
        index: call._replace(is_optional=True) if (call.returned or 0) > end else call
        for index, call in enumerate(calls)
        if call.called < end
    }
    kept = [index for index, call in prefix.items() if call.returned is not None]
    budget = MAX_TOTAL_STEPS
    size = len(kept)
    while True:
        size = (size + 1) // 2
        is_minimal = True
        for chunk in [set(kept[start : start + size]) for start in range(0, len(kept), size)]:
            required = set(kept) - chunk
            if not required:
                continue
            if budget <= 0:
                return kept, False
            trial = [
                call
                if index in required or call.returned is None
                else Call(relaxed(call.effect), call.called, call.returned, is_optional=True)
                for index, call in prefix.items()
            ]
            outcome = Search(trial, initial, step).run(min(budget, max(MIN_TRIAL_STEPS, TRIAL_FACTOR * steps)))
            budget -= outcome.steps + len(trial)
            is_minimal &= outcome.is_linearizable is not None
            if outcome.is_linearizable is False:
                kept = sorted(required)
        if size == 1:
            return kept, is_minimal
