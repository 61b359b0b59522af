"""Grammar rules of the spec generator that can produce an expression of any type.

They write conditionals, LET, operator calls, recursion, `!` selectors, and names that the `.cfg` file replaces.
"""

from __future__ import annotations

from dataclasses import replace

from .core import Generator, Grammar
from .kinds import ALIASES, ALL, ASSIGNING, TEMPORAL, VALUES, Type, is_subtype, kind_of
from .names import INFIX, POSTFIX
from .phrases import call, guard, state_test, using
from .scopes import CONSTANT, Reads, Scope, Symbol

GRAMMAR = Grammar()
rule = GRAMMAR.rule
SELECTORS = (
    ("<<0, {}>>", "!2"),
    ("{{{}}}", "!1"),
    ("IF TRUE THEN {} ELSE 0", "!2"),
    ("{} = 0", "!<<"),
    ("0 = {}", "!>>"),
    ("<<0, lab :: {}>>", "!lab"),
    ("<<outer :: <<lab :: {}>>>>", "!outer!lab"),
    ("[a |-> {}]", "!1"),
    ("[a : {}]", "!1"),
    ("[{} -> {{}}]", "!1"),
    ("({}).a", "!1"),
    ("[{} EXCEPT ![1] = 0]", "!1"),
    ("{{}} \\X {}", "!2"),
    ("CHOOSE inside \\in {} : TRUE", "!1"),
    ("<<lab :: <<{}>>>>", "!1!1"),
    ("LET inside == 0 IN <<lab :: {}>>", "!lab"),
    ("CASE TRUE -> {} [] OTHER -> 0", "!1!2"),
    ("CASE FALSE -> 0 [] OTHER -> {}", "!2!2"),
    ("<<1>>[{}]", "!2"),
    ("<<LET inside == {} IN 0>>", "!1!inside"),
    ("LET inside == 0 IN {}", "!1"),
    ("\\A BOUND \\in {{}} : {}", "!(ARGUMENT)"),
    ("{{{} : BOUND \\in {{}}}}", "!(ARGUMENT)"),
    ("[BOUND \\in {{}} |-> {}]", "!(ARGUMENT)"),
    ("CHOOSE BOUND \\in {{}} : {}", "!(ARGUMENT)"),
    ("\\E BOUND \\in {{}} : lab(BOUND) :: {}", "!lab(ARGUMENT)"),
    ("\\E inside \\in {} : TRUE", "!1"),
    ("{{inside \\in {} : TRUE}}", "!1"),
    ("<<LET inside(BOUND) == {} IN 0>>", "!1!inside(ARGUMENT)"),
    ("<<<<0, {}>>>>", "!1!>>"),
)
"""Pairs of (template, selector) for TLA+ subexpression names such as `Op!2`.

If `Op` is defined as the template with an expression e in place of `{}`, then `Op` followed by the selector names e.
"""
STANDARD = (
    ("IsFiniteSet", "bool", (("set", "idx"),)),
    ("IsABag", "bool", ("idx",)),
    ("BagIn", "bool", ("idx", "bool")),
    ("RandomElement", "idx", ("idx",)),
    ("SubBag", ("set", "idx"), ("idx",)),
)
"""Standard operators that a generated `.cfg` file may override, as (name, result type, parameter types).

The types are those of the overriding operator. No other grammar rule uses these operators.
"""


def some_level(g: Generator, type_: Type, scope: Scope) -> Reads:
    """Draw a TLA+ level (constant, state or action) for a new symbol.

    The level is returned as the set of unprimed and primed variables that the symbol's definition may read.
    """
    if kind_of(type_) not in VALUES:
        return scope.reads
    return g.pick(CONSTANT, scope.unprimed, scope.reads, scope.reads)


def bound_type(g: Generator, want: Type, *, is_formula_allowed: bool = True) -> Type:
    """Draw a type for a new parameter or LET definition, for use inside an expression of type `want`."""
    kind = kind_of(want)
    if kind in ASSIGNING and is_formula_allowed and g.chance(0.35):
        index = g.pick(*want[1])
        return g.pick(("var", index), ("next", index), want) if kind == "act" else ("var", index)
    if kind in VALUES and g.chance(0.3):
        return want
    return g.pick("idx", "idx", g.scalar(), g.scalar(), g.value_type(), g.pick("bool", "lazy", *g.variables))


def parameters(g: Generator, want: Type, scope: Scope, *, is_higher_order: bool) -> tuple[Symbol, ...]:
    """Draw the parameters of a new operator whose body will be generated in `scope`."""
    made: list[Symbol] = []
    if is_higher_order:
        result = want if g.chance(0.75) else "bool"
        types = [g.pick("idx", g.scalar()) for _ in range(g.pick(1, 1, 1, 2))]
        if kind_of(result) == "act" and g.chance(0.3):
            types[0] = (g.pick(*ALIASES), g.pick(*result[1]))
        inner = tuple(Symbol("_", type_, some_level(g, type_, scope)) for type_ in types)
        made.append(g.local(result, scope, scope.reads, inner))
    for _ in range(g.pick(0, 0, 1) if is_higher_order else g.pick(0, 1, 1, 2)):
        type_ = bound_type(g, want)
        made.append(g.local(type_, scope.binding(*made), some_level(g, type_, scope)))
    return tuple(g.random.sample(made, len(made)))


def define(g: Generator, want: Type, scope: Scope, depth: int, *, is_higher_order: bool = False) -> Symbol:
    """Define a new operator of type `want` in the module of `scope`, and return its symbol."""
    top = Scope(scope.module, scope.reads)
    # In an instantiated module, a definition of a temporal property gets no parameters. With parameters, TLC would not
    # split the property into its conjuncts.
    is_bare = want == "prop" and scope.module is not g.root
    given = () if is_bare else parameters(g, want, top, is_higher_order=is_higher_order)
    with g.opaque(bool(given) and scope.module is not g.root):
        body = using(g, given, want, top.binding(*given), depth)
    symbol = Symbol(g.names.defined(), want, scope.reads, given)
    scope.module.lines.append(f"{symbol.head} == {body}")
    scope.module.symbols.append(symbol)
    return symbol


@rule(*ALL, weight=2)
def new_operator(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return call(g, define(g, want, scope.reading(some_level(g, want, scope)), depth), scope, depth)


@rule(*TEMPORAL, "act", weight=1.5)
@rule(*ALL, weight=1.5)
def higher_order(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Define and call an operator that takes an operator as a parameter.

    The call's arguments should often contain another call of the new operator. So the operator counts as a local symbol
    while they are drawn, because the generator prefers local symbols.
    """
    symbol = define(g, want, scope, g.pick(1, 1, 2), is_higher_order=True)
    return call(g, symbol, scope.binding(symbol), g.pick(0, depth))


@rule(*ALL, weight=40, is_leaf=True)
def pending(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a use of a parameter, bound variable or LET definition that is still unused.

    This grammar rule applies only at the leaves of the expression tree. A LET operator is thus often called deep inside
    the LET's body, for example under a quantifier.
    """
    known = [one for one in g.unused(scope) if is_subtype(one.type, want)]
    symbol = g.choose(known, scope) if depth < 0 else None
    return symbol and call(g, symbol, scope, depth)


@rule(*ASSIGNING, *TEMPORAL, "test", weight=4, is_leaf=True)
def known_formula(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    symbol = g.choose([one for one in scope.visible() if is_subtype(one.type, want)], scope) if depth >= -1 else None
    return symbol and call(g, symbol, scope, depth)


@rule(*TEMPORAL, weight=1.5)
@rule(*ALL, weight=2.5)
def let(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    texts: list[str] = []
    for _ in range(g.pick(1, 1, 1, 2)):
        is_operator = g.chance(0.4)
        type_ = want if g.chance(0.5 if is_operator else 0.15) else bound_type(g, want)
        is_constant = kind_of(want) in TEMPORAL and kind_of(type_) in VALUES and g.chance(0.5)
        inside = scope.reading(CONSTANT if is_constant else some_level(g, type_, scope))
        given: tuple[Symbol, ...] = ()
        if is_operator and kind_of(type_) not in ALIASES:
            given = parameters(g, type_, inside, is_higher_order=g.chance(0.25))
        symbol = g.local(type_, scope, inside.reads, given)
        inside = inside.binding(*given, replace(symbol, reads=frozenset(["never"])))
        with g.opaque(bool(given) and scope.module is not g.root):
            body = using(g, [*given, *g.unused(inside)[:1]], type_, inside, depth)
        texts.append(f"{symbol.head} == {body}")
        scope = scope.binding(symbol)
    return f"(LET {' '.join(texts)} IN {using(g, scope.locals[-len(texts) :], want, scope, depth)})"


@rule("act", weight=16)
def indirect_action(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Wrap an action in LET or LAMBDA, in a module that is instantiated with expressions for its variables.

    This is a hard case for a checker: under `WITH v <- x + 1`, the conjunct `v' = e` no longer assigns a variable.
    """
    return g.pick(let, higher_order)(g, want, scope, depth) if scope.module.is_mapped else None


@rule("ltl", "live", "fair", weight=2.5)
@rule(*VALUES, *ASSIGNING, weight=1.5)
def conditional(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    is_temporal = kind_of(want) in TEMPORAL
    if not is_temporal:
        test = g.expr("bool", scope, min(depth, 2))
    else:
        test = state_test(g, scope, 0) if g.chance(0.4) else g.expr("bool", scope.reading(CONSTANT), 0)
    first, last = g.expr(want, scope, depth), g.expr(want, scope, min(depth, 1))
    if is_temporal or g.chance(0.65):
        return f"(IF {test} THEN {first} ELSE {last})"
    middle = f" [] {g.expr('bool', scope, 0)} -> {g.expr(want, scope, 0)}" if g.chance(0.3) else ""
    return f"(CASE {test} -> {first}{middle} [] {g.pick('OTHER', 'OTHER', f'~{test}')} -> {last})"


@rule(*VALUES, *ASSIGNING, weight=1)
def guarded(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    test, inside = guard(g, scope)
    body = using(g, inside.locals[-1:], want, inside, depth)
    if want == "bool" and g.chance(0.7):
        return g.pick(f"({test} /\\ {body})", f"({test} => {body})", f"(~{test} \\/ {body})")
    return f"(IF {test} THEN {body} ELSE {g.expr(want, scope, 0)})"


@rule(*VALUES, *ASSIGNING, weight=0.7)
def recursion(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Define and call a recursive operator or function, in a LET or in the module. It recurses at most twice."""
    is_local, is_function = g.chance(0.5), g.chance(0.4) and kind_of(want) != "init"
    name, permission = g.names.defined(), g.permission()
    inside = (scope if is_local else Scope(scope.module, scope.reads)).allowing(permission)
    # SANY does not allow the parameter of a recursive definition to be primed.
    counter = g.local("idx", inside, inside.reads)
    inside, n = inside.binding(counter), counter.name
    form = f"{name}[{{}}]" if is_function else f"{name}({{}})"
    again = Symbol(form.format(f"{n} - 1"), want, inside.reads)
    body = f"IF {n} <= 0 THEN {g.expr(want, inside, 0)} ELSE {g.expr(want, inside.binding(again), max(depth, 1))}"
    if is_function:
        text = f"{name}[{n} \\in {g.pick('0..2', '0..2', 'Int')}] == {body}"
    else:
        text = f"RECURSIVE {name}(_) {name}({n}) == {body}"
    use = form.format(g.expr("idx", scope.reading(scope.unprimed), 0))
    if is_local:
        return f"(LET {text} IN {use})"
    scope.module.lines.append(text)
    return use


@rule(*VALUES, "act", weight=0.25)
def sign_operator(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Define an infix or postfix operator."""
    is_infix = g.chance(0.8)
    sign = g.names.sign(INFIX if is_infix else POSTFIX)
    if sign is None:
        return None
    top = Scope(scope.module, scope.reads)
    for _ in range(1 + is_infix):
        top = top.binding(g.local(bound_type(g, want, is_formula_allowed=False), top, scope.reads))
    symbol = Symbol(sign, want, scope.reads, top.locals, f"({{}} {sign} {{}})" if is_infix else f"({{}}{sign})")
    body = g.expr(want, top, depth)
    scope.module.lines.append(f"{symbol.head} == {body}")
    scope.module.symbols.append(symbol)
    return call(g, symbol, scope, 0)


@rule("idx", "bool", "set", "fun", weight=0.4)
def subexpression(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Define a new operator `Op`, and write a reference to a part of its body, such as `Op!1` or `Op!label`."""
    context, path = g.pick(*SELECTORS)
    top = Scope(scope.module, scope.reads)
    given = (g.local("idx", top),) if g.chance(0.4) else ()
    top = top.binding(*given)
    if "BOUND" in context:
        top = top.binding(g.local("idx", top))
        context = context.replace("BOUND", top.locals[-1].name)
        path = path.replace("ARGUMENT", g.expr("idx", scope.reading(CONSTANT), 0))
    body = context.format(f"({g.expr(want, top, min(depth, 1))})" if "lab" in path else g.expr(want, top, 0))
    symbol = Symbol(g.names.defined(), want, scope.reads, given)
    scope.module.lines.append(f"{symbol.head} == {body}")
    return call(g, symbol, scope, 0) + path


@rule("bool", weight=0.15)
def theorem(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Use a named theorem or assumption as a formula."""
    is_assumed = g.chance(0.3)
    body = g.expr(want, Scope(scope.module, CONSTANT if is_assumed else scope.unprimed), depth)
    name = g.names.defined()
    if is_assumed:
        scope.module.lines.append(f"{g.pick('ASSUME', 'AXIOM')} {name} == {body} \\in BOOLEAN")
    else:
        proof = g.pick("", " OBVIOUS", " PROOF OMITTED", " <1>1. TRUE OBVIOUS <1> QED BY <1>1")
        scope.module.lines.append(f"{g.pick('THEOREM', 'LEMMA')} {name} == {body}{proof}")
    return name + g.pick("", "!:")


@rule(*VALUES, "act", *TEMPORAL, "test", weight=1.5)
def replaced(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Use a constant or definition that the configuration replaces with `<-`.

    The replacement may have a higher TLA+ level: for example, a state function may replace a constant definition.
    """
    module = scope.module
    if g.is_plain or module is not g.root:
        return None
    target = define(g, want, scope.reading(some_level(g, want, scope)), depth)
    symbol = replace(target, name=g.names.defined())
    if not target.reads and g.chance(0.6):
        module.lines.append(f"CONSTANT {symbol.declaration}")
    else:
        if kind_of(want) in (*VALUES, "test") and g.chance(0.7):
            body = g.expr("bool" if want == "test" else want, Scope(module), 0)
        else:
            body = g.expr(want, Scope(module, target.reads), 0)
        module.lines.append(f"{symbol.head} == {body}")
    g.config.append(f"CONSTANT {symbol.name} <- {target.name}")
    module.symbols[-1] = symbol
    return _use_replaced(g, symbol, scope)


def _use_replaced(g: Generator, symbol: Symbol, scope: Scope) -> str:
    """Write a call of an operator that the `.cfg` file overrides with `<-`.

    Sometimes the call is wrapped in a new definition. The checker must then derive that definition's level (constant,
    state or action) from the overriding operator, not from the original one.
    """
    if g.chance(0.4):
        return call(g, symbol, scope, 0)
    is_constant = kind_of(symbol.type) in (*VALUES, "test") and g.chance(0.6)
    given = tuple(replace(one, reads=CONSTANT) for one in symbol.parameters) if is_constant else symbol.parameters
    text = call(g, replace(symbol, parameters=given), Scope(g.root, symbol.reads), 0)
    user = Symbol(g.names.defined(), symbol.type, symbol.reads)
    g.root.lines.append(f"{user.name} == {text}")
    g.root.symbols.append(user)
    return user.name


@rule("idx", "bool", "key", "set", weight=0.3)
def configured(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Use a constant or a definition whose value is in the configuration."""
    values = {"idx": "012", "bool": ("TRUE", "FALSE"), ("set", "idx"): ("{}", "{2, 0}"), "node": g.nodes}
    if g.is_plain or scope.module is not g.root or want not in values:
        return None
    name = g.names.defined()
    g.root.lines.append(g.pick(f"CONSTANT {name}", f"{name} == CHOOSE z0 : z0 \\notin {{}}"))
    g.root.symbols.append(Symbol(name, want))
    g.config.append(f"CONSTANT {name} = {g.pick(*values[want])}")
    return name


@rule("bool", "set", "idx", "test", weight=4)
def replaced_standard(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    fitting = [one for one in STANDARD if one[1] == ("bool" if want == "test" else want)]
    if g.is_plain or scope.module is not g.root or not fitting:
        return None
    name, _, types = g.pick(*fitting)
    if g.names.sign((name,)) is None:
        return None
    top = Scope(g.root, scope.unprimed if g.chance(0.7) else some_level(g, want, scope))
    for type_ in types:
        top = top.binding(g.local(type_, top, top.reads))
    body = using(g, top.locals, want, top, depth)
    if g.state <= top.reads and g.chance(0.7):
        body = f"IF {state_test(g, top, 0)} THEN {body} ELSE {g.expr(want, top, 0)}"
    target = Symbol(g.names.defined(), want, top.reads, top.locals)
    g.root.lines.append(f"{target.head} == {body}")
    g.config.append(f"CONSTANT {name} <- {target.name}")
    g.root.symbols.append(replace(target, name=name))
    return _use_replaced(g, g.root.symbols[-1], scope)
