"""Writes out the `@` of an EXCEPT where it may be evaluated in another state.

Engines bind `@` to the old value in the current state. But `@` abbreviates an expression: in `[f EXCEPT ![i] = @']`, it
is `f[i]`, so `@'` is `f[i]'`.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..structs import replace
from . import ir
from .levels import Levels
from .names import free_names
from .substitute import substitute


def with_old_value(function: ir.Expr, earlier: Sequence[ir.Update], update: ir.Update) -> ir.Update:
    """Return `update`, with `@` written out if necessary. It follows the `earlier` updates of `function`."""
    if update.at not in free_names(update.value) or not _may_prime(update.value, update.at):
        return update
    old = ir.Except(update.span, function, tuple(earlier)) if earlier else function
    for key in update.path:
        old = ir.FunctionApplication(update.span, old, key)
    fresh_copy = substitute(old, {})
    return replace(update, value=substitute(update.value, {update.at: fresh_copy}))


def _may_prime(value: ir.Expr, at: ir.Local) -> bool:
    """Test whether `at` occurs under a prime or ENABLED, or is passed to an operator that is not known yet."""
    levels = Levels({})  # not the module's own, which would cache the levels of unfinished recursive definitions
    levels.track([at])
    return at in levels.info(value).opaque or _reaches_unknown_operator(value, at, levels)


def _reaches_unknown_operator(node: ir.Node, at: ir.Local, levels: Levels) -> bool:
    if isinstance(node, ir.Call) and not isinstance(node.target, ir.Definition) and at in levels.info(node).params:
        return True
    return any(_reaches_unknown_operator(child, at, levels) for child in ir.children(node))
