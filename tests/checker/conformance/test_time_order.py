"""Tests the note on a run that conforms, but not in the order of its timestamps."""

import json
import random
from contextlib import nullcontext
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.validate import validate as command
from comitia.checker.conformance.batch import Judge

from .support import short_segments

pytest_plugins = ["pytester"]

SPEC = r"""---- MODULE Stock ----
EXTENDS Naturals
VARIABLE items
Init == items = 0
InStock == items > 0
Put == items' = items + 1
Take == InStock /\ items' = items - 1
Next == Put \/ Take
Fits == items <= 2
====
"""
MAPPING = """unobserved = ["items"]
invariants = ["Fits"]
[events]
put = "Put"
take = "Take"
[log]
node = "node"
time = "ts"
time_format = "ms"
order = "time"
"""
EARLY = "a put 0; b take 1; b take 100; a put 101"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("Stock.tla").write_text(SPEC)
    Path("Stock.trace.toml").write_text(MAPPING)
    Path("exact.toml").write_text(MAPPING + "skew = 0")


def write_run(script, name="run.ndjson"):
    """Write a log from `NODE EVENT MILLISECONDS; …`."""
    lines = ({"node": node, "event": event, "ts": int(time)} for node, event, time in map(str.split, script.split(";")))
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))
    return Path(name)


@pytest.mark.parametrize(
    ("script", "rule"),
    [(EARLY, "InStock"), ("a put 0; a put 1; a put 100; b take 101", "Fits")],
    ids=["rule", "invariant"],
)
def test_the_note_names_the_line_and_the_rule_and_is_no_failure(script, rule):
    judgement = Judge("Stock.tla", is_strict=True)(write_run(script))
    assert judgement.exit_code == 0 and not judgement.warnings, judgement.text
    assert "conforms, but not in the order of its timestamps" in judgement.title
    assert judgement.remark_title.startswith("run.ndjson:3:1: note:")
    assert judgement.remark_title.endswith(f"breaks {rule}")
    assert judgement.data["time_order"]["rule"] == rule


def test_the_note_is_printed_among_many_runs():
    runs = [write_run("a put 0; b take 100", f"{number}.ndjson") for number in range(11)]
    runs.append(write_run(EARLY))
    result = CliRunner().invoke(command, [*map(str, runs), "--spec", "Stock.tla", "--junit", "out.xml"])
    assert result.exit_code == 0 and "breaks InStock" in result.stdout
    assert "12 conform (1 not in the order of the timestamps)" in result.stdout
    assert "breaks InStock" in Path("out.xml").read_text()


def test_the_note_fails_no_test_when_warnings_are_errors(pytester):
    pytester.makefile(".tla", Stock=SPEC)
    pytester.makefile(".trace.toml", Stock=MAPPING)
    write_run(EARLY)
    options = ["--comitia-traces", "run.ndjson", "--comitia-spec", "Stock.tla", "-W", "error::UserWarning"]
    result = pytester.runpytest(*options)
    result.assert_outcomes(passed=1)
    assert "breaks InStock" in result.stdout.str()


@pytest.mark.parametrize("segments", [nullcontext, short_segments])
def test_a_run_gets_the_note_exactly_if_it_fails_without_skew(segments):
    skewed = Judge("Stock.tla", hint_seconds=0)
    exact = Judge("Stock.tla", Path("exact.toml"), hint_seconds=0)
    draw = random.Random(0)
    outcomes = set()
    for _ in range(60):
        times = sorted(draw.choices(range(0, 20, 5), k=8))
        events = draw.sample(["put", "take"] * 4, 8)
        script = ";".join(f"{draw.choice('abc')} {event} {time}" for event, time in zip(events, times, strict=True))
        with segments():
            judgement = skewed(write_run(script))
        assert judgement.exit_code in (0, 1), judgement.text
        if judgement.exit_code == 0:
            outcomes.add(bool(judgement.remark))
            assert exact(Path("run.ndjson")).exit_code == bool(judgement.remark), script
    assert outcomes == {True, False}
