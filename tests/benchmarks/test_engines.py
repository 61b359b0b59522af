"""The engine benchmark: model selection, and the contents of its tables."""

from __future__ import annotations

import json

from ..checker.interpreted.models import COUNTER, COUNTER_CONFIG
from . import engines
from .corpus import Model, candidates, models_in, trial
from .engines import Row, report, without_properties
from .peer import Run


def row(theirs, ours, *, distinct=50, safety=None, verdict="pass"):
    return Row("M", Run(verdict, 100, 50, theirs), Run("pass", 100, distinct, ours, ours / 2), ours / 4, safety)


def test_the_safety_variant_has_no_properties(tmp_path):
    model = Model("M", tmp_path / "M.tla", tmp_path / "M.cfg")
    model.config.write_text(
        "SPECIFICATION Spec \\* PROPERTY Old\n"
        "PROPERTIES Live (* INVARIANT *) Other!Spec\n"
        "INVARIANT TypeOK\nPROPERTY\nLast\n"
    )
    safety = without_properties(model, tmp_path)
    assert safety.config.read_text().split() == ["SPECIFICATION", "Spec", "INVARIANT", "TypeOK"]
    assert without_properties(safety, tmp_path) is None


def test_the_mean_covers_only_slow_models_with_equal_counts():
    rows = [row(40, 1), row(40, 4, safety=3), row(1, 1), row(300, 1, verdict="timeout"), row(90, 1, distinct=49)]
    lines = list(report(rows, 10))
    assert "| M | 50 | 40 | 4.0 | 10 | search 50% | 3.0 |" in lines
    assert lines[-4:] == [
        "All 2 models: geometric mean 20.0, least 10.0.",
        "Properties multiply the time of 1 models by 1.33; most: M 1.33.",
        "3 of 5 models have equal figures; TLC did not finish 1.",
        "M DIFFERS: TLC pass 100 50 ; ours pass 100 49 ",
    ]


def test_a_model_is_found_once_and_retried_without_a_deadlock_check(tmp_path):
    for name in ("first", "fork"):
        (tmp_path / name / "models").mkdir(parents=True)
        (tmp_path / name / "Count.tla").write_text("")
        (tmp_path / name / "Counter.tla").write_text(COUNTER.replace("Inc \\/ Reset", "Inc"))
        (tmp_path / name / "models" / "Counter_small.cfg").write_text(COUNTER_CONFIG)
    (model,) = models_in(tmp_path)
    assert (model.name, model.module.name) == ("first/models/Counter_small", "Counter.tla")
    survey = tmp_path / "survey.json"
    survey.write_text(json.dumps({model.name: trial(model, 600)}))
    assert [one.check_deadlock for one in candidates(tmp_path, survey)] == [False]


def test_counts_that_differ_must_equal_those_of_one_worker(monkeypatch):
    def again(verdict, distinct):
        monkeypatch.setattr(engines, "run_theirs", lambda *_: Run(verdict, 100, distinct, 80))
        found = engines.recounted(row(40, 1, distinct=49), None, 300)
        return found.differs, found.ratio

    assert [again("pass", 49), again("pass", 50), again("timeout", None)] == [(False, 40), (True, 40), (True, 40)]
