"""A command that fails or is stopped still writes the reports that it was asked for."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main

pytestmark = pytest.mark.slow

COUNTER = r"""---- MODULE Counter ----
EXTENDS Naturals, TLC
CONSTANT N
VARIABLE x
Init == x = 0
Next == (N = 1 => x < 3) /\ x' = x + 1 /\ (x = 10 => PrintT("searching"))
====
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_a_terminated_sweep_reports_its_finished_rows():
    Path("Counter.tla").write_text(COUNTER)
    Path("Counter.cfg").write_text("INIT Init NEXT Next CONSTANT N = 1")
    line = "sweep Counter.tla --constant N=1..2 --no-deadlock --invariant x>=0 --engine interpreted"
    line += " --junit r.xml --json r.json"
    command = [sys.executable, "-u", "-m", "comitia", *line.split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert any("searching" in text for text in process.stdout)
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 143
    report, junit = json.loads(Path("r.json").read_text()), Path("r.xml").read_text()
    assert (report["exit_code"], [row["verdict"] for row in report["results"]]) == (143, ["pass"])
    assert "N = 1" in junit and "interrupted" in junit


def test_a_specification_that_cannot_be_loaded_replaces_earlier_reports():
    Path("history.edn").write_text("")
    Path("r.json").write_text('{"exit_code": 0}')
    result = CliRunner().invoke(
        main, ["linearize", "history.edn", "--spec", "No.tla", "--junit", "r.xml", "--json", "r.json"]
    )
    assert json.loads(Path("r.json").read_text())["exit_code"] == result.exit_code == 255
    assert "unknown specification" in Path("r.xml").read_text()


def test_a_file_that_was_refused_as_an_output_is_kept():
    Path("history.edn").write_text("{:type :invoke}")
    result = CliRunner().invoke(main, ["linearize", "other.edn", "--spec", "register", "--json", "history.edn"])
    assert (result.exit_code, Path("history.edn").read_text()) == (255, "{:type :invoke}")
