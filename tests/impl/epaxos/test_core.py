"""Unit tests of the EPaxos* core: rounds, dependencies, recovery, and malformed input."""

from __future__ import annotations

import comitia
import pytest
from comitia.impl.epaxos import EPaxosCore
from comitia.impl.epaxos.messages import (
    COMMITTED,
    MESSAGE_TYPES,
    Accept,
    Commit,
    Entry,
    Joined,
    PreAccept,
    Recover,
    Validated,
    Waiting,
)
from comitia.impl.replication import Compaction, Proposal, Read, Receipt, Tick
from hypothesis import given
from hypothesis import strategies as st

from ..clusters import Applied, deliver_in_rounds, with_timeouts

NODES = ("a", "b", "c")
NEVER = 10**6


class Cluster(comitia.Cluster):
    """Servers with a fixed timeout. `numbers` has the number of each applied command."""

    def __init__(self, nodes=NODES, timeout=NEVER, **settings):
        core = with_timeouts(EPaxosCore, dict.fromkeys(nodes, timeout))
        super().__init__("epaxos", nodes, Applied, core=core, config=settings)
        self.numbers = {node: [] for node in nodes}
        self.reads = []

    def observe(self, node, effects):
        self.numbers[node] += [decided.number for decided in effects.apply]
        self.reads += effects.reads


@pytest.mark.parametrize("servers", [1, 2, 3, 4, 5, 7])
def test_a_command_alone_takes_one_round_trip(servers: int) -> None:
    cluster = Cluster("abcdefg"[:servers])
    cluster.give("a", Proposal(b"x"))
    assert (deliver_in_rounds(cluster), len(cluster.sent)) == (3 if servers > 1 else 0, 3 * (servers - 1))
    assert set(map(tuple, cluster.machines.values())) == {(b"x",)}


def test_commands_at_the_same_time_are_executed_in_one_order() -> None:
    cluster = Cluster()
    for node in NODES:
        cluster.give(node, Proposal(node.encode()), Proposal(node.upper().encode()))
    cluster.deliver()
    assert cluster.machines["a"] == cluster.machines["b"] == cluster.machines["c"]
    assert sorted(cluster.machines["a"]) == [b"A", b"B", b"C", b"a", b"b", b"c"]
    assert cluster.numbers["a"] == [1, 2, 3, 4, 5, 6]


def test_commands_that_do_not_interfere_stay_on_the_fast_path() -> None:
    cluster = Cluster(keys=lambda command: [command[:1]])
    for node in NODES:
        cluster.give(node, Proposal(node.encode() + b"1"), Proposal(node.encode() + b"2"))
    assert deliver_in_rounds(cluster) == 3
    for node in NODES:
        assert [command for command in cluster.machines[node] if command.startswith(b"b")] == [b"b1", b"b2"]
        assert len(set(cluster.numbers[node])) == 6


def test_a_command_whose_owner_is_gone_is_recovered_as_it_was_committed() -> None:
    cluster = Cluster(timeout=3)
    request, _ = cluster.give("a", Proposal(b"x")).send
    (answer,) = cluster.give("b", Receipt(request)).send
    assert cluster.give("a", Receipt(answer)).apply[0].command == b"x"
    cluster.drop()
    cluster.partition("a")
    cluster.give("c", Proposal(b"y"))
    for _ in range(40):
        for node in "bc":
            cluster.give(node, Tick())
            cluster.deliver()
    assert cluster.machines["b"] == cluster.machines["c"] == [b"x", b"y"]


def test_a_read_waits_for_what_was_committed_elsewhere() -> None:
    cluster = Cluster()
    cluster.give("a", Proposal(b"x"))
    cluster.deliver(dest="ab")
    question = cluster.give("c", Read("question")).send[0]
    (known,) = cluster.give("a", Receipt(question)).send
    fetch = cluster.give("c", Receipt(known)).send
    assert not cluster.reads and not cluster.machines["c"]
    (commit, *_) = cluster.give("a", Receipt(fetch[0])).send
    assert isinstance(commit, Commit) and cluster.give("c", Receipt(commit)).reads == ("question",)
    assert cluster.machines["c"] == [b"x"]


def test_a_restart_gives_the_state_again() -> None:
    cluster = Cluster()
    cluster.give("a", Proposal(b"x"))
    cluster.deliver()
    cluster.give("b", Compaction(b"state"), Proposal(b"y"))
    cluster.deliver()
    again = EPaxosCore("b", ["a", "c"], lambda: NEVER, cluster.cores["b"].durable_state())
    assert again.has_more
    effects = again.handle(())
    assert (effects.restore, [(one.number, one.command) for one in effects.apply]) == (b"state", [(2, b"y")])
    assert not again.has_more


def test_what_is_persisted_adds_up_to_the_durable_state() -> None:
    cluster = Cluster()
    state = cluster.cores["b"].durable_state()
    for number in range(30):
        persists = [cluster.give("abc"[number % 3], Proposal(b"%d" % number)).persist] if number % 3 == 1 else []
        if number % 3 != 1:
            cluster.give("abc"[number % 3], Proposal(b"%d" % number))
        while cluster.in_flight:
            message = cluster.drop(cluster.in_flight[0])[0].message
            persist = cluster.give(message.dest, Receipt(message)).persist
            persists += [persist] if message.dest == "b" else []
        if number % 7 == 0:
            persists.append(cluster.give("b", Compaction(b"%d" % number)).persist)
        state = state.after(*[persist for persist in persists if persist is not None])
        assert cluster.cores["b"].durable_state() == state


def test_the_cost_of_a_command_does_not_grow_with_the_log(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Cluster()
    log = cluster.cores["b"].log
    usual, looked, costs = log.get, [], []
    monkeypatch.setattr(log, "get", lambda id: looked.append(id) or usual(id))
    for number in range(300):
        looked.clear()
        cluster.give("a", Proposal(b"%d" % number))
        cluster.deliver()
        costs.append(len(looked))
    assert costs[-1] == costs[1]


SERVERS = st.sampled_from(["a", "b", "c", "d", 1])
IDS = st.tuples(st.integers(-1, 3), st.integers(-1, 3))
VECTORS = st.tuples(*[st.integers(0, 3)] * 3) | st.just(()) | st.none()
VALUES = st.sampled_from([b"x", "x", None])
NUMBERS = st.integers(-1, 4)
INDEXES = st.dictionaries(VALUES, VECTORS, max_size=1)
FIELDS = {
    "source": SERVERS,
    "dest": SERVERS,
    "id": IDS,
    "command": VALUES,
    "deps": VECTORS,
    "heard": VECTORS | INDEXES,
    "executed": VECTORS,
    "done": INDEXES,
    "entry": st.builds(Entry, NUMBERS, NUMBERS, NUMBERS, st.booleans(), VALUES, VECTORS, VECTORS),
    "conflicts": st.dictionaries(IDS, st.booleans(), max_size=2),
    "state": VALUES,
}
MESSAGES = st.one_of(
    st.integers(),
    *(st.builds(kind, *[FIELDS.get(name, NUMBERS) for name in kind.__dataclass_fields__]) for kind in MESSAGE_TYPES),
)


@given(st.lists(MESSAGES.map(Receipt) | st.sampled_from([Tick(), Proposal(b"z"), Read(1)]), max_size=30))
def test_no_input_raises(inputs: list) -> None:
    core = EPaxosCore("b", ["a", "c"], lambda: 2)
    for cause in inputs:
        assert all(message.source == "b" and message.dest in ("a", "c") for message in core.handle([cause]).send)


def test_no_vote_below_a_ballot_that_was_joined() -> None:
    core = EPaxosCore("b", ["a", "c"], lambda: NEVER)
    core.handle([Receipt(PreAccept("a", "b", (0, 1), b"x", (0, 0, 0))), Receipt(Recover("c", "b", (0, 1), 3))])
    core.handle([Receipt(Accept("a", "b", (0, 1), 0, b"x", (0, 0, 0)))])
    assert core.log.get((0, 1)).phase < COMMITTED and core.log.get((0, 1)).ballot == 3


@pytest.mark.parametrize(("agreeing", "gives_up"), [(1, False), (2, True)])
def test_a_recovery_yields_only_if_its_command_cannot_have_been_committed(agreeing: int, gives_up: bool) -> None:
    # With one agreeing server, the conflicting command leaves a, b and e as a fast quorum for this one.
    core, id, other = EPaxosCore("b", ["a", "c", "d", "e"], lambda: 1), (0, 1), (2, 1)
    ballot = core.handle([Receipt(PreAccept("a", "b", id, b"x", (0,) * 5)), Tick()]).persist.entries[id].ballot
    core.handle([Receipt(Joined(peer, "b", id, ballot, Entry())) for peer in "cd"])
    core.handle([Receipt(Validated(peer, "b", id, ballot, {other: False})) for peer in "cd"])
    sent = core.handle([Receipt(Waiting("d", "b", other, agreeing))]).send
    assert [message.command for message in sent] == ([None] * 4 if gives_up else [])


def test_wrong_use_raises() -> None:
    with pytest.raises(TypeError):
        EPaxosCore("a", ["b"], lambda: 1).handle([Proposal("x")])  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="no set of servers"):
        EPaxosCore("a", ["a"], lambda: 1)
