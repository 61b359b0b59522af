"""The decisions of the prefilter analyses, from which `generate/prefilters.py` writes code.

In each plan, `action` names the action of Next that the loop belongs to, if any. Coverage is counted under that name.
"""

from __future__ import annotations

from ....model.semantics import ir
from ....model.structs import Struct


class BitTest(Struct):
    """A conjunct, precomputed as the bit set of the elements for which it is not FALSE.

    Without a `key`, there is one bit set. Otherwise the conjunct compares the element with `key`, and there is a bit
    set for each value of the key. For an integer key, the first bit set serves all values up to `low`, and the last
    one serves all values beyond the table.
    """

    conjunct: ir.Expr
    bit_sets: tuple[int, ...]
    key: ir.Expr | None = None
    low: int = 0


class BitSetPrefilter(Struct):
    """Intersects the bit set of a loop with the bit set of each test."""

    tests: tuple[BitTest, ...]
    action: str | None


class FieldPrefilter(Struct):
    """Skips the elements for which `conjunct`, which is `element[key] = wanted`, is FALSE without an error."""

    conjunct: ir.Expr
    key: ir.Literal
    wanted: ir.Expr
    action: str | None


class SubsetCondition(Struct):
    """A conjunct that restricts a subset. The runtime applies it by calling `Subsets::<method>(operand)`."""

    conjunct: ir.Expr
    method: str
    operand: ir.Expr | None


class SubsetPruning(Struct):
    """Enumerates only those elements of `SUBSET base` that satisfy the conditions."""

    base: ir.Expr
    conditions: tuple[SubsetCondition, ...]
    action: str | None


Prefilter = BitSetPrefilter | FieldPrefilter | SubsetPruning
