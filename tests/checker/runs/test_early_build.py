"""The first check of a long specification compiles it in another process. That may change nothing but the time."""

from __future__ import annotations

import os

import pytest
from comitia.checker.compiled.toolchain import shared_parts
from comitia.checker.control import background, workers
from comitia.checker.control.interface import CHECK, Options
from comitia.checker.runs import compiled, early_build
from comitia.checker.runs.compilation import Compilation
from comitia.checker.runs.compiled import AutoEngine
from comitia.checker.runs.interpreted import InterpretedEngine
from comitia.model.verifying import VERIFY_VARIABLE

from ..compiled.support import hand_over_after, make_model, verdict_trace_and_counts

BODY = r"""CONSTANTS a, b
VARIABLE count
Node == {a, b}
Init == count = [n \in Node |-> 0]
Add(n) == count[n] < 9 /\ count' = [count EXCEPT ![n] = @ + 1]
Never == count[a] + count[b] > 99 /\ UNCHANGED count
Next == Never \/ \E n \in Node : Add(n)
Symmetry == Permutations(Node)
Fair == count[b] < 7 \/ count[a] > 0
"""
CONSTANTS = "CONSTANTS a = a b = b "
OPTIONS = Options(symmetry=CHECK)


@pytest.fixture
def builds(monkeypatch, compiler):
    """List the early builds. Any model counts as long."""
    shared_parts.runtime_objects(compiler)
    monkeypatch.setenv(VERIFY_VARIABLE, "0")
    monkeypatch.setattr(early_build, "LEAST_NODES", 0)
    monkeypatch.setattr(early_build, "may_fork", lambda: True)  # the test runner has threads
    monkeypatch.setattr(early_build, "has_idle_processor", lambda: True)
    started = []

    def start(*arguments):
        started.append(early_build.EarlyBuild(*arguments))
        return started[-1]

    monkeypatch.setattr(compiled, "EarlyBuild", start)
    return started


@pytest.mark.pinned
@pytest.mark.parametrize(
    ("config", "translation_count"),
    [
        pytest.param("", 0, id="plain"),
        pytest.param("SYMMETRY Symmetry INVARIANT Fair", 1, id="refuted-symmetry"),
    ],
)
def test_the_search_takes_the_executable_only_after_a_right_guess(
    tmp_path, monkeypatch, builds, config, translation_count
):
    translated = []
    generate = Compilation.generate
    monkeypatch.setattr(Compilation, "generate", lambda own: translated.append(own) or generate(own))
    # Without the test of the guess, the key of the cache must still tell the two translations apart.
    monkeypatch.setattr(early_build.EarlyBuild, "has_guessed_right", True)
    hand_over_after(monkeypatch, 2)

    result = AutoEngine(2).check(make_model(tmp_path, BODY, CONSTANTS + config), options=OPTIONS)
    found = (verdict_trace_and_counts(result), result.warnings)
    assert (result.engine, len(builds), len(translated)) == ("compiled", 1, translation_count)
    expected = InterpretedEngine().check(make_model(tmp_path, BODY, CONSTANTS + config), options=OPTIONS)
    assert found == (verdict_trace_and_counts(expected), expected.warnings)


def test_a_short_search_ends_the_build_and_the_next_starts_none(tmp_path, builds):
    for _ in range(2):
        assert AutoEngine(2, patience_seconds=1e6).check(make_model(tmp_path, BODY, CONSTANTS)).engine == "interpreted"
    assert [build.is_alive() for build in builds] == [False]


@pytest.mark.parametrize(("worker_count", "options"), [(1, Options()), (2, Options(memory_bytes=1 << 40))])
def test_a_limit_on_workers_or_memory_prevents_it(tmp_path, builds, worker_count, options):
    AutoEngine(worker_count, patience_seconds=1e6).check(make_model(tmp_path, BODY, CONSTANTS), options=options)
    assert not builds


@pytest.mark.parametrize(("start", "is_built"), [("TRUE", True), ("TLCSet(1, 0)", False)])
def test_a_model_with_effects_is_left_alone(tmp_path, monkeypatch, builds, start, is_built):
    marker = tmp_path / "built"
    monkeypatch.setattr(Compilation, "compile", lambda _: marker.touch())  # the hand-over does not call this
    hand_over_after(monkeypatch, 2)
    result = AutoEngine(2).check(make_model(tmp_path, BODY.replace("Init ==", f"Init == {start} /\\"), CONSTANTS))
    assert (result.stats.distinct, len(builds), marker.exists()) == (100, 1, is_built)


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_failing_work_ends_only_its_own_process():
    parent = os.getpid()
    child = background.Background(lambda: int("no number"))
    while child.is_alive():
        child.join(1)
    assert os.getpid() == parent


@pytest.mark.parametrize(("running", "is_idle"), [(3, True), (4, False)])
def test_a_busy_machine_has_no_processor_for_it(tmp_path, monkeypatch, running, is_idle):
    (tmp_path / "proc").mkdir()
    (tmp_path / "proc/loadavg").write_text(f"9.00 9.00 9.00 {running}/351 77\n")
    monkeypatch.setattr(workers, "processors", lambda _: 4)
    monkeypatch.setattr(os, "cpu_count", lambda: 4)
    assert workers.has_idle_processor(tmp_path) is is_idle
