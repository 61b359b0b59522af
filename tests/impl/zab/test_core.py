"""Unit tests of the Zab core: elections, synchronisation, broadcast, durability, and malformed input."""

from __future__ import annotations

import comitia
import pytest
from comitia.impl.replication import Compaction, Proposal, Read, Receipt, Tick
from comitia.impl.zab import DurableState, ZabCore
from comitia.impl.zab.history import History, Snapshot
from comitia.impl.zab.messages import (
    MAX_NUMBER,
    MESSAGE_TYPES,
    Ack,
    AckEpoch,
    Candidacy,
    Diff,
    FollowerInfo,
    NewEpoch,
    Propose,
    Received,
    Recency,
    Refuse,
    Snap,
    Transaction,
)
from hypothesis import given
from hypothesis import strategies as st

from ..clusters import Applied, receipts_for

NODES = ("a", "b", "c")


def core(node: str = "b", durable: DurableState | None = None, patience: int = 9, **limits) -> ZabCore:
    """Return a server whose first timeout is `patience` ticks, and all later ones 9."""
    timeouts = iter([patience])
    return ZabCore(node, [peer for peer in NODES if peer != node], lambda: next(timeouts, 9), durable, **limits)


def held(accepted: int, current: int, epochs: str, snapshot: Snapshot | None = None) -> DurableState:
    """Return a state with one transaction per digit of `epochs`; the digit is its epoch."""
    return DurableState(accepted, current, snapshot, tuple(Transaction(int(e), e.encode()) for e in epochs))


class Cluster(comitia.Cluster):
    """Servers with perfect links. Server a times out first."""

    def __init__(self, *states: DurableState | None, **limits) -> None:
        durable = dict(zip(NODES, (*states, None, None, None), strict=False))

        def make_core(node, *_):
            return core(node, durable[node], 1 if node == "a" else 9, **limits)

        super().__init__("zab", NODES, Applied, core=make_core)
        self.answered: list[object] = []

    def observe(self, node, effects) -> None:
        self.answered += [*effects.reads, *(one.context for one in effects.apply if one.context is not None)]

    def settle(self, **inputs) -> int:
        """Give the inputs, then deliver messages until none is left. Return the number of rounds."""
        rounds = 0
        while inputs:
            for node, batch in inputs.items():
                self.give(node, *batch)
            sent = self.drop()
            inputs = {node: receipts_for(node, sent) for node in NODES}
            inputs = {node: receipts for node, receipts in inputs.items() if receipts}
            rounds += bool(inputs)
        return rounds


def led_cluster(*states: DurableState | None, **limits) -> Cluster:
    cluster = Cluster(*states, **limits)
    cluster.settle(a=[Tick()])
    assert {one.leader for one in cluster.cores.values()} == {"a"}
    cluster.sent.clear()
    return cluster


def test_a_command_costs_what_is_promised() -> None:
    cluster = led_cluster()
    assert cluster.settle(a=[Proposal(b"x", 1)]) == 3
    assert len(cluster.sent) == 6
    assert list(cluster.machines.values()) == 3 * [[b"x"]]
    assert cluster.answered == [1]


def test_commands_given_together_share_their_messages() -> None:
    cluster = led_cluster()
    cluster.settle(a=[Proposal(b"%d" % number) for number in range(100)])
    assert len(cluster.sent) == 6
    assert len(cluster.machines["c"]) == 100


def test_a_read_asks_a_quorum() -> None:
    cluster = led_cluster()
    cluster.settle(a=[Read("r")])
    assert len(cluster.sent) == 4
    assert cluster.answered == ["r"]
    assert cluster.cores["b"].handle([Read("s"), Proposal(b"x", "t")]).refused == ("s", "t")


def test_an_epoch_is_durable_before_it_is_acknowledged_and_holds_afterwards() -> None:
    effects = core().handle([Receipt(NewEpoch("a", "b", 4))])
    assert effects.persist.accepted_epoch == 4
    assert effects.send == (AckEpoch("b", "a", 4, Recency(), ()),)
    again = core(durable=DurableState().after(effects.persist))
    assert again.handle([Receipt(NewEpoch("c", "b", 4))]).send == ()
    assert again.handle([Receipt(NewEpoch("c", "b", 3))]).send == (Refuse("b", "c", 4),)


def test_a_follower_takes_over_history_and_epoch_at_once() -> None:
    follower = core(durable=held(3, 1, "11"))
    transactions = (Transaction(2, b"2"),)
    half = follower.handle([Receipt(Diff("a", "b", 3, False, 1, 1, 3, transactions))])
    assert half.persist is None
    whole = follower.handle([Receipt(Diff("a", "b", 3, False, 1, 2, 3, transactions))])
    assert (whole.persist.current_epoch, whole.persist.keep, len(whole.persist.transactions)) == (3, 1, 2)


@pytest.mark.parametrize(
    ("behind", "kinds"),
    [
        (None, {Diff}),
        (held(1, 1, "1"), {Diff}),
        (held(3, 1, "1111"), {Diff}),
        (held(2, 2, "1122222"), {Diff}),
    ],
)
def test_histories_are_brought_in_line(behind: DurableState | None, kinds: set[type]) -> None:
    cluster = Cluster(held(3, 3, "11233"), held(3, 3, "11233"), behind)
    cluster.settle(a=[Tick()])
    assert {type(packet.message) for packet in cluster.sent if packet.dest == "c"} >= kinds
    assert list(cluster.machines.values()) == 3 * [[b"1", b"1", b"2", b"3", b"3"]]


def test_a_snapshot_comes_in_parts_where_transactions_are_gone() -> None:
    state = held(3, 3, "33", Snapshot(50, 2, b"state"))
    cluster = Cluster(state, state, held(2, 2, "12"), max_message_bytes=2)
    cluster.settle(a=[Tick()])
    assert [packet.message.data for packet in cluster.sent if packet.kind == "Snap"] == [b"st", b"at", b"e"]
    assert list(cluster.machines.values()) == 3 * [[b"state", b"3", b"3"]]
    assert cluster.cores["c"].durable_state().snapshot == state.snapshot


def test_an_empty_state_is_a_snapshot_too() -> None:
    state = held(3, 3, "3", Snapshot(50, 2, b""))
    cluster = led_cluster(state, state, None)
    assert cluster.machines["c"] == [b"", b"3"]


def test_the_epoch_of_a_history_counts_more_than_its_transactions() -> None:
    server = core(durable=held(3, 3, "1"))
    assert not server.handle([Receipt(Candidacy("a", "b", Recency(2, 2, 9)))]).send
    assert server.handle([Receipt(Candidacy("a", "b", Recency(3, 1, 1)))]).send == (FollowerInfo("b", "a", 3),)


def test_what_is_lost_or_late_comes_again() -> None:
    cluster = led_cluster()
    first = cluster.cores["a"].handle([Proposal(b"x")]).send
    second = cluster.cores["a"].handle([Proposal(b"y")]).send
    to_b = [one for one in (*second, *first) if one.dest == "b"]
    cluster.settle(b=[Receipt(one) for one in to_b])
    assert cluster.cores["b"].status()["last"] == 1
    for _ in range(8):
        cluster.settle(a=[Tick()])
    assert list(cluster.machines.values()) == 3 * [[b"x", b"y"]]


def test_a_snapshot_shortens_the_log() -> None:
    cluster = led_cluster(retained=1)
    cluster.settle(a=[Proposal(b"x"), Proposal(b"y"), Proposal(b"z")])
    effects = cluster.cores["a"].handle([Compaction(b"xyz")])
    assert effects.persist.snapshot == Snapshot(3, 1, b"xyz")
    state = cluster.cores["a"].durable_state()
    assert (state.transactions, state.snapshot) == ((), effects.persist.snapshot)
    assert cluster.cores["a"].history.ends() == ((1, 3),)


def test_a_leader_without_a_quorum_gives_up() -> None:
    leader = led_cluster().cores["a"]
    leader.handle([Proposal(b"x", "p")])
    outcomes = [leader.handle([Tick()]) for _ in range(18)]
    assert [context for effects in outcomes for context in effects.undecided] == ["p"]
    assert leader.leader is None


@st.composite
def forks(draw: st.DrawFn) -> tuple[list[int], list[int], int]:
    """Generate the epochs of two histories that have a common prefix and share no epoch after it."""
    common = sorted(draw(st.lists(st.integers(1, 3), max_size=8)))
    last = common[-1] if common else 0
    behind = draw(st.lists(st.tuples(st.integers(last + 1, last + 6), st.booleans()), unique_by=lambda one: one[0]))
    tails = [sorted(epoch for epoch, side in behind if side is own) for own in (True, False)]
    return common + tails[0], common + tails[1], len(common)


@given(forks())
def test_a_leader_finds_where_histories_part(fork: tuple[list[int], list[int], int]) -> None:
    leader, follower = (History(held(9, 9, "".join(map(str, one))), 0) for one in fork[:2])
    assert leader.common_with(follower.ends()) == fork[2]


NUMBERS = st.sampled_from([0, 1, 2, 3, 4, MAX_NUMBER, MAX_NUMBER + 1, -1, "1", None])
SERVERS = st.sampled_from(["a", "b", "c", "d", 1])
RECENCIES = st.builds(Recency, NUMBERS, NUMBERS, NUMBERS) | st.none()
TRANSACTIONS = st.lists(st.builds(Transaction, NUMBERS, st.sampled_from([b"x", "x"])), max_size=3).map(tuple)
FIELDS = {
    "source": SERVERS,
    "dest": SERVERS,
    "recency": RECENCIES,
    "ends": st.lists(st.tuples(NUMBERS, NUMBERS), max_size=3).map(tuple),
    "transactions": TRANSACTIONS,
    "data": st.sampled_from([b"", b"xy", "x"]),
    "has_snapshot": st.booleans(),
}
MESSAGES = st.one_of(
    *(
        st.builds(kind, **{name: FIELDS.get(name, NUMBERS) for name in kind.__dataclass_fields__})
        for kind in MESSAGE_TYPES
    )
)
INPUTS = st.one_of(
    MESSAGES.map(Receipt),
    st.sampled_from([Tick(), Proposal(b"z"), Read(1), Compaction(b"s"), Receipt(None)]),
)


@given(st.lists(st.lists(INPUTS, max_size=4), max_size=20))
def test_no_input_raises_and_what_is_persisted_is_all(batches: list[list]) -> None:
    server = core(patience=2, retained=1)
    durable = server.durable_state()
    for batch in batches:
        effects = server.handle(batch)
        if effects.persist is not None:
            assert effects.persist.accepted_epoch >= durable.accepted_epoch
            durable = durable.after(effects.persist)
        assert durable == server.durable_state()
        assert all(message.source == "b" and message.dest in ("a", "c") for message in effects.send)


def test_a_proposal_of_an_unknown_epoch_is_answered_by_what_is_here() -> None:
    effects = core(durable=held(1, 1, "11")).handle([Receipt(Propose("a", "b", 2, 0, 0, 5, ()))])
    assert effects.send == (AckEpoch("b", "a", 2, Recency(1, 1, 2), ((1, 2),)),)


def test_wrong_use_raises() -> None:
    for node, peers in (("a", ("a", "b")), ("a", ("c", "c"))):
        with pytest.raises(ValueError, match="no set of servers"):
            ZabCore(node, peers, lambda: 1)


def test_a_late_acknowledgement_does_not_end_a_transfer() -> None:
    cluster = led_cluster(retained=0, max_message_bytes=2)
    leader = cluster.cores["a"]
    leader.handle([Proposal(b"x")])
    leader.handle([Receipt(Ack("b", "a", 1, 1, 0))])
    leader.handle([Compaction(b"abcdef")])
    assert [part.offset for part in leader.handle([Tick()] * 4).send if isinstance(part, Snap)] == [0]
    (part,) = leader.handle([Receipt(Received("c", "a", 1, 2, False, 1))]).send
    assert part.offset == 2
    assert leader.handle([Receipt(Ack("c", "a", 1, 0, 0))]).send == ()


def test_an_override_may_change_the_length_of_the_acknowledgements() -> None:
    class NeedsOneMore(ZabCore):
        def _held_by_quorum(self, acked):
            return super()._held_by_quorum([*acked, 0, 0])

    cluster = comitia.Cluster("zab", "abcde", core=NeedsOneMore)
    cluster.execute(b"x")
    assert cluster.validate()
