"""TLC, run on the output of `comitia export`, gives the same counts as Comitia on the original model."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.api import Request, run_check
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.commands.export import exported, write
from comitia.checker.common.targets.entries import Target
from comitia.checker.common.targets.lookup import find_target

from ..archive import read_archive

TESTDATA = Path(__file__).parent.parent / "testdata"
SPECS = sorted(path for path in (TESTDATA / "specs").glob("*.tla") if path.with_suffix(".cfg").exists())
CASES = sorted((TESTDATA / "export").glob("*.txt"))
TLC_SECONDS = 120

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("tlc_installed")]


def run_exported(target: Target, folder: Path) -> tlc.TlcResult:
    """Export a model and run TLC on it."""
    output = folder / "exported"
    write(exported(target), output, target.module)
    (config,) = output.glob("*.cfg")
    return tlc.run_tlc(config.with_suffix(".tla"), config, timeout_seconds=TLC_SECONDS)


def compare(target: Target, folder: Path) -> None:
    ours, theirs = run_check(target, Request("interpreted")), run_exported(target, folder)
    assert ours.verdict == theirs.verdict, theirs.message
    stats = ours.stats
    figures = [("generated", theirs.generated), ("distinct", theirs.distinct), ("depth", theirs.depth)]
    known = {name: figure for name, figure in figures if figure is not None}
    assert {name: getattr(stats, name) for name in known} == known


@pytest.mark.full(but=["plain"])
@pytest.mark.parametrize("path", CASES, ids=lambda path: path.stem)
def test_models_that_tlc_can_read_only_after_export(path: Path, tmp_path: Path) -> None:
    case = read_archive(path)
    given = [name for name in case.files if "/" not in name]
    case.unpack(tmp_path, given)
    module = next(tmp_path / name for name in case.command if name.endswith(".tla"))
    (config,) = tmp_path.glob("*.cfg")
    compare(Target(module.stem, module, config), tmp_path)


@pytest.mark.full(but=["FalseAssumption"])
@pytest.mark.parametrize("module", SPECS, ids=lambda path: path.stem)
def test_a_spec_exported(module: Path, tmp_path: Path) -> None:
    if module.stem == "RecursiveFunctionInAction" and tlc.installation().is_old:
        pytest.skip("needs a current TLC: 2.15 branches on a function's body without primes")
    compare(find_target(str(module)), tmp_path)


@pytest.mark.full
def test_raft_exported(tmp_path: Path) -> None:
    """TLC, run on the exported Raft model, gives the state counts that are recorded for that model.

    Other tests check that Comitia gives those counts too.
    """
    target = find_target("raft/single")
    theirs = run_exported(target, tmp_path)
    model = target.model
    assert model is not None
    expected = (model.verdict, model.generated, model.distinct, model.depth)
    assert (theirs.verdict, theirs.generated, theirs.distinct, theirs.depth) == expected
