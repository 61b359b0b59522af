"""The generated C++ of a specification, as one translation unit or split into parts that compile in parallel."""

from __future__ import annotations

from collections.abc import Sequence

from ....model.structs import Struct

HEADERS = '#include "prelude.hpp"\n'
"""The include line with which every generated translation unit starts."""
STATIC = "static "
PART_CHARACTERS = 1_500
"""The minimum code size, in characters, that justifies another compiler process."""
FUNCTION_COST, LOOP_COST, TAIL_COST = 12, 10, 50
"""Rough compile times of a function, a loop and a unit's tail, relative to one call or branch."""


def _cost(function: str) -> int:
    closures = function.count("[=]") * 3 + function.count("[&]")
    return function.count("(") + LOOP_COST * function.count("for (") + FUNCTION_COST * (1 + closures)


class Translation(Struct, eq=True):
    """The sections of a generated translation unit, in order.

    Every declaration and function starts with `static`. `declarations` covers all functions and variables; a function's
    declaration ends with `);`.
    """

    head: str
    declarations: Sequence[str]
    functions: Sequence[str]
    tail: str
    may_split: bool = True

    @property
    def text(self) -> str:
        """The whole program as one translation unit."""
        return "\n".join([self.head, *self.declarations, "", *self.functions, self.tail])

    def parts(self, most: int) -> list[str]:
        """Split the program into at most `most` translation units with similar compile times."""
        count = max(1, min(most, sum(map(len, self.functions)) // PART_CHARACTERS))
        if count == 1 or not self.may_split:
            return [self.text]
        shares: list[list[str]] = [[] for _ in range(count)]
        costs = [TAIL_COST] + [0] * (count - 1)
        for index, function in enumerate(sorted(self.functions, key=_cost, reverse=True)):
            least = index if index < count else costs.index(min(costs))
            shares[least].append(function)
            costs[least] += _cost(function)
        return [self._part(share, owns_variables=share is shares[0]) for share in shares]

    def _part(self, functions: Sequence[str], *, owns_variables: bool) -> str:
        declared = [
            one.removeprefix(STATIC) if owns_variables or one.endswith(");") else f"extern {one.removeprefix(STATIC)}"
            for one in self.declarations
        ]
        defined = [one.removeprefix(STATIC) for one in functions]
        return "\n".join([self.head, *declared, "", *defined, self.tail if owns_variables else "}", ""])
