"""The benchmark stops TLC runs that cannot finish in time, and parses the results of the others."""

from __future__ import annotations

import sys

import pytest

from ..checker.interpreted.models import COUNTER, COUNTER_CONFIG
from . import peer
from .corpus import Model, trial


@pytest.mark.parametrize(
    ("reports", "is_hopeless"),
    [
        ([(3, 0), (13, 50), (23, 100)], True),
        ([(3, 0), (13, 50)], False),
        ([(3, 0), (13, 100), (23, 110)], False),
        ([(3, 0), (63, 0)], False),
        ([(40, 10)], False),
        ([(3, 0), (283, 2520)], True),
        ([(3, 0), (299, 3000), (299, 3000)], False),
    ],
)
def test_tlc_is_stopped_only_if_its_best_pace_is_too_slow(reports, is_hopeless):
    assert peer.is_hopeless(reports, 3000, 300) == is_hopeless


def test_tlc_is_not_stopped_for_its_pace_on_a_model_of_few_states():
    assert not peer.is_hopeless([(3, 1), (149, 4)], 11, 300)


def test_a_process_is_stopped_by_its_reports_or_by_the_timeout(tmp_path, monkeypatch):
    waiting = "import time; time.sleep(600)"
    assert peer.watched([sys.executable, "-c", waiting], tmp_path, 10, 0.1).verdict == "timeout"
    seen = []
    monkeypatch.setattr(peer, "is_hopeless", lambda reports, *_: seen.append(reports[-1][1]) or True)
    line = "Progress(3) at noon: 1,200 states generated (7 s/min), 80 distinct states found (5 ds/min)"
    run = peer.watched([sys.executable, "-uc", f"print({line!r}); {waiting}"], tmp_path, 10, 600)
    assert (run.verdict, seen) == ("timeout", [1200])


@pytest.mark.slow
def test_tlc_gives_the_counts_of_the_survey(tmp_path):
    model = Model("Counter", tmp_path / "Counter.tla", tmp_path / "Counter.cfg")
    model.module.write_text(COUNTER)
    model.config.write_text(COUNTER_CONFIG)
    found = trial(model, 600)
    assert peer.run_theirs(model, 1, found["generated"], 600).figures == ("pass", found["generated"], found["distinct"])
