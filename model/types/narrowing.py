"""Narrows the type of a tested expression: after `m.type = "vote"`, m has only the record types with that `type`.

Only access paths can be narrowed: a variable (primed or not) or a name, followed by any indices or fields.

`narrow` works from the outside in. It turns a change of the type of `m.type` into a change of the type of m, until it
reaches a name, which it binds to the new type. If that is the empty type NEVER, the test cannot pass, and the result is
None. Returning `env` unchanged is always sound.
"""

from __future__ import annotations

from collections.abc import Callable

from ..semantics import ir
from ..values.base import Value
from .enumeration import UNKNOWN, exact_value
from .environment import Env, Lazy
from .functions import matching
from .interpreter import Interpreter
from .lattice import join_all, struct
from .types import NEVER, AnyType, MapType, SeqType, StructType, Type, UnionType

Change = Callable[[Type], Type]
"""Maps the type of a tested expression, such as `m.type`, to the type of those values that pass the test."""


def narrow(interpreter: Interpreter, node: ir.Argument, env: Env, change: Change) -> Env | None:
    """Narrow the type of `node` with `change`, if `node` is a variable or name followed by any indices or fields.

    Return the new environment, or None if no value passes the test.
    """
    match node:
        case ir.LocalRef():
            return _narrow_name(interpreter, node.local, env, change)
        case ir.VariableRef():
            return _narrow_variable(node.variable.index, env, change)
        case ir.Prime():
            inner = narrow(interpreter, node.expr, env.under_prime(), change)
            return None if inner is None else inner.changed(primed=env.primed)
        case ir.FunctionApplication():
            key = interpreter.value(node.arg, env)
            all_keys = _quantified_keys(node.arg, env)
            return narrow(interpreter, node.function, env, lambda t: narrow_at(t, key, all_keys, change))
        case ir.Call() if not node.args:
            if isinstance(node.target, ir.Definition) and node.target in env.locals:
                return _narrow_name(interpreter, node.target, env, change)
            return _narrow_definition(interpreter, node, env, change)
        case _:
            return env


def _narrow_name(interpreter: Interpreter, name: ir.Local | ir.Definition, env: Env, change: Change) -> Env | None:
    binding = env.locals[name]
    if isinstance(binding, Lazy):
        primed = env.primed or binding.env.primed
        old = interpreter.force(binding, env)
        new = change(old)
        if new is NEVER:
            return None
        if new is old:
            return env
        narrowed = env.bind({name: binding.narrowed(new, primed)})
        if isinstance(name, ir.Definition):
            return _narrow_named(interpreter, binding, narrowed, change)
        return narrowed

    if not isinstance(binding, Type):
        return env
    new = change(binding)
    if new is NEVER:
        return None
    return env if new is binding else env.bind({name: new})


def _narrow_named(interpreter: Interpreter, binding: Lazy, env: Env, change: Change) -> Env | None:
    """Narrow the type of the expression that a LET name stands for: with `LET m == x[i]`, a test on `m` narrows `x`."""
    scope = env.changed(locals=binding.env.locals, primed=env.primed or binding.env.primed)
    narrowed = narrow(interpreter, binding.expr, scope, change)
    return None if narrowed is None else narrowed.changed(locals=env.locals, primed=env.primed)


def _narrow_variable(index: int, env: Env, change: Change) -> Env | None:
    if env.primed:
        old = env.next[index]
        if old is None or index in env.partly_assigned:
            return env
    else:
        old = env.now[index]
    new = change(old)
    if new is NEVER:
        return None
    if new is old:
        return env
    return env.with_next(index, new) if env.primed else env.with_now(index, new)


def _narrow_definition(interpreter: Interpreter, node: ir.Call, env: Env, change: Change) -> Env | None:
    """Narrow the type of the variable that a tested definition reads: with `D == x[i].f`, `D > 0` narrows `x`."""
    target = interpreter.resolve(node.target)
    paths = ir.VariableRef | ir.FunctionApplication | ir.Prime | ir.Call
    if isinstance(target, ir.Definition) and not target.params and isinstance(target.body, paths):
        if target.is_let_bound:
            return env
        inner = narrow(interpreter, target.body, env.scoped({}), change)
        return None if inner is None else inner.scoped(env.locals)
    return env


def _quantified_keys(node: ir.Expr, env: Env) -> frozenset[Value] | None:
    r"""If `node` is the `i` of an enclosing `\A i \in S` with a constant S, return S. Otherwise return None."""
    return env.forall_sets.get(node.local) if isinstance(node, ir.LocalRef) else None


def narrow_at(function: Type, key: Type, all_keys: frozenset[Value] | None, change: Change) -> Type:
    r"""Narrow the type of a function f, given that `f[k]` passed a test such as `f[k] > 0`.

    `function` and `key` are the types of f and k. If `function` is a union, keep the alternatives that can pass the
    test. If the test holds for all keys in a set S, as in `\A k \in S : f[k] > 0`, then `all_keys` is S, and the result
    type at each of those keys is narrowed too. Otherwise `all_keys` is None.
    """
    if type(function) is not UnionType:
        return _narrow_part(function, key, all_keys, change)
    return join_all([_narrow_part(part, key, all_keys, change) for part in function.parts])


def _narrow_part(part: Type, key: Type, all_keys: frozenset[Value] | None, change: Change) -> Type:
    match part:
        case AnyType():
            return part
        case StructType():
            return _narrow_struct(part, key, all_keys, change)
        case SeqType():
            return NEVER if change(part.element) is NEVER else part
        case MapType():
            return NEVER if change(part.result) is NEVER else part
        case _:
            return NEVER


def _narrow_struct(part: StructType, key: Type, all_keys: frozenset[Value] | None, change: Change) -> Type:
    """Do what `narrow_at` does, for one function type with a known domain."""
    if (exact := exact_value(key)) is not UNKNOWN:
        old = part.at(exact)
        if old is None or (new := change(old)) is NEVER:
            return NEVER
        return part if new is old else _with_results(part, {exact: new})

    # The key is one of several, and the test says nothing of the others. So a result type can be narrowed only at
    # `all_keys`. But if the test can pass at no key, the whole function type is ruled out.
    hits = dict(matching(part, key))
    changed = {t: change(t) for t in dict.fromkeys(hits.values())}
    if all(t is NEVER for t in changed.values()):
        return NEVER
    if all_keys is None or all_keys.isdisjoint(hits) or all(old is new for old, new in changed.items()):
        return part
    return _with_results(part, {k: changed[t] for k, t in hits.items() if k in all_keys})


def _with_results(part: StructType, results: dict[Value, Type]) -> Type:
    updated = [results.get(key, old) for key, old in zip(part.domain, part.pointwise, strict=True)]
    return struct(part.domain, tuple(updated), part.tag)
