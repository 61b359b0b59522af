"""Productions for syntax and sizes that specs seldom have.

The tables hold templates. In them, N1 to N5 stand for new names. $T stands for an expression of the wanted type, $I for
an integer in 0..2, $B for a Boolean, $S for a set of such integers, and $P for a state predicate. Each template
evaluates to its $T. Any definitions that come with a template are added to the module.
"""

from __future__ import annotations

import re

from .core import Generator, Grammar
from .filters import filter_use
from .kinds import VALUES, Type, contains, kind_of
from .phrases import AND, OR, call, part_of, select, state_test, values_in
from .scopes import CONSTANT, Module, Scope, Symbol
from .subset_loops import loop

GRAMMAR = Grammar()
rule = GRAMMAR.rule
APPLY, APPLY_TWO = "N1(N2(_), N3) == N2(N3)", "N1(N2(_, _), N3, N4) == N2(N3, N4)"
ANY_VALUE = (
    ("N1 == INSTANCE Sequences", "N1!Head(<<$T>>)"),
    ("LOCAL INSTANCE FiniteSets", "$T"),
    ("", "(LET N1 == INSTANCE Sequences IN N1!Head(<<$T>>))"),
    ("LOCAL N1(N2) == N2", "N1($T)"),
    (APPLY, "N1(Head, <<$T>>)"),
    (f"{APPLY}\nN4(N2(_), N3) == N1(N2, N3)", "N4(Head, <<$T>>)"),
    (f"{APPLY}\nN4 == INSTANCE Sequences", "N1(N4!Head, <<$T>>)"),
    (APPLY, "(LET N4(N5) == N5 IN N1(N4, $T))"),
    (f"{APPLY}\nN4 == {{N5 : N5 \\in {{}}}}", "N1(N4!@, $T)"),
    (f"{APPLY}\nN4(N5) == <<N5>>", "N1(N4!1, $T)"),
    ("N1[N2 \\in 0..2, N3 \\in 0..2] == IF N2 = 0 THEN N3 ELSE N1[N2 - 1, N3]", "<<$T>>[1 + N1[$I, 0]]"),
    (
        "RECURSIVE N1(_, _), N2(_, _) N1(N3, N4) == IF N3 = 0 THEN N4 ELSE N2(N3 - 1, N4) N2(N3, N4) == N1(N3, N4)",
        "N1($I, $T)",
    ),
    (
        f"{APPLY}\nRECURSIVE N4(_) N4(N5) == IF N5 = 0 THEN 1 ELSE N1(N4, N5 - 1)",
        "<<$T>>[N4($I)]",
    ),
    ("THEOREM ASSUME NEW N1 PROVE N1 = N1", "$T"),
    ("THEOREM N2 == ASSUME NEW N1 \\in Nat, N1 > 0 PROVE N1 # 0", "$T"),
    ("THEOREM TRUE", "$T"),
    ("N1 == \\A N2 : \\E N3 : N2 = N3\nN4 == \\EE N5 : [](N5 = N5)", "$T"),
    ("N1 == \\A N2 \\in {} : N3(N2) :: <<N4 :: N2>>", "$T"),
    ("", "[N1 \\in {1} |-> $T][\\b1]"),
    ("N1[N2 \\in 0..2] == <<N2>>", "<<$T>>[1 + N1!(0)[1]]"),
    ("N1(N2, N3) == N2[N3] N4[N5 \\in 0..2] == IF N5 = 0 THEN 1 ELSE N1(N4, N5 - 1)", "<<$T>>[N4[$I]]"),
    (
        "RECURSIVE N1(_, _) N2(N3(_), N4) == N3(N4) N1(N4, N5) == IF N4 = 0 THEN N5 ELSE N2(LAMBDA z1 : N1(0, z1), N5)",
        "N1($I, $T)",
    ),
    ("N1 == [a |-> 0].a", "[a |-> $T][N1!2]"),
    ("RECURSIVE N1(_, _) LOCAL N1(N2, N3) == IF N2 = 0 THEN N3 ELSE N1(N2 - 1, N3)", "N1($I, $T)"),
    ("N1 == INSTANCE Sequences\nN2(N3(_), N4) == N3(N4)\nN5(N4) == N2(N1!Head, N4)", "N5(<<$T>>)"),
    ("", "(CHOOSE <<N1, N2>> \\in {<<$T, 0>>} : N2 = 0)[1]"),
    ("", "[[N1 \\in 0..2 |-> [a |-> 0, b |-> 0]] EXCEPT ![1].a = $T, ![1].b = @ + 1][1].a"),
    (
        "",
        "(LET N1 == $I N2 == <<0, 0, 0, 0>> IN [<<N2, N2, N2>> EXCEPT ![N1 + 1][1] = $T, ![N1 + 1][2] = 1][N1 + 1][1])",
    ),
    ("", "(LET N1[<<N2, N3>> \\in {0} \\X (0..2)] == $T IN N1[<<0, $I>>])"),
)
TYPED = {
    "bool": (
        (APPLY_TWO, "N1(/\\, $B, $B)"),
        (APPLY_TWO, "N1(\\/, $B, $B)"),
        (APPLY_TWO, "N1(=>, $B, $B)"),
        (APPLY_TWO, "N1(\\in, $I, $S)"),
        (APPLY_TWO, "N1(<, $I, $I)"),
        (APPLY, "N1(~, $B)"),
        ("N1(_ \\sim _, N3) == N3 \\sim 1", "N1(=, $I)"),
        (APPLY_TWO, "(<<$I, $I>> \\in N1(LAMBDA N4, N5 : N4 \\X N5, $S, $S))"),
        ("", "(LET N1 == $S IN \\E N2 \\in SUBSET (0..2) : N1 \\subseteq N2 /\\ $I \\notin N2)"),
        ("", "(LET N1(N2) == $S \\ {N2} IN \\A N3 \\in SUBSET (0..2) : N1(0) \\subseteq N3 => $I \\in N3)"),
        ("", "(LET N1 == $S IN N1 \\subseteq ({N2 \\in Nat : N2 # $I} \\cup N1))"),
        ("", "(\\E N1 \\in {<<[a |-> $I]>>} : \\E N2 \\in 1..1 : N1[N2].a = $I)"),
        ("N1 == <<<<[a |-> 1], [a |-> 2]>>>>", "(\\E N2 \\in 1..2 : N1[1][N2].a = $I)"),
        ("", "(\\E N1 \\in {<<<<[a |-> $I]>>>>} : \\A N2 \\in 1..1 : N1[1][N2].a # $I)"),
        ("", "($I \\in UNION {$S, $S})"),
        ("", "($I \\in UNION {N1..$I : N1 \\in $S})"),
        ("", "($S \\in (SUBSET $S) \\cap {$S, $S})"),
        ("", "(LET N1 == $S N2 == SUBSET $S IN $S \\in N2 \\cap {N1})"),
        ("N1(N2, N3) == N2 \\subseteq N3", "N1($S, {N4 \\in Nat : N4 > $I})"),
        ("N1(N2) == IF N2 = 0 THEN Nat ELSE {N2}", "($S \\subseteq N1($I))"),
        ("", "($S \\subseteq <<Nat, $S>>[1 + ($I % 2)])"),
        ("", "(\\E <<N1, N2>> \\in {<<N3, N4>> \\in $S \\X $S : N3 # N4} : N1 < N2)"),
        ("", "(\\A N1 \\in SUBSET $S : $I \\in N1 => N1 \\subseteq $S)"),
        ("", "(\\E N1 \\in SUBSET (0..2) : N1 \\subseteq $S /\\ Cardinality(N1) = $I)"),
        ("", "(LET N1 == <<[a |-> $I], [a |-> $I]>> IN \\A N2 \\in DOMAIN N1 : ~(N1[N2].a = $I))"),
        ("", "([<<N1, N2>> \\in $S \\X {0} |-> N1 + N2] = [N1 \\in $S, N2 \\in {0} |-> N1])"),
        ("", "([N1 \\in {0, 1} |-> $I] \\in [{0, 1} -> $S])"),
        ("", "($I \\in ($I..$I))"),
        ("", "($I \\in (Nat \\ $S))"),
        ("", "($I \\in (Nat \\cap $S))"),
        ("", "($S \\in (SUBSET $S \\cup {$S}))"),
        ("", "($S \\in (SUBSET Nat) \\ {$S})"),
        ("", "(<<$I, $I>> \\in {<<N1, N2>> \\in $S \\X $S : N1 <= N2})"),
        ("", "($S \\in {N1 \\in SUBSET (0..20) : $I \\in N1})"),
        ("", "(<<$I>> \\in [1..1 -> 0..70000])"),
        ("", "(\\A N1 \\in SUBSET $S : N1 \\subseteq $S /\\ $I \\in N1 => Cardinality(N1) > $I)"),
        ("", "(\\E N1 \\in SUBSET $S : $S \\subseteq N1 /\\ N1 # {} /\\ $I \\notin N1)"),
        ("", "(LET N1 == <<[a |-> $I], [a |-> $I]>> IN \\E N2 \\in 1..Len(N1) : N1[N2].a = $I)"),
    ),
    "int": ((APPLY_TWO, "N1(+, $I, $I)"), (APPLY, "N1(Cardinality, $S)"), (APPLY, "N1(-., $I)"), ("", "\\h1")),
    "live": (
        ("", "([]($P => []$P))"),
        ("", "([]$P \\/ []$P)"),
        ("", "([]($P => []$P) /\\ ($P => []$P))"),
        ("", "(~<>($P /\\ (<>$P \\/ <>$P)))"),
        ("", "(<>($P /\\ <>[]$P) \\/ []($P => []<>$P))"),
        ("", "([]<>($P /\\ ([]$P \\/ <>$P)))"),
        ("", "(<>[]($P \\/ ([]$P /\\ <>$P)))"),
        ("", "([](<>$P \\/ <>$P))"),
        ("", "(<>([]$P /\\ []$P))"),
        ("", "([]<>($P /\\ <>[]$P))"),
        ("", "([]<>($P \\/ []$P))"),
        ("", "(<>[]($P \\/ <>$P))"),
        ("", "(<>[]($P /\\ <>$P))"),
    ),
}
SUBSTITUTED_OPERATORS = ("+", "*", "LAMBDA z1, z2 : z1")


def _filled(g: Generator, form: tuple[str, str], want: Type, scope: Scope, depth: int) -> str:
    names = {f"N{number}": g.names.declared() for number in range(1, 6)}
    lines, text = (re.sub(r"\bN\d\b", lambda found: names[found[0]], part) for part in form)
    scope.module.lines += lines.splitlines()
    types = {"$T": want, "$I": "idx", "$B": "bool", "$S": ("set", "idx")}

    def hole(found: re.Match[str]) -> str:
        if found[0] == "$P":
            return state_test(g, scope, 0)
        return g.expr(types[found[0]], scope, depth if found[0] == "$T" else 0)

    return re.sub(r"\$[A-Z]", hole, text)


@rule(*(kind for kind in VALUES if kind != "lazy"), weight=0.7)
def detour(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return _filled(g, g.pick(*ANY_VALUE), want, scope, depth)


@rule(*TYPED, weight=3)
def rare_form(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return _filled(g, g.pick(*TYPED[want]), want, scope, depth)


@rule("idx", weight=0.3)
def constant_module(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a use of an instance of a new module that has no variables.

    TLA+ allows the constants of such a module to be substituted with expressions of any level, not only constant ones.
    """
    if len(g.modules) >= 3:
        return None
    module = Module(f"M{len(g.modules) + 1}", [])
    g.modules.append(module)
    value, operator, result, instance, parameter = (g.names.declared() for _ in range(5))
    if g.chance(0.3):
        module.lines.append(f"{result}({value}) == ({value} + 1) % 3")
        scope.module.lines.append(g.pick(f"{instance} == INSTANCE {module.name}", f"INSTANCE {module.name}"))
        prefix = f"{instance}!" if " == " in str(scope.module.lines[-1]) else ""
        return f"{prefix}{result}({g.expr('idx', scope, depth)})"
    module.lines += [f"CONSTANTS {value}, {operator}(_, _)", f"{result} == {operator}({value}, 2) % 3"]
    substitutions = f"{value} <- {parameter}, {operator} <- {g.pick(*SUBSTITUTED_OPERATORS)}"
    scope.module.lines.append(f"{instance}({parameter}) == INSTANCE {module.name} WITH {substitutions}")
    return (
        f"{call(g, Symbol(instance, 'instance', CONSTANT, (Symbol('_', 'idx', scope.reads),)), scope, depth)}!{result}"
    )


@rule("idx", "bool", "act", weight=0.06)
def long_chain(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write a long chain of IF … ELSE IF cases, or of conjuncts.

    The chain is too long for the engines to inline, or would nest too deeply for Python's parser in generated code.
    """
    test, last = g.expr("idx", scope, 0), g.expr(want, scope, depth)
    name, count = g.names.declared(), g.pick(14, 14, 30, 100)
    if want == "idx":
        chain = "".join(f"IF {name} = {number + 2} THEN {number % 3} ELSE " for number in range(count)) + last
    else:
        tests = [f"({name} # {number + 3}{OR}{name} < 0)" for number in range(min(count, 30))]
        chain = AND.join([*tests, last])
    return f"(LET {name} == {test} IN {chain})"


@rule("bool", "act", weight=0.12)
def deep_nest(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Nest more loops or blocks than Python's parser allows."""
    value, text = g.names.declared(), g.expr(want, scope, depth)
    form = g.pick("loops", "loops", "bounds", "blocks")
    if form == "blocks":
        for number in range(100):
            text = f"IF {value} # {number + 3} THEN {text} ELSE FALSE"
    else:
        bounds = [f"{value}_n{number} \\in {{{value}}}" for number in range(22)]
        width = 1 if form == "loops" else 22 if want == "bool" else 11
        text = "".join(f"\\E {', '.join(bounds[start : start + width])} : " for start in range(0, 22, width)) + text
    return f"(LET {value} == {g.expr('idx', scope, 0)} IN {text})"


@rule("act", weight=0.5)
def function_as_action(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    r"""Write a function application `[i \in S |-> A][k]` whose body A is an action, directly or through a LET."""
    bound, name, given = g.local("idx", scope), g.names.declared(), g.names.declared()
    body, key = g.expr(want, scope.binding(bound), depth), g.expr("idx", scope.reading(scope.unprimed), 0)
    function = f"[{bound.name} \\in 0..2 |-> {body}]"
    return g.pick(
        f"{function}[{key}]",
        f"(LET {name} == {function} IN {name}[{key}])",
        f"(LET {name} == 0 IN {function})[{key}]",
        f"(LET {name}({given}) == {function} IN {name}(0)[{key}])",
    )


@rule("bool", weight=4)
def element_loop(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    r"""Write a quantifier such as `\E m \in S : m.field = v`, where v does not depend on m.

    The engines optimise this pattern by indexing S on the field.
    """
    known = values_in(scope)
    source = g.choose([one for one in known if kind_of(one.type) == "set"], scope)
    if source is None:
        return None
    element = g.local(source.type[1], scope)
    part, type_ = part_of(g, element.name, element.type, scope, 0)
    is_member = g.chance(0.3)
    other_type = ("set", type_) if is_member else type_
    symbol = g.choose([one for one in known if contains(one.type, other_type)], scope)
    other = select(g, symbol.name, symbol.type, other_type, scope, 0) if symbol else g.expr(other_type, scope, 0)
    sign = "\\in" if is_member else g.pick("=", "#", *(("<", ">=") if type_ == "idx" else ()))
    return f"(\\E {element.name} \\in {source.name} : {part} {sign} {other})"


@rule("bool", weight=2)
def partial_loop(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write an expression whose evaluation may fail: a set filter, or a quantifier over `SUBSET S`.

    The expression is defined in a new module, so that its names cannot clash with those of the spec.
    """
    if g.is_total or len(g.modules) >= 3:
        return None
    value, instance = g.names.declared(), g.names.declared()
    module = Module(f"M{len(g.modules) + 1}", [], [f"Value(Unused) == {g.pick(filter_use, loop)(g.random)}"])
    g.modules.append(module)
    scope.module.lines.append(f"{instance} == INSTANCE {module.name}")
    return f"(\\E {value} \\in {{{instance}!Value({g.expr('idx', scope, 0)})}} : {g.expr(want, scope, depth)})"
