"""The comparison with Manyan: which of its runs counts, and how."""

import csv
import sys
from pathlib import Path

import pytest

from . import long_checks, native_rival
from .checkers import Run
from .corpus import HELD_OUT, TUNING
from .native_rival import LONG, SHORT, better_run, names_of, row_of, summary

pytestmark = pytest.mark.slow

STOPPED = Run("incomplete", 30, 9000, 1000)
PASSED = Run("pass", 6, 900, 100)


def test_the_models_are_paths_in_the_corpus():
    assert "Cjen1+consensus-tlaplus/msfp/SimpleValue" in names_of(SHORT, HELD_OUT)
    assert "tlaplus+Examples/specifications/KeyValueStore/MCKVSSafetyMedium" in names_of(LONG, TUNING)


def test_the_better_run_counts():
    assert better_run([Run("error", 0), Run("incomplete", 60, 0, 1500), STOPPED]) == STOPPED
    assert better_run([Run("error", 0), STOPPED, Run("pass", 7, 900, 100), PASSED]) == PASSED


def test_only_a_failure_of_comitia_stays_in_the_mean():
    def ours(verdict, distinct):
        return {"verdict": verdict, "distinct": distinct, "seconds": 3}

    rows = [
        row_of(LONG, "M", manyan, comitia)
        for manyan, comitia in [
            (STOPPED, ours("incomplete", 1000)),
            (PASSED, ours("pass", 100)),
            (Run("invariant", 6, 9, 7), ours("invariant", 8)),
            (STOPPED, ours("pass", 999)),
            (PASSED, ours("pass", 101)),
            (PASSED, ours("invariant", 100)),
            (Run("error", 1), None),
            (STOPPED, ours("property", 20)),
        ]
    ]
    assert [row.ratio for row in rows] == [10, 2, 2, 0.125, 0.025, 0.025, None, None]
    assert [bool(row.failure) for row in rows] == [False] * 3 + [True] * 3 + [False] * 2
    assert [(row.model, row.ratio) for row in summary(rows[:2] + rows[6:])] == [
        ("mean of 2", pytest.approx(20**0.5)),
        ("least of 2", 2),
        ("greatest of 2", 10),
    ]


def test_the_rival_runs_offline_with_the_modules_and_sets_the_number_of_states(tmp_path, monkeypatch, capsys):
    name = names_of(LONG, TUNING)[0]
    module = tmp_path / f"{name}.tla"
    module.parent.mkdir(parents=True)
    for path in (module, module.with_suffix(".cfg"), tmp_path / "SequencesExt.tla"):
        path.touch()

    def timed(command, *_, **__):
        assert command[:2] == ["unshare", "-n"] and f"-DTLA-Library={tmp_path}" in command
        distinct = 2000 if "-jit" in command else 1000
        return 124, f"5000 states generated, {distinct} distinct states found, 9 states left on queue.\n", 30

    def search(*words):
        return {"verdict": "incomplete", "distinct": int(words[words.index("--max-states") + 1]), "seconds": 6}

    monkeypatch.setattr(native_rival, "timed", timed)
    monkeypatch.setattr(native_rival, "search", search)
    monkeypatch.setattr(long_checks, "compile_runtime", lambda _, cache: cache.mkdir())
    programs = ["--comitia", str(Path(sys.executable).with_name("comitia")), "--manyan", "manyan"]
    folders = ["--corpus", str(tmp_path), "--modules", str(tmp_path)]
    monkeypatch.setattr(sys, "argv", ["native_rival", *programs, *folders, "--only", name])
    with pytest.raises(SystemExit) as ending:
        native_rival.main()

    row = next(csv.DictReader(capsys.readouterr().out.splitlines()))
    assert (ending.value.code, row["distinct"], row["ratio"]) == (False, "2000", "5.0")
