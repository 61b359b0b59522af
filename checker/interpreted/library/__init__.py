"""Operators of the standard and community modules as Python functions of values, one file a family."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module

from ....model.semantics import ir
from ....model.semantics.operators import Operator
from .files import Files
from .registers import Registers
from .table import Effect, Key, Native, is_ours, key_of
from .tlc import AssertionViolated, check_assert, fails

FAMILIES = {
    "bags": ("Bags", "BagsExt"),
    "files": ("Json", "CSV", "IOUtils"),
    "functions": ("Functions",),
    "graphs": ("TransitiveClosure", "Relation", "Graphs", "UndirectedGraphs", "GraphViz", "VectorClocks"),
    "numbers": ("Bitwise", "Combinatorics", "DyadicRationals", "Statistics"),
    "pictures": ("SVG",),
    "registers": ("TLC", "TLCExt", "Randomization", "_Possible"),
    "sequences": ("SequencesExt",),
    "sets": ("FiniteSets", "Folds", "FiniteSetsExt"),
    "tlc": ("TLC", "TLCExt"),
}
"""The TLA+ modules that each file implements. A file is imported when a specification uses one of them."""


@cache
def natives_in(module: str | None) -> dict[Key, Native]:
    """The native operators of one TLA+ module."""
    files = [import_module(f"{__name__}.{family}") for family, modules in FAMILIES.items() if module in modules]
    return {key: native for file in files for key, native in file.NATIVES.items() if key[0] == module}


class _Natives(Mapping[Key, Native]):
    """The native operators of all modules."""

    def __getitem__(self, key: Key) -> Native:
        return natives_in(key[0])[key]

    def __iter__(self) -> Iterator[Key]:
        for module in dict.fromkeys(module for modules in FAMILIES.values() for module in modules):
            yield from natives_in(module)

    def __len__(self) -> int:
        return sum(1 for _ in self)


NATIVES: Mapping[Key, Native] = _Natives()

_EFFECTS: dict[Key, Effect] = {
    ("TLC", "TLCGet"): Effect.FULL,
    ("TLCExt", "AssertError"): Effect.FULL,
    ("TLCExt", "PickSuccessor"): Effect.FULL,
}
"""Of the operators that the engine emits in a way of their own."""


def native_of(definition: ir.Definition) -> Native | None:
    """The function that stands for a definition of a module (not of a LET), if there is one: see `table`."""
    native = natives_in(definition.module).get(key_of(definition))
    if native is None or not (native.in_tlc or is_ours(definition)):
        return None
    return native if arity_of(native) == len(definition.params) else None


@cache
def arity_of(native: Native) -> int:
    """The number of arguments of the function."""
    function = native.function
    if isinstance(function, str):
        home, _, name = function.rpartition(".")
        function = getattr(Files if home.endswith(".files") else Registers, name)
        return len(inspect.signature(function).parameters) - 1
    return len(inspect.signature(function).parameters)


def effect_of(target: Operator | ir.Definition) -> Effect:
    """How far an operator depends on when it is evaluated, its definition aside."""
    if isinstance(target, ir.Definition):
        native = native_of(target)
        return Effect.NONE if native is None else native.effect
    key = (target.module, target.name)
    native = natives_in(target.module).get(key)
    return _EFFECTS.get(key, Effect.NONE) if native is None else native.effect


__all__ = [
    "NATIVES",
    "AssertionViolated",
    "Effect",
    "Native",
    "Registers",
    "check_assert",
    "effect_of",
    "fails",
    "native_of",
    "natives_in",
]
