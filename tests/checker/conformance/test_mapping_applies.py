"""Tests that every part of a mapping is either applied or reported, also in combination with other parts."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from comitia.checker.conformance.logs.runs import runs
from comitia.checker.conformance.validation import Result, Verdict, load_validator
from comitia.model.diagnostics import InputError, TraceError

from .harness import event, mapping_of, trace_of, validate

SPEC = r"""---- MODULE Votes ----
EXTENDS Naturals, TLC
CONSTANT RM
VARIABLES yes, sent
Init == yes = {} /\ sent = {}
Vote(r) == sent' = sent \cup {[src |-> r, ok |-> TRUE]} /\ UNCHANGED yes
Recv(m) == yes' = yes \cup {m.src} /\ UNCHANGED sent
Next == (\E r \in RM : Vote(r)) \/ \E m \in sent : Recv(m)
Nobody == yes = {}
====
"""
MAPPING = """{top}
unobserved = ["yes", "sent"]
[log]
node = "node"
{log}
[events]
voted = {{ action = "Vote", args = {{ r = "$node" }} }}
got = {{ action = "Recv", {got} }}
[values]
"node-1" = "r1"
"""
FROM = "where = 'm.src = from'"
VOTED = {"event": "voted", "node": "r1"}
GOT = {"event": "got", "node": "r1", "from": "r1"}


def check(folder: Path, lines: list[dict | str], got: str = FROM, top: str = "", log: str = "") -> Result:
    (folder / "Votes.tla").write_text(SPEC)
    (folder / "Votes.cfg").write_text("CONSTANT RM = {r1, r2}\nINIT Init\nNEXT Next\n")
    (folder / "Votes.trace.toml").write_text(MAPPING.format(top=top, log=log, got=got))
    (folder / "a.log").write_text("".join(f"{one if isinstance(one, str) else json.dumps(one)}\n" for one in lines))
    validator = load_validator(folder / "Votes.tla")
    return validator.validate(validator.read(folder if "folder" in log else folder / "a.log"))


@pytest.mark.parametrize("name", ["r1", "node-1"])
@pytest.mark.parametrize("text", [r"$from \in yes", r"$node \in yes", r"{$from}=yes", r"$all[1] \in yes"])
@pytest.mark.parametrize("holds", [True, False])
def test_a_placeholder_in_an_expression_is_renamed(tmp_path, name, text, holds):
    got = GOT | {"node": name, "from": name, "all": [name], "holds": holds}
    result = check(tmp_path, [VOTED, got], f"{FROM}, observe = {{ '{text}' = 'holds' }}")
    assert (result.verdict is Verdict.CONFORMS) == holds


@pytest.mark.parametrize("got", [FROM, "args = { m = '*' }", "where = '/\\ m.ok \\* comment'"])
@pytest.mark.parametrize("node", ["r1", "r2"])
def test_node_is_constrains_an_argument_that_is_not_given(tmp_path, got, node):
    result = check(tmp_path, [VOTED, GOT | {"node": node}], got, 'node_is = ["r", "m.src"]')
    assert (result.verdict is Verdict.CONFORMS, result.gaps) == (node == "r1", ())


@pytest.mark.parametrize("more", [{}, {"m": {"src": "r1", "ok": True}}])
def test_a_misspelt_field_in_node_is_is_a_gap(tmp_path, more):
    (gap,) = check(tmp_path, [VOTED, GOT | more], top='node_is = ["r", "m.source"]').gaps
    assert "`m.source`" in gap


def test_a_list_of_actions_keeps_what_the_mapping_observes():
    rule = """{{ action = "{}", observe = {{ 'door[$c]' = "state" }}, ignore = ["state"] }}"""
    mapping = f"[events]\na = {rule.format('Open')}\nb = {rule.format('Shut')}"
    for state, verdict in (("open", Verdict.CONFORMS), ("shut", Verdict.DOES_NOT_CONFORM)):
        assert validate(trace_of(event(["a", "b"], c="ann", state=state)), mapping).verdict is verdict
    with pytest.raises(TraceError, match="observes different things"):
        validate(trace_of(event(["Shut", "a"], c="ann", state="shut")), mapping)
    with pytest.raises(TraceError, match="two different values"):
        validate(trace_of(event("a", {'door["ann"]': "shut"}, c="ann", state="open")), mapping)


def test_common_observations_apply_to_an_event_that_the_mapping_does_not_list():
    mapping = '[log]\nformat = "trace"\n[log.observe]\n"door[$c]" = "c"'
    assert validate(trace_of(event("Open", c="ann")), mapping).verdict is Verdict.DOES_NOT_CONFORM


@pytest.mark.parametrize(
    ("name", "run"), [("b.log.1", "folder"), ("b.log-20260501.gz", "folder"), ("a.log.2.gz", "file")]
)
def test_an_unread_rotated_file_is_a_gap(tmp_path, name, run):
    (tmp_path / name).touch()
    (gap,) = check(tmp_path, [VOTED], log=f'run = "{run}"\nfiles = "*.log"').gaps
    assert gap.startswith(f"{name} is an older part")


def test_a_run_of_which_only_a_rotated_file_is_left_is_an_error(tmp_path):
    (tmp_path / "a.log").touch()
    (tmp_path / "b.log.1").touch()
    with pytest.raises(InputError, match="older part of a log that is missing"):
        runs([tmp_path], mapping_of('[log]\nfiles = "*.log"').log)


@pytest.mark.parametrize(
    ("line", "is_joined"),
    [
        ("tag=debug msg=hitag=trace event=voted node=r1", True),
        ("starting uptag=trace event=voted node=r1", True),
        ("event=voted node=r1 tag=tracemsg=hi", True),
        ('tag=debug msg="tag=trace event=voted" last_tag=trace event=voted', False),
    ],
)
def test_a_lost_line_end_in_logfmt_is_a_gap(tmp_path, line, is_joined):
    log = 'format = "logfmt"\nonly = { tag = "trace" }'
    assert bool(check(tmp_path, ["tag=trace event=voted node=r1", line], log=log).gaps) == is_joined
