"""Grammar rules of the spec generator for expressions that denote values.

Evaluating these expressions never fails, except for those that the rule `unguarded` writes.
"""

from __future__ import annotations

from .core import Generator, Grammar
from .kinds import SCALARS, VALUES, Type, contains, kind_of, size_of
from .phrases import AND, OR, binders, call, comparison, domain, element_type, guard, select, updated, using, values_in
from .scopes import Scope

GRAMMAR = Grammar()
rule = GRAMMAR.rule
FINITE = tuple(kind for kind in VALUES if kind != "lazy")


@rule(*VALUES, weight=5, is_leaf=True)
def reference(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a use of a symbol that is in scope, or of one of its fields or entries."""
    known = [one for one in scope.visible() if contains(one.type, want) and (depth >= -1 or not one.parameters)]
    symbol = g.choose(known, scope)
    return symbol and select(g, call(g, symbol, scope, depth), symbol.type, want, scope, depth)


@rule(*VALUES, weight=2, is_leaf=True)
def literal(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write a literal of the wanted type, such as `{a, b}` or `<<a, b>>`, with random expressions inside."""

    def several(inner: Type, *counts: int) -> str:
        return ", ".join(g.expr(inner, scope, depth) for _ in range(g.pick(*counts)))

    match want:
        case ("set", inner):
            return f"{{{several(inner, 0, 1, 1, 2, 2, 3)}}}"
        case ("seq", inner):
            return f"<<{several(inner, 0, 1, 2)}>>"
        case ("bag", inner):
            return f"SetToBag({{{several(inner, 0, 1, 2)}}})"
        case ("fun", key, value):
            bound = g.local(key, scope)
            return f"[{bound.name} \\in {g.universe(key)} |-> {g.expr(value, scope.binding(bound), depth)}]"
        case ("rec", fields):
            parts = [f"{name} |-> {g.expr(inner, scope, depth)}" for name, inner in fields]
            return f"[{', '.join(g.random.sample(parts, len(parts)))}]"
        case ("tup", items):
            return f"<<{', '.join(g.expr(inner, scope, depth) for inner in items)}>>"
        case "msg":
            tag, field, inner = g.pick((g.keys[0], "val", "idx"), (g.keys[1], "ok", "bool"))
            return f"[tag |-> {tag}, {field} |-> {g.expr(inner, scope, depth)}]"
        case "lazy":
            bound = g.local("int", scope)
            source = g.pick("Nat", "Int", "(0..40)")
            return f"{{{bound.name} \\in {source} : {g.expr('bool', scope.binding(bound), max(depth, 0))}}}"
        case "str":
            return g.names.string()
        case "node":
            return g.simplest(want, scope.module)
    texts = {"idx": ("0", "1", "2"), "int": ("0", "1", "3", "(-1)"), "bool": ("TRUE", "FALSE"), "key": g.keys}
    return g.pick(*texts[want])


@rule("set", "seq", "bag", "fun", "rec", "tup", "msg", weight=2)
def constructor(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a literal of the wanted type, as `literal` does, but with more deeply nested expressions inside."""
    return literal(g, want, scope, depth + 1)


@rule("idx", "set", "seq", "bag", "fun", "rec", "tup", weight=2)
def update(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return updated(g, g.expr(want, scope, min(depth, 0)), want, scope, depth)


@rule(*VALUES, weight=1.2)
def selection(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    r"""Write a function, record or tuple, and select one of its components, as in `[i \in S |-> e][k]`.

    If e is a lazily evaluated set, it is evaluated after the function is built. It must still see its own value of `i`.
    """
    holder = g.pick(("fun", g.scalar(), want), ("fun", "idx", want), ("rec", (("a", want),)), ("tup", ("bool", want)))
    if want == "lazy" or g.chance(0.5):
        text = str(literal(g, holder, scope, depth))
    else:
        text = g.expr(holder, scope, depth)
    return select(g, text, holder, want, scope, depth)


@rule(*FINITE, weight=0.3)
def binary_function(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    first = g.local("idx", scope)
    second = g.local("idx", scope.binding(first))
    a, b = first.name, second.name
    bounds = g.pick(f"{a}, {b} \\in 0..2", f"{a} \\in 0..2, {b} \\in 0..2", f"<<{a}, {b}>> \\in (0..2) \\X (0..2)")
    text = f"[{bounds} |-> {g.expr(want, scope.binding(first, second), depth)}]"
    if g.chance(0.3):
        text = f"[{text} EXCEPT ![1, {g.expr('idx', scope, 0)}] = {g.expr(want, scope, 0)}]"
    return f"{text}[{g.expr('idx', scope, 0)}, {g.expr('idx', scope, 0)}]"


@rule(*FINITE, weight=1.5)
def choice(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    bound = g.local(want, scope)
    source = domain(g, want, scope, depth, is_inhabited=True)
    if g.chance(0.5):
        return f"(CHOOSE {bound.name} \\in {source} : TRUE)"
    body = f"{bound.name} \\in {source} : {g.expr('bool', scope.binding(bound), depth)}"
    return f"(IF \\E {body} THEN CHOOSE {body} ELSE {g.expr(want, scope, 0)})"


@rule("idx", weight=3)
def least_image(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write a CHOOSE that picks the `i` with the least `f[i]`, for a random function `f`.

    The chosen `i` reveals the order in which the checker sorts values.
    """
    bound = g.local("idx", scope)
    image = using(g, [bound], g.pick("str", g.value_type()), scope.binding(bound), g.pick(0, depth))
    i, j, least, table = bound.name, g.names.declared(), g.names.declared(), g.names.declared()
    images = f"(CHOOSE {least} \\in {{{table}[{j}] : {j} \\in 0..2}} : TRUE)"
    return f"(LET {table} == [{i} \\in 0..2 |-> {image}] IN CHOOSE {i} \\in 0..2 : {table}[{i}] = {images})"


@rule("idx", weight=2)
def remainder(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return f"({g.expr('int', scope, depth + 1)} % {g.pick(3, 3, 2)})"


@rule("int", weight=5)
def arithmetic(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    left = g.expr("int", scope, depth)
    if g.chance(0.25):
        return g.pick(f"({left} \\div 2)", f"(-{left})", f"(2 ^ {g.expr('idx', scope, 0)})")
    return f"({left} {g.pick('+', '+', '-', '*')} {g.expr('int', scope, depth)})"


@rule("int", weight=4)
def size(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    inner = element_type(g, scope)
    kind, operator = g.pick(("set", "Cardinality"), ("set", "Cardinality"), ("seq", "Len"), ("bag", "BagCardinality"))
    text = g.expr((kind, inner), scope, depth)
    return f"CopiesIn({g.expr(inner, scope, 0)}, {text})" if kind == "bag" and g.chance(0.5) else f"{operator}({text})"


@rule("str", weight=6, is_leaf=True)
def computed_string(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    if g.is_plain:
        return None
    number, key = f"ToString({g.expr('idx', scope, depth)})", g.expr("key", scope, min(depth, 0))
    return g.pick(number, f"({key} \\o {number})", f"({number} \\o {key})", f"({key} \\o {g.pick(*g.keys)})")


# --- Booleans --------------------------------------------------------------------------------------------------------


@rule("bool", weight=16, is_leaf=True)
def predicate(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    symbol = g.choose(values_in(scope), scope) if depth >= -2 else None
    return symbol and comparison(g, symbol.name, symbol.type, scope, depth)


@rule("bool", weight=3)
def relation(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    type_ = g.pick("int", "str", g.favourite, g.value_type())
    return comparison(g, g.expr(type_, scope, depth), type_, scope, depth)


@rule("bool", weight=4)
def connective(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    left = g.expr("bool", scope, depth)
    if g.chance(0.15):
        return f"(~{left})"
    sign = g.pick(AND, AND, AND, OR, OR, " => ", " <=> ", " \\land ", " \\lor ", " \\equiv ")
    return f"({left}{sign}{g.expr('bool', scope, depth)})"


def element_tests(g: Generator, scope: Scope) -> tuple[list[str], Scope]:
    """Draw the first conjuncts of the body of a quantifier or set filter.

    They are an optional guard such as `s # <<>>`, followed by tests of the bound variable.
    """
    element, tests = scope.locals[-1], []
    if g.chance(0.6):
        test, scope = guard(g, scope)
        tests.append(test)
    last = scope.locals[-1]
    if last is not element and contains(element.type, last.type) and g.chance(0.7):
        test = f"({select(g, element.name, element.type, last.type, scope, 0)} = {last.name})"
    else:
        test = comparison(g, element.name, element.type, scope, 0)
    tests.append(g.marked(test, "bool", scope))
    if g.chance(0.4):
        tests.append(g.expr("bool", scope, 0))
    return tests, scope


def condition(g: Generator, scope: Scope, depth: int) -> str:
    """Draw the body of a quantifier or filter: often a conjunction of tests, some of them behind a guard."""
    if g.chance(0.4):
        return g.expr("bool", scope, depth)
    (first, *rest), _ = element_tests(g, scope)
    return g.pick(AND, AND, AND, " => ").join([first, AND.join(rest)]) if rest else first


@rule("bool", weight=7)
def quantifier(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    bounds, inside = binders(g, want, scope, depth)
    return "(" + g.pick("\\A", "\\E") + f" {bounds} : {condition(g, inside, depth)})"


@rule("bool", weight=2)
def membership(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    if g.chance(0.5):
        return f"({g.expr('idx', scope, 0)} \\in {g.expr('lazy', scope, depth + 1)})"
    type_ = g.pick(g.value_type(), *(one.type for one in values_in(scope)))
    return f"({g.expr(type_, scope, depth)} " + g.pick("\\in", "\\notin") + f" {bounds_of(g, type_, scope, 0.3)})"


def bounds_of(g: Generator, type_: Type, scope: Scope, narrowing: float) -> str:
    r"""Write the set S for a type invariant `x \in S`, such as `[a : Nat, b : SUBSET STRING]`.

    Normally S, and each set nested in it such as `Nat`, holds all values of its type. Each of these sets is replaced
    with a random set with probability `narrowing`, so that the invariant may be violated.
    """
    if g.chance(narrowing):
        return g.expr(("set", type_), scope, 1)
    match type_:
        case ("set" | "seq" as kind, inner):
            return ("(SUBSET {})" if kind == "set" else "Seq({})").format(bounds_of(g, inner, scope, narrowing))
        case ("fun", key, value):
            return f"[{g.universe(key)} -> {bounds_of(g, value, scope, narrowing)}]"
        case ("rec", fields):
            return f"[{', '.join(f'{name} : {bounds_of(g, inner, scope, narrowing)}' for name, inner in fields)}]"
        case ("tup", items):
            return "(" + " \\X ".join(bounds_of(g, inner, scope, narrowing) for inner in items) + ")"
        case "idx" | "int":
            return g.pick("Nat", "Int", "(0..2)", "(Nat \\ {3})")
        case "str":
            return "STRING"
    return g.universe(type_)


@rule("bool", weight=2)
def lazy_family(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    r"""Write a predicate about a collection of lazily evaluated sets, such as `{{x \in S : p(x, i)} : i \in T}`.

    The inner sets are evaluated only after the loop over `i` has ended. Each must still see its own value of `i`.
    """
    key = g.scalar()
    inner = g.pick(("set", key), ("set", key), ("tup", (key, "bool")), ("rec", (("a", key),)), ("fun", "bool", key))
    index = g.local(key, scope)
    element = g.local(inner, scope.binding(index))
    source = domain(g, inner, scope, 1) if g.chance(0.5) else g.universe(inner)
    test = comparison(g, element.name, inner, scope.binding(index, element), 0)
    member, bounds = f"{{{element.name} \\in {source} : {test}}}", f"{index.name} \\in {g.universe(key)}"
    if g.chance(0.5):
        return comparison(g, f"{{{member} : {bounds}}}", ("set", ("set", inner)), scope, 0)
    return comparison(g, f"[{bounds} |-> {member}]", ("fun", key, ("set", inner)), scope, 0)


@rule("bool", weight=1)
def inclusion(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    kind, sign = g.pick(*[("set", "\\subseteq")] * 4, ("bag", "\\sqsubseteq"))
    type_ = (kind, element_type(g, scope))
    return f"({g.expr(type_, scope, depth)} {sign} {g.expr(type_, scope, depth)})"


# --- collections -----------------------------------------------------------------------------------------------------


@rule("set", "lazy", weight=3)
def set_operation(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    sign = g.pick("\\cup", "\\cap", "\\", "\\union", "\\intersect")
    if want == "lazy":
        return f"({g.expr(('set', 'idx'), scope, depth)} {sign} {g.expr(('set', 'idx'), scope, depth)})"
    return f"({g.expr(want, scope, depth)} {sign} {g.expr(want, scope, depth)})"


@rule("set", weight=7)
def set_filter(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    source = domain(g, want[1], scope, depth)
    names: list[str] = []
    is_pattern = kind_of(want[1]) == "tup" and g.chance(0.5)
    for inner in want[1][1] if is_pattern else [want[1]]:
        scope = scope.binding(g.local(inner, scope))
        names.append(scope.locals[-1].name)
    pattern = f"<<{', '.join(names)}>>" if is_pattern else names[0]
    return f"{{{pattern} \\in {source} : {condition(g, scope, depth)}}}"


@rule("set", weight=6)
def set_image(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    bounds, inside = binders(g, want, scope, depth)
    if g.chance(0.3):
        return f"(UNION {{{g.expr(want, inside, depth)} : {bounds}}})"
    return f"{{{using(g, inside.locals[-1:], want[1], inside, depth)} : {bounds}}}"


@rule("set", weight=3)
def set_former(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a set that TLC keeps lazy instead of enumerating it."""

    def sets(inner: Type) -> str:
        return domain(g, inner, scope, depth)

    if size_of(want[1]) > 30:
        return None
    match want[1]:
        case "idx" | "int" if g.chance(0.6):
            return f"({g.expr('idx', scope, 0)}..{g.expr('idx', scope, depth)})"
        case ("set", inner):
            return f"(SUBSET {sets(inner)})"
        case ("fun", key, value):
            return f"[{g.universe(key)} -> {sets(value)}]"
        case ("rec", fields):
            return f"[{', '.join(f'{name} : {sets(inner)}' for name, inner in fields)}]"
        case ("tup", items):
            return "(" + " \\X ".join(map(sets, items)) + ")"
        case "idx" | "key" | "node" | "bool" as key if g.chance(0.6):
            return f"(DOMAIN {g.expr(('fun', key, g.scalar()), scope, depth)})"
    return f"BagToSet({g.expr(('bag', want[1]), scope, depth)})"


@rule("seq", weight=5)
def sequence_operation(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    text, form = g.expr(want, scope, depth), g.random.randrange(5)
    bound = g.local(want[1], scope)
    if form == 0:
        return f"SelectSeq({text}, LAMBDA {bound.name} : {g.expr('bool', scope.binding(bound), depth)})"
    if form == 1 and want[1] == "idx":
        other = g.local("idx", scope.binding(bound)).name
        return f"SortSeq({text}, LAMBDA {bound.name}, {other} : {bound.name} {g.pick('<', '>')} {other})"
    name, index = g.names.declared(), g.names.declared()
    if form == 2:
        return f"(LET {name} == {text} IN [{index} \\in DOMAIN {name} |-> {name}[Len({name}) + 1 - {index}]])"
    if form == 3:
        return f"[{text} EXCEPT ![{g.pick(1, 2)}] = {g.expr(want[1], scope, depth)}]"
    joined = f"{text} \\o {g.expr(want, scope, depth)}"
    return f"(LET {name} == {joined} IN SubSeq({name}, 1, IF Len({name}) > 2 THEN 2 ELSE Len({name})))"


@rule("fun", weight=1.5)
def function_merge(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return f"(({g.expr(want[1], scope, 0)} :> {g.expr(want[2], scope, depth)}) @@ {g.expr(want, scope, depth)})"


@rule(*FINITE, weight=0.6)
def primed(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    if not scope.under_prime:
        return None
    inside = scope.reading(scope.under_prime)
    if want == "bool" and scope.under_prime <= scope.reads and g.chance(0.4):
        return f"(UNCHANGED ({g.expr(g.pick(*g.variables), inside, depth)}))"
    return f"({g.expr(want, inside, depth + 1)})'"


@rule(*SCALARS, weight=0.1)
def tlc_operator(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    text = g.expr(want, scope, depth)
    if want == "bool" and not g.is_total:
        return f"Assert({text}{OR}{g.expr('bool', scope, 0)}, {g.names.string()})"
    return f"TLCEval({text})"


@rule("int", "bool", weight=2)
def unguarded(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write an expression whose evaluation may fail."""
    if g.is_total:
        return None
    wider = {"idx": "int", "int": "int", "bool": "bool", ("set", "idx"): ("set", "int"), ("seq", "idx"): ("seq", "int")}
    known = tuple((one.name, wider[one.type]) for one in values_in(scope) if one.type in wider)
    return g.unguarded.expr(want, known, 2)
