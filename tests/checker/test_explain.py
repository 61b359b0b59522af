"""Explanations of violations, as `comitia check` prints them."""

import json

import pytest
from click.testing import CliRunner
from comitia.checker.commands.check import check

HEAD = """---- MODULE M ----
EXTENDS Naturals
VARIABLE x
Init == x = [p \\in 1..2 |-> 0]
Up(p) == x[p] < 2 /\\ x' = [x EXCEPT ![p] = @ + 1]
Next == \\E p \\in 1..2 : Up(p)
Spec == Init /\\ [][Next]_x /\\ WF_x(Up(1))
Small == \\A p \\in 1..2 : x[p] >= 0 /\\ x[p] < 2
Typed == x \\in [1..2 -> 0..1]
Slow == [][x'[2] = x[2]]_x
Done == \\A p \\in 1..2 : x[p] = 0 ~> x[p] = 2
====
"""
CASES = {
    "INVARIANT Small": (12, ["for p = 1", "FALSE x[p] < 2", "x[p] = 2  (since step 3)"]),
    "INVARIANT Typed": (12, ["x[1] is 2, which is not in 0..1"]),
    "PROPERTY Slow": (13, ["FALSE x'[2] = x[2]", "x'[2] = 1"]),
    "": (11, ["Up for p = 1", "Up for p = 2", "FALSE x[p] < 2", "CHECK_DEADLOCK FALSE"]),
    "PROPERTY Done CHECK_DEADLOCK FALSE": (13, ["for p = 2", "Up(2) is enabled in state 3", "it is not fair"]),
}


@pytest.mark.parametrize("config", CASES)
def test_a_violation_is_explained(config, tmp_path):
    (tmp_path / "M.tla").write_text(HEAD)
    (tmp_path / "M.cfg").write_text(f"SPECIFICATION Spec\n{config}\n")
    report = tmp_path / "report.json"
    result = CliRunner().invoke(check, [str(tmp_path / "M.tla"), "--engine", "interpreted", "--json", str(report)])
    exit_code, phrases = CASES[config]
    assert result.exit_code == exit_code
    assert [phrase for phrase in phrases if phrase not in result.output] == []
    assert json.loads(report.read_text())["explanation"]["complete"]
