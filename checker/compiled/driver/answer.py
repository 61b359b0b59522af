"""What a compiled search says at its end, and what must hold of that before it becomes a verdict.

A program that was damaged, or translated wrongly, may say anything. Figures that cannot be true of a search are an
error, so that they are never taken for "no error found".
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ....model.structs import Struct

VERDICTS = ("pass", "incomplete", "violation", "nothing")


class Found(Struct, eq=True):
    """A violation: its kind, the index of the predicate among those of its kind, ordinals and states of a path."""

    found: str
    index: int
    path: tuple[tuple[int, str], ...]


class Answer(Struct, eq=True):
    """What a search that came to its end says; the fields are those of `runtime/main.cpp`, or `simulation.cpp`."""

    verdict: str
    generated: int
    depth: int
    distinct: int = 0
    initial: int = 0
    queue: int = 0
    table_bytes: int = 0
    least_distance: int = 0
    actions: Sequence[tuple[int, int]] = ()
    hits: Sequence[int] = ()
    behaviours: int = 0
    found: str | None = None
    index: int = 0
    fault: str = ""
    what: str = ""
    path: tuple[tuple[int, str], ...] = ()
    violations: tuple[Found, ...] = ()


def answer_of(told: Mapping[str, Any]) -> Answer:
    """The answer in the last line of a search. Raises ValueError where that is none."""
    try:
        violations = tuple(Found(**{**one, "path": _path(one)}) for one in told.get("violations", ()))
        answer = Answer(**{**told, "path": _path(told), "violations": violations})
    except TypeError as error:
        raise ValueError(f"its answer is incomplete: {error}") from error
    if answer.verdict not in VERDICTS:
        raise ValueError(f"it has no verdict {answer.verdict!r}")
    if (answer.verdict == "violation") != (answer.found is not None):
        raise ValueError("it tells a violation without a verdict, or the reverse")
    return answer


def _path(told: Mapping[str, Any]) -> tuple[tuple[int, str], ...]:
    return tuple((ordinal, state) for ordinal, state in told.get("path", ()))


class Known(Struct, eq=True):
    """What is known of a search without its answer.

    least_distinct: so many distinct states had been found before it ended.
    has_constraints: whether states may be generated that are not kept.
    may_leave_states: whether the specification may have ended the search (`TLCSet("exit", TRUE)`).
    """

    least_distinct: int = 0
    has_constraints: bool = False
    may_leave_states: bool = False


def contradiction(answer: Answer, known: Known) -> str | None:
    """Why the figures of a search cannot be true, or None."""
    is_complete = answer.verdict == "pass" and not known.may_leave_states
    found_by_actions = sum(distinct for _, distinct in answer.actions)
    impossible = {
        "more distinct states than generated ones": answer.distinct > answer.generated,
        "states on the queue of a search that is complete": is_complete and answer.queue > 0,
        "more states on the queue than there are": answer.queue > answer.distinct,
        "more levels than states": answer.depth > max(1, answer.distinct),
        "distinct states that are neither initial nor found by an action": (
            answer.initial + found_by_actions != answer.distinct
        ),
        "no initial state that is kept, though none is excluded": (
            answer.verdict == "pass" and answer.generated > 0 == answer.distinct and not known.has_constraints
        ),
        "fewer states than had been found before": is_complete and answer.distinct < known.least_distinct,
    }
    return next((what for what, is_so in impossible.items() if is_so), None)
