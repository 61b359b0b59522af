"""Building blocks of several productions: calls, selections, binders, tests, updates and guards."""

from __future__ import annotations

from collections.abc import Sequence

from .core import Generator
from .kinds import TEMPORAL, VALUES, Type, components, contains, is_subtype, kind_of, size_of
from .marks import unmarked
from .scopes import CONSTANT, Scope, Symbol

AND, OR = " /\\ ", " \\/ "


def call(g: Generator, symbol: Symbol, scope: Scope, depth: int) -> str:
    """Write a call of `symbol` with random arguments."""
    return symbol.applied([argument(g, one, scope, depth) for one in symbol.parameters])


def argument(g: Generator, parameter: Symbol, scope: Scope, depth: int) -> str:
    """Draw an argument for a parameter. For an operator parameter, draw a LAMBDA or the name of an operator."""
    scope = scope.reading(parameter.reads)
    if not parameter.parameters:
        return g.expr(parameter.type, scope, min(depth, 1))
    passed = [one for one in scope.visible() if _has_signature(one, parameter)]
    if passed and g.chance(0.5):
        return g.pick(*passed).name
    is_named = g.chance(0.15)
    if is_named:
        scope = Scope(scope.module, scope.reads)
    names: list[str] = []
    for inner in parameter.parameters:
        scope = scope.binding(g.local(inner.type, scope, inner.reads))
        names.append(scope.locals[-1].name)
    with g.opaque(True):
        body = using(g, scope.locals[-len(names) :], parameter.type, scope, depth)
    if not is_named:
        return f"LAMBDA {', '.join(names)} : {body}"
    name = g.names.defined()
    scope.module.lines.append(f"{name}({', '.join(names)}) == {body}")
    return name


def using(g: Generator, symbols: Sequence[Symbol], want: Type, scope: Scope, depth: int) -> str:
    """Draw an expression whose value depends on `symbols`, since an unused parameter or definition would test
    little.
    """
    text = g.expr(want, scope, depth)
    for symbol in symbols:
        is_testable = kind_of(symbol.type) in VALUES and symbol.type != "lazy"
        if want in ("ltl", "live", "fair") and is_testable and not symbol.reads and g.chance(0.4):
            constant = scope.reading(CONSTANT)
            test = comparison(g, call(g, symbol, constant, -1), symbol.type, constant, -1)
            text = g.marked(f"(IF {test} THEN {text} ELSE {g.expr(want, scope, -1)})", want, scope)
        if depth < -1 or not is_testable or symbol not in g.unused(scope) or g.chance(0.1):
            continue
        g.choose([symbol], scope)
        test = g.marked(comparison(g, call(g, symbol, scope, -1), symbol.type, scope, -1), "bool", scope)
        if want == "bool":
            text = f"({test}{g.pick(AND, OR, ' <=> ')}{text})"
        elif kind_of(want) == "act":
            text = f"({test}{AND}{text})"
        elif kind_of(want) in VALUES:
            text = f"(IF {test} THEN {text} ELSE {g.expr(want, scope, -2)})"
        else:
            break
        text = g.marked(text, want, scope)
    return text


def _has_signature(operator: Symbol, parameter: Symbol) -> bool:
    """Return True if `operator` has the signature that the operator parameter `parameter` requires."""
    given, wanted = operator.parameters, parameter.parameters
    if operator.type != parameter.type or len(given) != len(wanted):
        return False
    pairs = zip(given, wanted, strict=True)
    return all(one.type == other.type and other.reads <= one.reads and not one.parameters for one, other in pairs)


def key_for(g: Generator, type_: Type, scope: Scope, depth: int) -> str:
    """Draw the argument `k` of a function application `f[k]`.

    `depth` is the nesting depth still allowed. Below -2, `k` is a plain name or a literal, so that generation ends.
    """
    if depth >= -2:
        return g.expr(type_, scope, min(depth, 1))
    symbol = g.choose([one for one in scope.visible() if one.type == type_ and not one.parameters], scope)
    return symbol.name if symbol else g.simplest(type_, scope.module)


def selector(g: Generator, type_: Type, index: int, scope: Scope, depth: int) -> str:
    """Write the suffix, such as `[k]` or `.field`, that selects component `index` from a value of this type."""
    match type_:
        case ("fun", key, _):
            return f"[{key_for(g, key, scope, depth)}]"
        case ("rec", fields):
            return f".{fields[index][0]}" if g.chance(0.85) else f'["{fields[index][0]}"]'
        case "msg":
            return ".tag"
    return f"[{index + 1}]"


def select(g: Generator, text: str, type_: Type, want: Type, scope: Scope, depth: int) -> str:
    """Append selections such as `[k]` or `.field` to the expression `text` until it has the type `want`."""
    while not is_subtype(type_, want):
        index = g.pick(*(index for index, inner in enumerate(components(type_)) if contains(inner, want)))
        text, type_ = text + selector(g, type_, index, scope, depth), components(type_)[index]
    return text


def part_of(g: Generator, text: str, type_: Type, scope: Scope, depth: int) -> tuple[str, Type]:
    """Append a random number of selections such as `[k]` or `.field` to `text`. Return the new text and its type."""
    while components(type_) and g.chance(0.85):
        index = g.random.randrange(len(components(type_)))
        text, type_ = text + selector(g, type_, index, scope, depth), components(type_)[index]
    return text, type_


def values_in(scope: Scope) -> list[Symbol]:
    """List the symbols usable in `scope` that have no parameters and denote values which can be compared."""
    return [one for one in scope.visible() if kind_of(one.type) in VALUES and one.type != "lazy" and not one.parameters]


def variable(g: Generator, scope: Scope, prime: str = "") -> tuple[str, Type]:
    """Choose a state variable at random, and return its name and type."""
    index = g.pick(*g.indices)
    return scope.module.variables[index] + prime, g.variables[index]


def comparison(g: Generator, text: str, type_: Type, scope: Scope, depth: int) -> str:
    """Write a predicate about the expression `text`, or about one of its fields or entries."""
    text, type_ = part_of(g, text, type_, scope, depth)
    kind = kind_of(type_)
    if kind == "bool" and g.chance(0.6):
        return g.pick(text, f"(~{text})")
    if kind in ("idx", "int") and g.chance(0.3):
        return f"({text} {g.pick('<', '<=', '>', '>=')} {g.expr('idx', scope, depth)})"
    if kind == "set" and g.chance(0.6):
        return f"({g.expr(type_[1], scope, depth)} " + g.pick("\\in", "\\notin") + f" {text})"
    if kind in ("set", "seq", "bag") and g.chance(0.5):
        size = {"set": "Cardinality", "seq": "Len", "bag": "BagCardinality"}[kind]
        return f"({size}({text}) {g.pick('=', '#', '<=', '>')} {g.expr('idx', scope, depth)})"
    other = g.expr(type_, scope, depth)
    if unmarked(other) == unmarked(text):
        other = g.simplest(type_, scope.module)
    if kind == "set" and g.chance(0.5):
        return g.pick(f"({text} \\subseteq {other})", f"({other} \\subseteq {text})", f"({text} # {{}})")
    sides = (text, other) if g.chance(0.85) else (other, text)
    return f"({sides[0]} {g.pick('=', '=', '=', '#', '/=')} {sides[1]})"


def state_test(g: Generator, scope: Scope, depth: int) -> str:
    """Write a predicate that mentions a variable, since TLC mishandles constants in temporal formulas."""
    text = comparison(g, *variable(g, scope), scope, min(depth, 0))
    pending = [one for one in g.unused(scope) if kind_of(one.type) in VALUES]
    if pending or g.chance(0.3):
        return f"({text}{g.pick(AND, OR, OR, ' => ', ' <=> ')}{using(g, pending, 'bool', scope, depth)})"
    return text


def updated(g: Generator, text: str, type_: Type, scope: Scope, depth: int) -> str:
    r"""Write an expression that modifies the value of the expression `text`, as a typical action would.

    For a set S, for example, the result may be `S \cup {e}`.
    """
    match type_:
        case "idx":
            return f"(({text} + {g.pick('1', '1', '2', g.expr('idx', scope, depth))}) % 3)"
        case "bool":
            return f"(~{text})"
        case ("set", inner):
            return f"({text} " + g.pick("\\cup", "\\cup", "\\") + f" {{{g.expr(inner, scope, depth)}}})"
        case ("seq", inner):
            return f"(IF Len({text}) < 2 THEN Append({text}, {g.expr(inner, scope, depth)}) ELSE Tail({text}))"
        case ("bag", inner):
            one = f"SetToBag({{{g.expr(inner, scope, depth)}}})"
            return f"(IF BagCardinality({text}) < 2 THEN {text} (+) {one} ELSE {text} (-) {one})"
        case ("fun" | "rec" | "tup", *_):
            return f"[{text} EXCEPT {', '.join(_change(g, type_, scope, depth) for _ in range(g.pick(1, 1, 1, 2)))}]"
        case "key" | "node":
            other = g.names.declared()
            return f"(CHOOSE {other} \\in {g.universe(type_)} : {other} # {text})" if text != "@" else text
    return g.expr(type_, scope, depth)


def _change(g: Generator, type_: Type, scope: Scope, depth: int) -> str:
    path = "!"
    while path == "!" or (kind_of(type_) in ("fun", "rec", "tup") and g.chance(0.7)):
        index = g.random.randrange(len(components(type_)))
        path, type_ = path + selector(g, type_, index, scope, depth), components(type_)[index]
    value = updated(g, "@", type_, scope, depth) if g.chance(0.6) else g.expr(type_, scope, depth)
    return f"{path} = {value}"


def element_type(g: Generator, scope: Scope) -> Type:
    """Draw a type for a bound variable. Often it is the element type of a set that is in scope."""
    known = [one.type[1] for one in values_in(scope) if kind_of(one.type) == "set"]
    if known and g.chance(0.5):
        return g.pick(*known)
    return g.pick(g.scalar(), g.scalar(), g.scalar(), g.favourite, g.value_type(9))


def domain(g: Generator, type_: Type, scope: Scope, depth: int, *, is_inhabited: bool = False) -> str:
    r"""Draw the set S for a bound such as `x \in S`."""
    form = g.random.random()
    if size_of(type_) <= 9 and form < 0.35:
        return g.universe(type_)
    if kind_of(type_) == "set" and size_of(type_) <= 9 and form < 0.7:
        return f"(SUBSET {domain(g, type_[1], scope, 0)})"
    known = [one for one in values_in(scope) if one.type == ("set", type_)]
    text = g.pick(*known).name if known and g.chance(0.6) else g.expr(("set", type_), scope, min(depth, 2))
    return f"({text} \\cup {{{g.expr(type_, scope, 0)}}})" if is_inhabited else text


def binders(g: Generator, want: Type, scope: Scope, depth: int, *, is_inhabited: bool = False) -> tuple[str, Scope]:
    """Write the bounds of a quantifier: `x \\in S`, `x, y \\in S`, `<<x, y>> \\in S` or several of these."""
    if kind_of(want) in TEMPORAL:
        return _temporal_binder(g, scope)
    parts: list[str] = []
    inside = scope
    for _ in range(g.pick(1, 1, 1, 1, 2)):
        type_ = element_type(g, scope)
        text = domain(g, type_, scope, depth - 1, is_inhabited=is_inhabited)
        is_pattern = kind_of(type_) == "tup" and g.chance(0.7)
        names: list[str] = []
        for inner in type_[1] if is_pattern else [type_] * (2 if size_of(type_) < 4 and g.chance(0.12) else 1):
            inside = inside.binding(g.local(inner, inside))
            names.append(inside.locals[-1].name)
        parts.append((f"<<{', '.join(names)}>>" if is_pattern else ", ".join(names)) + f" \\in {text}")
    return ", ".join(parts), inside


def _temporal_binder(g: Generator, scope: Scope) -> tuple[str, Scope]:
    """Write a quantifier bound for a temporal formula, over a constant set of one or two elements.

    The set is small because the liveness tableau grows exponentially with its size.
    """
    type_ = g.pick("idx", g.scalar(), *(one[1] for one in g.variables if kind_of(one) == "fun"))
    text = g.pick("{0, 1}", "(1..2)", "{2, 0}") if type_ == "idx" else g.universe(type_)
    if g.chance(0.2):
        text = "{" + ", ".join(g.expr(type_, scope.reading(CONSTANT), 0) for _ in range(2)) + "}"
    first = g.local(type_, scope)
    inside = scope.binding(first)
    if g.chance(0.9):
        return f"{first.name} \\in {text}", inside
    second = g.local("idx", inside)
    pattern = f"<<{first.name}, {second.name}>> \\in {text} \\X {{1}}"
    return g.pick(pattern, f"{first.name} \\in {text}, {second.name} \\in {{2}}"), inside.binding(second)


def guard(g: Generator, scope: Scope) -> tuple[str, Scope]:
    """Write a guard such as `s # <<>>`. Also return a scope for the text under the guard.

    That scope allows an expression that could fail without the guard, such as `Head(s)`.
    """
    partial = [one for one in values_in(scope) if kind_of(one.type) in ("msg", "seq", "set", "bag", "idx")]
    messages = [one for one in partial if one.type == "msg"]
    symbol = g.choose(messages if messages and g.chance(0.8) else partial, scope)
    text, type_ = (symbol.name, symbol.type) if symbol else (g.expr("msg", scope, 0), "msg")
    match type_:
        case "msg":
            tag, field, inner = g.pick((g.keys[0], "val", "idx"), (g.keys[1], "ok", "bool"))
            condition, value = g.pick(f"{text}.tag = {tag}", f'"{field}" \\in DOMAIN {text}'), f"{text}.{field}"
        case ("seq", inner):
            condition = g.pick(f"{text} # <<>>", f"Len({text}) > 0", f"1 \\in DOMAIN {text}")
            value = g.pick(f"Head({text})", f"{text}[1]", f"{text}[Len({text})]")
        case ("set" | "bag" as kind, inner):
            text = text if kind == "set" else f"BagToSet({text})"
            name = g.names.declared()
            condition, value = f"{text} # {{}}", f"(CHOOSE {name} \\in {text} : TRUE)"
        case _:
            condition = g.pick(f"{text} > 0", f"{text} # 0", f"{text} \\in {{1, 2}}", f"{text} = 1")
            value, inner = g.pick(f"(2 \\div {text})", f"<<2, 0>>[{text}]"), "idx"
    permission = g.permission()
    protected = Symbol(value, inner, scope.reads | {permission})
    return f"({condition})", scope.allowing(permission).binding(protected)
