"""Tests that the name of a protocol selects its general specification for the log of another implementation."""

import gzip
import json
from pathlib import Path

import comitia
import pytest
from click.testing import CliRunner
from comitia.checker.commands.validate import validate
from comitia.checker.conformance.batch import Judge
from comitia.checker.conformance.logs.foreign import is_foreign
from comitia.checker.conformance.spec_lookup import SPECS

LOG = '{"event": "bootstrapped", "node": "a", "term": 0, "index": 0, "voters": ["a"]}\n'
HEADER = '{"kind": "header", "format": 1, "spec": "Raft", "constants": {}}\n'
CHOICE = "specification: raft/RaftGeneral, chosen because"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("runs").mkdir()
    Path("runs/1.log").write_text(LOG)


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (f"starting\n{LOG}".encode(), True),
        (LOG.encode("utf-16"), True),
        (gzip.compress(LOG.encode(), mtime=0), True),
        ((LOG + HEADER).encode(), False),
        (b'{"vars": ["event"], "states": [{"event": 1}]}', False),
        (b'{"seq": 1, "action": "Timeout"}', False),
        (b"", False),
    ],
    ids=["banner", "utf-16", "gzip", "header", "itf", "lost header", "empty"],
)
def test_a_foreign_log_has_named_events_and_no_header(content, expected):
    Path("runs/1.log").write_bytes(content)
    assert is_foreign(Path("runs/1.log")) == is_foreign(Path("runs")) == expected


def test_a_folder_has_the_same_runs_as_with_the_full_name():
    Path("runs/2.ndjson").touch()
    assert Judge("raft").traces(["runs"]) == [Path("runs/1.log"), Path("runs/2.ndjson")]
    Path("runs/2.ndjson").write_text(HEADER)
    assert Judge("raft").traces(["runs"]) == [Path("runs/2.ndjson")]


@pytest.mark.parametrize("options", [[], ["--mapping", str(SPECS / "raft/RaftGeneral.trace.toml")]])
def test_the_choice_is_reported(options):
    result = CliRunner().invoke(validate, ["runs", "--spec", "raft", "--json", "out.json", *options])
    assert result.exit_code == 0 and result.stdout.count(CHOICE) == 1, result.output
    assert json.loads(Path("out.json").read_text())["traces"][0]["chosen_spec"] == "raft/RaftGeneral"


def test_standard_input_is_recognised_and_still_read_whole(monkeypatch):
    with Path("runs/1.log").open() as file:
        monkeypatch.setattr("sys.stdin", file)
        result = comitia.validate("-", "raft")
    assert result and CHOICE in result.report


@pytest.mark.parametrize("target", ["raft/Raft", "zab"])
def test_a_named_module_or_another_protocol_is_kept(target):
    assert "does not begin with a header" in comitia.validate("runs/1.log", target).report


def test_missing_events_are_not_listed_for_a_log_of_states():
    state = {"event": "state", "node": "a", "term": 0, "role": "follower", "commit": 0, "voters": ["a"]}
    Path("runs/1.log").write_text(json.dumps(state))
    output = CliRunner().invoke(validate, ["runs", "--spec", "raft"]).stdout
    assert "situations never reached" in output and "events that never occur" not in output
