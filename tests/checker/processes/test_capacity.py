"""Tests `comitia.Processes` on stores that hold too few keys for its closing writes."""

import json
import math
import sys
import time
import warnings
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from comitia import Refused, RunFailed
from comitia.checker.histories.recorder import Recorder
from comitia.checker.processes.calls import PROMPT_SECONDS, read_calls

from .support import STORE

pytestmark = [pytest.mark.skipif(sys.platform != "linux", reason="needs Linux"), pytest.mark.pinned]

SLOTS = 30
CRASHES = ["crash of all nodes for 0 s"] * 12


class Store:
    """Keeps the values of each run. `admit` may raise an exception instead of a write."""

    def __init__(self, admit):
        self.runs = {}
        self._admit = admit

    def call(self, node, function, key, value):
        values = self.runs.setdefault(node.folder, {})
        if function == "write":
            self._admit(node, values, key)
            values[key] = value
        return values.get(key)

    def check(self, seeds=1, schedule=CRASHES, **changes):
        settings = {"count": 1, "faults": ["crash"], "interval": 0.1, "outage": 0.5, "patience": 5}
        return replace(STORE, call=self.call, schedule=schedule, **settings, **changes).check(seeds)


def limit_count(node, values, key):
    if key not in values and len(values) == SLOTS:
        raise Refused("full")


def limit_index(node, values, key):
    if int(key[1:]) >= SLOTS:
        raise IndexError(key)


def limit_all_writes(node, values, key):
    if len(values) == SLOTS:
        raise Refused("over the quota")


def block_inserts(node, values, key):
    if key not in values and len(values) == SLOTS:
        time.sleep(1)
        raise TimeoutError


@pytest.mark.parametrize("admit", [limit_count, limit_index, limit_all_writes, block_inserts])
def test_a_small_store_passes_with_a_warning_even_if_warnings_are_errors(admit):
    store = Store(admit)
    with warnings.catch_warnings(record=True, action="error") as caught:
        report = store.check(2)
    assert f"has stalled with {SLOTS} keys, and without faults the store stops there too" in str(caught[0].message)
    assert "read back in the end: 0 writes" in report
    assert len(store.runs) == 4  # the stall, its replay, and the two seeds
    assert "no progress" in next(Path().glob("**/seed-1/report.txt")).read_text()


def test_a_store_with_a_short_log_passes_although_unanswered_writes_have_taken_room():
    lengths = Counter()

    def limit_log(node, values, key):
        if lengths[node.folder] == 2 * SLOTS:
            raise Refused("the log is full")
        lengths[node.folder] += 1
        if len(store.runs) == 1 and key in values and lengths[node.folder] % 2:
            raise TimeoutError

    store = Store(limit_log)
    with pytest.warns(UserWarning, match="without faults the store stops there too"):
        store.check()


def test_a_small_store_still_fails_for_a_wrong_answer():
    def forget_at_restart(node, values, key):
        limit_count(node, values, key)
        if len(store.runs) > 2 and node.restarted:
            values.update(dict.fromkeys(values, "0"))

    store = Store(forget_at_restart)
    with pytest.raises(RunFailed, match="not linearizable"):
        store.check()


def test_a_store_that_is_too_small_for_any_run_fails_with_its_size():
    def hold_five(node, values, key):
        if key not in values and len(values) == 5:
            raise Refused("full")

    with pytest.raises(RunFailed, match="has stalled with 5 keys, and without faults"):
        Store(hold_five).check(schedule=CRASHES * 5)


@pytest.mark.parametrize("sizes", [(SLOTS, math.inf), (SLOTS, SLOTS + 1), (SLOTS, SLOTS - 1)])
def test_a_stall_fails_unless_the_store_stops_at_the_same_size_without_faults(sizes):
    def limit_by_run(node, values, key):
        if key not in values and len(values) >= sizes[len(store.runs) - 1]:
            raise Refused("full")

    store = Store(limit_by_run)
    with pytest.raises(RunFailed, match="no progress"):
        store.check()
    assert len(store.runs) == 2


def test_a_store_that_answers_nothing_once_it_has_grown_fails():
    class Deadlocking(Store):
        def call(self, node, function, key, value):
            if len(self.runs.get(node.folder, ())) == SLOTS:
                raise TimeoutError
            return super().call(node, function, key, value)

    store = Deadlocking(limit_count)
    with pytest.raises(RunFailed, match="no progress"):
        store.check()
    assert len(store.runs) == 1


@pytest.mark.parametrize("limit", [limit_count, limit_index])
def test_a_small_store_that_turns_read_only_once_fails(limit):
    """The unanswered writes of the stall reach keys beyond the limit."""

    def turn_read_only(node, values, key):
        if len(store.runs) == 1 and len(values) >= SLOTS - 10:
            raise OSError("read-only")
        limit(node, values, key)

    store = Store(turn_read_only)
    with pytest.raises(RunFailed, match="no progress"):
        store.check()
    assert len(store.runs) == 2


def test_a_full_store_that_refuses_updates_only_after_faults_fails():
    def limit_by_run(node, values, key):
        limit = limit_all_writes if len(store.runs) == 1 else limit_count
        limit(node, values, key)

    store = Store(limit_by_run)
    with pytest.raises(RunFailed, match="no progress"):
        store.check()
    assert len(store.runs) == 2


class EndingStore(Store):
    """Ends the node's process with the code 1 if `last_line` returns a text for a write."""

    def __init__(self, last_line):
        super().__init__(self._end)
        self._last_line = last_line

    def _end(self, node, values, key):
        if line := self._last_line(values, key):
            (node.folder / "end").write_text(f"{time.time()} {node.folder}: {line}\n")
            time.sleep(1)
            raise ConnectionResetError

    def check(self):
        script = '"$@" & while [ ! -s end ]; do sleep 0.05; done; cat end; exit 1'
        return super().check(command=lambda node: ["sh", "-c", script, "sh", *STORE.command(node)])


def exceeds_index(values, key):
    return int(key[1:]) >= SLOTS and f"{key} is out of range"


def exceeds_count(values, key):
    return key not in values and len(values) == SLOTS and "full"


@pytest.mark.parametrize("is_full", [exceeds_index, exceeds_count])
def test_a_small_store_whose_node_ends_passes_with_a_warning(is_full):
    with pytest.warns(UserWarning, match="a node has ended in seed 1 with .* without faults one ends there too"):
        EndingStore(is_full).check()
    assert "has ended by itself" in next(Path().glob("**/seed-1/report.txt")).read_text()


def test_a_node_that_ends_when_full_passes_although_unanswered_writes_have_taken_room():
    class Hiding(EndingStore):
        def call(self, node, function, key, value):
            is_hidden = len(self.runs) == 1 and key in {"k8", "k9", "k10", "k11"}
            result = super().call(node, function, key, value)
            if is_hidden:
                time.sleep(2 * PROMPT_SECONDS)
                raise TimeoutError
            return result

    with pytest.warns(UserWarning, match="without faults one ends there too"):
        Hiding(exceeds_count).check()


@pytest.mark.parametrize(
    "ends",
    [[(10, "full"), (SLOTS, "full")], [(SLOTS, "full"), (5, "full")], [(SLOTS, "bad checksum"), (SLOTS, "full")]],
    ids=["earlier", "later", "otherwise"],
)
def test_the_end_of_a_node_fails_unless_one_ends_alike_without_faults(ends):
    def last_line(values, key):
        size, line = ends[len(store.runs) - 1]
        return key not in values and len(values) == size and line

    store = EndingStore(last_line)
    with pytest.raises(RunFailed, match=r"(?s)has ended by itself.*writes to \d+ keys fill the store"):
        store.check()
    assert len(store.runs) == 2


def test_a_full_store_that_damages_an_old_key_fails():
    def overflow(node, values, key):
        if key not in values and len(values) == SLOTS:
            values["k2"] = "0"
            raise Refused("full")

    with pytest.raises(RunFailed, match="not linearizable"):
        Store(overflow).check()


def test_the_prompt_errors_of_a_follower_cannot_explain_a_full_store(tmp_path):
    """Otherwise their many keys would excuse a store that leaks room at each restart."""
    entries = []
    for start, (outcome, seconds) in enumerate([("info", 0), ("ok", 0), ("info", 0), ("info", 0), ("info", 0.5)]):
        call = {"process": "n0 writer", "node": "n0", "f": "write", "key": f"k{start}", "value": "1"}
        entries += [call | {"type": "invoke", "seconds": start}, call | {"type": outcome, "seconds": start + seconds}]
    history = tmp_path / "history.jsonl"
    history.write_text("\n".join(map(json.dumps, entries)))
    assert [call.key for call in read_calls(history) if call.is_doubtful] == [2, 4]


def test_a_call_that_outlasts_the_run_keeps_its_value(tmp_path):
    history = tmp_path / "history.jsonl"
    with history.open("wb") as file:
        recorder = Recorder(file, time.monotonic)
        recorder.invoke("n0 writer", "n0", "cas", ("1", "2"), "k0")
        recorder.close()
    assert [(call.value, call.outcome) for call in read_calls(history)] == [("2", "info")]
