"""Tests the explanation of a trace specification that rejects its log."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main

SPEC = r"""---- MODULE Till ----
EXTENDS Naturals, Sequences, TLC
VARIABLES total, l
Log == <<2, 4, 7, 9>>
Init == total = 0 /\ l = 1
Reset == Log[l] = 0 /\ total' = 0 /\ l' = l + 1
Pay == total' = total + 2 /\ l' = l + 1
Logged == total' = Log[l]
LoggedPay == Pay /\ Logged
Next == Reset \/ LoggedPay
Noisy == PrintT("trying") /\ Next
Looping == Next \/ (total' = 0 /\ l' = 1)
AtLevel == LET i == TLCGet("level") IN total' = Log[i]
Matched == [](l <= Len(Log) => [](TLCGet("queue") = 1 \/ l > Len(Log)))
Accepted == TLCGet("stats").diameter - 1 = Len(Log)
====
"""
ACCEPTED = " POSTCONDITION Accepted CHECK_DEADLOCK FALSE"


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("Till.tla").write_text(SPEC)

    def run(config, engine="interpreted"):
        Path("Till.cfg").write_text(f"INIT Init NEXT {config}")
        result = CliRunner().invoke(main, ["check", "Till.tla", "--engine", engine, "--json", "out.json"])
        return result, json.loads(Path("out.json").read_text())

    return run


@pytest.mark.parametrize(
    ("config", "engine", "action"),
    [
        ("Next" + ACCEPTED, "interpreted", "LoggedPay"),
        pytest.param("Next" + ACCEPTED, "compiled", "LoggedPay", marks=pytest.mark.slow),
        ("Next PROPERTY Matched CHECK_DEADLOCK FALSE", "interpreted", "LoggedPay"),
        ("Pay ACTION_CONSTRAINT AtLevel POSTCONDITION Accepted", "interpreted", "AtLevel"),
    ],
)
def test_the_report_leads_with_the_entry_and_the_closest_action(check, config, engine, action):
    result, report = check(config, engine)
    assert result.stdout.splitlines()[1:3] == ["state 3 is the deepest, and has no successor:", "  at Log[3] = 7"]
    closest = report["dead_end"]["actions"][0]
    assert closest["name"] == action
    assert closest["reasons"][0]["text"].startswith("total' = Log[")


def test_a_state_with_a_successor_is_no_dead_end(check):
    result, report = check("Looping" + ACCEPTED)
    assert result.exit_code == 10 and "dead_end" not in report


def test_the_explanation_repeats_no_output(check):
    result, report = check("Noisy" + ACCEPTED)
    assert "dead_end" in report and result.output.count("trying") == 3
