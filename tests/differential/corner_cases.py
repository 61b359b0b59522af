"""Small models that use unusual features of TLA+, with the results of TLC (April 2026, one worker).

A result is `pass GENERATED DISTINCT DEPTH`, or the kind of violation.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

BIG = " + ".join(["0"] * 40)
"""A long sum of zeros. Adding it to a definition makes the definition too large to be inlined."""
TWENTY = ", ".join(f"k{number} \\in {{x}}" for number in range(20))


class BeyondTlc(str):
    """An expected result that was derived from the semantics of TLA+, because TLC fails to evaluate the model."""


class Corner(NamedTuple):
    """A small test model: a module with the variables x and y, and optionally a module Inner with variables u and v."""

    body: str
    config: str
    result: str
    inner: str = ""

    def write(self, folder: Path) -> Path:
        extends = "EXTENDS Integers, Sequences, FiniteSets, TLC"
        for name, variables, body in (("Inner", "u, v", self.inner), ("Corner", "x, y", self.body)):
            text = f"---- MODULE {name} ----\n{extends}\nVARIABLES {variables}\n{body}\n====\n"
            (folder / f"{name}.tla").write_text(text)
        (folder / "Corner.cfg").write_text(f"{self.config}\nCHECK_DEADLOCK FALSE\n")
        return folder / "Corner.tla"


COUNT = r"""Init == x = 0 /\ y = 0
Next == \/ x < 2 /\ x' = x + 1 /\ y' = y
        \/ y < 2 /\ y' = y + 1 /\ x' = x
Spec == Init /\ [][Next]_<<x, y>> /\ WF_<<x, y>>(Next)
"""
SETS = "Init == x = {1, 2} /\\ y = 0\nNext == UNCHANGED <<x, y>>\n"
START = "Init == x = 0 /\\ y = 0\n"
SUM = COUNT + "I == INSTANCE Inner WITH u <- x + y, v <- x\nInv == I!Can <=> x + y < 3"
SEARCH = "INIT Init NEXT Next"
INVARIANT = "INIT Init NEXT Next INVARIANT Inv"
PROPERTY = "SPECIFICATION Spec PROPERTY P"

BINDERS = {
    "an operator within its own argument, in fairness": Corner(
        r"""Each(P(_)) == \A p \in 0..1 : P(p)
Set(a, b) == x = a /\ x' = b /\ y' = y
Spec == x = 0 /\ y = 0 /\ [][Set(0, 1)]_<<x, y>> /\ Each(LAMBDA a : Each(LAMBDA b : WF_x(Set(a, b))))
P == <>(x = 1)""",
        PROPERTY,
        BeyondTlc("pass 2 2 2"),
    ),
    "an operator within its own argument, in an action property": Corner(
        COUNT + r"Each(Q(_)) == \A p \in 0..2 : Q(p)"
        "\nP == Each(LAMBDA a : Each(LAMBDA b : [][x = a /\\ x' = b => a = b]_<<x, y>>))",
        PROPERTY,
        "action",
    ),
    "an operator with a LET within its own argument": Corner(
        COUNT + r"Some(Q(_)) == \E p \in 0..2 : LET q == p IN Q(q)"
        "\nP == Some(LAMBDA a : Some(LAMBDA b : <>(x = a /\\ y = b /\\ a + b = 1))) ",
        PROPERTY,
        BeyondTlc("pass 13 9 5"),
    ),
    "a subscript that is a LET definition": Corner(
        COUNT + "P == LET s(k) == x + k IN \\A k \\in 0..1 : [][x' < 2]_(s(k))", PROPERTY, "action"
    ),
    "a subscript without a quantifier that is a LET definition": Corner(
        COUNT + "P == LET s == x IN [][x' > x]_s", PROPERTY, "pass 13 9 5"
    ),
    "instances under a quantifier, beyond a constraint": Corner(
        COUNT
        + "I(k) == INSTANCE Inner WITH u <- <<x, y>>[k], v <- 0\nP == \\A k \\in 1..2 : I(k)!Safe\nLow == x + y < 2",
        PROPERTY + " CONSTRAINT Low",
        "action",
        "Safe == u = 0 /\\ [][u' = 1]_u",
    ),
    "an instance in a LET in a substitution": Corner(
        COUNT + "---- MODULE Other ----\nCONSTANT c\nC == c\n====\n"
        "O == INSTANCE Other WITH c <- LET I == INSTANCE Inner WITH u <- 1, v <- 2 IN I!Sum\nInv == O!C = 3",
        INVARIANT,
        "pass 13 9 5",
        "Sum == u + v",
    ),
    "a quantified temporal formula that a LET defines": Corner(
        COUNT + "P == LET k == 0 All == \\A p \\in 1..2 : <>(x = p + k) IN [](y = 0 => All)", PROPERTY, "property"
    ),
    "a LET in the set of a temporal quantifier": Corner(
        COUNT + r"P == \A p \in 0..2 : LET S == p..2 IN \A q \in S : LET far == q > p IN far => (x = p ~> x = q)",
        PROPERTY,
        "pass 13 9 5",
    ),
}

ENABLED = {
    "through an operator argument that primes its parameter, under \\A": Corner(
        COUNT + "Set(w) == w' = 1\nInv == ENABLED (\\A i \\in {0, 1} : LET On(F(_)) == F(x) IN On(Set))",
        INVARIANT,
        "pass 13 9 5",
    ),
    "through a LET outside it": Corner(
        SUM, INVARIANT, BeyondTlc("pass 13 9 5"), "Can == LET Go == u < 3 /\\ u' = u + 1 IN ENABLED Go"
    ),
    "through an action parameter": Corner(
        SUM, INVARIANT, BeyondTlc("pass 13 9 5"), "May(A) == ENABLED A\nCan == May(u < 3 /\\ u' = u + 1)"
    ),
    "through a variable parameter": Corner(
        SUM, INVARIANT, BeyondTlc("pass 13 9 5"), "May(w) == ENABLED (w < 3 /\\ w' = w + 1)\nCan == May(u)"
    ),
    "through a LAMBDA": Corner(
        SUM,
        INVARIANT,
        "pass 13 9 5",
        "Any1(A(_)) == \\E k \\in {1} : A(k)\nCan == ENABLED Any1(LAMBDA k : u < 3 /\\ u' = u + k)",
    ),
    "through a LAMBDA outside it": Corner(
        SUM,
        INVARIANT,
        "pass 13 9 5",
        "May(A(_)) == \\E k \\in {1} : ENABLED A(k)\nCan == May(LAMBDA k : u < 3 /\\ u' = u + k)",
    ),
    "through a recursive LET": Corner(
        SUM,
        INVARIANT,
        "pass 13 9 5",
        "Step(k) == LET RECURSIVE R(_) R(n) == IF n = 0 THEN u' = u + k ELSE u < 3 /\\ R(n - 1) IN R(2)\n"
        "Can == ENABLED Step(1)",
    ),
    "with UNCHANGED of a LET": Corner(
        SUM, INVARIANT, "pass 13 9 5", "Can == LET rest == <<v>> IN ENABLED (u < 3 /\\ u' = 7 /\\ UNCHANGED rest)"
    ),
    "with a recursive argument": Corner(
        COUNT + "I == INSTANCE Inner WITH u <- x + y, v <- x\n"
        "RECURSIVE R(_) R(n) == IF n = 0 THEN TRUE ELSE I!Can(R(n - 1))\nInv == R(2) <=> x + y < 3",
        INVARIANT,
        "pass 13 9 5",
        "Can(p) == ENABLED (p /\\ u < 3 /\\ u' = 0)",
    ),
    "of a recursive call in a LET": Corner(
        COUNT
        + "Inv == LET RECURSIVE R(_) R(n) == n = 0 \\/ ENABLED <<x < 2 /\\ R(n - 1) /\\ y' = 7>>_y IN R(2) <=> x < 2",
        INVARIANT,
        "pass 13 9 5",
    ),
    "of a recursive call": Corner(
        COUNT + "RECURSIVE R(_)\nR(n) == n = 0 \\/ ENABLED (x < 2 /\\ R(n - 1) /\\ y' = 0)\nInv == R(2) <=> x < 2",
        INVARIANT,
        "pass 13 9 5",
    ),
    "of an argument of a large definition": Corner(
        COUNT + f"May(A) == {BIG} = 0 /\\ ENABLED A\nInv == May(x < 2 /\\ x' = 5) <=> x < 2", INVARIANT, "pass 13 9 5"
    ),
    "of an argument of a large definition, in a step": Corner(
        START + f"May(A) == {BIG} = 0 /\\ ENABLED A\nNext == x < 2 /\\ x' = x + 1 /\\ y' = y /\\ May(x' = 7)",
        SEARCH,
        "pass 3 3 3",
    ),
    "of an argument, under a prime": Corner(
        COUNT + "May(A) == ENABLED A\nP == [][(May(x < 2 /\\ x' = x + 1))' <=> x' < 2]_<<x, y>>",
        PROPERTY,
        "pass 13 9 5",
    ),
    "of a LET, under a prime": Corner(
        COUNT + "Can == LET n == x IN ENABLED (n < 2 /\\ x' = 9)\nP == [][Can' <=> x' < 2]_<<x, y>>",
        PROPERTY,
        "pass 13 9 5",
    ),
}

ASSIGNMENTS = {
    "a variable behind a LET": Corner(
        START + "Next == (LET a == x IN a)' = 1 /\\ (LET b == y' IN b) \\in 1..2", SEARCH, "pass 7 3 2"
    ),
    "UNCHANGED of a parameter": Corner(START + "Keep(v) == UNCHANGED v\nNext == Keep(<<x, y>>)", SEARCH, "pass 2 1 1"),
    "UNCHANGED of a LET definition": Corner(START + "Next == LET v == <<x, y>> IN UNCHANGED v", SEARCH, "pass 2 1 1"),
    "a function of a LET": Corner(
        START + "Next == LET f[n \\in 0..1] == x' = n /\\ (y' = 0 \\/ y' = n) IN f[1 - x]", SEARCH, "pass 7 3 2"
    ),
    "a function of several arguments": Corner(
        START + "f[a \\in 0..1, <<b, c>> \\in {<<1, 2>>}] == x' = a /\\ y' \\in b..c\nNext == f[1 - x, <<1, 2>>]",
        SEARCH,
        "pass 11 5 3",
    ),
    "a recursive function of two arguments": Corner(
        START + "f[a, b \\in 0..2] == IF a = 0 THEN x' = b ELSE f[a - 1, b] \\/ x' = a\nNext == f[2, x] /\\ y' = x",
        SEARCH,
        "pass 22 7 3",
    ),
    "a function that an operator returns": Corner(
        START + "F(k) == [n \\in 0..1 |-> x' = n /\\ y' = k]\nNext == F(x)[1]", SEARCH, "pass 4 3 3"
    ),
    "a constant function with a disjunction": Corner(
        START + "f == [n \\in 0..1 |-> n >= 0 \\/ TRUE]\nNext == f[x] /\\ x' = 1 /\\ y' = 0", SEARCH, "pass 3 2 2"
    ),
    "a recursive constant function with a disjunction": Corner(
        START + "f[n \\in 0..1] == IF n = 0 THEN TRUE \\/ TRUE ELSE f[0]\nNext == f[x] /\\ x' = 1 /\\ y' = 0",
        SEARCH,
        "pass 3 2 2",
    ),
    "a constant disjunction": Corner(
        START + "C == 1 < 2 \\/ TRUE\nNext == C /\\ x' = 1 /\\ y' = 0", SEARCH, "pass 3 2 2"
    ),
    "a constant disjunction of an instance": Corner(
        START + "INSTANCE Inner WITH u <- x, v <- y\nNext == C /\\ x' = 1 /\\ y' = 0",
        SEARCH,
        "pass 3 2 2",
        "C == 1 < 2 \\/ TRUE",
    ),
    "a recursive LET within itself": Corner(
        START + "Do(A(_)) == LET RECURSIVE R(_) R(n) == IF n = 0 THEN A(2) ELSE R(n - 1) IN R(1)\n"
        "Next == Do(LAMBDA a : Do(LAMBDA b : x' = a /\\ y' \\in 1..b))",
        SEARCH,
        "pass 7 3 2",
    ),
    "a recursive function of a LET within itself": Corner(
        START + "Do(A(_)) == LET f[n \\in 0..1] == IF n = 0 THEN A(2) ELSE f[n - 1] IN f[1]\n"
        "Next == Do(LAMBDA a : Do(LAMBDA b : x' = a /\\ y' \\in 1..b))",
        SEARCH,
        "pass 7 3 2",
    ),
    "a choice of twenty variables": Corner(START + f"Next == \\E {TWENTY} : x' = 1 /\\ y' = k19", SEARCH, "pass 4 3 3"),
    "for all of two variables": Corner(
        START + r"Next == \A a \in 1..2, b \in 0..x : x' \in 0..2 /\ (y' = 0 \/ y' = x')", SEARCH, "pass 31 5 2"
    ),
    "for all tuples": Corner(
        START + r"Next == \A <<a, b>> \in {<<1, 2>>, <<2, 1>>} : x' \in a..3 /\ y' \in 0..b", SEARCH, "pass 21 5 2"
    ),
    "for all, each another variable": Corner(
        START + r"Next == \A a \in {x, x + 1} : IF a = x THEN x' = (x + 1) % 3 ELSE y' \in {a, 0}",
        SEARCH,
        "pass 13 6 4",
    ),
    "for all of a set that may be empty": Corner(
        START + r"Next == (\A a \in 1..x : y' = 1 \/ y' = a) /\ x' = (x + 1) % 4 /\ y' \in 0..2", SEARCH, "pass 17 7 5"
    ),
    "for all, in the initial predicate": Corner(
        r"Init == x \in 1..3 /\ \A a \in 1..x, b \in {0, 1} : y \in a..3" "\nNext == UNCHANGED <<x, y>>",
        SEARCH,
        "pass 12 6 1",
    ),
    "for all, under ENABLED": Corner(
        COUNT + r"Inv == (ENABLED \A a \in 0..x : y' = a) <=> x = 0", INVARIANT, "pass 13 9 5"
    ),
}

REPLACEMENTS = {
    "a guard by a constant that holds in two ways": Corner(
        START + "Two == \\E i \\in {0, 1} : TRUE\nGuard == TRUE\nNext == Guard /\\ UNCHANGED <<x, y>>",
        SEARCH + " CONSTANT Guard <- Two",
        "pass 3 1 1",
    ),
    "an operator by a state function, in a constraint": Corner(
        COUNT + "Size(S) == x\nLow == Cardinality({}) < 2",
        SEARCH + " CONSTRAINT Low CONSTANT Cardinality <- Size",
        "pass 11 6 4",
    ),
    "an operator by a state function, as an argument": Corner(
        COUNT + "Size(S) == y\nOf(F(_)) == F({})\nInv == Of(Cardinality) < 2",
        INVARIANT + " CONSTANT Cardinality <- Size",
        "invariant",
    ),
    "an operator by an action": Corner(
        START + "Step(S) == x' \\in S\nNext == IsFiniteSet(0..2) /\\ y' = x",
        SEARCH + " CONSTANT IsFiniteSet <- Step",
        "pass 28 9 3",
    ),
    "a set by a state function, in a property": Corner(
        COUNT + "Upto == 0..x\nP == <>(2 \\in Nat) /\\ ~[](2 \\in Nat)",
        PROPERTY + " CONSTANT Nat <- Upto",
        "pass 13 9 5",
    ),
    "a definition by a state function, in the set of a quantifier": Corner(
        COUNT + "S == {0}\nUpto == 0..x\nInv == \\A k \\in S : k < 2", INVARIANT + " CONSTANT S <- Upto", "invariant"
    ),
    "a predicate by a temporal formula, in a property": Corner(
        COUNT + "Extra == TRUE\nNever == <>(x = 3)\nP == x = 0 /\\ Extra",
        PROPERTY + " CONSTANT Extra <- Never",
        "property",
    ),
    "a LOCAL definition of an instance": Corner(
        COUNT + "I == INSTANCE Inner WITH u <- x, v <- y\nTwo == 2\nInv == I!Low",
        INVARIANT + " CONSTANT Most <- [Inner]Two",
        "pass 13 9 5",
        "LOCAL Most == 1\nLow == u <= Most",
    ),
    "a definition of an instance in a LET": Corner(
        COUNT + "One == 1\nJ == INSTANCE Inner WITH u <- 0, v <- 0\n"
        "Inv == LET I == INSTANCE Inner WITH u <- x, v <- y IN I!Low",
        INVARIANT + " CONSTANT Most <- [Inner]One",
        "invariant",
        "Most == 2\nLow == u <= Most",
    ),
    "an unused definition of an instance in a LET": Corner(
        COUNT + "One == 1\nInv == LET I == INSTANCE Inner WITH u <- x, v <- y IN I!Low",
        INVARIANT + " CONSTANT Most <- [Inner]One Least = [Inner]1",
        "pass 13 9 5",
        "Most == 2\nLeast == 0\nLow == u <= 2",
    ),
    "a definition that an instance in a LET brings": Corner(
        COUNT + "One == 1\nInv == LET I == INSTANCE Inner WITH u <- x, v <- y IN x <= I!Most",
        INVARIANT + " CONSTANT Most <- [Inner]One",
        BeyondTlc("invariant"),
        "Most == 2",
    ),
    "a temporal formula by a value": Corner(
        COUNT + "Extra == <>(x = 3)\nP == <>(x = 2) /\\ Extra", PROPERTY + " CONSTANT Extra = TRUE", "pass 13 9 5"
    ),
    "a cycle through a definition that is not RECURSIVE": Corner(
        COUNT
        + "RECURSIVE R(_)\nM(n) == x + R(n)\nR(n) == IF n = 0 THEN 0 ELSE M(n - 1)\nInv == M(0) >= 0 /\\ R(1) < 2",
        INVARIANT,
        "invariant",
    ),
    "mutual recursion in a temporal formula": Corner(
        COUNT
        + "RECURSIVE A(_), B(_)\nA(n) == IF n = 0 THEN x ELSE B(n - 1)\nB(n) == A(n)\n"
        + "P == <>(A(1) = 2) /\\ <>(B(1) = 2)",
        PROPERTY,
        "pass 13 9 5",
    ),
}

CLOSURES = {
    "a filter of a packed set that passes its variable to an operator": Corner(
        r"""Init == x = {} /\ y = 0
Same(m) == m
Next == \E m \in [tag : {"a", "b"}] : x' = x \cup {m} /\ y' = y
Inv == {m \in x : ToString(y) \o m.tag = Same(m).tag} = {}""",
        INVARIANT,
        "pass 9 4 3",
    ),
    "a filter that uses a LET definition": Corner(
        SETS + r"Inv == Cardinality({LET j == i + y IN {s \in SUBSET x : j \in s} : i \in x}) = 2",
        INVARIANT,
        "pass 2 1 1",
    ),
    "a filter that uses a recursive LET": Corner(
        SETS + "Inv == 2 = Cardinality({LET RECURSIVE R(_) R(n) == IF n = 0 THEN i ELSE R(n - 1)\n"
        "                        IN IF R(0) > 0 THEN {s \\in SUBSET x : R(1) \\in s} ELSE {} : i \\in x})",
        INVARIANT,
        "pass 2 1 1",
    ),
    "a filter that uses a lazy argument": Corner(
        SETS + f"With(e) == {{s \\in SUBSET x : {BIG} + e \\in s}}\nInv == Cardinality({{With(i + y) : i \\in x}}) = 2",
        INVARIANT,
        "pass 2 1 1",
    ),
    "a function on all numbers": Corner(
        SETS + r"Inv == LET fs == [i \in x |-> LET j == i + y IN [n \in Nat |-> n + j]] IN fs[1][0] = 1",
        INVARIANT,
        "pass 2 1 1",
    ),
}

INNER = "INSTANCE Inner WITH u <- x, v <- y\n"
NAMES = {
    "a function whose string keys are no field names, as text": Corner(
        COUNT
        + r'''Inv == \A key \in {"1", "_", "WF_a"} :
    ToString(key :> x) = "(\"" \o key \o "\" :> " \o ToString(x) \o ")"''',
        INVARIANT,
        "pass 13 9 5",
    ),
    "a definition that is RECURSIVE and LOCAL": Corner(
        COUNT + INNER + "Inv == Down(x) = 0",
        INVARIANT,
        "pass 13 9 5",
        "RECURSIVE Down(_) LOCAL Down(n) == IF n = 0 THEN 0 ELSE Down(n - 1)",
    ),
    "two theorems of one name": Corner(
        COUNT + INNER + "THEOREM T == FALSE\nInv == x < 0 \\/ T", INVARIANT, "pass 13 9 5", "THEOREM T == TRUE"
    ),
    "a definition after an imported instance of that name": Corner(
        COUNT + INNER + "I == 2\nInv == x <= I", INVARIANT, "pass 13 9 5", "I == INSTANCE Naturals"
    ),
    "a variable after an imported instance of that name": Corner(
        INNER + "VARIABLE I\nInit == x = 0 /\\ y = 0 /\\ I = 0\nNext == I' = 1 /\\ UNCHANGED <<x, y>>",
        SEARCH,
        "pass 3 2 2",
        "I == INSTANCE Naturals",
    ),
    "an imported instance with the name of a variable": Corner(
        COUNT + INNER, SEARCH, "pass 13 9 5", "x == INSTANCE Naturals"
    ),
    "an instance after an imported instance of that name": Corner(
        COUNT + "---- MODULE Other ----\nOp == 2\n====\n" + INNER + "I == INSTANCE Other\nInv == x < 0 \\/ I!Op = 1",
        INVARIANT,
        "pass 13 9 5",
        "---- MODULE First ----\nOp == 1\n====\nI == INSTANCE First",
    ),
}

FAIRNESS = {
    "a record field compared with a bit of a packed set": Corner(
        r"""Init == x = {} /\ y = 0
Next == x' \in SUBSET (0..2) /\ y' = y
Spec == Init /\ [][Next]_<<x, y>> /\ LET r == [f |-> FALSE] IN SF_x(r.f # (1 \in x) /\ x' = {} /\ y' = y)
P == []<>(1 \notin x)""",
        PROPERTY,
        "pass 65 8 2",
    ),
    "a subscript that the action of an instance assigns in part": Corner(
        COUNT + "I == INSTANCE Inner WITH u <- x, v <- x\nP == I!Fair",
        PROPERTY,
        BeyondTlc("pass 13 9 5"),
        "Fair == WF_<<u, v>>(u < 2 /\\ u' = u + 1)",
    ),
}

PARTIAL = r"[i \in 0..2 |-> 6 \div (i - x)]"
"""A function that has no value for the argument x."""

APPLICATIONS = {
    "a function that is applied only where it has a value": Corner(
        COUNT
        + rf"""F[i \in 0..2] == 6 \div (i - x)
Large[i \in 0..2] == {BIG} + (6 \div (i - x))
Op(k) == IF k = 0 THEN F ELSE CASE k = 1 -> {PARTIAL} [] OTHER -> LET g == F IN g
Get(f, k) == {BIG} + f[k]
Pair[i \in 0..2, <<j, k>> \in {{<<1, 2>>}}] == (6 * (k - j)) \div (i - x)
Curried == [j \in 0..1 |-> {PARTIAL}]
Constant[i \in 0..2] == 6 \div i
Huge == [i \in 0..1000000000 |-> i + x]
RECURSIVE Again(_)
Again(n) == IF n = 0 THEN F ELSE [i \in 0..2 |-> Again(n - 1)[i]]
Inv == \A a \in (x + 1)..2 : LET v == 6 \div (a - x) f == {PARTIAL} row == Curried[1] IN
    /\ F[a] = v /\ Large[a] = v /\ f[a] = v /\ Op(y)[a] = v /\ Get(F, a) = v /\ Get(f, a) = v
    /\ Pair[a, <<1, 2>>] = v /\ Curried[0][a] = v /\ row[a] = v /\ Again(y)[a] = v
    /\ Constant[a] = 6 \div a /\ Huge[a] = a + x""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a function that a recursive operator or another function passes on": Corner(
        COUNT
        + r"""Same(f) == f
RECURSIVE Down(_, _)
Down(n, f) == IF n = 0 THEN Same(f) ELSE Down(n - 1, f)
Rows == [r \in {<<x>>} |-> Same(r)]
Inv == Down(y, <<x>>)[1] = x /\ LET row == Rows[<<x>>] IN row[1] = x""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "the argument of a primed function is not primed": Corner(
        COUNT + f"F == {PARTIAL}\nP == [][x' < x + 1 \\/ x' = 2 \\/ F'[x + 2] = 6]_<<x, y>>", PROPERTY, "pass 13 9 5"
    ),
    "a fold that reads its previous function several times": Corner(
        COUNT
        + r"""RECURSIVE Fold(_)
Fold(S) == IF S = {} THEN [i \in 0..2 |-> [j \in 0..1 |-> (x + 2) \div (i * j)]]
           ELSE LET last == Fold(S \ {CHOOSE s \in S : TRUE}) row == last[2]
                IN IF y = 1 \/ last[1][1] > row[1] THEN last ELSE [i \in 0..2 |-> last[i]]
Inv == Fold(1..40)[1][1] = x + 2""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a fold that first reads its previous number in a branch": Corner(
        COUNT
        + r"""RECURSIVE Fold(_)
Fold(S) == IF S = {} THEN x
           ELSE LET last == Fold(S \ {CHOOSE s \in S : TRUE}) IN IF y = 1 \/ last >= 0 THEN last ELSE 0
Inv == Fold(1..40) = x""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a chain of operators that read a function several times": Corner(
        COUNT
        + rf"""Step(f) == IF f[3] >= f[4] THEN f ELSE [i \in 0..4 |-> f[i]]
Inv == {"Step(" * 14}[i \in 0..4 |-> 12 \div (i - x)]{")" * 14}[3] = 12 \div (3 - x)""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a name for a partial function with a costly condition": Corner(
        COUNT
        + r"""Large(n) == IF \E k \in 0..2 : k = n THEN [i \in 0..1000000000 |-> 6 \div i] ELSE <<>>
Small == IF \E k \in 0..2 : k = x THEN [i \in 0..2 |-> 6 \div i > 3] ELSE [i \in 0..2 |-> TRUE]
Inv == LET f == Large(x) g == Large(1) h == Small IN \A i \in 1..2 : f[i] = g[i] /\ h[i] = (i = 1)""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "all uses of a name share its draw": Corner(
        COUNT
        + r"""Only(k) == [i \in 1..20 |-> i = k]
Drawn(S) == LET k == RandomElement(S) IN [i \in S |-> i = k]
Fixed == Drawn(1..20)
One(f) == Cardinality({i \in 1..20 : f[i]}) = 1
Inv == /\ One(Drawn(1..20)) /\ One(Only(RandomElement(1..20))) /\ One(Fixed)
       /\ LET f == Drawn(1..20) IN [i \in 1..20 |-> f[i]] = f
       /\ LET k == RandomElement(1..20) IN (IF x >= 0 THEN k ELSE 0) = k
       /\ LET k == RandomElement(1..20) IN [<<x>> EXCEPT ![1] = k] = <<k>>""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a function that has been built keeps its random entries": Corner(
        START
        + r"""Next == y = 0 /\ x' = (LET f == [i \in 1..2 |-> RandomElement(1..1000)] IN <<f, f[1]>>) /\ y' = 1
Inv == y = 1 => x[2] = x[1][1]""",
        INVARIANT,
        "pass 2 2 2",
    ),
}

VISITS = COUNT + "RECURSIVE Visits(_)\nVisits(k) == IF k = 0 THEN <>(x = 0) ELSE <>(x = k) /\\ Visits(k - 1)\n"
CURRENT_TLC = {
    "a theorem as a property": Corner(COUNT + "THEOREM P == Spec => <>(x = 2)", PROPERTY, "pass 13 9 5"),
    "a false theorem as a property": Corner(COUNT + "THEOREM P == Spec => [](x < 2)", PROPERTY, "invariant"),
    "a theorem of an instance": Corner(
        "INSTANCE Inner WITH u <- x, v <- y",
        PROPERTY,
        "property",
        "Spec == u = 0 /\\ v = 0 /\\ [][u' = 1 /\\ v' = v]_<<u, v>>\nTHEOREM P == Spec => <>(u = 1)",
    ),
    "a recursive property": Corner(VISITS + "P == Visits(2)", PROPERTY, "pass 13 9 5"),
    "a false recursive property": Corner(VISITS + r"P == \A n \in 2..3 : Visits(n)", PROPERTY, "property"),
    "a recursion over a set, in fairness": Corner(
        START
        + r"""Step(n) == x = n /\ x' = n + 1 /\ y' = y
RECURSIVE Fair(_)
Fair(S) == IF S = {} THEN TRUE ELSE LET n == CHOOSE n \in S : TRUE IN WF_x(Step(n)) /\ Fair(S \ {n})
Spec == Init /\ [][\E n \in 0..2 : Step(n)]_<<x, y>> /\ Fair(0..2)
P == <>(x = 3)""",
        PROPERTY,
        BeyondTlc("pass 4 4 4"),
    ),
    "a recursion with a temporal argument": Corner(
        COUNT + "RECURSIVE Nest(_, _)\nNest(k, F) == IF k = 0 THEN F ELSE Nest(k - 1, <>F)\nP == Nest(2, [](x = 1))",
        PROPERTY,
        BeyondTlc("property"),
    ),
    "a function of the state is a guard": Corner(
        START
        + r"""Twice[i \in 0..2] == i = 0 \/ i >= x \/ Twice[i - 1]
Next == Twice[x] /\ [i \in 0..2 |-> i = x \/ y = 0][x] /\ x < 2 /\ x' = x + 1 /\ y' = y""",
        SEARCH,
        "pass 3 3 3",
    ),
    "a function whose argument makes it an action": Corner(
        START
        + r"""Either(A) == [i \in 0..2 |-> A \/ x' = i]
Next == x = 0 /\ Either(x' = 1)[2] /\ y' = y""",
        SEARCH,
        "pass 3 3 2",
    ),
    "small sets with infinite operands": Corner(
        COUNT
        + r"""None == {n \in {x} : n # x}
Inv == /\ IsFiniteSet(Seq(None)) /\ IsFiniteSet(SUBSET Seq(None)) /\ IsFiniteSet([None -> Nat])
       /\ IsFiniteSet([Nat -> None]) /\ IsFiniteSet([Nat -> {x}]) /\ IsFiniteSet(Nat \X None)
       /\ IsFiniteSet([a : Nat, b : None]) /\ IsFiniteSet(Seq([Nat -> None]))
       /\ ~IsFiniteSet(Seq({x})) /\ ~IsFiniteSet([Nat -> {x, x + 1}]) /\ ~IsFiniteSet([{x} -> Nat])
       /\ ~IsFiniteSet(Nat \X {x}) /\ ~IsFiniteSet(Seq(Seq(None)))""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "a bag with no copy, and an empty interleaving": Corner(
        COUNT
        + r"""B == INSTANCE Bags
S == INSTANCE SequencesExt
Inv == B!BagIn(x, x :> 0) /\ ~B!BagIn(x + 1, x :> 1) /\ S!Interleave(SubSeq(<<x>>, 1, 0), <<>>) = <<>>""",
        INVARIANT,
        "pass 13 9 5",
    ),
    "SUBSET of an interval": Corner(COUNT + r"Inv == {x, y} \in SUBSET 0..2", INVARIANT, "pass 13 9 5"),
}
"""The results of TLC (December 2026)."""

CORNERS = (
    BINDERS
    | CURRENT_TLC
    | APPLICATIONS
    | {f"ENABLED {name}": one for name, one in ENABLED.items()}
    | ASSIGNMENTS
    | REPLACEMENTS
    | CLOSURES
    | NAMES
    | FAIRNESS
)
