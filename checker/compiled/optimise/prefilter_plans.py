"""Descriptions of prefilters: tests that remove elements from a loop's domain before the loop starts.

`generate/prefilters.py` writes the code for them. In each class, `action` names the action of Next that the loop
belongs to, if any. Coverage is counted under that name.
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
    """A filter that intersects a loop's domain, a bit set, with the bit set of elements that pass each test."""

    tests: tuple[BitTest, ...]
    action: str | None


class FieldPrefilter(Struct):
    """Skips the elements for which `conjunct`, which is `element[key] = wanted`, is FALSE without an error."""

    conjunct: ir.Expr
    key: ir.Literal
    wanted: ir.Expr
    action: str | None


class SubsetCondition(Struct):
    """A conjunct that restricts the variable of a loop over `SUBSET S`.

    The runtime applies it by calling `Subsets::<method>(operand)`.
    """

    conjunct: ir.Expr
    method: str
    operand: ir.Expr | None


class SubsetPruning(Struct):
    """Enumerates only those elements of `SUBSET base` that satisfy the conditions."""

    base: ir.Expr
    conditions: tuple[SubsetCondition, ...]
    action: str | None


Prefilter = BitSetPrefilter | FieldPrefilter | SubsetPruning
