"""Specs with large symmetry groups and with filtered choices from large sets, which general specs seldom have."""

from __future__ import annotations

import re
from random import Random

from .specs import Spec

HEAD = "---- MODULE Main ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n"
CONFIG = "INIT Init NEXT Next CHECK_DEADLOCK FALSE\n"

STRUCTURES = (
    ("{}", r"$ \cup {{a, b}}"),
    ("{}", r"$ \cup {<<a, b>>}"),
    ("{}", r"$ \cup {[by |-> a, for |-> c]}"),
    ("{}", r"IF \E e \in $ : a \in e \/ b \in e THEN $ ELSE $ \cup {{a, b}}"),
    ("A", r"$ \ {a}"),
    ("None", "c"),
    ("<<>>", "<<a, c>>"),
    ("<<>>", "(a :> c) @@ $"),
    ("<<>>", "({a, b} :> 1) @@ $"),
    (r"[n \in A |-> n]", "[$ EXCEPT ![a] = $[b], ![b] = $[a]]"),
    (r"[n \in A |-> None]", "[$ EXCEPT ![a] = b]"),
    (r"[n \in A |-> -1]", "[$ EXCEPT ![a] = @ - 1]"),
    (r"[n \in B |-> {}]", r"[$ EXCEPT ![c] = @ \cup {a}]"),
    (r"[n \in A |-> [m \in A |-> FALSE]]", "[$ EXCEPT ![a][b] = TRUE, ![b][a] = TRUE]"),
)
"""The initial and the next value of a variable `$`."""
GROUPS = (
    (5, 1, "Permutations(A)"),
    (5, 2, "Permutations(A)"),
    (5, 2, r"Permutations(A) \cup Permutations(B)"),
    (4, 3, r"Permutations(A) \cup Permutations(B)"),
    (3, 4, r"{p @@ q : p \in Permutations(A), q \in Permutations(B)}"),
)


def symmetric_spec(seed: int) -> Spec:
    """Generate a spec whose variables hold graphs over two symmetric sets."""
    random = Random(seed)
    first, second, group = random.choice(GROUPS)
    (u, next_u), (v, next_v) = random.choices(STRUCTURES, k=2)
    module = rf"""{HEAD}CONSTANTS A, B, None
VARIABLES u, v, steps
Init == u = {u} /\ v = {v} /\ steps = 0
Next == /\ steps < 3 /\ steps' = steps + 1
        /\ \E a, b \in A, c \in B : /\ a # b
                                    /\ \/ v' = v /\ u' = {next_u.replace("$", "u")}
                                       \/ u' = u /\ v' = {next_v.replace("$", "v")}
Group == {group}
View == {random.choice(("<<u, v>>", "<<u, steps>>", "<<v, steps>>", "<<u, v, steps % 2>>"))}
====
"""
    a, b = (", ".join(f"{name}{at}" for at in range(size)) for name, size in (("a", first), ("b", second)))
    config = f"{CONFIG}CONSTANTS A = {{{a}}} B = {{{b}}} None = None SYMMETRY Group\n"
    return Spec({"Main.tla": module, "Main.cfg": config + random.choice(("", "VIEW View\n"))}, "counts")


SETS = (
    ("[1..4 -> 0..2]", ("1", "2", "3", "4")),
    ("[1..3 -> 0..(3 + N)]", ("1", "2", "3")),
    ('[{"p", "q", "r"} -> 0..4]', ('"p"', '"q"', '"r"')),
    ("[r : 0..2, p : 0..5, q : N..5]", ('"p"', '"q"', '"r"')),
    (r"(0..3) \X (0..4) \X (0..3)", ("1", "2", "3")),
    ("SUBSET (0..6)", ("0", "2", "3", "7")),
    ("SUBSET (N..7)", ("0", "1", "5")),
)
"""The sets to choose from, and some keys. N is a number that depends on the state."""
FURTHER_BOUNDS = (
    ("m", "m", ("0..2", "{0, 2}", "1..N", r"{2 \div (2 - N)}")),
    ("a, b", "(a + b)", ("0..1", "N..1")),
    ("<<c, d>>", "(c * d)", (r"{1} \X {0, 2}",)),
)
"""Further variables of a choice, a number made from them, and their sets. Some sets are empty or fail at times."""
DEFINITIONS = r"""VARIABLES x, y, z
At(g, k) == g[k]
Both(P, Q) == P /\ Q
Twice(Op(_), k) == Op(k) + Op(k)
RECURSIVE Sum(_)
Sum(k) == IF k <= 0 THEN 0 ELSE k + Sum(k - 1)
"""


class _Guards:
    """Generates conjuncts about the chosen value `$`."""

    def __init__(self, random: Random, keys: tuple[str, ...], *, of_subsets: bool) -> None:
        self.random, self.keys, self.of_subsets = random, keys, of_subsets
        self.may_fail = random.random() < 0.3

    def _one_of(self, *texts: str) -> str:
        return f"({self.random.choice(texts)})"

    def _number(self, keys: tuple[str, ...]) -> str:
        key = self.random.choice(keys)
        if self.of_subsets:
            return self._one_of("Cardinality($)", rf"IF {key} \in $ THEN 2 ELSE 1")
        indirect = (f"At($, {key})", f"Sum($[{key}])", f"Twice(LAMBDA k : $[k], {key})", f"LET g == $ IN g[{key}]")
        return self._one_of(*[f"$[{key}]"] * 8, *indirect, f"[$ EXCEPT ![{self.keys[0]}] = 1][{key}]")

    def _comparison(self, left: str, *others: str) -> str:
        if self.may_fail and self.random.random() < 0.3:
            left = self._one_of(rf"4 \div {left}", f"<<2, 1, 3>>[{left} + 1]")
        return f"({left} {self.random.choice(('#', '#', '<=', '>=', '='))} {self._one_of('1', '2', 'N', *others)})"

    def _atom(self, keys: tuple[str, ...]) -> str:
        plain = self._comparison(self._number(keys), self._number(keys), self._number(keys))
        if not self.of_subsets:
            return self._one_of(*[plain] * 9, "N # 1")
        some = self._one_of("{N, 5}", "{3}", "{7}", "1..5", "N..6")
        one, other = self._comparison("e", "5"), self._comparison("e")
        relations = (rf"$ \subseteq {some}", rf"{some} \subseteq $", rf"$ \cap {some} = {{}}", "$ # {}")
        quantified = (rf"\A e \in $ : {one}", rf"\A e \in $ : {one} \/ {other}", rf"\E e \in $ : {one}")
        return self._one_of(plain, plain, plain, rf"{keys[-1]} \in $", rf"{keys[-1]} \notin $", *relations, *quantified)

    def guard(self, depth: int, bound: tuple[str, ...] = ()) -> str:
        """Return a formula. `bound` are the quantified variables that hold keys."""
        keys = (*self.random.sample(self.keys, 2), *bound * 4)
        if depth == 0 or self.random.random() < 0.4:
            return self._atom(keys)
        name = f"i{depth}"
        if self.random.random() < 0.45:
            listed = f"{{{', '.join(self.keys)}}}"
            domain = listed if self.of_subsets else self._one_of(listed, "DOMAIN $")
            return rf"(\{self.random.choice('AAAAAE')} {name} \in {domain} : {self.guard(depth - 1, (*bound, name))})"
        p, q = self.guard(depth - 1, bound), self.guard(depth - 1, bound)
        return self._one_of(
            *(rf"{p} \/ {q}", rf"{p} /\ {q}", f"{p} => {q}", f"~{p}", f"Both({p}, {q})"),
            f"IF {self._atom(keys)} THEN {p} ELSE {q}",
            rf"LET {name} == {self._number(keys)} IN {name} # 0 /\ {p} /\ {name} # 3",
        )

    def _exists(self, values: str, body: str) -> str:
        r"""Return an `\E` over `f`, and perhaps over further variables, which replace N in some places."""
        random, bounds = self.random, [rf"f \in {values}"]
        for names, number, sets in random.sample(FURTHER_BOUNDS, random.choice((0, 1, 1, 2))):
            bounds.insert(random.randint(0, len(bounds)), rf"{names} \in {random.choice(sets)}")
            first, *rest = re.split(r"\bN\b", body)
            body = first + "".join(random.choice(("N", number)) + part for part in rest)
        return rf"\E {', '.join(bounds)} : {body}"

    def action(self, values: str, prime: str, number: str) -> str:
        """Return a choice with its guards, and the other assignments in random places."""
        random = self.random
        conjuncts = [self.guard(2) for _ in range(random.randint(1, 3))]
        others = [
            self._one_of(f"y{prime} = (N + 1) % 3", rf"y{prime} \in {{0, 2}}"),
            "UNCHANGED z" if prime else "z = 0",
        ]
        is_bound = random.random() < 0.4
        before = [others.pop() for _ in range(random.randint(0, 2))]
        for other in others + [f"x{prime} = $"] * is_bound:
            conjuncts.insert(random.randint(0, len(conjuncts)), other)
        body = r" /\ ".join(conjuncts).replace("$", "f" if is_bound else f"x{prime}")
        choice = self._exists(values, body) if is_bound else rf"x{prime} \in {values} /\ {body}"
        if not is_bound and random.random() < 0.5:
            choice = choice.replace(r"\in SUBSET", r"\subseteq")
        return re.sub(r"\bN\b", lambda _: number, r" /\ ".join([*before, choice]))


def choice_spec(seed: int) -> Spec:
    """Generate a spec that chooses from a large set. Its VIEW makes the counts depend on the order of successors."""
    random = Random(seed)
    values, keys = random.choice(SETS)
    guards = _Guards(random, keys, of_subsets="SUBSET" in values)
    first = "CHOOSE f \\in " + values.replace("N", "0") + " : TRUE"
    part, other = ("Cardinality(x)", r"3 \in x") if guards.of_subsets else (f"x[{keys[1]}]", f"x[{keys[2]}] = 1")
    module = rf"""{HEAD}{DEFINITIONS}Init == (y = 0 /\ z = 0 /\ x = {first}) \/ ({guards.action(values, "", "0")})
One == {guards.action(values, "'", "y")}
Two == {guards.action(values, "'", f"(IF {other} THEN 0 ELSE 2)")}
Next == One \/ Two \/ (~(ENABLED One) /\ y' = 1 /\ UNCHANGED <<x, z>>)
View == <<y, {part} % 3>>
====
"""
    return Spec({"Main.tla": module, "Main.cfg": CONFIG + "VIEW View\n"}, "counts")


FAMILIES = {"canonical_states": symmetric_spec, "choice_pruning": choice_spec}
"""The generator that exercises each optimisation."""
