"""Deadlocks and stuck behaviours: the guards that block the actions, and the advice on an intended end."""

import json

import pytest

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


def advises(lines):
    assert lines[0] == "no action is enabled:"
    return any("--no-deadlock" in line for line in lines)


WORKERS = r"""VARIABLES pc, left
Init == pc = [w \in {"a", "b"} |-> "idle"] /\ left = 2
Take(w) == pc[w] = "idle" /\ left > 0 /\ left' = left - 1 /\ pc' = [pc EXCEPT ![w] = "busy"]
Finish(w) == pc[w] = "busy" /\ left >= 0 /\ pc' = [pc EXCEPT ![w] = "idle"] /\ UNCHANGED left
Next == \E w \in {"a", "b"} : Take(w) \/ Finish(w)"""


def test_a_deadlock_says_how_to_accept_an_intended_end(report):
    assert advises(report(WORKERS))


@pytest.mark.parametrize(
    "edit", [("left >= 0", "left > 0"), ("Next ==", "Next == (left < 0 /\\ UNCHANGED <<pc, left>>) \\/")]
)
def test_a_waiting_process_or_a_step_for_the_end_withholds_the_advice(report, edit):
    assert not advises(report(WORKERS.replace(*edit)))


LOGS = {
    "queue": "Init == l = <<1, 5>>\nNext == Head(l) < 3 /\\ l' = Tail(l)",
    "cursor": "Log == <<1, 5>>\nInit == l = 1\nNext == Log[l] < 3 /\\ l' = l + 1",
    "first entry": "Log == <<5, 1>>\nInit == l = 1\nNext == Log[l] < 3 /\\ l' = l + 1",
    "helper": "Log == <<1, 5>>\nAt(i) == Log[i]\nInit == l = 1\nNext == At(l) < 3 /\\ l' = l + 1",
    "set": "Log == {[n |-> 1], [n |-> 5]}\nInit == l = 1\nNext == \\E e \\in Log : e.n = l /\\ l' = l + 1",
}


@pytest.mark.parametrize("log", LOGS)
def test_no_advice_makes_a_wrong_log_pass(report, log):
    assert not advises(report(f"VARIABLE l\n{LOGS[log]}"))


def test_many_guards_are_listed_without_cutting_a_line(report):
    guard = "x = {n} + 1000000 + 2000000 + 3000000 + 4000000 + 5000000 + 6000000 + 7000000"
    actions = "".join(f"Action{n} == {guard.format(n=n)} /\\ x' = 1\n" for n in range(12))
    relation = " \\/ ".join(f"Action{n}" for n in range(12))
    lines = report(f"VARIABLE x\nInit == x = 0\n{actions}Next == {relation}", width=80)
    assert len(lines) < 60 and "…" not in "".join(lines)
    assert all(f"FALSE {guard.format(n=n)}" in " ".join(lines) for n in range(1, 12))
