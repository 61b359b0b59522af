"""The operands of generated C++: a value with its representation, the domain of a loop, and common constants.

Spell each call of a runtime function with `tree.call`, because cost estimates read the `op` of a primitive. The names
of generated functions and tables have the role GLOBAL.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ...codegen.bindings import Evaluated
from ...codegen.tree import Const, Expr, Name, Role, call, join, prim
from ..optimise.layouts import BitSet, Enumeration, Layout
from .bits import bit_set_type

Kind = str | Layout | None
"""How a value is represented. "int" is an i64 and "bool" a bool. A layout means a packed value: a u64 or Bits.
Anything else is a V, which may be known to be a "set", a "str" or a "seq" (a sequence or a string)."""

TRUE: Final = Const(True, "true")
FALSE: Final = Const(False, "false")
UNSET: Final = Const(None, "UNSET")
TRUE_VALUE: Final = Const(True, "TRUE_VALUE")
NULLPTR: Final = Const(None, "nullptr")
CURRENT_STATE: Final = Name("s", "const V*")
NEXT_STATE: Final = Name("t", "const V*")


class Integer(Const):
    """A constant of type i64."""

    __slots__ = ()

    def __init__(self, value: int) -> None:
        super().__init__(value, f"i64({value})")


def global_name(identifier: str, type: str = "") -> Name:
    """Return the name of something that every function can see."""
    return Name(identifier, type, Role.GLOBAL)


def failure(function: str, placeholder: Expr = UNSET) -> Expr:
    """Return a call of a runtime function that raises an error, as an expression with the type of `placeholder`."""
    return prim("({}, {})", call(function), placeholder)


def method(receiver: Expr, name: str, *arguments: Expr) -> Expr:
    """Return a call of a method of a runtime object."""
    return prim("{}." + name + "({})", receiver, join(", ", arguments), op=name)


def layout_name(layout: Layout) -> Name:
    """Return the name of the run-time description of a layout."""
    return global_name(layout.name, "Layout")


def type_of(kind: Kind) -> str:
    """Return the C++ type that holds values of a kind."""
    if isinstance(kind, Layout):
        return bit_set_type(kind.element) if isinstance(kind, BitSet) else "u64"
    return "i64" if kind == "int" else "bool" if kind == "bool" else "V"


class Cpp(NamedTuple):
    """A TLA+ value in generated C++. `simple` means that the expression can be repeated at no cost."""

    expr: Expr
    kind: Kind = None
    simple: bool = False

    @property
    def type(self) -> str:
        return type_of(self.kind)

    @property
    def boxed(self) -> Expr:
        """The value as a V. For an enumeration, this is a primitive with the op "enumerated"."""
        if self.kind == "int":
            return call("integer", self.expr)
        if self.kind == "bool":
            return call("boolean", self.expr)
        if isinstance(self.kind, Enumeration):
            return prim("{}.values[{}]", layout_name(self.kind), self.expr, op="enumerated")
        if isinstance(self.kind, Layout):
            return call("unpacked", layout_name(self.kind), self.expr)
        return self.expr


class Bits(NamedTuple):
    """A set of packed values of one layout, as a bit set."""

    element: Layout
    bit_set: Expr


class Range(NamedTuple):
    """The integers from `low` to `high`, both included."""

    low: Expr
    high: Expr


class Elements(NamedTuple):
    """The boxed values that the runtime's iterator `Each` takes from a set, a cached list or a generator of subsets."""

    source: Expr


LoopDomain = Range | Elements | Bits


def equality(left: Cpp, right: Cpp) -> Expr:
    """Return the test `left = right`. It fails at run time on values that TLC refuses to compare."""
    if isinstance(left.kind, Layout) and left.kind is right.kind and left.kind.is_comparable:
        return prim("({} == {})", left.expr, right.expr)
    if {left.kind, right.kind} == {"int", "bool"} or isinstance(left.kind, Layout) or isinstance(right.kind, Layout):
        return call("equal", left.boxed, right.boxed)
    # A Boolean expression may have an integer type, as a bit of a bit set has. That would match no overload.
    return call("equal", *(call("bool", one.expr) if one.kind == "bool" else one.expr for one in (left, right)))


def atom(cpp: Cpp) -> Evaluated:
    """Return the binding of a name to a value that is already evaluated."""
    return Evaluated(cpp)
