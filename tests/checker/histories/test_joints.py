"""Tests histories that are, or only look like, the files of several clients."""

import json
from collections import Counter
from random import Random

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main
from comitia.checker.histories.checking import HistoryChecker

from .generated import history

pytestmark = pytest.mark.pinned

PASS, VIOLATION, DOUBT = "linearizable", "not linearizable", "inconclusive"


@pytest.fixture(scope="module")
def register():
    return HistoryChecker("register")


@pytest.fixture
def check(register, tmp_path):
    def check(entries):
        (tmp_path / "run").write_text("".join(json.dumps(entry) + "\n" for entry in entries))
        return register.check(tmp_path / "run")

    return check


def calls(script):
    """Make entries from words such as `pwx1`: the client p writes 1 to the key x."""
    for client, function, key, value in script.split():
        call = {"process": client, "f": {"r": "read", "w": "write"}[function], "key": key, "value": int(value)}
        yield from (call | {"type": kind} for kind in ("invoke", "ok"))


@pytest.mark.parametrize(
    ("script", "verdict"),
    [
        ("pwx1 qrx1 prx1 qrx1  rwx2 srx2 rrx2 srx2", DOUBT),
        ("pwx1 qrx1 prx1 qrx1  rwy2 sry2 rry2 sry2", PASS),
        ("pwx1 qrx1 prx1 qrx1  rwy2 sry2 rry2 sry1", VIOLATION),
        ("pwx1 qrx1 prx1 qrx1  rwx2 srx2 rrx2 srx1", DOUBT),
        ("pwx1 qrx1 prx1 qrx1  rwx2 srx2 rrx2 srx9", VIOLATION),
        ("pwx1 qrx2 prx2 qrx2  rwx2 swx3 rrx2 srx3", VIOLATION),
        ("pwx1 prx1  qwy2 qry2  prx1", DOUBT),
    ],
    ids=["split brain", "own keys", "own keys, wrong", "other order", "never written", "stale in a file", "returning"],
)
def test_only_a_verdict_that_depends_on_the_order_of_the_files_is_withheld(check, script, verdict):
    result = check(calls(script))
    assert (result.verdict, result.doubts) == (verdict, ("order time",) * (verdict == DOUBT))


def test_the_report_names_the_violation_that_holds_in_any_order(check):
    result = check(calls("pwx1 qrx2 prx2 qrx2  rwx2 swx3 rrx2 srx3"))
    assert [call["line"] for call in result.part] == [11, 13]
    assert "joined files" not in str(result.data())


def test_a_value_that_nobody_wrote_is_a_violation_whatever_the_times_are(check):
    entries = [entry | {"ts": time} for entry, time in zip(calls("prx9 qwx1"), (3, 4, 1, 2), strict=True)]
    assert check(entries).verdict == VIOLATION


@pytest.mark.parametrize("is_correct", [True, False])
def test_joining_never_reverses_a_verdict(check, is_correct):
    verdicts = Counter()
    for seed in range(12):
        random = Random(seed)
        entries = history(random, calls=24, clients=4, functions=("read", "write"), keys=2, timeouts=0.1)
        if not is_correct:
            reads = [entry for entry in entries if (entry["f"], entry["type"]) == ("read", "ok")]
            reads[-1]["value"] = random.choice([None, -1])
        whole = check(entries).verdict
        joined = check(sorted(entries, key=lambda entry: entry["process"] % 2)).verdict
        assert joined in (whole, DOUBT), seed
        verdicts[whole, joined] += 1
    assert verdicts[PASS, DOUBT] if is_correct else verdicts[VIOLATION, VIOLATION]


def timed(script, *times):
    return [entry | {"time": time} for entry, time in zip(calls(script), times, strict=True)]


@pytest.mark.parametrize(("last", "verdict"), [(1, DOUBT), (9, VIOLATION)])
def test_a_violation_by_the_times_must_hold_in_the_lines_of_a_shared_file_too(check, last, verdict):
    assert check(timed(f"pwx1 qrx1 prx1 qrx{last}", 100, 102, 93, 95, 106, 108, 99, 101)).verdict == verdict


@pytest.mark.parametrize(
    ("start", "end"), [(1_780_000_000, 1_780_000_001), ("2027-01-08T12:00:00Z", "2027-01-08T12:00:01Z")]
)
def test_files_that_touch_in_one_whole_second_are_doubted_in_either_order(check, start, end):
    first = timed("pwx1 prx2", start, start, end, end)
    other = timed("qwx2 qrx2", *[end] * 4)
    assert check(first + other).verdict == check(other + first).verdict == DOUBT


@pytest.mark.parametrize(("last", "verdict"), [(3, PASS), (2, VIOLATION)])
def test_a_shared_file_keeps_its_order_if_new_clients_begin_in_the_same_millisecond(check, last, verdict):
    assert check(timed(f"pwx0 pwx1 qwx2 qwx3 rrx{last} qrx3", 1, 2, 3, 4, 4, 5, 5, 6, 6, 6, 7, 8)).verdict == verdict


def test_the_lines_of_a_joined_file_are_not_trusted_against_its_clock(check):
    times = 20, 30, 10, 40, 50, 60, 70, 80, 15, 25, 35, 45
    entries = zip(calls("qrx1 pwx1 qrx1 prx1 rwy1 rry1"), times, strict=True)
    assert check([entry | {"mono": time} for entry, time in entries]).verdict == DOUBT


@pytest.mark.parametrize(
    ("other", "is_doubted"),
    [
        (timed("qwx2 qrx2", 3, 4, 5, 6), True),
        (list(calls("qwx2 qrx2")), True),
        (timed("qwx2 qrx2", 13, 14, 15, 16), False),
        (timed("pwx2 qrx2", 3, 4, 5, 6), False),
        (timed("qwy2 qry2", 3, 4, 5, 6), False),
        (timed("qwx2 rrx2", 3, 4, 5, 6), True),
        ([entry | {"ts": time} for time, entry in enumerate(calls("qwx2 rrx2"), 3)], True),
        (list(calls("qwx2 rrx2")), False),
        ([entry | {"index": index} for index, entry in enumerate(timed("qwx2 qrx2", 3, 4, 5, 6))], False),
    ],
    ids=["one run", "no times", "later", "same client", "other key", "two clients", "ts", "two without times", "index"],
)
def test_the_files_of_one_run_do_not_pass_as_separate_histories(tmp_path, other, is_doubted):
    files = {"a": timed("pwx1 prx1", 1, 2, 7, 8), "between": calls("swz1 srz1"), "b": other}
    for name, entries in files.items():
        (tmp_path / name).write_text("".join(json.dumps(entry) + "\n" for entry in entries))
    command = ["linearize", *(str(tmp_path / name) for name in files), "--spec", "register"]
    assert CliRunner().invoke(main, command).exit_code == (3 if is_doubted else 0)
    assert CliRunner().invoke(main, [*command, "--accept", "order files"]).exit_code == 0
