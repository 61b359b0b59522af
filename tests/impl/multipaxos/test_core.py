"""Unit tests of the Multi-Paxos core: elections, replication, reads, durability, and malformed input."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import fields

import pytest
from comitia.impl.multipaxos import DurableState, MultiPaxosCore
from comitia.impl.multipaxos.messages import (
    MESSAGE_TYPES,
    Accept,
    Accepted,
    Alive,
    Commit,
    Entries,
    Prepare,
    Promise,
    Refuse,
    Vote,
)
from comitia.impl.replication import Compaction, Decided, Effects, Proposal, Read, Receipt, Tick
from hypothesis import given
from hypothesis import strategies as st

NODES = ("a", "b", "c")


def core(node: str = "b", durable: DurableState | None = None, **settings: int) -> MultiPaxosCore:
    return MultiPaxosCore(node, [peer for peer in NODES if peer != node], lambda: 5, durable, **settings)


def deliver(cores: dict[str, MultiPaxosCore], sent: Iterable[object]) -> tuple[dict[str, list[Effects]], list[int]]:
    """Deliver `sent` and all resulting messages. Return each server's effects and the message count per round."""
    effects: dict[str, list[Effects]] = {node: [] for node in cores}
    rounds: list[int] = []
    sent = list(sent)
    while sent:
        rounds.append(len(sent))
        for node, one in cores.items():
            effects[node].append(one.handle([Receipt(message) for message in sent if message.dest == node]))
        sent = [message for node in cores for message in effects[node][-1].send]
    return effects, rounds


def cluster(**settings: int) -> dict[str, MultiPaxosCore]:
    """Return three servers, led by a."""
    cores = {node: core(node, **settings) for node in NODES}
    deliver(cores, cores["a"].handle([Tick()] * 5).send)
    assert {one.leader for one in cores.values()} == {"a"}
    return cores


def test_a_command_costs_one_round_trip_and_the_news() -> None:
    cores = cluster()
    effects, rounds = deliver(cores, cores["a"].handle([Proposal(b"x", "ctx")]).send)
    assert rounds == [2, 2, 2]
    assert effects["a"][1].apply == (Decided(1, b"x", "ctx"),)
    assert effects["b"][2].apply == effects["c"][2].apply == (Decided(1, b"x"),)


def test_several_commands_travel_together() -> None:
    cores = cluster()
    first = cores["a"].handle([Proposal(b"x"), Proposal(b"y")])
    second = cores["a"].handle([Proposal(b"z")])
    assert [(message.first, message.commands) for message in (*first.send, *second.send)] == [
        (1, (b"x", b"y")),
        (1, (b"x", b"y")),
        (3, (b"z",)),
        (3, (b"z",)),
    ]
    effects, _ = deliver(cores, [*second.send, *first.send])
    assert [one.command for effect in effects["c"] for one in effect.apply] == [b"x", b"y", b"z"]


def test_promises_and_votes_are_durable_before_they_are_sent() -> None:
    one = core()
    effects = one.handle([Receipt(Prepare("a", "b", 4))])
    assert (effects.persist.promised, effects.send) == (4, (Promise("b", "a", 4, 0, {}),))
    durable = DurableState().after(effects.persist)
    effects = one.handle([Receipt(Accept("a", "b", 4, 2, (b"x",), 0))])
    assert (effects.persist.votes, effects.send) == ({2: Vote(4, b"x")}, (Accepted("b", "a", 4, 0),))
    again = core(durable=durable.after(effects.persist))
    assert again.handle([Receipt(Accept("c", "b", 3, 1, (b"y",), 0))]).send == (Refuse("b", "c", 3, 4, False),)
    assert again.handle([Receipt(Prepare("c", "b", 6))]).send == (Promise("b", "c", 6, 0, {2: Vote(4, b"x")}),)


def test_a_leader_that_nobody_replaces_leads_on() -> None:
    leader = cluster()["a"]
    ballot = leader.ballot
    sent = leader.handle([Receipt(Refuse("c", "a", ballot, 9, False))]).send
    assert {(type(message), message.ballot) for message in sent} == {(Prepare, 10)}
    leader = cluster()["a"]
    assert leader.handle([Receipt(Refuse("c", "a", ballot, 9, True))]).send == ()
    assert leader.leader is None


def test_a_new_leader_fills_gaps_and_takes_the_latest_votes() -> None:
    leader = core("a", DurableState(3, 0, {1: Vote(1, b"old")}))
    (request, _) = leader.handle([Tick()] * 5).send
    promise = Promise("c", "a", request.ballot, 0, {1: Vote(3, b"new"), 3: Vote(2, b"far")})
    accepts = [one for one in leader.handle([Receipt(promise)]).send if isinstance(one, Accept)]
    assert {one.commands for one in accepts} == {(b"new", None, b"far")}


def test_a_read_waits_for_a_quorum() -> None:
    cores = cluster()
    effects = cores["a"].handle([Read("question")])
    assert effects.reads == ()
    assert [type(message) for message in effects.send] == [Commit, Commit]
    assert [effect.reads for effect in deliver(cores, effects.send)[0]["a"]] == [(), ("question",)]
    assert cores["b"].handle([Read("question")]).refused == ("question",)


def test_a_new_leader_reads_what_was_acknowledged_before() -> None:
    leader = core("a", DurableState(1, 0, {1: Vote(1, b"x")}))
    ballot = leader.handle([Tick()] * 5).send[0].ballot
    sent = leader.handle([Receipt(Promise("c", "a", ballot, 0, {})), Read("question")]).send
    number = max(message.round for message in sent if isinstance(message, Commit))
    assert leader.handle([Receipt(Alive("c", "a", ballot, number))]).reads == ()
    effects = leader.handle([Receipt(Accepted("c", "a", ballot, 1))])
    assert (effects.apply, effects.reads) == ((Decided(1, b"x"),), ("question",))


def test_whoever_is_far_behind_gets_a_snapshot() -> None:
    cores = cluster(retained_slots=0)
    two = {node: cores[node] for node in "ab"}
    deliver(two, [message for message in cores["a"].handle([Proposal(b"x")]).send if message.dest == "b"])
    cores["a"].handle([Compaction(b"state")])
    effects, _ = deliver(cores, cores["a"].handle([Tick()] * 2).send)
    assert [effect.restore for effect in effects["c"] if effect.restore] == [b"state"]
    assert cores["c"].durable_state().base == 1


BALLOTS = st.integers(-1, 9)
SLOTS = st.integers(-1, 6)
COMMANDS = st.sampled_from([b"x", b"y", None, "x"])
VOTES = st.builds(Vote, BALLOTS, COMMANDS)
FIELDS = {"ballot": BALLOTS, "promised": BALLOTS, "round": SLOTS, "state": st.binary(), "is_led": st.booleans()}
MANY = {Promise: st.dictionaries(SLOTS, VOTES), Entries: st.lists(VOTES).map(tuple)}


def messages_of(kind: type) -> st.SearchStrategy[object]:
    """Return a strategy for messages of type `kind`, both well formed and malformed."""
    special = {"source": st.sampled_from("abc"), "dest": st.just("b"), "commands": st.lists(COMMANDS).map(tuple)}
    known = {**FIELDS, **special, "votes": MANY.get(kind, SLOTS)}
    return st.builds(kind, *(known.get(field.name, SLOTS) for field in fields(kind)))


INPUTS = st.one_of(
    st.sampled_from([Tick(), Proposal(b"z"), Read("question"), Compaction(b"state"), Receipt(None)]),
    st.one_of([messages_of(kind) for kind in MESSAGE_TYPES]).map(Receipt),
)


@pytest.mark.slow
@given(st.lists(st.lists(INPUTS, max_size=8), max_size=12))
def test_no_input_raises_or_takes_a_promise_back(batches: list[list[object]]) -> None:
    one = core()
    durable = DurableState()
    for inputs in batches:
        effects = one.handle(inputs)
        if effects.persist is not None:
            assert effects.persist.promised >= durable.promised
            durable = durable.after(effects.persist)
        assert all(message.source == "b" and message.dest in ("a", "c") for message in effects.send)


def test_a_candidate_is_ignored_while_another_leader_is_heard() -> None:
    cores = cluster()
    for node in "ab":
        assert cores[node].handle([Receipt(Prepare("c", node, 30))]).send == ()
        assert cores[node].leader == "a"
    (promise,) = cores["b"].handle([Receipt(Prepare("a", "b", 31))]).send
    assert isinstance(promise, Promise)


def test_a_candidate_that_never_wins_does_not_keep_others_from_standing() -> None:
    follower = core()
    sent = []
    for ballot in range(3, 21, 3):
        sent += follower.handle([Receipt(Prepare("c", "b", ballot)), Tick()]).send
    assert any(isinstance(message, Prepare) for message in sent)
