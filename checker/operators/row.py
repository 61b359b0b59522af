"""The fields of a row of the operator table."""

from __future__ import annotations

from enum import IntEnum, IntFlag, auto
from typing import Final, NamedTuple

Key = tuple[str | None, str]
"""The module and the name of an operator. The operators of the language have no module."""

INLINE: Final = "inline"
"""In place of a function name: the generator has its own code for the operator."""


class Effect(IntEnum):
    """How much an operator depends on the time at which it is evaluated."""

    NONE = 0
    ONCE = 1
    """It reads a file or draws a random value. As in TLC, a constant without parameters caches the result."""
    FULL = 2
    """It has a side effect or reads the state of the search, so no evaluation may be skipped, cached or reordered."""


class Trait(IntFlag):
    """Properties of an operator that the optimisations depend on."""

    NONE = 0
    LAZY = auto()
    """TLC does not expand the resulting set."""
    ALLOCATES = auto()
    """It builds a new collection, which makes an expression worth caching."""
    BUILDS_SET = auto()
    """The resulting set may be too large for constant folding."""
    CREATES_STRING = auto()
    """It may create a string, which changes the order of strings."""
    KEEPS_STRING = auto()
    """It creates a string if its operand is one."""


class Row(NamedTuple):
    """The implementations and properties of one operator."""

    python: str
    """INLINE, `runtime.NAME` in interpreted/runtime.py, `registers.NAME` for a method of the run's Registers, or
    `FILE.NAME` in interpreted/library/. The function takes values, and callables for operator parameters."""
    kind: str | None = None
    """The kind of the result, if it is always the same: bool, int, str, seq (a sequence or a string) or set."""
    cpp: str | None = None
    """INLINE, or a function of the C++ runtime. Without one, the compiled engine translates the operator's
    definition, or calls back into Python if it has none."""
    effect: Effect = Effect.NONE
    traits: Trait = Trait.NONE
    arity: int | None = None
    """Set only for an operator that a .tla file defines. The row replaces a definition with this many parameters."""
    in_tlc: bool = True
    """TLC also replaces the definition, even in a user's file. If False, only that of our own module is replaced."""
    cpp_is_boxed: bool = False
    """The C++ function returns a general value instead of one of `kind`."""

    @property
    def cpp_kind(self) -> str | None:
        return None if self.cpp_is_boxed else self.kind

    @property
    def home(self) -> str:
        """Return the first part of `python`: INLINE, `runtime`, `registers` or a file of the library."""
        return self.python.partition(".")[0]
