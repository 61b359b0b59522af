"""Enlarges the cluster of a hunt, for an edit that may be harmless only at the listed sizes.

Two rules for a quorum may agree for up to six nodes. Larger numbers, such as more views, make each step much slower,
and have shown no bug. So only the nodes grow.
"""

from __future__ import annotations

import re

from ....model.structs import replace
from ...targets.catalog import CatalogHunt

GROWN_SIZE = 7
"""The smallest cluster that tolerates three crashes, or two Byzantine nodes."""
NUMBERED = re.compile(r"\w+ = (?:\{|<<) *(?P<members>(?:[a-z]+\d+, *)+(?P<prefix>[a-z]+)(?P<last>\d+)) *(?:\}|>>)")
"""Matches an assignment such as `Server = {s1, s2, s3}`."""


def cluster_size(hunt: CatalogHunt) -> int:
    """Return the size of the largest set or sequence of numbered model values that a hunt assigns, or 0."""
    return max(map(_size, hunt.constants), default=0)


def grown(hunt: CatalogHunt) -> CatalogHunt | None:
    """Return the hunt with GROWN_SIZE nodes, or None if it has as many already, or names none."""
    largest = max(hunt.constants, key=_size, default="")
    match = NUMBERED.fullmatch(largest)
    if match is None or _size(largest) >= GROWN_SIZE:
        return None
    numbers = range(int(match["last"]) + 1, int(match["last"]) + 1 + GROWN_SIZE - _size(largest))
    added = "".join(f", {match['prefix']}{number}" for number in numbers)
    enlarged = largest[: match.end("members")] + added + largest[match.end("members") :]
    return replace(hunt, constants=tuple(enlarged if text == largest else text for text in hunt.constants))


def _size(assignment: str) -> int:
    match = NUMBERED.fullmatch(assignment)
    return 0 if match is None else match["members"].count(",") + 1
