"""The benchmark stops runs that cannot finish in time, and gives Comitia no advantage."""

from __future__ import annotations

import pytest

from .checkers import TIMEOUT, Forecast, Run, Survey, cpu_seconds, run_comitia, timed
from .corpus import Model

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("reports", "is_hopeless"),
    [
        ([(3, 0, 1), (13, 5000, 9000), (23, 10_000, 98_000)], True),
        ([(3, 0, 1), (13, 5000, 9000), (23, 10_000, 96_000)], False),
        ([(3, 0, 1), (13, 9000, 9000), (23, 10_000, 98_000)], False),
        ([(3, 0, 1), (13, 5000, 900_000)], False),
        ([(3, 0, 1), (63, 4, 900_000)], False),
        ([(40, 5000, 900_000)], False),
    ],
)
def test_tlc_is_stopped_only_if_its_best_pace_is_too_slow_for_its_queue(reports, is_hopeless):
    forecast = Forecast(120)
    line = "Progress(3) at noon: 9 states generated, {:,} distinct states found (5 ds/min), {:,} states left on queue."
    answers = [forecast.is_hopeless(at, line.format(done + queued, queued)) for at, done, queued in reports]
    assert answers[-1] == is_hopeless


def test_a_process_and_its_children_are_stopped_by_its_output_or_by_the_timeout(tmp_path):
    command = ["sh", "-c", "echo slow; sleep 600; echo end"]
    assert timed(command, tmp_path, 0.1)[0] is None
    assert timed(command, tmp_path, 600, lambda _, line: line == "slow\n")[:2] == (None, "slow\n")


def test_a_cpu_limit_counts_running_descendants(tmp_path):
    assert timed(["sh", "-c", "yes > /dev/null; echo end"], tmp_path, 0.05, clock=cpu_seconds)[:2] == (None, "")


def test_a_survey_repeats_a_timeout_only_with_a_longer_limit(tmp_path):
    runs = iter([Run(TIMEOUT, 10), Run("invariant", 15)])
    found = [Survey(tmp_path / "survey.json").once("m", runs.__next__, limit) for limit in (10, 5, 20, 30)]
    assert [run.seconds for run in found] == [10, 10, 15, 15]


def test_comitia_gets_no_option_and_an_empty_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("COMITIA_CXXFLAGS", "-O3")
    program = tmp_path / "comitia"
    program.write_text('#!/bin/sh\necho $@ $COMITIA_CXXFLAGS; cd "$COMITIA_CACHE"; ls; touch used; exit 99')
    program.chmod(0o755)
    model = Model("M", tmp_path / "M.tla", tmp_path / "M.cfg")
    for _ in range(2):
        run = run_comitia(program, model, 600)
        assert (run.verdict, run.message) == ("error", f"check {model.module}\n")


@pytest.mark.parametrize(("summary", "agrees"), [("inconclusive (untested P)", True), ("incomplete", False)])
def test_a_complete_search_with_a_doubt_agrees_with_a_pass_of_tlc(summary, agrees, tmp_path):
    program = tmp_path / "comitia"
    program.write_text(f"#!/bin/sh\necho 'M: {summary}'; echo '9 states generated, 4 distinct'; exit 3")
    program.chmod(0o755)
    run = run_comitia(program, Model("M", tmp_path / "M.tla", tmp_path / "M.cfg"), 600)
    assert (run.figures == Run("pass", 1, 9, 4).figures) == agrees
