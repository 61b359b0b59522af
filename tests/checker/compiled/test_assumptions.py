"""Slow assumptions are compiled, and give the same result as in the interpreter."""

from __future__ import annotations

import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from comitia.checker.compiled.driver import assumptions
from comitia.checker.compiled.toolchain import build
from comitia.checker.result import Verdict
from comitia.checker.runs.auto import AutoEngine
from comitia.checker.runs.interpreted import InterpretedEngine

from ..interpreted.models import problem

pytestmark = pytest.mark.usefixtures("compiler")

SLOW = r"ASSUME \A a, b \in 1..700 : Cardinality({a, b, a + b}) > 1"


def posed(folder, more=""):
    return problem(folder, "", f"---- MODULE M ----\nEXTENDS Integers, FiniteSets, TLC\n{SLOW}\n{more}\n====\n")


def outcome(model):
    result, expected = AutoEngine(patience_seconds=0).check(model), InterpretedEngine().check(model)
    assert (result.verdict, result.violated, str(result.error)) == (
        expected.verdict,
        expected.violated,
        str(expected.error),
    )
    assert signal.getsignal(signal.SIGVTALRM) is signal.SIG_DFL
    return result.verdict, result.engine


@pytest.mark.slow
@pytest.mark.parametrize("more", ["", "ASSUME TRUE"])
def test_true_assumptions_are_compiled(tmp_path, more):
    assert outcome(posed(tmp_path, more)) == (Verdict.PASS, "compiled")


@pytest.mark.slow(quick=1)
@pytest.mark.parametrize(
    ("more", "verdict"),
    [
        (r"ASSUME Last == \A a \in 1..9 : a < 9", Verdict.ASSUMPTION),
        ("ASSUME FALSE", Verdict.ASSUMPTION),
        (r"ASSUME \A a \in 0..9 : 1 \div a >= 0", Verdict.ERROR),
        (r"ASSUME CHOOSE a \in 1..9 : TRUE", Verdict.ERROR),
        (r"ASSUME \A a \in 60..70 : 2^a > 0", Verdict.PASS),
        ('ASSUME PrintT("once")', Verdict.PASS),
    ],
)
def test_the_interpreter_decides_everything_else(tmp_path, more, verdict):
    assert outcome(posed(tmp_path, more)) == (verdict, "interpreted")


@pytest.mark.slow
def test_the_interpreter_takes_over_at_the_memory_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(assumptions, "ARENA_BYTES", 1 << 20)
    assert outcome(posed(tmp_path)) == (Verdict.PASS, "interpreted")


@pytest.mark.slow
def test_no_compiler_is_needed(tmp_path, monkeypatch):
    monkeypatch.setattr(build, "_version", lambda _: None)
    assert outcome(posed(tmp_path)) == (Verdict.PASS, "interpreted")


@pytest.mark.slow
def test_assumptions_are_interpreted_outside_the_main_thread(tmp_path):
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(outcome, posed(tmp_path)).result() == (Verdict.PASS, "interpreted")


@pytest.mark.slow
def test_the_switch_leaves_assumptions_to_the_interpreter(tmp_path, monkeypatch):
    monkeypatch.setenv("COMITIA_DISABLE", "compiled_assumptions")
    assert outcome(posed(tmp_path)) == (Verdict.PASS, "interpreted")
