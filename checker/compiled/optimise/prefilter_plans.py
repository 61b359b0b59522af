"""Descriptions of prefilters: tests that remove elements from a loop's domain before the loop starts.

`generate/prefilters.py` writes the code for them. In each class, `action` names the action of Next that the loop
belongs to, if any. Coverage is counted under that name.
"""

from __future__ import annotations

from ....model.semantics import ir
from ....model.structs import Struct


class BitTest(Struct):
    """A conjunct of a loop body, precomputed as the bit set of the loop's elements for which it is not FALSE.

    For a conjunct like `m.type = "1b"`, there is one bit set and no `key`. For one like `m.bal < b`, `key` is the
    run-time operand b, and there is a bit set for each of its values. An integer key is clamped: the first bit set is
    used for all values up to `low`, and the last for all values past the end of `bit_sets`.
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
