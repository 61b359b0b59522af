"""Tests that `comitia validate` reads ITF documents as traces of states."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.cli import main

MODULE = r"""---- MODULE Tally ----
EXTENDS Naturals
CONSTANTS Node, Limit
VARIABLES count, last
Init == count = [n \in Node |-> 0] /\ last = {}
Up(n) == count[n] < Limit /\ count' = [count EXCEPT ![n] = @ + 1] /\ last' = {<<n, [at |-> count[n]]>>}
Next == \E n \in Node : Up(n)
Low == \E n \in Node : count[n] < Limit
====
"""


def run(*arguments):
    return CliRunner().invoke(main, arguments, catch_exceptions=False)


def validate(document):
    Path("run.itf.json").write_text(document if isinstance(document, str) else json.dumps(document, indent=1))
    return run("validate", "run.itf.json", "--spec", "Tally.tla", "--strict")


@pytest.fixture
def trace(tmp_path, monkeypatch):
    """Return a counterexample of five states, without the metadata of its states."""
    monkeypatch.chdir(tmp_path)
    Path("Tally.tla").write_text(MODULE)
    Path("Tally.cfg").write_text("INIT Init NEXT Next CONSTANTS Node = {a, b} Limit = 2")
    run("check", "Tally.tla", "--invariant", "Low", "--engine", "interpreted", "--itf", "run.itf.json")
    document = json.loads(Path("run.itf.json").read_text())
    assert validate(document).exit_code == 0
    return {**document, "states": [{"count": one["count"], "last": one["last"]} for one in document["states"]]}


def test_each_state_must_follow_from_the_one_before(trace):
    for order, code in (("0", 0), ("001123", 0), ("1234", 1), ("1", 1), ("0134", 1), ("01243", 1)):
        assert validate({**trace, "states": [trace["states"][int(at)] for at in order]}).exit_code == code, order
    assert [validate({**trace, "loop": loop}).exit_code for loop in (4, 0, 5)] == [0, 1, 2]


def test_parameters_are_constants_and_quints_metadata_is_skipped(trace):
    for limit, code in ((2, 0), (1, 1)):
        states = [{**state, "Limit": limit, "mbt::actionTaken": "Up"} for state in trace["states"]]
        document = {"params": ["Limit"], "vars": [*trace["vars"], "mbt::actionTaken"], "states": states}
        assert validate(document).exit_code == code


def test_a_malformed_document_is_refused(trace):
    first, second, *_ = trace["states"]
    for document, message in (
        ({**trace, "states": []}, "has no `states`"),
        ({**trace, "lop": 0}, 'unknown key "lop"'),
        ({**trace, "states": [first, {"count": second["count"]}]}, 'state 1 lacks "last"'),
        ({**trace, "states": [first, {**second, "more": 1}]}, 'undeclared variable "more"'),
        ({**trace, "states": [first, {**second, "#meta": {"index": 2}}]}, "states are missing"),
        ({**trace, "states": [first, {**second, "last": None}]}, "not a TLA+ value"),
        ({"vars": ["cont"], "states": [{"cont": 1}]}, "did you mean `count`?"),
        (json.dumps(trace)[:-2], "invalid JSON"),
        (json.dumps(trace).replace('"last": {"#set": []}', '"last": 1, "last": {"#set": []}'), "occurs twice"),
    ):
        result = validate(document)
        assert result.exit_code == 2 and message in result.stderr, message
