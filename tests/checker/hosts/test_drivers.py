"""Runs drivers of `RaftCore` under `Hosts`: the guide's, unchanged and with mistakes, and one of another design."""

import shutil
import sys
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import comitia
import pytest

from ...imports import ROOT
from .driver_mistakes import MISTAKES
from .udp_hosts import udp_hosts

pytestmark = pytest.mark.slow
EXAMPLES = ROOT / "docs/examples"
OWN_MEMBERS = """replace(effects.persist, snapshot=replace(effects.restore, membership=old.membership))
    if effects.restore and (old := self.store.load().snapshot) and len(old.membership.members) == 3
    else effects.persist"""


@pytest.fixture
def hosts_with(monkeypatch):
    """Yield a function that returns the guide's hosts, for its driver with some texts replaced."""

    def make(*edits, **fields):
        source = (EXAMPLES / "raft_driver.py").read_text(encoding="utf-8")
        for right, wrong in edits:
            assert source.count(right) == 1
            source = source.replace(right, wrong)
        Path("raft_driver.py").write_text(source, encoding="utf-8")
        shutil.copy(EXAMPLES / "test_raft_driver.py", ".")
        monkeypatch.syspath_prepend(Path.cwd())
        return replace(import_module("test_raft_driver").hosts, **fields)

    yield make
    for name in ("raft_driver", "test_raft_driver"):
        sys.modules.pop(name, None)


@pytest.mark.full(after=1)
@pytest.mark.sampled(50)
@pytest.mark.parametrize("seed", range(1, 51))
def test_the_guides_driver_passes(hosts_with, seed):
    report = hosts_with().replay(seed)
    assert "checked: raft/RaftExtended and the state machines" in report and "use commands that append" not in report


@pytest.mark.full
@pytest.mark.sampled(25)
@pytest.mark.parametrize("seed", range(1, 26))
@pytest.mark.parametrize("store", ["Journal", "RaftRows"])
def test_a_driver_of_another_design_passes(store, seed):
    assert "× MembersChanged" in udp_hosts(store).replay(seed)


@pytest.mark.full(but=["sends before it saves", "reads at the leader without asking"])
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_breaks_its_rule(hosts_with, mistake):
    rules, *edits = MISTAKES[mistake]
    with pytest.raises(comitia.RunFailed) as caught:
        hosts_with(*edits).check(8)
    assert caught.value.rule.split()[0] in rules.split()


@pytest.mark.full
@pytest.mark.parametrize(
    ("right", "wrong", "rule"),
    [
        ("secrets.randbits(63)", "7", "NewNonce"),
        ("reply(answer, False)", "reply(answer, comitia.Refused())", "RefusalIsFinal"),
        ('name in "abc":', 'name in "abc" or durable.entries:', "RestartAsCreated"),
        ("in messages:", "in [m for m in messages if m.dest not in self.core.membership.learners]:", "CatchUp"),
        ("self.store.save, effects.persist)", f"self.store.save, {OWN_MEMBERS})", "PersistState"),
    ],
    ids=[
        "one nonce",
        "refuses undecided writes",
        "a joiner restarts as a founder",
        "ignores learners",
        "saves a snapshot with its own members",
    ],
)
def test_a_mistake_of_the_other_driver_breaks_its_rule(right, wrong, rule):
    with pytest.raises(comitia.RunFailed) as caught:
        udp_hosts("Journal", right, wrong).check(8)
    assert caught.value.rule == rule


def test_a_client_that_gives_up_must_not_cost_a_command():
    answers_first = "            if committed.context and committed.context.cancelled():\n                continue\n"
    applies = "            if isinstance(committed.entry.value, bytes):\n"
    with pytest.raises(comitia.RunFailed, match="clients give up") as caught:
        udp_hosts("Journal", applies, answers_first + applies, seconds=4).replay(2)
    assert caught.value.rule == "ApplyCommitted"


@pytest.mark.full
def test_a_test_without_snapshots_is_inconclusive_and_a_blind_model_is_named():
    fields = {"state": lambda server: server.words[-1:], "model": lambda commands: commands[-1:], "seconds": 4}
    hosts = udp_hosts("Journal", "snapshot_index + 10", "snapshot_index + 1000", **fields)
    with pytest.raises(comitia.RunFailed, match="left_out snapshots"):
        hosts.check(2)
    assert "applied twice, since `model` returns the same" in replace(hosts, accept=["left_out snapshots"]).check(2)


@pytest.mark.full
def test_commands_that_never_delete_are_named():
    fields = {"state": lambda server: dict.fromkeys(server.words), "model": dict.fromkeys, "seconds": 4}
    assert "let commands delete keys too" in udp_hosts(**fields).replay(2)


@pytest.mark.full
def test_a_lone_server_tests_its_snapshots_by_restarts():
    hosts = udp_hosts("Journal", 'set("abc") - {name}', "()", names="a")
    source = Path("udp_driver.py").read_text(encoding="utf-8")
    Path("udp_driver.py").write_text(source.replace("if is_due and", "if False and"), encoding="utf-8")
    assert "no error found" in hosts.check([1, 3])
    with pytest.raises(comitia.RunFailed, match="never restarted with a snapshot"):
        replace(hosts, faults=["pause"], seconds=3).check(2)


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"model": 1}, "`model` must be a function"),
        ({"state": None}, "`state` for its state machine"),
        ({"propose": None}, "needs `propose` and `succeeded`"),
        ({"spec": "pbft"}, "no other `spec`"),
        ({"events": "stdout"}, "does not go with `events`"),
    ],
)
def test_invalid_fields_are_refused(fields, problem):
    with pytest.raises(comitia.SpecError, match=problem):
        udp_hosts(**fields)
