"""Invisible marks that record the typed subexpressions of a generated text, for shrinking and mutation."""

from __future__ import annotations

import re
from dataclasses import dataclass

OPEN, BODY, CLOSE = "\x01", "\x02", "\x03"
MARK = re.compile(f"{OPEN}([^{BODY}]*){BODY}|{CLOSE}")


@dataclass(frozen=True, slots=True)
class Marked:
    """The start and end of a subexpression in a generated spec's text.

    `simplest` is a trivial expression of the same type that shrinking can put there, or "" if the type has none.
    """

    start: int
    end: int
    simplest: str


def mark(text: str, simplest: str) -> str:
    """Wrap `text` in markers that identify it as a subexpression, which the shrinker may replace with `simplest`."""
    return f"{OPEN}{simplest}{BODY}{text}{CLOSE}"


def unmarked(text: str) -> str:
    """Return the text without the invisible markers that delimit its subexpressions."""
    return MARK.sub("", text)


def subexpressions(text: str) -> list[Marked]:
    """List the marked subexpressions, each before those that it contains."""
    found: list[Marked] = []
    opened: list[re.Match[str]] = []
    for match in MARK.finditer(text):
        if match[0] == CLOSE:
            first = opened.pop()
            found.append(Marked(first.start(), match.end(), first[1]))
        else:
            opened.append(match)
    return sorted(found, key=lambda one: one.start)
