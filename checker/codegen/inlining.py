"""Decides whether a call of a definition is inlined, or becomes a call of a generated function.

An inlined body sees the expressions of its arguments. A generated function receives only their values, or thunks.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...model.semantics import ir
from ..analysis.strings import Traits
from .context import (
    Context,
)

if TYPE_CHECKING:
    from .emitter import BaseEmitter

INLINE_ENTRY_SIZE = 15
"""The most IR nodes of an inlined operator that computes one entry of a function; see `single_entry`."""


def should_inline(
    binder: BaseEmitter, definition: ir.Definition, args: Sequence[ir.Argument], context: Context
) -> bool:
    """Test whether inlining a call is faster, or necessary because no function can be generated for it."""
    facts = binder.analysis.body(definition)
    if facts.primed:
        return True
    # An operator, or an argument that is evaluated in another step, is needed as an expression and not as a value.
    # `own` and `enabled` may also name a parameter of an operator that the body passes on, which can get any argument.
    if (args and facts.own) or any(param.arity for param in definition.params):
        return True
    if facts.enabled.difference(definition.params) and _is_action(binder, args, context):
        return True

    # The entries of one function are read in many places, so only the cheapest are worth a copy in each.
    is_entry = definition in binder.program.entry_operators.values()
    is_large_entry = is_entry and facts.size > INLINE_ENTRY_SIZE
    if binder.is_small(facts) and not is_large_entry:
        return True

    if any(binder.is_unbuilt_function(arg, context) for arg in args):
        return True  # a generated function would get the whole function, though it may need only some entries

    # Inline the call if an argument may create a string, because strings compare in the order of their creation.
    # TLC evaluates an argument at its first use, but a generated function would get it evaluated in advance.
    if any(Traits.CREATION in binder.program.strings.traits(part) for part, _ in binder.parts(args, context)):
        return True

    pairs = zip(definition.params, args, strict=True)
    return any(is_enabled_action(binder, definition, param, arg, context) for param, arg in pairs)


def is_enabled_action(
    binder: BaseEmitter, definition: ir.Definition, param: ir.Local, arg: ir.Argument, context: Context
) -> bool:
    r"""Test whether `arg` is an action that `definition` uses under ENABLED or `\cdot`, as in `Op(A) == ENABLED A`.

    Such an argument cannot be passed as a value.
    """
    facts = binder.analysis.body(definition)
    return (param in facts.enabled or param in facts.own) and _is_action(binder, [arg], context)


def is_read_in_other_state(
    binder: BaseEmitter, definition: ir.Definition, param: ir.Local, arg: ir.Argument, context: Context
) -> bool:
    r"""Test whether `arg` reads the state, and `definition` uses it as in `(ENABLED A(p))'` or `A \cdot B(p)`."""
    facts = binder.analysis.body(definition)
    if param not in facts.under_prime and param not in facts.own:
        return False
    return any(binder.analysis.facts(part).state for part, _ in binder.parts([arg], context))


def may_enable_action(
    binder: BaseEmitter, definition: ir.Definition, arg: ir.Argument, args: Sequence[ir.Argument], context: Context
) -> bool:
    """Test whether the operator `arg` uses a parameter under ENABLED, and `definition` may apply it to an action."""
    operator = binder.operator(binder.argument(arg, context))
    if operator is None:
        return False
    params, body, _ = operator
    if binder.analysis.facts(body).enabled.isdisjoint(params):
        return False
    return binder.analysis.body(definition).primed or _is_action(binder, args, context)


def _is_action(binder: BaseEmitter, args: Sequence[ir.Argument], context: Context) -> bool:
    """Test whether one of `args` reads the next state."""
    return any(binder.analysis.facts(part).primed for part, _ in binder.parts(args, context))
