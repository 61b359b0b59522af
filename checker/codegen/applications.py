r"""`f[x]` in action position: TLC holds a function unexpanded, and walks its body as it walks a definition.

A disjunction in the body then leads to one state for each arm that is TRUE, even where it determines nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...model.semantics import ir
from ..operators import native_of
from .bindings import Atom, Context, Deferred, Py
from .reentry import call_function, walk_body

if TYPE_CHECKING:
    from ..interpreted.program import Program
    from .bindings import Binder
    from .continuations import Continuation
    from .walk import Walk


def applied(walk: Walk, node: ir.FunctionApplication, context: Context, then: Continuation) -> None:
    """Walk an application; where it is of no function that is written out, it is a test."""
    function = node.function
    function, where = _handed_function(walk, function, context)
    entered = _entered_function(walk, function, where)
    written, inner = entered or written_function(walk.emitter, function, where)
    if written is None:
        walk.check(node, context, then)
        return
    argument = walk.emitter.keep(walk.emitter.value(node.arg, context))
    if written.this is not None:
        call_function(walk, written, inner, argument.boxed, then)
    else:
        walk_body(walk, written, inner, Py(*argument), argument.boxed, then)


def _handed_function(walk: Walk, function: ir.Expr, context: Context) -> tuple[ir.Expr, Context]:
    """What a parameter stands for, if that is not evaluated yet."""
    while isinstance(function, ir.LocalRef):
        binding = context.env.get(function.local)
        if not isinstance(binding, Deferred):
            break
        function, context = binding.expr, binding.context
    return function, context


def _entered_function(walk: Walk, function: ir.Expr, context: Context) -> tuple[ir.FunctionConstructor, Context] | None:
    """The recursive function in whose body the walk is, under its own name or that of a parameter it was handed to."""
    binding = context.env.get(function.local) if isinstance(function, ir.LocalRef) else None
    return walk.functions.get(binding.py.text) if isinstance(binding, Atom) else None


def written_function(
    emitter: Binder[Any], function: ir.Expr, context: Context
) -> tuple[ir.FunctionConstructor | None, Context]:
    """Find the function constructor that an expression stands for, through definitions and LET."""
    while isinstance(function, ir.Call | ir.Let):
        if isinstance(function, ir.Let):
            function, context = function.body, emitter.bind_let(function, context)
        elif isinstance(binding := context.env.get(function.target), Deferred):
            function, context = binding.expr, binding.context
        elif (entered := emitter.entered(function, context)) is not None:
            if emitter.is_evaluated_at_startup(function, context) and getattr(entered[0], "this", None) is None:
                return None, context  # TLC has expanded it
            function, context = entered
        else:
            return _defined(emitter.program, function, context), context.entering(function, {})
    return (function if isinstance(function, ir.FunctionConstructor) else None), context


def _defined(program: Program, call: ir.Call, context: Context) -> ir.FunctionConstructor | None:
    """A recursive function that is the body of a definition of the module."""
    if call.target in context.env or isinstance(call.target, ir.Local):
        return None
    target = program.resolve(call.target)
    if not isinstance(target, ir.Definition) or target.params or native_of(target) is not None:
        return None
    body = target.body
    return body if isinstance(body, ir.FunctionConstructor) and body.this is not None else None
