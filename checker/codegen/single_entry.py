r"""Rewrites `f[a]` so that only the entry for `a` is evaluated, if `f` stands for a function constructor.

TLC does not build a function that it is about to apply. Specifications rely on that: the body may have no value for the
other arguments, or the domain may be huge. So the application moves inwards, one step at a time, until it meets the
constructor:

    (IF c THEN f ELSE g)[a]     becomes  IF c THEN f[a] ELSE g[a]; likewise CASE, LET and a prime
    Op(p)[a]                    becomes  a call of a new operator, Op(p, a) == (the body of Op)[a]
    [x \in S |-> e][a]          becomes  e with x bound to a, after a check that a is in S

The generators take these steps as they translate, because only they know what a parameter stands for. The model's own
IR stays as it is, and with it everything by which a search checkpoint recognises the model.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...model.semantics import ir
from ...model.structs import replace
from .bindings import T, is_lazy
from .context import Binding, Context, Deferred, Evaluated
from .emitter import BaseEmitter


def single_entry(emitter: BaseEmitter[T], node: ir.FunctionApplication, context: Context) -> T | None:
    """Return the code for `f[a][b]…`, or None if `f` is a value that is applied in the usual way."""
    function: ir.Expr = node
    arguments: list[ir.Expr] = []
    while isinstance(function, ir.FunctionApplication):
        arguments.insert(0, function.arg)
        function = function.function
    if not emitter.is_unbuilt_function(function, context):
        return None
    # The arguments are evaluated here, since they move into other scopes, and perhaps under a prime.
    keys = {ir.Local("argument"): Evaluated(emitter.keep(emitter.value(one, context))) for one in arguments}
    rewritten, inner = _moved_inwards(emitter, node, function, keys, context)
    return emitter.value(rewritten, inner.bind({**keys}))


def _moved_inwards(
    emitter: BaseEmitter[T], node: ir.Expr, function: ir.Expr, keys: dict[ir.Local, Evaluated], context: Context
) -> tuple[ir.Expr, Context]:
    """Take one step with the application `node` of `function` to `keys`. Return the result and its context."""
    first, *others = keys

    def applied(part: ir.Expr) -> ir.Expr:
        return _application(node, part, [first, *others])

    match function:
        case ir.FunctionConstructor():
            inner = bind_argument(emitter, function, keys[first].value, context)
            return _application(node, function.body, others), inner
        case ir.If():
            return replace(function, then=applied(function.then), otherwise=applied(function.otherwise)), context
        case ir.Case():
            arms = tuple((condition, applied(value)) for condition, value in function.arms)
            return replace(function, arms=arms, other=function.other and applied(function.other)), context
        case ir.Let():
            return applied(function.body), emitter.bind_let(function, context)
        case ir.Prime():
            return replace(function, expr=applied(function.expr)), context
        case _:
            pass
    assert isinstance(function, ir.LocalRef | ir.Call)
    binding = context.env.get(function.local if isinstance(function, ir.LocalRef) else function.target)
    if isinstance(binding, Deferred):
        cached = emitter.writer.find((binding, context.primed))
        if cached is None or is_lazy(cached):
            return applied(binding.expr), binding.context.primed_if(context.primed)
        # An earlier use has built the whole function. Its entries may be random, so they must not be evaluated again.
        whole = ir.Local("function")
        value = emitter.deferred(binding, primed=context.primed)
        return applied(ir.LocalRef(function.span, whole)), context.bind({whole: Evaluated(value)})
    assert isinstance(function, ir.Call)
    called = emitter.called(function, context)
    if isinstance(called, ir.Definition):
        arguments = (*function.args, *(ir.LocalRef(node.span, key) for key in keys))
        return ir.Call(function.span, _entry_operator(emitter, called, len(keys)), arguments), context
    entered = emitter.entered(function, context)
    assert entered is not None
    return applied(entered[0]), entered[1]


def _application(place: ir.Expr, function: ir.Expr, keys: Sequence[ir.Local]) -> ir.Expr:
    """Return `function[key]…` for the keys, with the source location of `place`."""
    for key in keys:
        function = ir.FunctionApplication(place.span, function, ir.LocalRef(place.span, key))
    return function


def _entry_operator(emitter: BaseEmitter[T], definition: ir.Definition, count: int) -> ir.Definition:
    """Return the operator that applies the body of a definition to `count` further parameters.

    All uses share it, so that it is inlined, memoised or called recursively like any other operator.
    """
    known = emitter.program.entry_operators
    if (definition, count) not in known:
        keys = [ir.Local("argument") for _ in range(count)]
        body = _application(definition.body, definition.body, keys)
        known[definition, count] = replace(definition, params=(*definition.params, *keys), body=body)
    return known[definition, count]


def factors_of(function: ir.FunctionConstructor) -> list[tuple[ir.Bound, ir.Local | None]]:
    r"""List the factors of a function's domain, each with its variable. That is None for `<<x, y>> \in S`."""
    return [(bound, local) for bound in function.bounds for local in ([None] if bound.is_tuple else bound.locals)]


def bind_argument(emitter: BaseEmitter[T], function: ir.FunctionConstructor, argument: T, context: Context) -> Context:
    """Write a check that `argument` is in a function's domain. Return the context of the body for that argument."""
    span, key = function.span, ir.Local("argument")
    given = Context({key: Evaluated(argument)})
    factors = factors_of(function)
    domain = factors[0][0].set if len(factors) == 1 else ir.Times(span, tuple(bound.set for bound, _ in factors))
    emitter.require_member(argument.boxed, emitter.value(domain, context))

    def component(of: ir.Expr, position: int) -> ir.Expr:
        return ir.FunctionApplication(span, of, ir.Literal(span, position))

    env: dict[object, Binding] = {}
    for position, (bound, local) in enumerate(factors, 1):
        part = ir.LocalRef(span, key) if len(factors) == 1 else component(ir.LocalRef(span, key), position)
        if local is not None:
            env[local] = given.env[key] if len(factors) == 1 else Deferred(part, given)
        else:
            env.update({one: Deferred(component(part, place), given) for place, one in enumerate(bound.locals, 1)})
    return context.bind(env)
