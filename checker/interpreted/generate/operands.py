"""The operands of generated Python, and the primitives that several modules of the generator use."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from ...codegen.tree import Const, Expr, Name, Prim, Role, Scoped

TRUE: Final = Const(True)
FALSE: Final = Const(False)
NONE: Final = Const(None)
UNSET: Final = Name("UNSET", role=Role.GLOBAL)
NEXT: Final = Name("t")
"""The parameter that holds the next state, in a function of a step."""
FOUND: Final = Name("found")
"""The parameter that holds the callback for each state that Init or Next produces."""


class Py(NamedTuple):
    """The Python expression of a TLA+ value.

    `kind` is "int", "bool", "str", "set", "seq" (a sequence or a string), or None if it is not known. `simple` means
    that the expression is cheap to repeat.
    """

    code: Expr
    kind: str | None = None
    simple: bool = False

    @property
    def boxed(self) -> Expr:
        """The expression itself, because Python has only one representation of values."""
        return self.code


TRUE_VALUE: Final = Py(Name("TRUE", role=Role.GLOBAL), "bool", True)
FALSE_VALUE: Final = Py(Name("FALSE", role=Role.GLOBAL), "bool", True)


class Walrus(Prim):
    """`(name := value)`. It must be a direct operand of `with_temporaries`, which limits the scope of the name."""

    __slots__ = ("name",)

    def __init__(self, name: Name, value: Expr) -> None:
        super().__init__("({} := {})", (name, value))
        self.name = name


def with_temporaries(form: str, *operands: Expr) -> Expr:
    """Apply a primitive, and bind in it the names that its `Walrus` operands assign."""
    body = Prim(form, operands)
    names = [operand.name for operand in operands if type(operand) is Walrus]
    return Scoped(names, body) if names else body


def literal(value: str | tuple[str, ...]) -> Const:
    return Const(value, repr(value))


def tuple_of(items: Iterable[Expr]) -> Expr:
    """Return a tuple display. Each item is followed by a comma, so that one item is a tuple too."""
    operands = list(items)
    return Prim("(" + "{}, " * len(operands) + ")", operands)
