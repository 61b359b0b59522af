"""Compares the quantifiers and filters that validation shortens with their plain evaluation, in any order of states."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest
from comitia.checker.conformance.trace import parse_trace
from comitia.checker.conformance.validation import load_validator
from comitia.checker.interpreted.program import Program, State
from comitia.checker.interpreted.runtime import EVALUATION_FAILURES
from comitia.model.source import Source
from comitia.model.values.core import written_out

MODULE = r"""---- MODULE Logs ----
EXTENDS Integers, Sequences
VARIABLES log, t, net
Init == log = [i \in 1..2 |-> [k \in 1..36 |-> [v |-> 0]]] /\ t = 1 /\ net = [a : 0..3, n : 1..10]
Next == \E i \in 1..2, v \in 0..1 :
  \/ log' = [log EXCEPT ![i] = Append(@, [v |-> v])] /\ UNCHANGED <<t, net>>
  \/ log' = [log EXCEPT ![i] = SubSeq(@, 1, Len(@) - 1)] /\ UNCHANGED <<t, net>>
  \/ log' = [log EXCEPT ![i] = log[3 - i]] /\ t' = v /\ UNCHANGED net
  \/ net' = (IF i = 1 THEN net \cup {[a |-> v, n |-> 11]} ELSE net \ {[a |-> v, n |-> 11]}) /\ UNCHANGED <<log, t>>
Has(l, k, e) == k <= Len(l) /\ l[k] = e
Prefix(p, l) == \A k \in 1..Len(p) : Has(l, k, p[k])
Of(a) == {m \in net : m.a \in {a, 3}}
"""
CLAIMS = [
    r"\A i \in 1..2 : Prefix(log[i], log[3 - i])",
    r"Prefix(log[1], log'[1])",
    r"Prefix(log[1], log[2])'",
    r"\A k \in 1..Len(log[1]) : log[1][k] = log[2][k]",
    r"\A k \in 1..Len(log[1]) : k \in DOMAIN log[2] => log[1][k] = log[2][k]",
    r"\A k \in 1..37 : k > Len(log[1]) \/ log[1][k].v = 0",
    r"\A k \in 1..Len(log[1]) : k < Len(log[1]) => log[1][k].v = 0",
    r"\A k \in 1..Len(log[1]) : log[1][k].v <= t",
    r"\E k \in DOMAIN log[1] : log[1][k].v > t",
    r"\A k \in (1 + t)..Len(log[1]) : log[1][k - 1].v <= log[1][k].v",
    r"\A k \in 1..35 : log[1][k] = log[1][k + 1]",
    r"\A k \in 1..Len(log[1]) : log[1][k].v = 0 => \A l \in 1..k : log[1][l].v = 0",
    r"\A k \in 1..34 : \A l \in k..36 : log[1][l] = log[1][k]",
    r"LET a == log[1] IN \A k \in 1..Len(a) : LET e == a[k] IN e.v + 0 <= t",
    r"LET Low(v) == v <= t IN \A k \in 1..Len(log[1]) : Low(log[1][k].v)",
    r"\A k \in 1..Len(log[1]) : [a |-> log[1][k].v, n |-> 11] \in net",
    r"[a |-> 1, n |-> 11] \in Of(t)",
    r"\A m \in Of(t) : m.n >= 11 => m.a = 0",
    r"t = 1 \/ [a |-> 1, n |-> 1] \in {m \in net : m.a = 1 /\ m.other = 1}",
]


def _outcome(test: Callable[..., bool], *states: State) -> bool | None:
    try:
        return test(*states)
    except EVALUATION_FAILURES:
        return None


@pytest.mark.sampled(3)
@pytest.mark.parametrize("seed", range(3))
def test_each_formula_has_its_plain_value(seed: int, tmp_path: Path) -> None:
    (tmp_path / "Logs.tla").write_text(MODULE + "".join(f"C{k} == {one}\n" for k, one in enumerate(CLAIMS)) + "====")
    header = json.dumps({"kind": "header", "format": 1, "spec": "Logs", "constants": {}})
    subject = load_validator(tmp_path / "Logs.tla").subject_for(parse_trace(Source("run", header + '\n{"seq": 1}\n')))
    random = Random(seed)
    with subject.active() as program:
        plain, states, steps = Program(subject.problem), subject.initial_states(), []
        for _ in range(300):
            before = random.choice(states if random.random() < 0.2 else states[-1:])
            states.append(random.choice(subject.steps(None, ())(before, ())))
            steps.append(((before, states[-1]), [tuple(map(written_out, one)) for one in (before, states[-1])]))
        for number, claim in enumerate(CLAIMS):
            body = subject.module.definitions[f"C{number}"].body
            fast, slow = (one.compile_test(body, action=True) for one in (program, plain))
            expected = [_outcome(slow, *copies) for _, copies in steps]
            assert [_outcome(fast, *shared) for shared, _ in steps] == expected, claim
            assert len(set(expected)) > 1, claim
