"""Under SYMMETRY, a VIEW that is a tuple of variables is hashed without images. The results stay those of TLC's way."""

from __future__ import annotations

import pytest
from comitia.checker.result import Verdict

from .test_shortcuts import agreed, posed

pytestmark = pytest.mark.usefixtures("compiler")

CONFIG = "CONSTANTS Node = {a, b, c} None = None\nSYMMETRY Symmetry\nVIEW View\n"
VOTES = r"""
CONSTANTS Node, None
VARIABLES %s
Init == votes = [n \in Node |-> None] /\ sent = <<>> /\ last = None
Vote(n, m) == /\ votes' = [votes EXCEPT ![n] = m]
              /\ sent' = IF Cardinality(DOMAIN sent) < 2 THEN ([by |-> n, for |-> m] :> 1) @@ sent ELSE sent
              /\ last' \in {None, n}
Next == \E n, m \in Node : votes[n] = None /\ Vote(n, m)
Symmetry == Permutations(Node)
seen == <<votes, sent>>
View == %s
"""


def test_a_hidden_variable_splits_views_only_if_it_comes_first(tmp_path):
    def distinct(variables, view):
        result = agreed(posed(tmp_path, VOTES % (variables, view), CONFIG))
        assert result.verdict is Verdict.PASS
        return result.stats.distinct

    last = distinct("votes, sent, last", "<<seen>>")
    assert last == distinct("votes, sent, last", "[v |-> votes, s |-> sent]")
    assert last < distinct("votes, last, sent", "seen") < distinct("last, votes, sent", "seen")


@pytest.mark.parametrize(
    ("value", "verdict"),
    [
        ("[m \\in Node |-> IF m = n THEN 1 ELSE None]", Verdict.PASS),
        ('[m \\in Node |-> IF m = n THEN [k |-> 1] ELSE [j |-> "a"]]', Verdict.PASS),
        ('[m \\in Node |-> IF m = n THEN <<1, 1>> ELSE <<2, "a">>]', Verdict.PASS),
        ('[m \\in Node |-> IF m = n THEN 1 ELSE "a"]', Verdict.ERROR),
        ('<<[m \\in Node |-> IF m = n THEN [k |-> {1}] ELSE [k |-> {"a"}]]>>', Verdict.ERROR),
        ("[m \\in Node |-> IF m = n THEN [k |-> 1] ELSE <<1>>]", Verdict.ERROR),
    ],
)
def test_images_that_do_not_compare_are_an_error(tmp_path, value, verdict):
    body = rf"""
CONSTANTS Node, None
VARIABLES x, steps
Init == x = None /\ steps = 0
Next == \E n \in Node : x' = {value} /\ steps' = steps + 1
Symmetry == Permutations(Node)
View == x"""
    assert agreed(posed(tmp_path, body, CONFIG)).verdict is verdict
