"""Descriptions of prefilters: tests that remove elements from a loop's domain before the loop starts.

`generate/prefilters.py` writes the code for them. In each class, `action` names the action of Next that the loop
belongs to, if any. Coverage is counted under that name.
"""

from __future__ import annotations

from ....model.semantics import ir
from ....model.structs import Struct


class BitTest(Struct):
    """A conjunct of a loop body, precomputed as the bit set of the loop's elements for which it is not FALSE.

    A conjunct like `m.type = "1b"` has one bit set and no `key`. A conjunct like `m.bal < b` also depends on b, which
    is known only at run time. Then `key` is b, and `bit_sets` has one bit set for each value of b. For an integer b,
    the bit set is `bit_sets[b - low]`, with the index clamped to the first or last entry.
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
    """Lets a loop skip each element for which the conjunct `element[key] = wanted` is FALSE.

    An element is not skipped if evaluating the conjunct on it raises an error.
    """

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
