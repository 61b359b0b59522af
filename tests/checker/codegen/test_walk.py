"""An action has TLC's successors, in TLC's order and as often as TLC generates them, in both engines."""

import re
from itertools import product

import pytest
from comitia.checker.interpreted.open_model import OpenModel

from ..interpreted.support import problem_of
from .support import (
    CONFIG,
    HEAD,
    action_cases,
    assert_same,
    compiled,
    expectations,
    interpreted,
    lower_thresholds,
    plain,
)

DEFINITIONS = r"""VARIABLES x, y
Init == x \in {k \in 0..3 : k > 0} /\ y \in 1..3
Number == 10 * x + y
Shown == Number
vars == <<x, y>>
X == x
NextX == x'
Keep == UNCHANGED y
Pair(u, v) == <<u, v>>
Inc(v) == v' = (v % 3) + 1
Set(v, e) == v = e
Both(A, B) == A /\ B
Either(A, B) == A \/ B
Apply(Op(_), v) == Op(v)
Can(A) == ENABLED A
Twice == 1 > 0 \/ 2 > 0
Ways(v) == v > 0 \/ v > 0
Table[k \in 1..3] == k > 0 \/ k > 0
Steps[k \in 1..3] == x' = k \/ x' = 1
Chain[k \in 0..2] == IF k = 0 THEN x' = 3 ELSE x' = k \/ Chain[k - 1]
At(f, k) == f[k]
RECURSIVE Down(_), Again(_, _), Each(_, _), Count(_), Copy(_), Shift(_, _)
Down(k) == IF k = 0 THEN x' = 3 \/ y' = 3 \/ (x' = 2 /\ y' = 1) ELSE Down(k - 1)
Again(k, A) == IF k = 0 THEN A ELSE Again(k - 1, A)
Each(k, Op(_)) == k > 0 /\ (Op(k) \/ Each(k - 1, Op))
Count(k) == k > 0 /\ (TRUE \/ Count(k - 1))
Copy(k) == IF k = 0 THEN y' = x' ELSE x' \in {k, 3} /\ Copy(k - 1)
Shift(k, Op(_)) == IF k = 0 THEN x' = Op(1) ELSE Shift(k - 1, LAMBDA j : Op(j) + 1)
"""
# Each action has the successors of x = 1 /\ y = 2, as the digits of x' and y'.
ACTIONS = expectations(r"""
\* Only the first formula for a variable assigns it.
x' \in {3, 1} /\ y' \in 1..2 ==> 11 12 31 32
x' \in 1..3 /\ x' \in 2..5 /\ y' = x' /\ y' = 3 ==> 33
x' = y /\ y' = x ==> 21
x' = x /\ y' \in {k \in 1..3 : k # x'} ==> 12 13
x' \in 1..3 /\ UNCHANGED <<x, y>> ==> 12
x' \in 1..3 /\ y' \in 1..3 /\ UNCHANGED (x + y) ==> 12 21
x' \in 1..3 /\ UNCHANGED <<x % 2, <<>>, <<y>>>> ==> 12 32
UNCHANGED vars \/ UNCHANGED Pair(y, X) \/ UNCHANGED (LET v == vars IN v) ==> 12 12 12
X' = 2 /\ Keep ==> 22
NextX = 3 /\ (LET v == y IN v)' = 1 ==> 31
Inc(x) /\ Set(y', x') ==> 22
x' \in 1..3 /\ Inc(x) /\ Apply(Inc, y) ==> 23
Apply(LAMBDA v : v' = 3 \/ v' = 1, x) /\ Keep ==> 32 12
\* A disjunction branches only while a variable lacks a value.
(x' = 3 \/ x' = 1 \/ x' = 3) /\ Keep ==> 32 12 32
x' = 3 /\ Keep /\ (x > 0 \/ y > 0) ==> 32
(x > 0 \/ y > 0 \/ x > y) /\ x' = 3 /\ Keep ==> 32 32
Ways(x) /\ UNCHANGED vars ==> 12 12
Twice /\ Table[x] /\ UNCHANGED vars ==> 12
~~Ways(x) /\ (Ways(x) = TRUE) /\ UNCHANGED vars ==> 12
(x' = 2 \/ y' = 3 \/ UNCHANGED x \/ UNCHANGED vars) /\ x' \in 1..2 /\ y' \in 2..3 ==> 22 23 13 23 12 13 12
(x' = 2 \/ UNCHANGED x \/ x' = y) /\ (y' = x' \/ Keep) /\ x' + y' > 2 ==> 22 22 12 22 22
Both(Either(x' = 1, x' = 2), Either(Keep, y' = x')) ==> 12 11 22 22
LET A == x' = 2 \/ x' = 3 IN A /\ A /\ Keep ==> 22 32
LET W == Ways(x) IN (\A k \in 1..2 : W) /\ UNCHANGED vars ==> 12 12 12 12
LET v == x' + 1 IN \E k \in 1..2 : x' = k /\ y' = v ==> 12 23
LET v == x' IN (x' = 1 /\ y' = v) \/ (x' = 3 /\ y' = v) ==> 11 33
LET v == x + 0 IN x' = 3 /\ v < 3 /\ y' = v' ==> 33
\* Conditions
(IF x < y THEN x' = 2 \/ x' = 3 ELSE x' = 1) /\ Keep ==> 22 32
(IF Ways(x) THEN x' = 2 ELSE y' = 1) /\ x' \in 1..2 /\ y' \in 1..2 ==> 21 22
(CASE x > 1 -> x' = 1 [] y > 1 -> x' = 2 [] x = 1 -> x' = 3 [] OTHER -> FALSE) /\ Keep ==> 22
(CASE x > 1 -> x' = 1 [] OTHER -> x' = 3) /\ Keep ==> 32
(x < y => x' = 3) /\ (x > y => y' = 3) /\ x' \in 2..3 /\ y' \in 1..2 ==> 31 32
(x < y => Ways(x)) /\ (x < y => y > 1) /\ UNCHANGED vars ==> 12 12
[x' = 3 /\ Keep]_vars ==> 32 12
<<x' \in 1..3 /\ Keep>>_x ==> 22 32
\* Quantifiers: the first variable varies fastest, and an \A takes its instances in the order 1, n, ..., 2.
\E j \in 1..2, k \in 2..3 : x' = j /\ y' = k ==> 12 22 13 23
\E <<j, k>> \in (1..2) \X (2..3) : x' = j /\ y' = k ==> 12 13 22 23
\E j, k \in 1..2 : \E l \in j..k : x' = l /\ y' = k ==> 11 12 22 22
(\E k \in 1..3 : k > x) /\ UNCHANGED vars ==> 12 12
(\A k \in 1..3 : k > x \/ k > 0) /\ UNCHANGED vars ==> 12 12 12 12
(\A k \in 1..3 : k >= x) /\ (\A k \in 2..x : x' = 3) /\ x' \in 2..3 /\ Keep ==> 22 32
\A k \in 1..3 : IF k = 1 THEN TRUE ELSE IF k = 2 THEN x' \in 1..2 ELSE y' \in 1..2 ==> 11 21 12 22
(\A j \in 1..2, k \in {x, 3} : x' \in j..3 /\ x' # k - 1 + x - j) /\ Keep ==> 32
(\A p \in {a, b} : x' = 1 \/ (p = a /\ x' = 2) \/ x' = 3) /\ Keep ==> 12 32
\* Functions and recursive operators
Steps[y] /\ Keep ==> 22 12
Pair(x > 0, y > 2)[1] /\ UNCHANGED vars ==> 12
At(Steps, 3) /\ At([k \in 1..3 |-> y' = k], x) ==> 31 11
(LET f == [j, k \in 1..3 |-> x' = j /\ y' = k] IN f[y, x]) \/ [k \in {x} |-> UNCHANGED vars][x] ==> 21 12
(LET f == [k \in 1..3 |-> k > 0 \/ x > 0] IN f[y]) /\ UNCHANGED vars ==> 12 12
Chain[2] /\ Keep ==> 22 12 32
y' \in 1..2 /\ LET f[k \in 0..1] == IF k = 0 THEN x' = y' ELSE f[0] \/ x' = 3 IN f[1] ==> 11 31 22 32
Down(x) /\ x' \in 2..3 /\ y' \in {1, 3} ==> 31 33 23 33 21
Again(y, x' = 1 \/ x' = 3) /\ Again(1, Keep) ==> 12 32
Again(x, Ways(x)) /\ Again(x, x < 3) /\ Count(x) /\ UNCHANGED vars ==> 12 12
Each(y, LAMBDA k : x' = k) /\ Each(x, LAMBDA k : y' = k) ==> 21 11
Copy(x) ==> 11 33
Shift(2, LAMBDA k : k) /\ Keep ==> 32
(LET k == y IN [j \in 1..3 |-> x' = j \/ x' = k])[x] /\ Keep ==> 12 22
(LET f == IF \E k \in 1..x : k = 1 THEN [k \in 1..3 |-> k > y] ELSE <<>> IN f[3] /\ ~f[1]) /\ UNCHANGED vars ==> 12
(LET W(k) == Ways(k) IN \A k \in {x} : W(k)) /\ UNCHANGED vars ==> 12 12
LET Is(v, k) == v' = k IN (\A k \in {3} : Is(x, k)) /\ (\A k \in {1} : LET Be(v) == v' = k IN Be(y)) ==> 31
LET RECURSIVE R(_) R(k) == IF k = 0 THEN 1 ELSE IF k = 1 THEN x' ELSE R(k - 1)
  IN R(0) = 1 /\ x' = 3 /\ y' = R(2) ==> 33
LET v == (y % 3) + 1 IN \E k \in 1..2 : (v = 3 /\ x' = k /\ Keep) \/ (x' = v /\ y' = k) ==> 12 31 22 32
Keep /\ LET RECURSIVE Up(_) Up(k) == k <= 3 /\ (x' = k \/ Up(k + 1)) IN Up(y) ==> 22 32
\* ENABLED takes a step of its own.
LET RECURSIVE R(_) R(k) == IF k = 0 THEN x ELSE R(k - 1)
  IN x' \in 1..3 /\ Keep /\ (ENABLED (x' = R(1) /\ x' > 1))' ==> 22 32
LET Do(Op(_)) == (ENABLED (x < 3 /\ Op(x)))' IN x' \in 1..3 /\ Keep /\ Do(Inc) ==> 12 22
x' = 3 /\ ENABLED (x' = 1 /\ x' = x) /\ ~ENABLED (y' = 1 /\ y' = y) /\ Keep ==> 32
x' \in 1..3 /\ Keep /\ (ENABLED (x > 1 /\ x' = x - 1))' ==> 22 32
x' \in 1..3 /\ Keep /\ Can(x < 3 /\ Inc(x))' ==> 12 22
LET v == x' IN x' = 3 /\ v = 3 /\ ENABLED (x' = 1 /\ v = 1) /\ y' = v ==> 33
\E k \in 1..3 : LET v == x + k Is(w) == w = v IN x' = 1 /\ y' = k /\ (ENABLED (x' = 3 /\ Is(x')))' ==> 12
x' = 3 /\ Keep /\ [k \in 1..3 |-> ENABLED (x' = 1 /\ k = 3)][x'] ==> 32
x' = 3 /\ Keep /\ x' \in {k \in Nat : ENABLED (x' = 1 /\ k = 3)} ==> 32
\* Composition
(x' = 2 /\ y' = x) \cdot (Copy(y) /\ LET v == x + 0 IN \A k \in 1..2 : x' < v + k) ==> 11
x' = 3 /\ Keep /\ ((Inc(x) /\ Keep) \cdot (Inc(x) /\ Keep /\ ENABLED (x' = 1 /\ x = 2))) ==> 32
(Inc(x) /\ Keep) \cdot (x' = y /\ y' = (x % 3) + 1) ==> 23
((x' \in 2..3 /\ y' = x) \cdot (x' = y /\ (y' = x \/ Keep))) /\ x' = x ==> 12 11 13 11
((Inc(x) /\ Keep) \cdot (Inc(x) /\ Inc(y))) \cdot (x' = x /\ Inc(y)) ==> 31
LET v == x + 0 IN v > 0 /\ ((x' = 3 /\ y' = v) \cdot (x' = y /\ y' = v)) /\ x' = v ==> 13
x' \in 1..3 /\ y' \in 1..3 /\ ((Inc(x) /\ y' \in 1..2) \cdot (Inc(x) /\ Keep)) ==> 31 32
""")
FAILING = expectations(r"""
y' = x' /\ x' = 1 ==> error
(x' = 2 \/ y' = 2) /\ y' = x' ==> 22 error
(CASE x > 1 -> x' = 1) /\ Keep ==> error
(x' = 1 \/ x) /\ Keep ==> 12 error
Steps[x + 3] /\ Keep ==> error
Chain[x + 2] /\ Keep ==> error
x' \in x /\ Keep ==> error
\E j \in {}, k \in 1..(1 \div (x - 1)) : UNCHANGED vars ==> error
\E <<j, k>> \in {<<1, 2>>, <<x, 2, 3>>} : x' = j /\ y' = k ==> 12 error
(x' = 2) \cdot (x' = y /\ y' = x) ==> error
x' = "a" /\ UNCHANGED vars /\ FALSE ==> error
""")
# A test for a step returns from its helper functions at the first one, so these forms are tried under ENABLED too.
TESTED = FAILING | {
    action: text for action, text in ACTIONS.items() if re.search(r"\\A|cdot|Chain|Down|Each|ENABLED|CASE|~", action)
}
EXPECTED = ACTIONS | {f"ENABLED {action}": text for action, text in TESTED.items()}


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    return action_cases(tmp_path_factory.mktemp("walk"), DEFINITIONS, [*ACTIONS], [*TESTED])


@pytest.fixture(scope="module")
def reference(cases):
    return plain(cases)


@pytest.mark.pinned
@pytest.mark.parametrize("thresholds", ["usual", "low"])
@pytest.mark.parametrize("run", [interpreted, compiled])
def test_successors_of_actions(cases, reference, run, thresholds, monkeypatch, request):
    if run is compiled:
        request.getfixturevalue("compiler")
    assert_same(reference, {case: {12: text} for case, text in EXPECTED.items()})
    if thresholds == "low":
        lower_thresholds(monkeypatch)
    assert_same(run(cases), reference)


@pytest.mark.pinned
def test_an_action_generates_the_steps_on_which_it_is_true(tmp_path):
    named = "".join(f"A{number} == {action}\n" for number, action in enumerate(ACTIONS))
    problem = problem_of(tmp_path, f"{HEAD}{DEFINITIONS}{named}Next == A0", CONFIG)
    states = list(product((1, 2, 3), repeat=2))
    with OpenModel(problem).start().active() as program:
        for number, text in enumerate(ACTIONS):
            action = problem.module.definitions[f"A{number}"].body
            generate = program.compile_action(action)
            holds = program.compile_test(action, action=True)
            for state in states:
                found = []
                generate(state, found.append)
                assert {after for after, _ in found} == {after for after in states if holds(state, after)}, text
