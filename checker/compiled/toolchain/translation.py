"""The generated C++ of a specification, as one translation unit or split into parts that compile in parallel."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ....model.structs import Struct

HEADERS = '#include "prelude.hpp"\n'
"""The include line with which every generated translation unit starts."""
PART_CHARACTERS = 1_500
"""The minimum code size, in characters, that justifies another compiler process."""
TAIL_COST = 50
"""The estimated time to compile the start-up code and tables at the end of the generated C++ file.

The time is relative: compiling one function call or branch costs 1.
"""


class Declaration(Struct):
    """A global variable or a function prototype, without `static` or `extern`."""

    text: str
    is_variable: bool


class Definition(Struct):
    """A top-level function, without `static`."""

    text: str
    cost: Callable[[], int]
    """Returns the estimated time to compile this C++ function, where one call or branch costs 1.

    The estimate is computed only if the generated code is split into several files.
    """


class Translation(Struct):
    """The sections of a generated translation unit, in order. `head` opens a namespace, and `tail` closes it."""

    head: str
    declarations: Sequence[Declaration]
    functions: Sequence[Definition]
    tail: str
    may_split: bool = True

    @property
    def text(self) -> str:
        """The whole program as one translation unit, in which everything has internal linkage."""
        declared = [f"static {one.text}" for one in self.declarations]
        return "\n".join([self.head, *declared, "", *(f"static {one.text}" for one in self.functions), self.tail])

    def parts(self, most: int) -> list[str]:
        """Split the program into at most `most` translation units with similar compile times."""
        count = max(1, min(most, sum(len(one.text) for one in self.functions) // PART_CHARACTERS))
        if count == 1 or not self.may_split:
            return [self.text]
        shares: list[list[str]] = [[] for _ in range(count)]
        costs = [TAIL_COST] + [0] * (count - 1)
        functions = sorted(((one.cost(), one.text) for one in self.functions), reverse=True)
        for index, (cost, text) in enumerate(functions):
            least = index if index < count else costs.index(min(costs))
            shares[least].append(text)
            costs[least] += cost
        return [self._part(share, owns_variables=share is shares[0]) for share in shares]

    def _part(self, functions: Sequence[str], *, owns_variables: bool) -> str:
        declared = [
            f"extern {one.text}" if one.is_variable and not owns_variables else one.text for one in self.declarations
        ]
        return "\n".join([self.head, *declared, "", *functions, self.tail if owns_variables else "}", ""])
