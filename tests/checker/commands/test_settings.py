"""Constants, invariants and properties given on the command line, and `comitia sweep`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner, Result
from comitia.checker.commands.cli import main
from comitia.checker.commands.variants import combinations, values_of

pytestmark = pytest.mark.slow

MODULE = """---- MODULE Tank ----
EXTENDS Naturals
CONSTANTS Room, Kinds, Start(_)
VARIABLES level, kind
Init == level = Start("here") /\\ kind \\in Kinds
Fill == level < Room /\\ level' = level + 1 /\\ kind' = kind
Drain == level = Room /\\ level' = 0 /\\ kind' = kind
Next == Fill \\/ Drain
Spec == Init /\\ [][Next]_<<level, kind>>
Low == level < 4
====
"""
CONFIG = """\\* A tank.
SPECIFICATION Spec
CONSTANTS
  Room = 3   \\* litres
  Kinds = {water, oil}
  Start(here) = 0
INVARIANT Low
"""


@pytest.fixture
def tank(tmp_path: Path) -> str:
    (tmp_path / "Tank.tla").write_text(MODULE, encoding="utf-8")
    (tmp_path / "Tank.cfg").write_text(CONFIG.replace("Start(here)", "Start"), encoding="utf-8")
    return str(tmp_path / "Tank.tla")


def run(*arguments: str) -> Result:
    return CliRunner().invoke(main, list(arguments))


def distinct(*arguments: str) -> int:
    result = run("check", *arguments, "--engine", "interpreted", "--json", "-")
    return json.loads(result.stdout)["distinct"]


def test_the_option_overrides_a_constant(tank: str) -> None:
    assert distinct(tank) == 8
    assert distinct(tank, "--constant", "Room = 1 + 1", "--constant", "Kinds={sand}") == 3
    assert run("check", tank, "--constant", "Room=4").exit_code == 12
    assert "no constant `Rom`" in run("check", tank, "--constant", "Rom=4").stderr
    assert run("check", tank, "--constant", "Room").exit_code == 2


def test_the_option_overrides_all_assignments_of_a_constant(tank: str) -> None:
    config = Path(tank).with_suffix(".cfg")
    config.write_text(f"{config.read_text()}CONSTANT Room = 5\n", encoding="utf-8")
    assert distinct(tank, "--constant", "Room=2") == 6


def test_a_configuration_within_the_module(tank: str) -> None:
    config = Path(tank).with_suffix(".cfg")
    section = config.read_text().replace("INVARIANT Low", "").replace("Room = 3", "Room = 5")
    module = MODULE.replace("====", "Calm == [](level < 4)\n====")
    Path(tank).write_text(f"{module}---- CONFIG Tank ----\n{section}====\n", encoding="utf-8")
    config.unlink()
    assert distinct(tank) == 12
    assert distinct(tank, "--constant", "Room=2", "--invariant", "Low") == 6
    assert run("check", tank, "--invariant", "Low").exit_code == 12
    assert run("check", tank, "--property", "Calm").exit_code == 12


def test_a_module_without_a_configuration(tank: str) -> None:
    Path(tank).with_suffix(".cfg").unlink()
    assert run("check", tank).exit_code == 255
    assert distinct(tank, "--constant", "Room=3", "--constant", "Kinds={1}", "--constant", "Start=1") == 4


@pytest.mark.parametrize(
    ("option", "expression", "exit_code"),
    [
        ("--invariant", "level <= Room", 0),
        ("--invariant", "level # 2", 12),
        ("--invariant", "kind # oil", 12),
        ("--invariant", "Low", 0),
        ("--invariant", "level' = 1", 151),
        ("--invariant", "depth = 1", 151),
        ("--invariant", "level <", 150),
        ("--property", "[][level' # level]_level", 0),
        ("--property", "[][level' > level]_level", 13),
        ("--property", "<>(level = 3)", 13),
    ],
)
def test_an_expression_is_checked(tank: str, option: str, expression: str, exit_code: int) -> None:
    result = run("check", tank, option, expression)
    assert (result.exit_code, "Traceback" in result.output) == (exit_code, False), result.output
    if exit_code in (12, 13):
        assert expression in result.stdout


def test_value_lists_are_split_at_top_level_commas() -> None:
    assert values_of("1..3") == ["1", "2", "3"]
    assert values_of('{"a, b"}, {1, 2} ,<<1, <<2>>>>') == ['{"a, b"}', "{1, 2}", "<<1, <<2>>>>"]
    assert list(combinations(["A=1..2", "B <- X, Y"])) == [{"A": a, "B": f"<- {b}"} for a in "12" for b in "XY"]


def test_a_sweep_over_constants(tank: str, tmp_path: Path) -> None:
    sweep = ("sweep", tank, "--engine", "interpreted", "--constant", "Room=2..6")
    result = run(*sweep, "--constant", "Kinds={1}", "--json", str(tmp_path / "table.json"))
    rows = json.loads((tmp_path / "table.json").read_text())["results"]
    assert [(row["constants"]["Room"], row["verdict"], row["violated"], row["distinct"]) for row in rows[:3]] == [
        ("2", "pass", None, 3),
        ("3", "pass", None, 4),
        ("4", "invariant", "Low", 5),
    ]
    assert (result.exit_code, len(result.stdout.splitlines())) == (12, 6)
    assert len(run(*sweep, "--until", "violated").stdout.splitlines()) == 4


def test_all_reports_fail_if_a_sweep_misses_its_violation(tank: str, tmp_path: Path) -> None:
    junit = tmp_path / "junit.xml"
    options = "--engine=interpreted", "--until=violated", "--json=-", f"--junit={junit}"
    result = run("sweep", tank, "--constant", "Room=1..2", *options)
    assert (result.exit_code, json.loads(result.stdout)["verdict"]) == (1, "fail")
    assert 'failures="1"' in junit.read_text()


def test_a_row_that_cannot_be_evaluated(tank: str) -> None:
    sweep = ("sweep", tank, "--engine", "interpreted", "--constant", 'Room=2,"much",5')
    result = run(*sweep, "--json", "-")
    rows = json.loads(result.stdout)["results"]
    assert [row["verdict"] for row in rows] == ["pass", "error", "invariant"]
    assert rows[0]["error"] is None and rows[1]["error"]["line"] is not None
    assert result.exit_code not in (0, 1) and "Traceback" not in result.stderr
    assert run(*sweep, "--until", "violated").exit_code == 0


def test_a_sweep_without_values(tank: str) -> None:
    assert run("sweep", tank, "--constant", "Room=1,,2").exit_code == 2
