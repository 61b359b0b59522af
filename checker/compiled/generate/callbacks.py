"""Translates operators that have no C++ implementation into calls back to the Python interpreter (host callbacks)."""

from __future__ import annotations

from typing import Final

from ....model.semantics.operators import Operator
from ...codegen.context import Context
from ...codegen.tree import Expr, call, prim
from ...operators import Key
from ..optimise.effects import GET, LEVEL, Args, dependence_of, register_name
from .cpp import Cpp
from .emitter import Emitter
from .unit_base import CallbackSite

GET_AND_SET: Final = ("TLCExt", "TLCGetAndSet")
TRACE_REGISTERS: Final = frozenset({"action", "stats"})
"""The arguments of TLCGet whose answers depend on the behaviour that leads to the current state."""


def callback_value(emitter: Emitter, operator: Operator, args: Args, context: Context) -> Cpp:
    """Return the value of an operator that has no C++ implementation."""
    unit, key = emitter.unit, (operator.module, operator.name)
    register = register_name(key, args)
    if dependence_of(operator, args) > unit.dependence:
        # This operator depends on the search depth or on evaluation order, and the search was not set up for that. This
        # happens if the operator is inside a constant expression that could not be evaluated before the search.
        # `optimise/effects.py` ignores constant expressions when it sets up the search.
        unit.decline(f"`{operator.name}` in a definition that has no value", emitter.span)
    if register == LEVEL:
        level = call("level_now")
        return Cpp(prim("({} + 1)", level) if context.primed else level, "int")
    if key == GET_AND_SET:
        return _get_and_set(emitter, args, context)
    assert not operator.operator_params, f"{operator} takes an operator, which a callback cannot pass"
    arguments = [emitter.value(arg, context).boxed for arg in args]
    return _callback(emitter, key, context, *arguments, needs_trace=_needs_trace(key, register))


def _needs_trace(key: Key, register: str | None) -> bool:
    if key == GET:
        return register is None or register in TRACE_REGISTERS
    return key == ("TLCExt", "Trace")


def _callback(emitter: Emitter, key: Key, context: Context, *arguments: Expr, needs_trace: bool = False) -> Cpp:
    number = emitter.unit.callback_number(CallbackSite(key, context.primed, emitter.span))
    function = "host_callback_with_trace" if needs_trace else "host_callback"
    return emitter.in_order(Cpp(call(function, number, *arguments)))


def _get_and_set(emitter: Emitter, args: Args, context: Context) -> Cpp:
    """Translate `TLCGetAndSet(key, Op, value, default)` into one callback that reads and one that writes.

    A single callback cannot be used, because the operator `Op` cannot be passed to Python.
    """
    key = emitter.keep(emitter.value(args[0], context)).boxed
    op = emitter.callable(emitter.argument(args[1], context), 2, primed=context.primed)
    value = emitter.keep(emitter.value(args[2], context)).boxed
    default = emitter.keep(emitter.value(args[3], context)).boxed
    old = _callback(emitter, ("TLCExt", "TLCGetOrDefault"), context, key, default)
    new = emitter.keep(Cpp(call("call", op, old.expr, value)))
    _callback(emitter, ("TLC", "TLCSet"), context, key, new.expr)
    return old
