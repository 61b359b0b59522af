"""Formats the values of `--watch` expressions along a behaviour."""

from __future__ import annotations

from collections.abc import Iterator

from ...model.values import show
from ..result import Counterexample


def watch_lines(behaviour: Counterexample) -> Iterator[str]:
    """Yield each watched expression, then its value in the first state and wherever it changes."""
    for name in dict.fromkeys(name for step in behaviour.steps for name in step.watched):
        yield f"\nwatch {name}"
        previous = None
        for number, step in enumerate(behaviour.steps, 1):
            if name in step.watched and (text := show(step.watched[name])) != previous:
                yield f"{number:>3}  {text}"
                previous = text
