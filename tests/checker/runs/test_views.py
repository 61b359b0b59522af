"""Which VIEWs need a second search, and that nothing but its limits ends one."""

from contextlib import nullcontext
from pathlib import Path

import comitia
import pytest
from comitia.checker.runs import reductions

from ...campaigns.disk_search import on_disk

pytestmark = pytest.mark.slow

TURN = r"""---- MODULE M ----
EXTENDS FiniteSets, Naturals, Sequences, TLC
CONSTANT Node
VARIABLES inside, log
vars == <<inside, log>>
Init == inside = {} /\ log = <<>>
Note(history, n) == history' = Append(history, n)
Enter(n) == inside = {} /\ inside' = {n} /\ (STEP)
Leave(n) == n \in inside /\ inside' = {} /\ UNCHANGED log
Next == \E n \in Node : Enter(n) \/ Leave(n)
Spec == Init /\ [][Next]_vars /\ WF_vars(Next)
Alone == Cardinality(inside) <= 1
Short == Len(log) < 3
Modest == TLCGet("distinct") < 1000
Leaves == inside # {} ~> inside = {}
View == <<inside>>
Symmetry == Permutations(Node)
====
"""
APPEND = "log' = Append(log, n)"


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.setattr(reductions, "MOST_STATES", 50)

    def check(step, config="INVARIANT Alone", **options):
        Path(tmp_path, "M.tla").write_text(TURN.replace("STEP", step))
        Path(tmp_path, "M.cfg").write_text(f"CONSTANT Node = {{a, b}} SPECIFICATION Spec VIEW View {config}")
        return comitia.check(tmp_path / "M.tla", **{"engine": "interpreted", **options})

    return check


@pytest.mark.parametrize(
    "step",
    [
        APPEND,
        "Note(log, n)",
        f"IF inside = {{}} THEN {APPEND} ELSE UNCHANGED log",
        f"LET longer == Append(log, n) IN log' = longer \\/ {APPEND}",
        r"log' \in {<<m>> : m \in Node}",
    ],
)
def test_a_view_that_omits_a_history_is_proved_with_its_symmetry(check, step):
    result = check(step, "INVARIANT Alone SYMMETRY Symmetry")
    assert result and result.distinct == 2 and "search without" not in result.report


@pytest.mark.parametrize(
    "step",
    [
        f"Len(log) < 2 /\\ {APPEND}",
        f"LET size == Len(log) IN size < 2 /\\ {APPEND}",
        f"{APPEND} /\\ log' = SubSeq(Append(log, n), 1, IF log = <<>> THEN 1 ELSE 0)",
        f"{APPEND} /\\ Len(log') < 3",
        r"log' \in IF log = <<>> THEN {<<n>>} ELSE {}",
        f"\\E i \\in Len(log)..1 : {APPEND}",
        f"(CASE Len(log) < 2 -> {APPEND} [] OTHER -> FALSE)",
        "log' = IF Assert(Len(log) < 2, n) THEN Append(log, n) ELSE log",
        f"inside' = (IF Len(log) < 2 THEN {{n}} ELSE {{}}) /\\ {APPEND}",
    ],
)
def test_a_view_that_omits_what_a_step_reads_is_searched_again(check, step):
    assert check(step).verdict in ("deadlock", "assert")


@pytest.mark.parametrize("config", ["PROPERTY Leaves", "INVARIANT Alone CONSTRAINT Short"])
def test_fairness_and_constraints_count_as_reading(check, monkeypatch, config):
    monkeypatch.setattr(reductions, "MOST_STATES", 4)
    assert check(APPEND, config).doubts == ("reduction View",)


def test_an_invariant_on_the_counts_does_not_excuse_the_view(check):
    assert check(APPEND, "INVARIANT Short Modest").doubts == ("reduction View",)


def test_a_sample_finds_an_error_in_an_omitted_variable(check):
    assert check("log' = IF Len(log) < 2 THEN Append(log, n) ELSE <<log[3]>>").verdict == "error"


def test_an_acceptance_excuses_the_doubt_but_not_the_search(check):
    assert check(APPEND, "INVARIANT Short", accept=["reduction View"]).violated == "Short"
    assert check(APPEND, "PROPERTY Leaves", accept=["reduction View"])


@pytest.mark.parametrize(("engine", "is_on_disk"), [("interpreted", False), ("compiled", False), ("compiled", True)])
def test_the_second_search_ends_at_its_time_limit(check, monkeypatch, engine, is_on_disk):
    monkeypatch.setattr(reductions, "MOST_STATES", 10**9)
    monkeypatch.setattr(reductions, "MOST_SECONDS", 0.01)
    with on_disk(40) if is_on_disk else nullcontext():
        assert check(f"Len(log) < 99 /\\ {APPEND}", engine=engine).doubts == ("reduction View",)


FOLLOW = r"""---- MODULE M ----
EXTENDS Naturals, Sequences, TLC
Log == <<1, 2, 3, LAST>>
VARIABLES count, line, how
Init == count = 0 /\ line = 1 /\ how = "none"
Matches(value) == line <= Len(Log) /\ Log[line] = value /\ line' = line + 1 /\ how # "lost"
Next == \E way \in {"sent", "resent"} : count' = count + 1 /\ Matches(count') /\ how' = way
View == <<count, line>>
Matched == [](line <= Len(Log) => [](TLCGet("queue") = 1 \/ line > Len(Log)))
====
"""


@pytest.mark.parametrize(("last", "violated"), [("4", None), ("7", "Matched")])
def test_a_view_belongs_to_a_property_that_reads_the_queue(tmp_path, last, violated):
    Path(tmp_path, "M.tla").write_text(FOLLOW.replace("LAST", last))
    Path(tmp_path, "M.cfg").write_text("INIT Init NEXT Next VIEW View PROPERTY Matched CHECK_DEADLOCK FALSE")
    result = comitia.check(tmp_path / "M.tla", engine="interpreted")
    assert (result.violated, bool(result)) == (violated, violated is None)
