"""Productions for initial predicates and actions, and for ENABLED."""

from __future__ import annotations

import re

from .core import Generator, Grammar
from .kinds import ALIASES, ASSIGNING, Type, kind_of, size_of
from .marks import unmarked
from .phrases import AND, OR, binders, call, domain, guard, part_of, updated, variable
from .scopes import ENABLED, Scope
from .values import condition, element_tests

GRAMMAR = Grammar()
rule = GRAMMAR.rule
UNION = re.compile(r"\\cup|\\union|UNION")


def _after(scope: Scope, kind: str, indices: tuple[int, ...]) -> Scope:
    """Return a scope in which expressions may also read the variables that were just assigned.

    `indices` identifies those variables. In an action, it is their primed forms that become readable.
    """
    return scope.allowing(*(f"{index}'" if kind == "act" else str(index) for index in indices))


@rule(*ALIASES, is_leaf=True)
def target(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write the left side of an assignment: `x`, `x'`, or a parameter or LET definition that stands for one of them."""
    kind, index = want
    alias = g.choose([one for one in scope.visible() if one.type == want], scope)
    if alias is not None:
        return alias.name
    return scope.module.variables[index] if kind == "var" else g.expr(("var", index), scope, 0) + "'"


def choices(g: Generator, type_: Type, scope: Scope, depth: int) -> str:
    r"""Draw a non-empty set S for the assignment `x' \in S`.

    S is never a union that TLC keeps unenumerated (lazy), because TLC may visit an element of such a union twice.
    """
    match type_ if g.chance(0.4) else None:
        case ("set", inner):
            return f"(SUBSET {domain(g, inner, scope, depth)})"
        case ("fun", key, value):
            return f"[{g.universe(key)} -> {choices(g, value, scope, depth)}]"
        case ("rec", fields):
            return f"[{', '.join(f'{name} : {choices(g, inner, scope, 0)}' for name, inner in fields)}]"
        case ("tup", items):
            return "(" + " \\X ".join(choices(g, inner, scope, 0) for inner in items) + ")"
    if size_of(type_) <= 9 and g.chance(0.35):
        # `universe` writes only unions of disjoint sets, so TLC visits no element twice.
        return g.universe(type_)
    if g.chance(0.25):
        bound = g.local(type_, scope)
        test = f"{bound.name} = {g.simplest(type_, scope.module)}{OR}({condition(g, scope.binding(bound), 0)})"
        return f"{{{bound.name} \\in {g.universe(type_)} : {test}}}"
    text, other, name = domain(g, type_, scope, depth), g.expr(type_, scope, 0), g.names.declared()
    if _may_be_union(g, text, scope):
        return f"({{{name} : {name} \\in {text}}} \\cup {{{other}}})"
    return f"(LET {name} == {text} IN IF {name} = {{}} THEN {{{other}}} ELSE {name})"


def _may_be_union(g: Generator, text: str, scope: Scope) -> bool:
    """Return True if the TLA+ text contains a set union, or a name whose definition may contain one."""
    modules = (g.root, *g.modules)
    heads = (re.match(r"(?:LOCAL |RECURSIVE )?(\w*)", str(line)) for one in modules for line in one.lines)
    names = {head[1] for head in heads if head}
    names |= {one.name for one in (*scope.module.symbols, *scope.locals) if "set" in str(one.type)}
    has_sign = any(one.form for one in scope.module.symbols)
    return has_sign or bool(UNION.search(text)) or not names.isdisjoint(re.findall(r"\w+'?", unmarked(text)))


def assignment(g: Generator, kind: str, index: int, scope: Scope, depth: int) -> str:
    """Write a conjunct of an initial predicate or an action that assigns a value to one variable."""
    type_, name = g.variables[index], scope.module.variables[index]
    if kind == "act" and g.chance(0.2):
        return f"UNCHANGED {g.pick('{}', '{}', '<<{}>>').format(g.expr(('var', index), scope, 0))}"
    left = g.expr(("next" if kind == "act" else "var", index), scope, 0)
    if g.chance(0.15 if kind == "act" else 0.3) and size_of(type_) <= 30:
        return f"{left} \\in {choices(g, type_, scope, depth)}"
    if kind == "act" and kind_of(type_) == "set" and g.chance(0.05):
        return f"{left} \\subseteq {g.expr(type_, scope, 0)}"
    if kind == "act" and g.chance(0.55):
        return f"{left} = {updated(g, name, type_, scope, depth)}"
    return f"{left} = {g.expr(type_, scope, depth)}"


@rule(*ASSIGNING, weight=8, is_leaf=True)
def assignments(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Assign each variable in turn. Later conjuncts may read the values of earlier ones."""
    kind, indices = want
    parts = [g.expr("bool", scope, g.pick(0, 0, 1, 2))] if kind == "act" and g.chance(0.35) else []
    order = g.random.sample(indices, len(indices))
    if kind == "act" and len(order) > 1 and g.chance(0.25):
        order, kept = order[:1], tuple(order[1:])
        parts.append(g.simplest((kind, kept), scope.module))
        scope = _after(scope, kind, kept)
    for index in order:
        text = assignment(g, kind, index, scope, g.pick(0, 0, 1, 2))
        parts.append(g.marked(text, (kind, (index,)), scope))
        scope = _after(scope, kind, (index,))
    if g.chance(0.1):
        parts.append(f"({g.expr('bool', scope, 1)}{OR}{g.expr('bool', scope, 0)})")
    return f"({AND.join(parts)})"


@rule(*ASSIGNING, weight=3)
def sequence(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    kind, indices = want
    if len(indices) < 2:
        return None
    first = (g.pick(*indices),)
    rest = tuple(index for index in indices if index not in first)
    return f"({g.expr((kind, first), scope, depth)}{AND}{g.expr((kind, rest), _after(scope, kind, first), depth)})"


@rule("act", weight=2)
def precondition(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return f"({g.expr('bool', scope, depth + 1)}{AND}{g.expr(want, scope, depth)})"


@rule(*ASSIGNING, weight=1.5)
def disjunction(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return f"({g.expr(want, scope, depth)}{OR}{g.expr(want, scope, depth)})"


@rule(*ASSIGNING, weight=5)
def existential(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    is_initial = want[0] == "init"
    bounds, inside = binders(g, want, scope, depth, is_inhabited=is_initial)
    tests: list[str] = []
    if not is_initial and g.chance(0.5):
        tests, inside = element_tests(g, inside)
    return f"(\\E {bounds} : {AND.join([*tests, g.expr(want, inside, depth)])})"


@rule("act", weight=2.5)
def handler(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write an action like a message handler: it picks a record from a set, and tests a field that only some have."""
    message = g.local("msg", scope)
    source = domain(g, "msg", scope, 1)
    test, inside = guard(g, scope.binding(message))
    field = inside.locals[-1]
    tests = [test, f"({field.name} = {g.expr(field.type, scope, 0)})"]
    return f"(\\E {message.name} \\in {source} : {AND.join([*tests, g.expr(want, inside, depth)])})"


@rule(*ASSIGNING, weight=0.4)
def universal(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    r"""Write an action such as `\A i \in S : x' = e`.

    TLC treats `x' = e` as an assignment for the first element of S, and as an equality test for the other elements.
    """
    bounds, inside = binders(g, want, scope, depth, is_inhabited=True)
    return f"(\\A {bounds} : {g.expr(want, inside, min(depth, 1))})"


@rule(*ASSIGNING, weight=0.5)
def implications(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    test = g.expr("bool", scope, 0)
    return f"(({test} => {g.expr(want, scope, depth)}){AND}(~{test} => {g.expr(want, scope, 0)}))"


def subscript(g: Generator, scope: Scope) -> str:
    """Draw a state function for `[A]_v`, `<<A>>_v` or fairness."""
    scope = scope.reading(scope.reads & (g.state - {ENABLED}))
    if g.chance(0.2 if g.unused(scope) else 0.5):
        return f"<<{', '.join(scope.module.variables)}>>"
    text, type_ = part_of(g, *variable(g, scope), scope, 0)
    form = g.random.randrange(4)
    if form == 0:
        return f"<<{text}, {g.expr(g.scalar(), scope, 1)}>>"
    return f"({text} = {g.expr(type_, scope, 0)})" if form == 1 else f"({text})"


def whole_action(g: Generator, scope: Scope, depth: int) -> str:
    """Draw an action that assigns all variables. Usually it is a call of an action that is already defined."""
    want = ("act", g.indices)
    symbol = g.choose([one for one in scope.visible() if one.type == want], scope) if g.chance(0.7) else None
    return g.marked(call(g, symbol, scope, 0), want, scope) if symbol else g.expr(want, scope, depth)


@rule("act", weight=0.4)
def subscripted(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    if want[1] != g.indices:
        return None
    action = g.expr(want, scope, depth)
    return g.pick(f"[{action}]_<<{', '.join(scope.module.variables)}>>", f"<<{action}>>_{subscript(g, scope)}")


@rule("act", weight=0.3)
def unchanged_definition(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write `UNCHANGED vars`, where `vars` is a new definition for a tuple of the variables."""
    name, variables = g.names.defined(), ", ".join(scope.module.variables[index] for index in want[1])
    if g.chance(0.3):
        return f"(LET {name} == <<{variables}>> IN UNCHANGED {name})"
    scope.module.lines.append(f"{name} == <<{variables}>>")
    return f"(UNCHANGED {g.pick(name, f'<<{name}>>')})"


@rule("bool", weight=40)
def enabled_in_instance(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write ENABLED inside a module that is instantiated with expressions for its variables (`WITH v <- e`).

    Substitution does not distribute over ENABLED: `ENABLED A` inside the module can differ from `ENABLED I!A` outside
    it. This grammar rule is picked often, so that many generated specs test the difference.
    """
    if not scope.module.is_mapped or not g.state <= scope.reads:
        return None
    g.fuel = max(g.fuel, 3)
    return enabled(g, want, scope, 1)


@rule("bool", weight=3)
def enabled(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    if not g.state <= scope.reads:
        return None
    inside = scope.reading(scope.unprimed)
    if g.chance(0.4):
        return f"(ENABLED {g.expr(('act', (g.pick(*g.indices),)), inside, depth + 1)})"
    action = whole_action(g, inside, depth + 1)
    return f"(ENABLED {action})" if g.chance(0.6) else f"(ENABLED <<{action}>>_{subscript(g, inside)})"
