"""Fits a long behaviour into a number of lines. Its earlier steps get one line each, and then only their titles."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from ...model.diagnostics import quantity
from ...model.values.notation import shortened_at_word
from .layout import SEPARATOR, wrapped
from .steps import FOLDED_STYLE, INDENT, title_line
from .styled import Text

MAX_PREFERRED = 5
MAX_FOLDABLE = 200
"""Only this many of the last steps can get lines of their own."""


class StepLines(NamedTuple):
    title: str
    heading: list[Text]
    changes: list[Text]
    phrases: Sequence[str] = ()
    """The changes one by one, the relevant ones first."""


def folded(
    steps: Sequence[StepLines], most: int | None, width: int, kept: Collection[int], preferred: Sequence[int]
) -> list[Text]:
    """List the steps, if possible in `most` lines.

    The first state, the last step and the steps `kept` stay whole. The first few of `preferred` keep their changes.
    """
    if most is None:
        return [line for step in steps for line in (*step.heading, *step.changes)]
    foldable = [index for index in range(1, len(steps) - 1) if index not in kept]
    favoured = [index for index in dict.fromkeys(preferred) if index in foldable][:MAX_PREFERRED]
    others = [index for index in foldable if index not in favoured]
    merged = set(others[:-MAX_FOLDABLE])
    brief: set[int] = set()

    lines = list(_lines(steps, brief, merged, width))
    for indices, shortened in ((others, brief), (favoured[::-1], brief), (others, merged)):
        for index in indices:
            if len(lines) > most and index not in merged:
                shortened.add(index)
                lines = list(_lines(steps, brief, merged, width))
    return lines


def _lines(steps: Sequence[StepLines], brief: Collection[int], merged: Collection[int], width: int) -> Iterator[Text]:
    for is_merged, group in groupby(range(len(steps)), lambda index: index in merged):
        indices = list(group)
        if is_merged and len(indices) > 1:
            yield from _merged_lines(steps, indices, width)
            continue
        for index in indices:
            if is_merged or index in brief:
                yield _brief_line(steps[index], index, width)
            else:
                yield from (*steps[index].heading, *steps[index].changes)


def _brief_line(step: StepLines, index: int, width: int) -> Text:
    """Put the title of a step on one line with those of its changes that fit whole."""
    line = title_line(index, shortened_at_word(step.title, width // 2), None, None)
    room = width - len(line.plain)
    for count in range(len(step.phrases), -1, -1):
        omitted = len(step.phrases) - count
        parts = [*step.phrases[:count], f"+{omitted} more"] if omitted else step.phrases
        text = f": {SEPARATOR.join(parts)}" if count else f": {quantity(omitted, 'change')}"
        if len(text) <= room:
            line.append(text)
            break
    return line


def _merged_lines(steps: Sequence[StepLines], indices: Sequence[int], width: int) -> Iterator[Text]:
    """List only the titles of consecutive steps, in about two lines."""
    runs = [(title, len(list(run))) for title, run in groupby(steps[index].title for index in indices)]
    titles = SEPARATOR.join(title if count == 1 else f"{title} ({count} times)" for title, count in runs[:width])
    text = f"{indices[0] + 1:>3}  to {indices[-1] + 1}: {titles}"
    line = Text(shortened_at_word(text, width * 3 // 2), FOLDED_STYLE)
    line.hanging = len(INDENT)
    return wrapped(line, width)
