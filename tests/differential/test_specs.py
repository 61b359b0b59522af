"""Comitia and TLC agree on all counts for tests/testdata/specs, where each spec tests one point of semantics."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.api import Request, run_check
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.common.results.check_result import Verdict
from comitia.checker.common.targets.lookup import find_target

from .support import SPECS

TLC_SECONDS = 60

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("tlc_installed")]


@pytest.mark.full(but=["ActionProperty"])
@pytest.mark.parametrize("module", sorted(SPECS.glob("*.tla")), ids=lambda path: path.stem)
def test_a_spec_matches_tlc(module: Path) -> None:
    if not module.with_suffix(".cfg").exists():
        pytest.skip("a module that others use")
    if module.stem == "RecursiveFunctionInAction" and tlc.installation().is_old:
        pytest.skip("needs a current TLC: 2.15 branches on a function's body without primes")
    target = find_target(str(module))
    ours = run_check(target, Request("interpreted", trusts_reduction=True))
    theirs = tlc.run_tlc(target.module, target.config, timeout_seconds=TLC_SECONDS)
    assert ours.verdict == theirs.verdict, theirs.message
    if ours.verdict is not Verdict.ASSERT:
        assert ours.exit_code == theirs.exit_code
    stats = ours.stats
    figures = [("generated", theirs.generated), ("distinct", theirs.distinct), ("depth", theirs.depth)]
    known = {name: figure for name, figure in figures if figure is not None}
    assert {name: getattr(stats, name) for name in known} == known
    if theirs.states:
        assert ours.counterexample is not None
        assert len(ours.counterexample.steps) == len(theirs.states)
