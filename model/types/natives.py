"""Result types for community module operators that TLC implements in Java, where the TLA+ body gives no usable type."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from ..semantics import ir
from ..values.core import domain_of
from .types import BOOL, INT, STR, AnyType, Reason, StructType, Type, map_of

FROM_A_FILE: Final = AnyType(Reason("it is read from a file"))
ANY_KEY: Final = AnyType(Reason("a node of a graph"))


def native_type(definition: ir.Definition) -> Type | None:
    """Return the result type of a community module operator that TLC implements in Java, otherwise None."""
    rule = _NATIVES.get((definition.module, definition.name.rpartition("!")[2]))
    return None if rule is None else rule()


def _point() -> Type:
    """Return the type of a point `[x |-> Int, y |-> Int]`."""
    return StructType(domain_of(frozenset(("x", "y"))), (INT,), None)


def _points() -> Type:
    return map_of(ANY_KEY, _point())


_NATIVES: Final[dict[tuple[str, str], Callable[[], Type]]] = {
    **{("Bitwise", name): lambda: INT for name in ("&", "|", "^^", "Not", "shiftR")},
    **{("CBOR", name): lambda: AnyType(Reason("it is CBOR")) for name in ("ToCBOR", "FromCBOR", "CBORDeserialize")},
    ("CSV", "CSVRead"): lambda: FROM_A_FILE,
    ("Combinatorics", "choose"): lambda: INT,
    ("TransitiveClosure", "Warshall"): lambda: AnyType(Reason("it is a transitive closure")),
    ("GraphViz", "DotDiGraph"): lambda: STR,
    ("Statistics", "ChiSquare"): lambda: BOOL,
    ("SVG", "SVGElemToString"): lambda: STR,
    ("SVG", "NodeOfRingNetwork"): _point,
    ("SVG", "PointOnLine"): _point,
    ("SVG", "NodesOfDirectedMultiGraph"): _points,
}
