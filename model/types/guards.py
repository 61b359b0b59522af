r"""Type rules for guards: the environments in which a formula is TRUE and FALSE, evaluated from left to right.

Each rule returns an `Outcome`, the pair (when_true, when_false). If x has the type 0..5, then `x < 3` gives one
environment with x in 0..2, and one with x in 3..5. `x < 9` gives None as the second, because it is never FALSE.

Within `\A i \in S` for a constant S, `env.forall_sets` lets `f[i] > 0` narrow f at every key in S. That is sound only
for a test that must hold for every i. It is not for the test in `\A i \in S : f[i] > 0 \/ P`. So the rules call
`without_forall_sets` for a disjunct, a branch, a negation and each FALSE outcome.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..semantics import ir
from ..values.base import Value
from .environment import Binding, Closure, Env, Lazy, Name, join_envs
from .expressions import bind_elements
from .interpreter import Interpreter, Outcome, guards
from .lattice import elements_of, meet
from .narrowing import narrow
from .natives import native_type
from .relations import TESTS
from .types import IS_FALSE, IS_TRUE, NEVER, SetType, Type, set_of

# --- connectives -----------------------------------------------------------------------------------------------------


@guards(ir.Junction)
def junction(interpreter: Interpreter, node: ir.Junction, env: Env) -> Outcome:
    r"""Analyse a conjunction or disjunction as a guard, from left to right with short-circuit evaluation.

    For each operand, assume that all earlier ones were TRUE (in `/\`) or FALSE (in `\/`).
    """
    undecided: Env | None = env if node.is_and else env.without_forall_sets()
    decided: list[Env | None] = []
    for operand in node.items:
        if undecided is None:
            break
        when_true, when_false = interpreter.guard(operand, undecided)
        if node.is_and:
            decided.append(when_false)
            undecided = None if when_true is None else when_true.changed(forall_sets=env.forall_sets)
        else:
            decided.append(when_true)
            undecided = when_false

    if node.is_and:
        return undecided, join_envs(decided)
    return join_envs(decided), undecided


@guards(ir.If)
def conditional(interpreter: Interpreter, node: ir.If, env: Env) -> Outcome:
    return cases(interpreter, [(node.condition, node.then)], node.otherwise, env)


@guards(ir.Case)
def case(interpreter: Interpreter, node: ir.Case, env: Env) -> Outcome:
    return cases(interpreter, node.arms, node.other, env)


def cases(
    interpreter: Interpreter, arms: Sequence[tuple[ir.Expr, ir.Expr]], other: ir.Expr | None, env: Env
) -> Outcome:
    """Analyse an IF or CASE formula. For each arm, assume that its condition is TRUE and all earlier ones are FALSE."""
    outcomes: list[Outcome] = []
    remaining: Env | None = env.without_forall_sets()
    for condition, body in arms:
        if remaining is None:
            break
        when_true, remaining = interpreter.guard(condition, remaining)
        if when_true is not None:
            outcomes.append(interpreter.guard(body, when_true))
    if remaining is not None and other is not None:
        outcomes.append(interpreter.guard(other, remaining))
    return join_envs(on_true for on_true, _ in outcomes), join_envs(on_false for _, on_false in outcomes)


@guards(ir.Let)
def let(interpreter: Interpreter, node: ir.Let, env: Env) -> Outcome:
    when_true, when_false = interpreter.guard(node.body, interpreter.enter_let(node, env))
    return env.leaving(when_true), env.leaving(when_false)


@guards(ir.Prime)
def primed(interpreter: Interpreter, node: ir.Prime, env: Env) -> Outcome:
    when_true, when_false = interpreter.guard(node.expr, env.under_prime())
    if when_true is not None:
        when_true = when_true.changed(primed=env.primed)
    if when_false is not None:
        when_false = when_false.changed(primed=env.primed)
    return when_true, when_false


# --- quantifiers -----------------------------------------------------------------------------------------------------


@guards(ir.Quantifier)
def quantifier(interpreter: Interpreter, node: ir.Quantifier, env: Env) -> Outcome:
    names: dict[Name, Binding] = {}
    sets = [interpreter.value(bound.set, env) for bound in node.bounds]
    for bound, source in zip(node.bounds, sets, strict=True):
        if bind_elements(interpreter, bound, elements_of(source), names) is NEVER:
            return (env, None) if node.is_forall else (None, env)  # the set is empty
    if node.is_forall:
        return _for_all(interpreter, node, sets, env.bind(names), env)

    when_true, when_false = interpreter.guard(node.body, env.bind(names).without_forall_sets())
    if when_false is None and all(map(_is_inhabited, sets)):
        return env.leaving(when_true), None
    return env.leaving(when_true), env


def _for_all(interpreter: Interpreter, node: ir.Quantifier, sets: Sequence[Type], scope: Env, env: Env) -> Outcome:
    r"""Analyse an `\A` over `sets`. `scope` is the environment of its body, and `env` the one around it."""
    is_inhabited = all(map(_is_inhabited, sets))
    if is_inhabited:
        scope = scope.with_forall_sets(_constant_sets(node.bounds, sets))
    else:
        scope = scope.without_forall_sets()
    when_true, when_false = interpreter.guard(node.body, scope)
    # If `\A x \in S : P` is FALSE, P may fail for just one x, so no type can be narrowed for all of S.
    on_false = None if when_false is None else env.without_forall_sets()
    if is_inhabited:
        return env.leaving(when_true), on_false
    return _narrow_set(interpreter, node, when_true, env), on_false


def _is_inhabited(t: Type) -> bool:
    """Test whether the type `t` has a single value, and that value is a non-empty set."""
    return type(t) is SetType and bool(t.exact)


def _constant_sets(bounds: Sequence[ir.Bound], sets: Sequence[Type]) -> dict[ir.Local, frozenset[Value]]:
    r"""Map each variable x of a quantifier's bounds `x \in S` to the set S, where S is a known constant."""
    constant_sets: dict[ir.Local, frozenset[Value]] = {}
    for bound, source in zip(bounds, sets, strict=True):
        if not bound.is_tuple and type(source) is SetType and source.exact is not None:
            constant_sets.update(dict.fromkeys(bound.locals, source.exact))
    return constant_sets


def _narrow_set(interpreter: Interpreter, node: ir.Quantifier, inner: Env | None, env: Env) -> Env | None:
    """Given that `\\A x \\in S : P` is TRUE, narrow the element type of S to the values for which P can hold."""
    if len(node.bounds) != 1 or len(node.bounds[0].locals) != 1 or node.bounds[0].is_tuple:
        return env
    bound = node.bounds[0]
    if inner is None:  # P never holds, so S is empty
        return narrow(interpreter, bound.set, env, lambda t: meet(t, set_of(NEVER)))
    element = inner.locals[bound.locals[0]]
    assert isinstance(element, Type)
    return narrow(interpreter, bound.set, env, lambda t: meet(t, set_of(element)))


# --- calls -----------------------------------------------------------------------------------------------------------


@guards(ir.Call)
def call(interpreter: Interpreter, node: ir.Call, env: Env) -> Outcome:
    entered = enter(interpreter, node, env)
    if entered is None:
        return by_path(interpreter, node, env)
    body, params, inner = entered
    when_true, when_false = interpreter.guard(body, inner)
    return (
        leave(interpreter, node, params, inner, when_true, env),
        leave(interpreter, node, params, inner, when_false, env),
    )


Entered = tuple[ir.Expr, Sequence[ir.Local], Env]


def enter(interpreter: Interpreter, node: ir.Call, env: Env) -> Entered | None:
    """Return the body, parameters and type environment of the definition that a guard calls.

    The caller can then analyse the body to narrow types. Return None if that is not possible, as for a recursive
    definition; only the call's result type is then used.
    """
    args = [interpreter.argument(arg, env) for arg in node.args]
    if isinstance(node.target, ir.Local):
        closure = env.locals[node.target]
        assert isinstance(closure, Closure)
        return _enter_closure(interpreter, closure, args, env)
    if isinstance(node.target, ir.Definition) and isinstance(env.locals.get(node.target), Lazy):
        return None
    target = interpreter.resolve(node.target)
    if not isinstance(target, ir.Definition) or target.is_recursive or native_type(target) is not None:
        return None
    if interpreter.known_constant(node, target) is not None:
        return None

    interpreter.returns_boolean(target)
    inner = interpreter.enter_bound(target.params, args, target, env)
    passed_sets = {
        param: env.forall_sets[arg.local]
        for param, arg in zip(target.params, node.args, strict=True)
        if isinstance(arg, ir.LocalRef) and arg.local in env.forall_sets
    }
    return target.body, target.params, inner.with_forall_sets(passed_sets)


def _enter_closure(interpreter: Interpreter, closure: Closure, args: Sequence[Binding], env: Env) -> Entered | None:
    operator = closure.operator
    scope = env.without_forall_sets().changed(locals=closure.env.locals, primed=env.primed or closure.env.primed)
    if isinstance(operator, ir.Lambda):
        return operator.body, operator.params, interpreter.enter_bound(operator.params, args, None, scope)
    target = operator.target
    if isinstance(target, ir.Local):
        bound = closure.env.locals[target]
        assert isinstance(bound, Closure)
        return _enter_closure(interpreter, bound, args, env)
    resolved = interpreter.resolve(target)
    if not isinstance(resolved, ir.Definition) or resolved.is_recursive or native_type(resolved) is not None:
        return None
    interpreter.returns_boolean(resolved)
    return resolved.body, resolved.params, interpreter.enter_bound(resolved.params, args, resolved, scope)


def leave(
    interpreter: Interpreter, node: ir.Call, params: Sequence[ir.Local], inner: Env, after: Env | None, env: Env
) -> Env | None:
    """Return the caller's environment after a call that was analysed as a guard.

    If the callee's body narrowed the type of a parameter, narrow the type of the corresponding argument too.
    `env` is the caller's environment before the call. `inner` and `after` are those at the start and end of the body.
    """
    if after is None:
        return None
    is_same_scope = isinstance(node.target, ir.Definition) and node.target.is_let_bound
    if is_same_scope:
        outer: Env | None = env.leaving(after)
    else:
        outer = after.changed(locals=env.locals, primed=env.primed, forall_sets=env.forall_sets)

    for param, arg in zip(params, node.args, strict=True):
        before = inner.locals[param]
        binding = after.locals[param]
        if outer is None or before is binding or isinstance(binding, Closure):
            continue
        t = interpreter.force(binding, after)
        if isinstance(binding, Lazy) and not binding.env.primed and env.primed != after.primed:
            continue
        outer = narrow(interpreter, arg, outer, lambda old, t=t: meet(old, t))
    return outer


# --- values that are formulas ----------------------------------------------------------------------------------------


@guards(ir.FunctionApplication, ir.LocalRef, ir.VariableRef)
def by_path(interpreter: Interpreter, node: ir.Expr, env: Env) -> Outcome:
    """Analyse a guard that is just a Boolean name or field, such as `x` or `r.flag`.

    Narrow its type to TRUE in the environment where the guard holds, and to FALSE in the other.
    """
    when_true, when_false = interpreter.by_value(interpreter.value(node, env), env)
    if when_true is not None:
        when_true = narrow(interpreter, node, when_true, lambda t: meet(t, IS_TRUE))
    if when_false is not None:
        when_false = narrow(interpreter, node, when_false.without_forall_sets(), lambda t: meet(t, IS_FALSE))
    return when_true, when_false


@guards(ir.Builtin)
def builtin(interpreter: Interpreter, node: ir.Builtin, env: Env) -> Outcome:
    rule = TESTS.get((node.operator.module, node.operator.name))
    if rule is None:
        return interpreter.by_value(interpreter.value(node, env), env)
    return rule(interpreter, *node.args, env)
