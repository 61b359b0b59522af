"""Comitia's per-action counts match TLC's `-coverage`, and its `--continue` matches TLC's `-continue`."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from comitia.checker.api import Request, run_check
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.common.control.interface import Options
from comitia.checker.common.results.check_result import CheckResult, Verdict
from comitia.checker.common.targets.lookup import find_target

SPECS = Path(__file__).parent.parent / "testdata" / "specs"
ACTION = re.compile(r"^<(\w+) line .* of module \w+(?: \([\d ]+\))?>: (\d+):(\d+)$", re.MULTILINE)
"""Matches a line of TLC's coverage output: the action or one disjunct of it, its distinct and generated states."""
TLC_SECONDS = 60
GOING_ON = """---- MODULE GoingOn ----
EXTENDS Integers
VARIABLES x, y
Init == x \\in 0..2 /\\ y = 0
Step == x < 6 /\\ x' = x + 1 /\\ y' \\in 0..1
Back == x > 3 /\\ y = 1 /\\ x' = 0 /\\ UNCHANGED y
Next == Step \\/ Back
Low == x < 3
Zero == y = 0 \\/ x < 2
Up == [][x' > x]_x
====
"""
GOING_ON_CONFIG = "INIT Init NEXT Next INVARIANTS Low Zero PROPERTY Up"

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("tlc_installed")]


def tlc_output(folder: Path, module: Path, *options: str) -> str:
    """Run TLC on a module and its configuration without a deadlock check, and return the output."""
    for file in module.parent.glob("*.tla"):
        shutil.copyfile(file, folder / file.name)
    installation = tlc.installation()
    config = module.with_suffix(".cfg").read_text()
    (folder / "TlcModel.cfg").write_text(tlc.LINE_STATEMENTS.sub("", config) if installation.is_old else config)
    arguments = ["-workers", "1", "-deadlock", "-config", "TlcModel.cfg", "-metadir", str(folder / "meta"), *options]
    return subprocess.run(
        installation.command_in(folder, *arguments, module.stem),
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=TLC_SECONDS,
        check=False,
    ).stdout


def ours(module: Path, options: Options) -> CheckResult:
    return run_check(find_target(str(module), deadlock=False), Request("interpreted", options=options))


def models() -> list[Path]:
    return [path for path in sorted(SPECS.glob("*.tla")) if path.with_suffix(".cfg").exists()]


@pytest.mark.full(but=["ChooseOrder"])
@pytest.mark.parametrize("module", models(), ids=lambda path: path.stem)
def test_action_counts_match_tlc(tmp_path: Path, module: Path) -> None:
    if module.stem == "RecursiveFunctionInAction" and tlc.installation().is_old:
        pytest.skip("needs a current TLC: 2.15 branches on a function's body without primes")
    found = ours(module, Options(coverage=True))
    if found.verdict is not Verdict.PASS:
        pytest.skip("TLC's figures are those of a complete search")
    output = tlc_output(tmp_path, module, "-coverage", "1")
    theirs: dict[str, tuple[int, int]] = {}
    for name, distinct, generated in ACTION.findall(output):
        before = theirs.get(name, (0, 0))
        theirs[name] = (before[0] + int(generated), before[1] + int(distinct))
    assert theirs, output
    known = {name.rpartition("!")[2]: figures for name, figures in found.stats.actions.items()}
    compared = {name: figures for name, figures in theirs.items() if name in known}
    assert compared == {name: figures for name, figures in known.items() if name in theirs}
    assert compared or set(theirs) <= {"Init"}


def test_continue_explores_the_same_states_as_tlc(tmp_path: Path) -> None:
    module = tmp_path / "GoingOn.tla"
    module.write_text(GOING_ON)
    module.with_suffix(".cfg").write_text(GOING_ON_CONFIG)
    found = ours(module, Options(keep_going=True))
    folder = tmp_path / "tlc"
    folder.mkdir()
    theirs = tlc.parse_output(tlc_output(folder, module, "-continue"), 0, 0.0)
    assert (found.stats.generated, found.stats.distinct) == (theirs.generated, theirs.distinct)
    assert sorted(str(one.violated) for one in found.violations) == ["Low", "Up", "Zero"]
    for name in ("Low", "Zero", "Up"):
        assert name in theirs.output
