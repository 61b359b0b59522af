"""Tests what validation takes from a model's configuration, and what it collects from the log instead."""

import json
import os
from pathlib import Path

import comitia
import pytest
from click.testing import CliRunner
from comitia.checker.commands.validate import validate as command

pytestmark = pytest.mark.pinned

SPEC = r"""---- MODULE Votes ----
EXTENDS FiniteSets, Naturals
CONSTANTS Client, Term
VARIABLES votes, term
Init == votes = [c \in Client |-> 0] /\ term = 0
Vote(c) == votes' = [votes EXCEPT ![c] = 1] /\ UNCHANGED term
Adopt(t) == term' = t /\ UNCHANGED votes
Decide == %s /\ UNCHANGED <<votes, term>>
Act(d) == Vote(d)
Next == (\E c \in Client : Act(c)) \/ (\E t \in Term : Adopt(t)) \/ Decide
NeverFalls == [][term' >= term]_term
Grows == <>(term = 9)
Small == term < 3
Safe == NeverFalls /\ []Small
Both == Init /\ NeverFalls /\ WF_term(Decide)
====
"""
SMALL = "CONSTANTS Client = {w1, w2, w3} Term = {1, 2}"
QUORUM = r"2 * Cardinality({c \in Client : votes[c] = 1}) > Cardinality(Client)"
MAPPING = """unobserved = ["votes", "term"]
%s
[log]
order = "file"
[events]
vote = { action = "Vote", args = { c = "id" } }
adopt = { action = "Adopt", args = { t = "id" } }
decide = "Decide"
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(script, *options, config=SMALL, top="", guard="TRUE"):
    """Validate a log such as `vote w1; adopt 2`. Both events have their argument in the same field."""
    Path("Votes.tla").write_text(SPEC % guard)
    Path("Votes.cfg").write_text(f"INIT Init NEXT Next\n{config}")
    Path("Votes.trace.toml").write_text(MAPPING % top)
    steps = (step.split() for step in script.split(";"))
    lines = ({"event": event, "id": int(value) if value.isdecimal() else value} for event, value in steps)
    Path("run.log").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return CliRunner().invoke(command, ["run.log", "--spec", "Votes.tla", "--hint-seconds", "0", *options])


@pytest.mark.parametrize("name", ["NeverFalls", "Safe", "Both"])
def test_the_safety_properties_of_the_configuration_are_checked(name):
    config = f"{SMALL}\nPROPERTY {name}"
    refused = run("adopt 2; adopt 1", config=config, top="invariants = []")
    assert refused.exit_code == 1 and "properties = []" in refused.stdout
    assert run("adopt 1; adopt 2", "--strict", config=config).exit_code == 0
    assert run("adopt 2; adopt 1", config=config, top="properties = []").exit_code == 0


def test_no_waiver_leads_past_a_property():
    result = run("adopt 3", "--continue", config=f"{SMALL}\nPROPERTY Safe")
    assert result.exit_code == 1 and "Safe is false" in result.stdout


def test_a_liveness_property_is_named_and_is_a_doubt_only_if_the_mapping_asks_for_it():
    config = f"{SMALL}\nPROPERTIES Grows Both"
    passed = run("adopt 1", "--strict", config=config)
    assert passed.exit_code == 0 and "checked: Both\nnot checked: the liveness of Grows, Both" in passed.stdout
    assert run("adopt 1", config=config, top='properties = ["Grows"]').exit_code == 3


@pytest.mark.parametrize("config", [SMALL, ""], ids=["small model", "no constants"])
def test_the_sets_of_logged_arguments_are_collected(config):
    result = run("vote w1; vote ann; adopt 7", "--strict", config=config)
    assert result.exit_code == 0 and "collected from the log: Client, Term" in result.stdout


def test_a_set_that_is_fixed_is_not_collected():
    assert run("adopt 7", top='[constants]\nTerm = { "#set" = [1] }').exit_code == 1
    assert run("adopt 7", "--constant", "Term={1}").exit_code == 1
    assert run("adopt 7", top='constants_from = "Votes.cfg"').exit_code == 1
    assert "list the real one under [constants]" in run("vote ann", top='constants_from = "Votes.cfg"').stderr


def test_no_quorum_passes_because_its_set_was_collected():
    assert run("vote w1; decide 0", guard=QUORUM).exit_code == 1
    result = run("vote ann; decide 0", guard=QUORUM)
    assert result.exit_code == 3 and "inconclusive (left_out constant Client)" in result.stdout


def test_a_failure_names_the_sets_that_were_collected():
    result = run("vote ann; decide 0", guard=r"\E c \in Client : votes[c] = 0")
    assert result.exit_code == 1 and "Only the logged values are in Client" in result.stdout


def test_a_number_with_a_fraction_is_never_cut():
    run("adopt 1")
    Path("run.log").write_text('{"event": "adopt", "id": 1.5}\n')
    assert comitia.validate("run.log", "Votes.tla").verdict == "malformed"


LOCK = r"""---- MODULE Lock ----
VARIABLES holder, last
Init == holder = "" /\ last = [holder |-> ""]
Take(c) == holder = "" /\ holder' = c /\ last' = [holder |-> c]
Next == \E c \in {"a", "b"} : Take(c)
====
"""


@pytest.mark.parametrize(
    ("top", "rule", "doubts"),
    [
        ('unobserved = ["holder", "last"]', "", ("left_out node_is",)),
        ('unobserved = ["holder", "last"]\nnode_is = "*"', "", ()),
        ('unobserved = ["holder", "last"]', ', args = { c = "by" }', ()),
        ('node_is = "*"', ', observe = { "last.holder" = "c" }', ("left_out variable holder",)),
    ],
    ids=["untied node", "on purpose", "tied node", "a field with the name of a variable"],
)
def test_a_node_or_a_variable_that_nothing_checks_casts_a_doubt(top, rule, doubts):
    Path("Lock.tla").write_text(LOCK)
    Path("Lock.trace.toml").write_text(f'{top}\n[log]\nnode = "by"\n[events]\ntake = {{ action = "Take"{rule} }}')
    Path("run.log").write_text('{"event": "take", "by": "b", "c": "a"}\n')
    assert comitia.validate("run.log", "Lock.tla").doubts == doubts


@pytest.mark.skipif(not os.path.isdir("/dev/fd"), reason="needs pipes with names")
def test_a_job_settles_a_doubt_without_reading_a_run_again():
    Path("Lock.tla").write_text(LOCK)
    pipes = []
    for observed in ({"holder": "a"}, {"holder": "a", "last": {"holder": "a"}}):
        header = {"kind": "header", "format": 1, "spec": "Lock", "constants": {}}
        event = {"seq": 1, "action": "Take", "args": {"c": "a"}, "obs": observed}
        reading, writing = os.pipe()
        with open(writing, "w") as pipe:
            pipe.write(f"{json.dumps(header)}\n{json.dumps(event)}\n")
        pipes.append(reading)
    result = CliRunner().invoke(command, [*(f"/dev/fd/{pipe}" for pipe in pipes), "--spec", "Lock.tla"])
    for pipe in pipes:
        os.close(pipe)
    assert result.exit_code == 0, result.output
