"""Deadlocks and stuck behaviours: the guards that block the actions, and the advice on an intended end."""

import json
import re

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main

pytestmark = pytest.mark.pinned

BLOCKED = "these fair actions can make no progress; the closest comes first:"
LIVE = "SPECIFICATION Spec PROPERTY Live CHECK_DEADLOCK FALSE"
JOBS = r"""VARIABLES job, lease, beat
vars == <<job, lease, beat>>
Claim == job = "new" /\ job' = "running" /\ lease' = "expired" /\ UNCHANGED beat
Requeue == job = "running" /\ lease = "lost" /\ job' = "done" /\ UNCHANGED <<lease, beat>>
Tick == beat = 0 /\ beat' = 1 /\ UNCHANGED <<job, lease>>
Tock == beat = 1 /\ beat' = 0 /\ UNCHANGED <<job, lease>>
Work == Claim \/ Requeue
Next == Work \/ Tick \/ Tock
Safe == job = "new" /\ lease = "none" /\ beat = 0 /\ [][Next]_vars
Live == <>(job = "done")
"""


@pytest.mark.parametrize(
    "fairness",
    [
        "WF_vars(Work)",
        "WF_vars(Work) /\\ WF_vars(Tick \\/ Tock)",
        "WF_vars(Claim) /\\ SF_vars(Requeue) /\\ WF_vars(Next)",
    ],
)
def test_a_stuck_behaviour_shows_the_guard_that_blocks_a_fair_action(report, tmp_path, fairness):
    lines = report(f"{JOBS}Spec == Safe /\\ {fairness}", LIVE)
    start = lines.index(BLOCKED)
    assert lines[start + 1] == "Requeue" and lines[start + 2].startswith('FALSE lease = "lost"')
    # Each of Tick and Tock is disabled in only a part of the loop.
    notes = json.loads((tmp_path / "out.json").read_text())["explanation"]["fairness"]
    assert [note["name"] for note in notes if note["kind"] == "disabled"] == ["Requeue", "Claim"]


def test_a_set_that_is_empty_in_a_part_of_the_loop_blocks_nothing(report):
    body = r"""VARIABLE net
Send == net = {} /\ net' = {1}
Drop(m) == net' = net \ {m}
Next == Send \/ \E m \in net : Drop(m)
Spec == net = {} /\ [][Next]_net /\ WF_net(Next)
Live == <>(2 \in net)"""
    lines = report(body, LIVE)
    assert BLOCKED not in lines and any("back to state 1" in line for line in lines)


def test_the_process_of_the_violation_stands_for_those_at_the_same_guard(report):
    body = r"""VARIABLE x
Go(p) == x = 1 /\ x' = p
Spec == x = 0 /\ [][\E p \in 1..3 : Go(p)]_x /\ \A p \in 1..3 : WF_x(Go(p))
Live == \A q \in {2} : <>(x = q)"""
    lines = report(body, LIVE)
    assert lines[lines.index(BLOCKED) + 1] == "Go, for p = 2; also for p = 1, 3"


def test_a_fair_action_that_changes_nothing_is_explained_by_its_condition(report):
    body = r"""VARIABLE x
Poll == IF x > 5 THEN x' = 9 ELSE UNCHANGED x
Touch == x' = x + 0
Spec == x = 0 /\ [][Poll \/ Touch]_x /\ WF_x(Poll) /\ WF_x(Touch)
Live == <>(x = 9)"""
    lines = report(body, LIVE)
    start = lines.index(BLOCKED)
    assert lines[start + 1 : start + 3] == ["Poll; its step changes nothing", "FALSE x > 5, in state 1"]
    assert "Touch is fair, but changes nothing" in lines


@pytest.mark.parametrize("first", ['clock = "zero"', 'clock # "one"'])
def test_guards_that_never_hold_together_are_each_shown_in_their_own_state(report, tmp_path, first):
    body = rf"""VARIABLES clock, up
Tick == clock' = (IF up THEN "zero" ELSE "one") /\ up' = ~up
Send == {first} /\ up /\ clock' = "sent" /\ UNCHANGED up
Spec == clock = "zero" /\ up = FALSE /\ [][Tick \/ Send]_<<clock, up>> /\ WF_up(Tick) /\ SF_clock(Send)
Live == <>(clock = "sent")"""
    lines = report(body, LIVE)
    assert {"FALSE up, in state 1", f"FALSE {first}, in state 2"} <= set(lines)
    (note,) = json.loads((tmp_path / "out.json").read_text())["explanation"]["fairness"]
    assert {reason["text"]: reason["state"] for reason in note["reasons"]} == {"up": 0, first: 1}


def test_a_blocked_action_is_named_with_its_arguments_if_others_step(report):
    body = r"""VARIABLE x
Serve(p) == p > 1 /\ x' = 1 - x
Spec == x = 0 /\ [][\E p \in 1..2 : Serve(p)]_x /\ \A p \in 1..2 : WF_x(Serve(p))
Live == <>(x = 2)"""
    lines = report(body, LIVE)
    assert lines[lines.index(BLOCKED) + 1] == "Serve, for p = 1"


def test_a_single_false_guard_comes_first_and_an_empty_argument_last(report):
    body = r"""VARIABLE x
Init == x = {}
Give(S) == S # {} /\ S \subseteq x /\ 0 \notin S /\ 3 \in x /\ x' = S
Drop(S) == S # {} /\ S \subseteq x /\ x' = S
Plan == x = {7} /\ \E n \in 1..2 : x' = {n}
Next == Drop({}) \/ Give({1}) \/ Plan"""
    facts = [line.removesuffix(", in state 1") for line in report(body) if line.startswith("FALSE")]
    assert facts == ["FALSE x = {7}", "FALSE S \\subseteq x", "FALSE S # {}"]


def test_a_deadlock_names_all_processes_that_a_guard_blocks(report):
    body = r"""VARIABLE job
Init == job = <<"done", "done">>
Start(site, j) == job[j] = "new" /\ job' = [job EXCEPT ![j] = site]
Next == \E j \in 1..2 : Start("here", j)"""
    assert report(body)[1] == 'Start, for site = "here"; j = 1; also for j = 2'


@pytest.mark.parametrize("view", ["", "VIEW View"])
def test_a_step_that_only_a_view_allows_is_marked(report, view):
    body = r"""VARIABLES x, laps
Spec == x = 0 /\ laps = 0 /\ [][x' = 1 - x /\ laps' = (laps + x) % 2]_<<x, laps>> /\ WF_x(x' = 1 - x)
View == x
Live == <>(x = 2)"""
    lines = report(body, f"{LIVE} {view}", width=200)
    marked = [line[0] for line in lines if line.endswith("<- impossible step")]
    assert marked == (["3"] if view else [])
    assert any("does not allow step 3" in line for line in lines) == bool(view)


def test_a_warning_that_two_conjuncts_give_is_printed_once(report):
    report("VARIABLE x\nSpec == x = 0 /\\ [][x' = x]_x\nLive == (FALSE ~> x = 9) /\\ <>TRUE", LIVE)
    output = CliRunner().invoke(main, ["check", "M.tla", "--engine", "interpreted"]).output
    assert output.count("warning: Live: nothing can violate it") == 1


LOG = r"""VARIABLES sum, l
Total(i) == CASE i = 1 -> 2 [] i = 2 -> {second}
Init == sum = 0 /\ l = 1
{above}
Next == (l <= 2 /\ sum' = sum + 2 /\ sum' = Total(l) /\ l' = l + 1) {end}
{below}"""
VARS = "vars == <<sum, l>>"


def advice(lines):
    assert lines[0] == "no action is enabled:" and not re.search("no-deadlock|CHECK_DEADLOCK", "".join(lines))
    return re.search("add `(.*)` to Next,", " ".join(lines))


@pytest.mark.parametrize(
    ("above", "below", "unchanged"), [(VARS, "", "vars"), ("", VARS, "<<sum, l>>"), ("vars == l", "", "<<sum, l>>")]
)
def test_the_advice_accepts_the_intended_end_but_no_wrong_log(report, tmp_path, above, below, unchanged):
    step = advice(report(LOG.format(second=5, above=above, below=below, end="")))[1]
    assert step == rf"\/ (END /\ UNCHANGED {unchanged})"
    end = step.replace("END", "l > 2")
    assert not advice(report(LOG.format(second=5, above=above, below=below, end=end)))
    report(LOG.format(second=4, above=above, below=below, end=end))
    assert json.loads((tmp_path / "out.json").read_text())["verdict"] == "pass"


def test_a_process_that_waits_at_a_label_withholds_the_advice(report):
    body = 'VARIABLE pc\nInit == pc = "Wait"\nWait == pc = "Wait" /\\ 1 > 2 /\\ pc\' = "Done"\nNext == Wait'
    assert not advice(report(body))


def test_many_guards_are_listed_without_cutting_a_line(report):
    guard = "x = {n} + 1000000 + 2000000 + 3000000 + 4000000 + 5000000 + 6000000 + 7000000"
    actions = "".join(f"Action{n} == {guard.format(n=n)} /\\ x' = 1\n" for n in range(12))
    relation = " \\/ ".join(f"Action{n}" for n in range(12))
    lines = report(f"VARIABLE x\nInit == x = 0\n{actions}Next == {relation}", width=80)
    assert len(lines) < 60 and "…" not in "".join(lines)
    assert all(f"FALSE {guard.format(n=n)}" in " ".join(lines) for n in range(1, 12))
