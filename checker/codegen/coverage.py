"""Coverage points, which generated code updates to record which expressions were evaluated, and with which result.

A point belongs to an IR node and has two counters in `hits`, one for TRUE and one for FALSE. A counted point increments
them. The other points serve the vacuity report and only set a flag, which costs almost nothing. They mark that a
conjunct of an action held or failed, that an antecedent held, or that an EXCEPT was outside the function's domain.

A node that is reached on several paths, such as an action called twice with different arguments, has one point for each
action.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import PurePath

from ...model.semantics import ir
from ...model.structs import Struct
from ..result import Count

Place = tuple[str, int, int, int, int]
"""The position of a node, as a sort key that puts an enclosing node before its parts."""
Recorded = tuple[Place, str | None, int, int]
"""The place of a point, its action, and its counters for TRUE and FALSE."""


class Point(Struct, frozen=False):
    """A node whose outcomes are recorded. If it is a conjunct of an action of Next, `action` names that action."""

    node: ir.Node
    action: str | None
    index: int
    is_counted: bool

    def counter(self, *, holds: bool) -> int:
        """Return the index in `Coverage.hits` of the counter for TRUE or for FALSE."""
        return 2 * self.index + (not holds)


class Coverage:
    """The coverage points of a program. With `everything`, every conjunct and branch is counted.

    `antecedents` are the left sides of implications that are marked when they hold.
    """

    def __init__(self, *, everything: bool = False, antecedents: Iterable[ir.Node] = ()) -> None:
        self.everything = everything
        self.hits: list[int] = []
        self.points: dict[tuple[object, ...], Point] = {}
        self.assigning: set[tuple[int, str | None]] = set()
        """The nodes that assign a variable on some path through an action. On another path they may be tests."""
        self.unchanged: set[int] = set()
        """The variables whose point records if they are UNCHANGED, and not if they are TRUE."""
        self._antecedents = {id(node) for node in antecedents}

    def conjunct(self, node: ir.Node, action: str | None) -> Point | None:
        """Return the point of a guard: a conjunct of `action`, or of any other formula if `action` is None."""
        if action is None and not self.everything:
            return None
        return self._point(node, action)

    def call(self, node: ir.Call, action: str | None) -> Point | None:
        """Return the point of a conjunct that is a call. Its FALSE counter only means that it was reached."""
        return None if action is None else self._point(node, action, "call", is_counted=False)

    def step(self, node: ir.Node, action: str | None) -> Point | None:
        """Return the point of a part of an action that is not a test: an assignment, or the body of an `\\E`."""
        self.assigning.add((id(node), action))
        return self._point(node, action) if self.everything else None

    def branch(self, node: ir.Node) -> Point | None:
        """Return the point of a condition inside an expression."""
        return self._point(node, None) if self.everything else None

    def antecedent(self, node: ir.Node) -> Point | None:
        """Return the point of the left side of an implication, which is marked when it holds."""
        return self._point(node, None) if not self.everything and id(node) in self._antecedents else None

    def missing(self, update: ir.Update) -> Point:
        """Return the point of an EXCEPT, which is marked when its key is outside the domain and nothing changes."""
        return self._point(update, None, is_counted=False)

    def change(self, action: ir.Definition) -> Point:
        """Return the point that is marked when an action changes the value of a variable."""
        return self._point(action.body, action.name, "change", is_counted=False)

    def changes(self) -> Iterator[Point]:
        """Yield the points that `change` created."""
        return (point for key, point in self.points.items() if key[2:] == ("change",))

    def _point(self, node: ir.Node, action: str | None, *kind: str, is_counted: bool | None = None) -> Point:
        point = self.points.get((id(node), action, *kind))
        if point is None:
            is_counted = self.everything if is_counted is None else is_counted
            point = self.points[id(node), action, *kind] = Point(node, action, len(self.points), is_counted)
            self.hits += (0, 0)
        return point

    def recorded(self) -> list[Recorded]:
        """Return the counters in a form that another run of the same specification can restore."""
        return [(place_of(point), point.action, self.true(point), self.false(point)) for point in self.points.values()]

    def knows(self, recorded: Iterable[Recorded]) -> bool:
        """Test whether this program has every point that another run reached."""
        known = Counter((_portable(place_of(point)), point.action) for point in self.points.values())
        met = Counter((_portable(place), action) for place, action, true, false in recorded if true or false)
        return met <= known

    def restore(self, recorded: Iterable[Recorded]) -> None:
        """Copy the counters of another run. That run may have had more points, if it translated more expressions."""
        waiting: dict[tuple[Place, str | None], list[Point]] = {}
        for point in self.points.values():
            waiting.setdefault((_portable(place_of(point)), point.action), []).append(point)
        for place, action, true, false in recorded:
            points = waiting.get((_portable(place), action))
            if points:
                index = points.pop(0).index
                self.hits[2 * index : 2 * index + 2] = true, false
            else:
                assert not (true or false), "the same specification has different coverage points"
        unknown = {id(point) for points in waiting.values() for point in points}
        for point in self.changes():
            if id(point) in unknown:  # an older version made the other run, and did not record this point
                self.hits[2 * point.index] = 1

    def true(self, point: Point) -> int:
        return self.hits[2 * point.index]

    def false(self, point: Point) -> int:
        return self.hits[2 * point.index + 1]

    def held(self, node: ir.Node) -> bool:
        """Test whether a node outside the actions has a point and was ever TRUE."""
        point = self.points.get((id(node), None))
        return point is not None and self.true(point) > 0

    def counts(self) -> tuple[Count, ...]:
        """Return the totals of the counted points, one for each place, in source order."""
        totals: dict[Place, Count] = {}
        for point in self.points.values():
            if not point.is_counted:
                continue
            span, key = point.node.span, place_of(point)
            found = totals.get(key, Count(span, 0, 0))
            totals[key] = Count(span, found.true + self.true(point), found.false + self.false(point))
        return tuple(totals[key] for key in sorted(totals))


def _portable(place: Place) -> Place:
    """Drop the folder from a place, because the file may have been moved or named by another relative path."""
    return PurePath(place[0]).name, *place[1:]


def place_of(point: Point) -> Place:
    span = point.node.span
    return span.source.name, span.line, span.column, -span.end_line, -span.end_column
