"""Matches the conjuncts at the start of a loop body, so that they can be tested once, before the loop.

Only leading conjuncts may move: an earlier conjunct can guard a later one against an evaluation error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

from ....model.semantics import ir

Test = TypeVar("Test")


def match_leading(
    body: ir.Expr, match: Callable[[ir.Expr], tuple[Test, bool] | None], limit: int | None = None
) -> tuple[tuple[Test, ...], ir.Expr]:
    """Turn up to `limit` leading conjuncts of a loop body into tests that run before the loop.

    Return the tests, and the conjuncts that the loop must still evaluate. `match` converts one conjunct: it returns
    (test, is_exact), or None if it cannot. An inexact test accepts some elements for which the conjunct is not TRUE.
    That conjunct therefore stays in the loop, and no later conjunct is converted.
    """
    conjuncts = list(_conjuncts(body))
    tests: list[Test] = []
    removed = 0
    for conjunct in conjuncts[:limit]:
        found = match(conjunct)
        if found is None:
            break
        test, is_exact = found
        tests.append(test)
        if not is_exact:
            break
        removed += 1
    return tuple(tests), ir.Junction(body.span, True, tuple(conjuncts[removed:]))


def _conjuncts(body: ir.Expr) -> Iterator[ir.Expr]:
    if isinstance(body, ir.Junction) and body.is_and:
        for item in body.items:
            yield from _conjuncts(item)
    else:
        yield body


def is_empty_conjunction(body: ir.Expr) -> bool:
    """Return True if no conjunct is left in a loop body, because all of them are tested before the loop."""
    return isinstance(body, ir.Junction) and body.is_and and not body.items


def binary_operands(node: ir.Expr) -> tuple[str, ir.Expr, ir.Expr] | None:
    """Return the name and the operands of a built-in operator with two value operands, or None for another node."""
    if not isinstance(node, ir.Builtin) or len(node.args) != 2:
        return None
    left, right = node.args
    if isinstance(left, (ir.Lambda, ir.OperatorRef)) or isinstance(right, (ir.Lambda, ir.OperatorRef)):
        return None
    return node.operator.name, left, right
