"""Tests the write-once keys of `comitia.Processes`, and the end of a run at its first wrong answer."""

import random
import re
import sys
import threading
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from comitia import Refused, RunFailed
from comitia.checker.histories.checking import HistoryChecker
from comitia.checker.histories.recorder import Recorder
from comitia.checker.processes.clients import Clients
from comitia.checker.processes.keys import Keys
from comitia.checker.processes.monitor import Monitor

from ...campaigns.lost_writes import store_with, waiting_call
from .faulty_store import BUGS
from .support import STORE, call, command, failure_of

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")


@pytest.mark.pinned
@pytest.mark.parametrize("bug", BUGS)
def test_one_fault_shows_a_lost_or_reordered_write(bug):
    """The campaign `lost_writes` measures how often it does."""
    fault = "crash of all nodes for 0 s" if bug == "unflushed" else f"{BUGS[bug]} of n0"
    with pytest.raises(RunFailed) as raised:
        replace(store_with(bug, waiting_call), schedule=[fault]).check(8)
    assert raised.value.rule == "not linearizable"


@pytest.mark.pinned
def test_a_pass_counts_writes_that_were_read_back_and_asks_nothing_new_of_a_client():
    calls, threads = [], set()

    def noted_call(node, function, key, value):
        threads.add((threading.current_thread().name, node.name, function))
        result = call(node, function, key, value)
        calls.append((function, key))
        return result

    schedule = ["partition of n1", "pause of n1", "crash of all nodes for 0 s"]
    report = replace(STORE, call=noted_call, schedule=schedule, outage=1).check(1)
    count = int(re.search(r"read back in the end: (\d+) writes", report)[1])
    last_calls = {key: function for function, key in calls}
    read_back = [key for key in last_calls if calls.count(("write", key)) == 1 and last_calls[key] == "read"]
    assert len(schedule) <= count <= len(read_back)
    roles = ("reader", "read"), ("writer", "write")
    assert threads == {(f"{name} {role}", name, function) for name in ("n0", "n1") for role, function in roles}
    assert all(re.fullmatch(r"k(0|[1-9]\d*)", key) for key in last_calls)


def write(keys, outcome, writer="a"):
    choice = keys.choose_for_write(writer)
    keys.note_outcome(writer, choice, outcome)
    return choice.key


def test_without_faults_the_keys_are_those_of_0_8_0():
    keys = Keys()
    assert [write(keys, "ok") for _ in range(13)] == [0] * 6 + [1] * 6 + [2]


@pytest.mark.parametrize(
    ("outcomes", "expected"),
    [
        ("ok ok ok", [1, 0, 0]),
        ("fail fail fail ok ok ok", [1, 0, 1, 0, 1, 0]),
        ("info info info info info", [1, 0, 2, 0, 0]),
    ],
)
def test_a_request_for_a_write_once_key_uses_few_keys(outcomes, expected):
    keys = Keys()
    keys.request("a")
    assert [write(keys, outcome) for outcome in outcomes.split()] == expected


def test_a_slow_writer_still_uses_the_shared_key():
    keys = Keys()
    chosen = []
    for _ in range(6):
        keys.request("a")
        chosen.append(write(keys, "ok"))
    assert chosen == [1, 2, 0, 3, 4, 0]


def test_no_write_before_a_crash_of_all_nodes_is_overwritten_afterwards():
    keys = Keys()
    before = [write(keys, "ok")]
    keys.set_sharing(False)
    before += [write(keys, "ok", writer) for writer in "aab"]
    keys.set_sharing(True)
    assert [*before, write(keys, "ok"), write(keys, "ok")] == [0, 1, 2, 3, 4, 4]
    assert keys.written_once == {1, 2, 3}


def test_no_write_after_a_restart_hides_the_state_of_the_shared_key():
    keys = Keys()
    before = write(keys, "ok")
    keys.leave_shared_key()
    keys.leave_shared_key()
    assert [before, write(keys, "ok")] == [0, 1]


def test_an_older_key_is_updated_once_and_only_after_each_victim_has_read_it():
    keys = Keys()
    write(keys, "ok")
    keys.plan_update(keys.latest_shared, "ab")
    keys.update.readers.remove("a")
    assert write(keys, "ok") == 1
    keys.update.readers.remove("b")
    assert [write(keys, "ok", "spared"), write(keys, "fail"), write(keys, "ok")] == [1, 0, 1]
    keys.update.writers.add("a")
    pending = keys.choose_for_write("b")
    assert [pending.key, write(keys, "ok")] == [0, 1]
    keys.note_outcome("b", pending, "ok")
    assert not keys.overwrite_last_write("b", "a")
    assert [write(keys, "ok", writer) for writer in "ab"] == [1, 1]


@pytest.mark.pinned
@pytest.mark.parametrize("followers", [(), ("n1",)])
def test_a_store_that_drops_updates_of_keys_from_before_a_crash_fails(followers):
    values, old_keys = {}, set()

    def dropping_call(node, function, key, value):
        if node.name in followers:
            raise Refused("no leader")
        if not node.restarted:
            old_keys.add(key)
        if function == "write" and not (node.restarted and key in old_keys):
            values[key] = value
        return values.get(key)

    schedule = ["crash of all nodes for 0 s"]
    failure = failure_of(call=dropping_call, count=1 + len(followers), faults=["crash"], schedule=schedule, outage=5)
    assert failure.rule == "not linearizable"


def test_another_node_replaces_the_last_value_of_a_victim_once():
    keys = Keys()
    key = write(keys, "ok", "victim")
    assert keys.overwrite_last_write("victim", "other")
    keys.leave_shared_key()
    keys.request(["other"])
    assert [key, *(write(keys, "ok", "other") for _ in range(3))] == [0, 0, 2, 1]


def test_neither_a_write_once_value_nor_a_replaced_value_is_replaced():
    keys = Keys()
    keys.demand("a")
    for writer in "abc":
        write(keys, "ok", writer)
    assert [keys.overwrite_last_write(victim, "other") for victim in "abcd"] == [False, False, True, False]


@pytest.mark.pinned
def test_only_a_second_crash_in_a_burst_looks_for_a_repeated_write(monkeypatch):
    victims, spared_nodes = [], []
    monkeypatch.setattr(Clients, "prompt_overwrites", lambda _, names: victims.append(names))
    monkeypatch.setattr(Clients, "request_write_once", lambda _, spared=(): spared_nodes.append(set(spared)))
    schedule = ["crash of n0 for 0 s", ["crash of n1 for 0 s", "crash of n0 for 0 s", "crash of all nodes for 0 s"]]
    replace(store_with("correct", waiting_call), schedule=schedule).check(1)
    assert victims == [[], [], ["n0"], []]
    assert spared_nodes == [set(), set(), {"n0"}, {"n0"}, set(), set()]


def test_the_readers_can_miss_the_latest_write_to_a_write_once_key():
    keys, draw = Keys(), random.Random(0)
    keys.demand("a")
    key = write(keys, "ok")
    assert {keys.choose_for_read(draw) for _ in range(50)} == {0, key}


def random_history(draw, functions, path):
    """Record calls with arbitrary results, and return True if the monitor has seen a violation."""
    monitor, pending, values = Monitor(), {}, [None]
    with path.open("wb") as file:
        history = Recorder(file, lambda: 0)
        history.complete(history.invoke("a", "n0", "read", None, "k"), "ok")
        for now in range(14):
            client = draw.choice("abc")
            if client not in pending:
                function, new = draw.choice(functions), str(now)
                value = {"read": None, "write": new, "cas": (values[-1] or "none", new)}[function]
                pending[client] = history.invoke(client, "n0", function, value, "k"), now, new
                if function != "read":
                    monitor.begin_write(0, new, now)
                    values.append(new)
                continue
            entry, began, new = pending.pop(client)
            outcome = "ok" if entry["f"] == "read" else draw.choice(["ok", "ok", "ok", "info", "fail"])
            value = draw.choice(values[-3:]) if entry["f"] == "read" else entry["value"]
            history.complete(entry, outcome, value)
            if outcome == "fail":
                monitor.refuse_write(0, new)
            elif outcome == "ok":
                for seen in value if entry["f"] == "cas" else [value]:
                    monitor.observe(0, seen, began, now)
        history.close()
    return monitor.has_violation


@pytest.mark.pinned
@pytest.mark.parametrize("functions", [("read", "write"), ("read", "write", "cas")], ids=["registers", "cas"])
def test_the_monitor_invents_no_violation_and_misses_none_without_cas(functions):
    checker, draw, path = HistoryChecker("kv"), random.Random(0), Path("history.jsonl")
    verdicts = {(random_history(draw, functions, path), not checker.check(path)) for _ in range(150)}
    allowed_misses = {(False, True)} if "cas" in functions else set()
    assert verdicts - allowed_misses == {(True, True), (False, False)}


@pytest.mark.pinned
def test_a_run_ends_at_its_first_wrong_answer_even_within_a_fault():
    def invent_during_pause(node, function, key, value):
        is_paused = "start-pause" in (node.folder.parent / "history.jsonl").read_text()
        return "0" if function == "read" and is_paused else call(node, function, key, value)

    failure = failure_of(call=invent_during_pause, schedule=["pause of n1 for 3600 s", "crash of n0"])
    assert failure.rule == "not linearizable"
    assert "The run has ended at its first wrong answer" in str(failure)
    assert 'schedule=[\n    "pause of n1 for 3600 s",\n]' in str(failure)


@pytest.mark.pinned
def test_a_run_that_ends_early_never_passes(monkeypatch):
    monkeypatch.setattr(Monitor, "refuse_write", lambda *_: None)
    monkeypatch.setattr(Monitor, "observe", lambda monitor, *_: setattr(monitor, "has_violation", True))
    assert failure_of(faults=[]).rule == "inconclusive"


def test_a_violation_that_the_monitor_misses_still_fails(monkeypatch):
    monkeypatch.setattr(Monitor, "observe", lambda *_: None)
    failure = failure_of(command=partial(command, variant="forgetful"), schedule=["crash of n0 for 0 s"])
    assert failure.rule == "not linearizable"
