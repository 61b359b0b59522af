"""Tests histories that are, or only look like, files that were joined without times."""

import json
from collections import Counter
from random import Random

import pytest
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
