"""Tests the check of a copy on a tiny protocol, which stands in for a bundled one."""

import itertools
import json
import shutil
from pathlib import Path

import pytest
from comitia.checker.hunts.edits import aiming, proofs
from comitia.checker.targets.catalog import Suite
from comitia.checker.targets.protocol_folders import FOLLOWED_MODULES

from ...support import run

TANK = r"""EXTENDS Naturals
CONSTANT Top
VARIABLES level, turns
Init == level = 0 /\ turns = 0
MayFill == level < 3
Fill(n) == MayFill /\ level' = level + n /\ UNCHANGED turns
Drain == level > 0 /\ level' = level - 1 /\ UNCHANGED turns
Turn == turns < Top /\ turns' = turns + 1 /\ UNCHANGED level
Next == Fill(1) \/ Drain \/ Turn
Margin == level < 6
NoSpill == level < 8"""
MODULES = {
    "Tank": TANK,
    "MCTank": "EXTENDS Tank\nStep == IF level = 0 THEN Fill(1) ELSE level > 0 /\\ Next",
    "TankProof": "EXTENDS Tank\nInv == level \\in 0..4 /\\ turns \\in 0..Top",
    "Gauge": "EXTENDS Naturals\nCONSTANT Top\nVARIABLE x\nInit == x = 0\nNext == x' = (x + 1) % Top\nLow == x < 9",
}
FILES = {
    **{f"{name}.tla": f"---- MODULE {name} ----\n{body}\n====" for name, body in MODULES.items()},
    "MCTank.cfg": "INIT Init NEXT Step CONSTANT Top = 1 INVARIANTS Margin NoSpill",
    "TankProof.cfg": "INIT Init NEXT Next CONSTANT Top = 1",
    "Gauge.cfg": "INIT Init NEXT Next CONSTANT Top = 2 INVARIANT Low",
    "origin.toml": 'digest = "1"',
    "models.toml": """warnings_version = 4
lemmas = ["Margin"]
[[model]]
name = "standard"
module = "MCTank.tla"
check_default = true
hunts = [{ steps = 5_000, constants.Top = 4 }, { steps = 5_000, model = "gauge", constants.Top = 5 }]
[[model]]
name = "gauge"
module = "Gauge.tla"
""",
}
PROOF = '[[proof]]\nname = "bounded"\nmodule = "TankProof.tla"\ninvariant = "Inv"\nconstants.Top = 6\nseconds = 1\n'
ONE_MORE = "Tank.tla", "level < 3", r"level < 3 + turns \div 4"


@pytest.fixture(autouse=True)
def copy(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    bundled = tmp_path / "bundled"
    (bundled / "tank").mkdir(parents=True)
    for name, text in FILES.items():
        (bundled / "tank" / name).write_text(text)
    shutil.copytree(bundled / "tank", "mine")
    monkeypatch.setitem(FOLLOWED_MODULES, "tank", "Tank")
    monkeypatch.setattr(aiming, "specs_folder", lambda: bundled)
    monkeypatch.setattr(aiming, "bundled_suite", lambda name: Suite(name, bundled))


def edit(file, old, new):
    path = Path("mine", file)
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def add_proof():
    Path("mine/models.toml").write_text(FILES["models.toml"] + PROOF)


def check(*options, exit_code=0):
    """Return the output on one line, and the JSON report."""
    result = run("check", "mine", "--json", "report.json", *options)
    assert result.exit_code == exit_code, result.output
    return " ".join(result.output.split()), json.loads(Path("report.json").read_text())


def test_an_unchanged_copy_takes_few_steps(compiler):
    Path("mine/MCTank.cfg").write_bytes(FILES["MCTank.cfg"].replace(" ", "\r\n").encode())
    Path("mine/._Tank.tla").write_bytes(b"\0")
    edit("Tank.tla", "MayFill ==", "\\* A comment.\nMayFill  ==")
    output, report = check("--strict")
    assert "no definition differs from tank effort: 2 unchanged hunts took a tenth" in output
    assert not report["comparison"]["further_hunts"]


@pytest.mark.pinned
@pytest.mark.parametrize(
    ("change", "options", "brief_hunts"),
    [
        (("MCTank.cfg", "NoSpill", "NoSpill CHECK_DEADLOCK FALSE"), (), 1),
        (("models.toml", "constants.Top = 4", "constants.Top = 3"), (), 1),
        (("models.toml", 'module = "Gauge.tla"', 'module = "Gauge.tla"\ninvariant = "x < 7"'), (), 1),
        (("MCTank.tla", "level > 0", "level >= 1"), (), 1),
        (None, ("--constant", "Top=2"), 0),
        (None, ("--invariant", "TRUE"), 0),
        (None, ("--seed", "1"), 0),
    ],
    ids=["config", "hunt", "entry", "model", "constant", "invariant", "seed"],
)
def test_any_other_change_keeps_the_steps(compiler, change, options, brief_hunts):
    if change:
        edit(*change)
    _, report = check(*options)
    assert len(report["comparison"]["brief_hunts"]) == brief_hunts


@pytest.mark.pinned
def test_a_new_step_is_shown_and_is_no_finding(compiler):
    edit(*ONE_MORE)
    output, report = check("--strict", "--workers", "1")
    assert "differs from tank: MayFill in Tank.tla" in output
    assert "step 8 with Top = 4: Fill(1): level = 4" in output
    assert report["comparison"]["further_hunts"] == ["Top = 4"]
    assert check("--workers", "3")[1]["comparison"] == report["comparison"]


@pytest.mark.parametrize(
    ("edits", "line"),
    [
        ([("Tank.tla", "level < 3", "level < 2")], "no walk met a step that the original forbids"),
        (
            [("Tank.tla", r"level = 0 /\ turns", r"level \in 0..1 /\ turns")],
            "an initial state that the original forbids",
        ),
        ([("TankProof.tla", "0..4", "0..3")], "no comparison was made: no hunt has read an edited module"),
        ([("Tank.tla", "level, turns", "turns, level")], "no comparison was made: the copy has other variables"),
        (
            [
                ("Tank.tla", "CONSTANT Top", "CONSTANT Top, Rate"),
                ("models.toml", "Top = 4", "Top = 4, constants.Rate = 2"),
                ("MCTank.cfg", "Top = 1", "Top = 1 Rate = 1"),
            ],
            "no comparison was made: the original does not fit the configuration",
        ),
        ([ONE_MORE, ("origin.toml", "1", "2")], "no comparison was made: the original is unknown"),
        ([("MCTank.cfg", "Margin NoSpill", "Margin")], "differs from tank: the configuration in MCTank.cfg"),
        (
            [
                ONE_MORE,
                ("Tank.tla", "Margin ==", "Few == level < 7\nMargin =="),
                ("MCTank.cfg", "INVARIANTS", "CONSTRAINT Few INVARIANTS"),
            ],
            "the copy has steps that the original forbids",
        ),
    ],
    ids=["fewer-steps", "initial-state", "unread", "variables", "constants", "other-release", "config", "constraint"],
)
def test_a_pass_says_what_was_compared(compiler, edits, line):
    for change in edits:
        edit(*change)
    output, _ = check("--strict")
    assert line in output
    assert ("differs from" in output) == ("unknown" not in line)


@pytest.mark.pinned
def test_an_error_in_the_original_is_reported_and_is_no_finding(compiler):
    Path("bundled/tank/Tank.tla").write_text(FILES["Tank.tla"].replace("level < 3", r"6 \div (3 - level) > 0"))
    edit("Tank.tla", "MayFill ==", "Unused == 0\nMayFill ==")
    output, _ = check("--strict")
    assert "some steps were not compared: the original cannot be evaluated" in output


@pytest.mark.pinned
def test_a_lemma_is_shown_at_once_and_harm_has_the_names_of_the_protocol(compiler, monkeypatch):
    monkeypatch.setattr("comitia.checker.report.progress._is_same_file", lambda *streams: True)
    edit("Tank.tla", "level < 3", r"level < 3 \/ turns = 4")
    output, report = check(exit_code=12)
    assert output.startswith("progress: the complete search passed: 8 states the lemma Margin is violated with Top = 4")
    assert (report["violated"], report["lemmas"]["has_harm"]) == ("NoSpill", True)
    assert {state["#meta"]["action"] for state in report["trace"]["states"][1:]} == {"Fill", "Turn"}
    assert run("replay", "mine/standard", "report.json").exit_code == 12


@pytest.mark.pinned
def test_a_failed_proof_is_a_warning(compiler):
    add_proof()
    edit("Tank.tla", "level < 3", "level < 5")
    output, report = check()
    assert "warning: the proof mine/bounded fails: Fill does not preserve" in output
    assert report["comparison"]["proofs"] == {"bounded": "not proved"}
    check("--strict", exit_code=1)
    edit("models.toml", PROOF, "")
    assert "the proof" not in check()[0]


def test_a_proof_beyond_its_time_is_not_proved(compiler, monkeypatch):
    monkeypatch.setattr(proofs, "CPU_SECONDS", 0.1)
    monkeypatch.setattr(proofs, "_run", lambda _proof: all(itertools.repeat(True)))
    add_proof()
    edit("Tank.tla", "level < 3", "level < 2")
    output, report = check("--strict", exit_code=1)
    assert "no longer ends within its limits" in output
    assert report["comparison"]["proofs"] == {"bounded": "not proved"}


@pytest.mark.pinned
def test_the_constants_of_a_failed_proof_aim_a_hunt(compiler):
    add_proof()
    edit("Tank.tla", "level < 3", r"level < 3 \/ turns = 6")
    _, report = check(exit_code=12)
    assert (report["violated"], report["hunted_in"]) == ("NoSpill", "Top = 6")
    assert run("replay", "mine/standard", "report.json").exit_code == 12


def test_only_a_proof_that_reads_an_edit_is_run(compiler):
    add_proof()
    edit("Gauge.tla", "x < 9", "x < 8")
    assert check()[1]["comparison"]["proofs"] == {}
    edit(*ONE_MORE)
    assert check("--strict")[1]["comparison"]["proofs"] == {"bounded": "proved"}


def test_a_missing_prover_fails_no_check(monkeypatch):
    monkeypatch.setattr(proofs, "find_spec", lambda _name: None)
    add_proof()
    edit(*ONE_MORE)
    output, _ = check("--strict", "--engine", "interpreted")
    assert "bounded is not run" in output
