r"""Specs whose values have mixed types, to compare the engines' shortcuts for fields and equality with TLC.

Two variables run through lists of values. Most values of a list have one type, and a late one may have another. Each
test's result shows in the counts. So a shortcut that trusts a type gives other counts, or misses one of TLC's errors.
"""

from __future__ import annotations

from random import Random

TYPES = (
    ("0", "1", "2"),
    ("TRUE", "FALSE"),
    ('"a"', '"b"', '"kind"'),
    ("Nil", "Other"),
    ("t_1", "t_2"),
    ("u_1",),
    ("{}", "{1}", "{1, 2}", "1..2"),
    ("{}", '{"a"}', '{"kind", "val"}'),
    ("<<>>", "<<1>>", "<<2>>", "<<1, 2>>"),
    ('<<"a">>', '<<"b">>', '<<1, "a">>'),
    ("[a |-> 1]", "[a |-> 2]", "[b |-> 1]", "[a |-> 1, b |-> 2]"),
    ('[a |-> "a"]', "[a |-> Nil]", '[b |-> "b"]'),
)
RECORDS = (
    '[kind |-> "a", val |-> {}]',
    '[val |-> {}, kind |-> "a"]',
    '[kind |-> "b", val |-> {}]',
    '[a |-> 0, kind |-> "c", val |-> {}]',
    '("val" :> ({}) @@ "kind" :> "a")',
    '[f \\in {{"kind", "val"}} |-> IF f = "val" THEN {} ELSE "b"]',
)
STRANGERS = ('[kind |-> "d"]', "[a |-> 1, b |-> 2]", '{"kind", "val"}', "<<1, 2>>", "Nil", "3")
"""Values without the field `val`."""
TESTS = (
    "x = {0}",
    "{0} # x",
    "r.val = {0}",
    "r.val = x",
    "<<x>> = <<r.val>>",
    "[a |-> x] = [a |-> {0}]",
    'r.kind = "a" /\\ r.val # x',
    "r = Nil \\/ r.val = x",
    '"val" \\in DOMAIN r => r.val = {0}',
    "[r EXCEPT !.val = x].val = {0}",
    "r = [r EXCEPT !.val = {0}]",
    '(("a" :> 0) @@ ("val" :> i) @@ r).val = j',
    '(r @@ ("val" :> x) @@ ("b" :> ({0}))) = [r EXCEPT !.val = x] @@ [b |-> {1}]',
    '(r @@ (x :> 0) @@ [kind |-> "e"]).kind = "e"',
    "x \\in {{{0}}}",
    "\\E v \\in {{{0}, {1}}} : v = r.val",
    "\\E v \\in {{Nil, Other}} : v = x",
    "\\E n \\in DOMAIN log : log[n].val = x",
    '\\A n \\in DOMAIN log : log[n].kind = "a" => log[n].val # {0}',
    "\\E m, n \\in DOMAIN log : m < n /\\ log[m] = log[n]",
    "\\E m \\in {{r}} : m.val = {0}",
    "Same(Val(r), x)",
    "Len(SelectSeq(log, LAMBDA m : m.val = x)) = 1",
)
MODULE = r"""---- MODULE Main ----
EXTENDS Integers, Sequences, TLC
CONSTANTS Nil, Other, t_1, t_2, u_1
VARIABLES i, j, x, r, log
X(n) == CASE {values}
R(n) == CASE {records}
Val(m) == m.val
Same(a, b) == a = b
Count(n) == \E e \in 1..n : UNCHANGED <<i, j, x, r, log>>
Init == i = 0 /\ j = 0 /\ x = X(0) /\ r = R(0) /\ log = <<>>
Next == \/ i < {last} /\ i' = i + 1 /\ x' = X(i + 1) /\ UNCHANGED <<j, r, log>>
        \/ j < {last} /\ j' = j + 1 /\ r' = R(j + 1) /\ log' = Append(log, r) /\ UNCHANGED <<i, x>>
{disjuncts}
Inv == ({invariant}) \in BOOLEAN
====
"""
CONFIG = "INIT Init\nNEXT Next\nINVARIANT Inv\nCONSTANTS Nil = Nil Other = Other t_1 = t_1 t_2 = t_2 u_1 = u_1\n"
LENGTH = 5


def _cases(values: list[str]) -> str:
    return " [] ".join(f"n = {number} -> {value}" for number, value in enumerate(values))


def files(random: Random) -> dict[str, str]:
    """Return the text of a spec's files."""
    choice = random.choice
    usual = choice(TYPES)
    values, fields = ([choice((*usual, *usual, "Nil")) for _ in range(LENGTH)] for _ in range(2))
    late = random.randrange(2, LENGTH)
    has_stranger = random.random() < 0.2
    if not has_stranger:
        choice((values, fields))[late] = choice(choice(TYPES)) if random.random() < 0.7 else "Other"
    forms = random.sample(RECORDS, choice((1, 1, 2, 3)))
    records = [choice(forms).format(field) for field in fields]
    if has_stranger:
        records[late] = choice(STRANGERS)

    invariant, *tests = (choice(TESTS).format(choice(usual), choice(usual)) for _ in range(3))
    disjuncts = [f"        \\/ Count(IF {test} THEN {2 + number} ELSE 1)" for number, test in enumerate(tests)]
    module = MODULE.format(
        values=_cases(values),
        records=_cases(records),
        last=LENGTH - 1,
        disjuncts="\n".join(disjuncts),
        invariant=invariant,
    )
    return {"Main.tla": module, "Main.cfg": CONFIG}
