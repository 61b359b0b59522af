"""Which VIEWs need a second search, and that nothing but its limits ends one."""

from contextlib import nullcontext
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import comitia
import pytest
from comitia.checker.design.search import reductions
from comitia.checker.engine.interpreted import unreduced

from ....campaigns.disk_search import on_disk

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
Alternates == [][inside = {} \/ inside' = {}]_vars
Long == Len(log) = 2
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


@pytest.mark.parametrize("config", ["PROPERTY Leaves", "PROPERTY Alternates"])
@pytest.mark.parametrize(
    ("step", "is_proved"),
    [
        (APPEND, True),
        ("Note(log, n)", True),
        (r"log' = IF n \in inside THEN log ELSE log \o <<n, n>>", True),
        ("log' = Append(log, Len(log))", False),
        ("log' = IF Len(log) < 9 THEN Append(log, n) ELSE log", False),
        ("log' = <<n>>", False),
        (f"Len(log) < 9 /\\ {APPEND}", False),
    ],
)
def test_a_subscript_may_have_a_history_that_steps_only_extend(check, monkeypatch, step, is_proved, config):
    monkeypatch.setattr(reductions, "MOST_STATES", 2)
    assert check(step, config).doubts == (() if is_proved else ("reduction View",))


def test_a_constraint_counts_as_reading(check, monkeypatch):
    monkeypatch.setattr(reductions, "MOST_STATES", 4)
    assert check(APPEND, "INVARIANT Alone CONSTRAINT Short").doubts == ("reduction View",)


RETRY = r"""---- MODULE M ----
EXTENDS Naturals
VARIABLES done, tries
vars == <<done, tries>>
Init == done = FALSE /\ tries = 0
Finish == done' = TRUE /\ UNCHANGED tries
Try == Finish \/ (tries' = AGAIN /\ UNCHANGED done)
Next == Try \/ (tries' = tries + JUMP /\ UNCHANGED done)
Spec == Init /\ [][Next]_vars /\ WF_vars(Try)
Ends == <>done
Moves == [][done' # done]_vars
View == done
====
"""


def check_module(tmp_path, module, config, engine="interpreted", **options):
    Path(tmp_path, "M.tla").write_text(module)
    Path(tmp_path, "M.cfg").write_text(f"{config} VIEW View CHECK_DEADLOCK FALSE")
    return comitia.check(tmp_path / "M.tla", engine=engine, **options)


@pytest.mark.parametrize("engine", ["interpreted", "compiled"])
def test_a_step_that_only_extends_the_history_counts_under_a_proved_view(tmp_path, engine):
    module = RETRY.replace("AGAIN", "tries + 1").replace("JUMP", "0")
    for name in ("Ends", "Moves"):
        assert check_module(tmp_path, module, f"SPECIFICATION Spec PROPERTY {name}", engine).violated == name


def test_a_subscript_reads_a_history_that_a_step_may_leave_unchanged(tmp_path):
    # The stored state has tries = 0, where retrying stutters and so is unfair. From 1, it goes on for ever.
    module = RETRY.replace("AGAIN", "(3 - tries) % 3").replace("tries + JUMP", "1")
    result = check_module(tmp_path, module, "SPECIFICATION Spec PROPERTY Ends")
    assert result.violated == "Ends" and "hides this counterexample" in result.report


@pytest.mark.parametrize("goal", [{"config": "_POSSIBLE Long"}, {"config": "", "reachable": ["Long"]}])
@pytest.mark.parametrize(
    ("bound", "most", "accept", "verdict"),
    [
        (2, 50, [], "pass"),
        (1, 50, [], "assumption"),
        (2, 2, [], "incomplete"),
        (1, 2, ["reduction View"], "assumption"),
    ],
)
def test_the_second_search_decides_what_is_possible(check, monkeypatch, goal, bound, most, accept, verdict):
    monkeypatch.setattr(reductions, "MOST_STATES", most)
    result = check(f"log' = IF Len(log) < {bound} THEN Append(log, n) ELSE log", accept=accept, **goal)
    assert result.verdict == verdict, result.report


def test_an_invariant_on_the_counts_does_not_excuse_the_view(check):
    assert check(APPEND, "INVARIANT Short Modest").doubts == ("reduction View",)


def test_a_sample_finds_an_error_in_an_omitted_variable(check):
    assert check("log' = IF Len(log) < 2 THEN Append(log, n) ELSE <<log[3]>>").verdict == "error"


def test_an_acceptance_excuses_the_doubt_but_not_the_search(check):
    assert check(APPEND, "INVARIANT Short", accept=["reduction View"]).violated == "Short"
    assert check("log' = Append(log, Len(log))", "PROPERTY Leaves", accept=["reduction View"])


@pytest.mark.parametrize(("engine", "is_on_disk"), [("interpreted", False), ("compiled", False), ("compiled", True)])
def test_the_second_search_ends_at_its_time_limit(check, monkeypatch, engine, is_on_disk):
    monkeypatch.setattr(reductions, "MOST_STATES", 10**9)
    monkeypatch.setattr(reductions, "MOST_SECONDS", 0.01)
    with on_disk(40) if is_on_disk else nullcontext():
        assert check(f"Len(log) < 99 /\\ {APPEND}", engine=engine).doubts == ("reduction View",)


def test_a_slow_machine_confirms_what_a_fast_one_does(check, monkeypatch):
    clock = count()
    monkeypatch.setattr(unreduced, "time", SimpleNamespace(thread_time=lambda: next(clock)))
    result = check(f"Len(log) < 3 /\\ {APPEND}", "INVARIANT Alone CHECK_DEADLOCK FALSE")
    assert (result.verdict, result.doubts) == ("pass", ())
    assert next(clock) > 15, "each state takes a second"


FOLLOW = r"""---- MODULE M ----
EXTENDS Naturals, Sequences, TLC
Log == <<1, 2, 3, LAST>>
Ways == WAYS
VARIABLES count, line, how
Init == count = 0 /\ line = 1 /\ how \in STARTS
Matches(value) == line <= Len(Log) /\ Log[line] = value /\ line' = line + 1 /\ how # "torn"
Next == \E way \in Ways : count' = count + 1 /\ Matches(count') /\ how' = way
View == <<count, line>>
Sent == how # "resent"
Begun == how # "none" \/ line = 1
Counted == line = count + 1
Matched == [](line <= Len(Log) => [](TLCGet("queue") = 1 \/ line > Len(Log)))
====
"""


def follow(tmp_path, config="", last="4", ways='{"sent", "resent"}', starts='{"none"}', **options):
    module = FOLLOW.replace("LAST", last).replace("WAYS", ways).replace("STARTS", starts)
    return check_module(tmp_path, module, f"INIT Init NEXT Next PROPERTY Matched {config}", **options)


@pytest.mark.parametrize("config", ["", "INVARIANT Counted"])
@pytest.mark.parametrize(("last", "violated"), [("4", None), ("7", "Matched")])
def test_a_view_belongs_to_a_property_that_reads_the_queue(tmp_path, config, last, violated):
    result = follow(tmp_path, config, last)
    assert (result.violated, bool(result)) == (violated, violated is None)


@pytest.mark.parametrize("engine", ["interpreted", "compiled"])
def test_a_property_that_reads_the_queue_does_not_excuse_the_view_for_an_invariant(tmp_path, engine):
    assert follow(tmp_path, "INVARIANT Sent", engine=engine).violated == "Sent"


@pytest.mark.parametrize(
    ("config", "model", "is_searched_again"),
    [
        ("", {"ways": '{"sent", "torn"}'}, False),
        ("INVARIANT Counted", {}, False),
        ("INVARIANT Counted", {"engine": "compiled"}, False),
        ("INVARIANT Begun", {"ways": '{"sent"}'}, False),
        ("INVARIANT Begun", {}, True),
        ("INVARIANT Counted", {"ways": '{"sent", "torn"}'}, True),
        ("INVARIANT Counted", {"ways": '{"sent", "torn"}', "engine": "compiled"}, True),
        ("INVARIANT Counted", {"ways": '{"sent"}', "starts": '{"none", "resent"}'}, True),
    ],
)
def test_a_view_that_can_have_hidden_nothing_needs_no_search(tmp_path, monkeypatch, config, model, is_searched_again):
    monkeypatch.setattr(reductions, "MOST_STATES", 2)
    result = follow(tmp_path, config, **model)
    assert (result.doubts, bool(result)) == ((("reduction View",), False) if is_searched_again else ((), True))
