"""Unit tests of the Paxos log: commands, servers that lag behind, and restarts."""

from __future__ import annotations

import comitia
import pytest
from comitia.impl.paxos import PROTOCOL, PaxosLog
from comitia.impl.paxos.log import MAX_ANSWER_VALUES
from comitia.impl.paxos.messages import Choices, Chosen, Prepare
from comitia.impl.replication import Compaction, Decided, Proposal, Read, Receipt, Tick
from hypothesis import given, settings
from hypothesis import strategies as st

from ..clusters import Applied, with_timeouts

NODES = ("a", "b", "c")


class Cluster(comitia.Cluster):
    """Servers whose messages arrive at once. `done` has the answered requests."""

    def __init__(self) -> None:
        super().__init__("paxos", NODES, Applied, core=with_timeouts(PaxosLog, dict.fromkeys(NODES, 5)))
        self.applied: dict[str, list[Decided]] = {node: [] for node in NODES}
        self.states = dict.fromkeys(NODES, b"")
        self.done: list[tuple[str, object]] = []
        self.undecided: list[object] = []

    def give(self, node, *inputs):
        super().give(node, *inputs)
        self.deliver()

    def observe(self, node, effects):
        assert self.disks[node] == self.cores[node].durable_state()
        if effects.restore is not None:
            self.states[node] = effects.restore
        self.applied[node] += effects.apply
        self.done += [(node, one.context) for one in effects.apply if one.context is not None]
        self.done += [(node, context) for context in effects.reads]
        self.undecided += effects.undecided

    def restart(self, node):
        self.applied[node].clear()
        self.states[node] = b""
        super().restart(node)


def commands(applied):
    return [one.command for one in applied]


def test_a_command_costs_what_the_protocol_says():
    cluster = Cluster()
    cluster.give("a", Proposal(b"x", 1))
    assert (len(cluster.sent), cluster.done) == (PROTOCOL.messages(3), [("a", 1)])
    assert cluster.applied["b"] == cluster.applied["c"] == [Decided(1, b"x")]


def test_a_command_that_loses_its_slot_gets_the_next():
    cluster = Cluster()
    cluster.partition("b")
    cluster.give("b", Proposal(b"mine", 1), Read(2))
    cluster.give("a", Proposal(b"other", 3))
    cluster.heal()
    cluster.run(20)
    assert {tuple(commands(applied)) for applied in cluster.applied.values()} == {(b"other", b"mine")}
    assert cluster.done == [("a", 3), ("b", 1), ("b", 2)]


@pytest.mark.slow
def test_a_server_that_lags_catches_up():
    cluster = Cluster()
    cluster.partition("c")
    for number in range(MAX_ANSWER_VALUES + 10):
        cluster.give("a", Proposal(b"%d" % number))
    cluster.heal()
    cluster.run(20)
    assert cluster.applied["c"] == cluster.applied["a"]


@pytest.mark.full
def test_a_server_that_lags_far_gets_the_state():
    cluster = Cluster()
    cluster.partition("c")
    cluster.give("c", Proposal(b"lost", 1), Read(2))
    for number in range(2000):
        cluster.give("a", Proposal(b"%d" % number))
    cluster.give("a", Compaction(b"state"))
    cluster.give("b", Compaction(b"state"))
    assert not cluster.disks["a"].chosen
    cluster.heal()
    cluster.give("a", Proposal(b"last"))
    cluster.run(20)
    assert (cluster.states["c"], cluster.applied["c"]) == (b"state", [Decided(2001, b"last")])
    assert (cluster.undecided, cluster.done) == ([1], [("c", 2)])


def test_a_restart_applies_again_what_no_snapshot_covers():
    cluster = Cluster()
    for number in range(5):
        cluster.give("a", Proposal(b"%d" % number))
        if number == 2:
            cluster.give("b", Compaction(b"state"))
    for node in NODES:
        cluster.restart(node)
    cluster.run(20)
    assert commands(cluster.applied["a"]) == [b"0", b"1", b"2", b"3", b"4"]
    assert (cluster.states["a"], cluster.states["b"]) == (b"", b"state")
    assert cluster.applied["b"] == [Decided(4, b"3"), Decided(5, b"4")]
    cluster.give("b", Proposal(b"5", 6))
    assert cluster.done == [("b", 6)]


numbers = st.sampled_from([0, 1, 2, 3, 70, 2**63 - 1, 2**63, -1, "1", None])
servers = st.sampled_from(["a", "b", "c", "d", 1])
values = st.sampled_from([b"", b"x", b"y" * 40, "x", None, (b"x", 1), (b"x", b"y")])


@pytest.mark.slow
@settings(deadline=None, derandomize=True)
@given(st.data())
def test_no_message_raises(data):
    core = Cluster().cores["b"]
    for _ in range(data.draw(st.integers(0, 12))):
        kind = data.draw(st.sampled_from(PROTOCOL.message_types))
        fields = [name for name in kind.__dataclass_fields__ if name not in ("source", "dest")]
        given_values = {name: data.draw(numbers | values) for name in fields}
        message = kind(source=data.draw(servers), dest=data.draw(servers), **given_values)
        effects = core.handle([Receipt(message), Receipt(None), Tick(), Proposal(b"z")])
        assert all(one.source == "b" and one.dest in ("a", "c") for one in effects.send)


def test_a_proposer_learns_of_a_decided_slot_beyond_a_gap():
    log = PaxosLog("a", ["b", "c"], lambda: 10)
    log.handle([Receipt(Chosen("c", "a", b"value", 3))])
    assert Choices("a", "b", 3, (b"value",), 1) in log.handle([Receipt(Prepare("b", "a", 2, 3))]).send
