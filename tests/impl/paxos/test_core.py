"""Unit tests of the single-decree Paxos core: its answers, refusals and durable state."""

from __future__ import annotations

from itertools import product

import pytest
from comitia.impl.common.ballots import MAX_BALLOT
from comitia.impl.paxos import Accept, Accepted, Chosen, DurableState, PaxosCore, Phase, Prepare, Promise, Refuse
from comitia.impl.paxos.messages import NO_VOTE, Vote
from hypothesis import given
from hypothesis import strategies as st

NODES = ("a", "b", "c")


def core(node: str = "b", durable: DurableState | None = None) -> PaxosCore:
    return PaxosCore(node, [peer for peer in NODES if peer != node], lambda: 5, durable)


def test_a_value_is_chosen_in_two_round_trips() -> None:
    cores = {node: core(node) for node in NODES}
    sent = list(cores["a"].propose(b"x").send)
    rounds = 0
    while sent:
        rounds += 1
        sent = [message for one in sent for message in cores[one.dest].step(one).send]
    assert ({one.chosen for one in cores.values()}, rounds) == ({b"x"}, 5)
    assert cores["b"].propose(b"y").chosen is None


def test_a_promise_is_durable_before_it_is_sent_and_holds_afterwards() -> None:
    effects = core().step(Prepare("a", "b", 4))
    assert effects.persist == DurableState(4)
    assert effects.send == (Promise("b", "a", 4, NO_VOTE),)
    again = core(durable=effects.persist)
    assert again.step(Prepare("c", "b", 3)).send == (Refuse("b", "c", 3, 4),)
    assert again.step(Accept("c", "b", 3, b"x")).send == (Refuse("b", "c", 3, 4),)
    assert again.step(Accept("a", "b", 4, b"x")).persist == DurableState(4, Vote(4, b"x"))


def test_the_latest_vote_is_proposed_again() -> None:
    proposer = core("a", DurableState(7, Vote(2, b"old")))
    (request, _) = proposer.propose(b"mine").send
    (accept, _) = proposer.step(Promise("c", "a", request.ballot, Vote(6, b"new"))).send
    assert (request.ballot, accept.value) == (10, b"new")


def test_no_ballot_has_two_owners() -> None:
    ballots = {
        node: core(node, DurableState(promised)).propose(b"x").send[0].ballot
        for node, promised in zip(NODES, (3, 4, 5), strict=True)
    }
    assert ballots == {"a": 4, "b": 5, "c": 6}


def test_whoever_knows_the_value_says_so() -> None:
    learner = core()
    assert learner.step(Chosen("a", "b", b"x")).chosen == b"x"
    assert learner.step(Prepare("c", "b", 9)).send == (Chosen("b", "c", b"x"),)
    assert learner.snapshot().phase is Phase.IDLE


BALLOTS = st.sampled_from([0, 1, 2, 3, 4, 5, MAX_BALLOT, MAX_BALLOT + 1, -1, "1", None])
SERVERS = st.sampled_from(["a", "b", "c", "d", 1])
VALUES = st.sampled_from([b"x", b"y", "x", None])
VOTES = st.just(NO_VOTE) | st.builds(Vote, BALLOTS, VALUES) | st.none()
MESSAGES = st.one_of(
    st.builds(Prepare, SERVERS, SERVERS, BALLOTS),
    st.builds(Promise, SERVERS, SERVERS, BALLOTS, VOTES),
    st.builds(Accept, SERVERS, SERVERS, BALLOTS, VALUES),
    st.builds(Accepted, SERVERS, SERVERS, BALLOTS),
    st.builds(Refuse, SERVERS, SERVERS, BALLOTS, BALLOTS),
    st.builds(Chosen, SERVERS, SERVERS, VALUES),
    st.integers() | st.none(),
)


@given(st.lists(MESSAGES | st.sampled_from(["tick", "propose"]), max_size=30))
def test_no_input_raises_or_takes_a_promise_back(inputs: list[object]) -> None:
    one = core()
    durable = DurableState()
    for cause in inputs:
        effects = one.tick() if cause == "tick" else one.propose(b"z") if cause == "propose" else one.step(cause)
        if effects.is_refused:
            assert effects.persist is None and not effects.send
        if effects.persist is not None:
            assert effects.persist.promised >= durable.promised
            assert effects.persist.accepted.ballot >= durable.accepted.ballot
            durable = effects.persist
        assert all(message.source == "b" and message.dest in ("a", "c") for message in effects.send)


def test_wrong_use_raises() -> None:
    with pytest.raises(TypeError):
        core().propose("x")  # type: ignore[arg-type]
    for node, peers in product("ab", [("a", "b"), ("c", "c")]):
        with pytest.raises(ValueError, match="no set of servers"):
            PaxosCore(node, peers, lambda: 1)


def test_deaf_proposers_cannot_keep_a_server_from_starting_a_ballot() -> None:
    server, sent = core(), []
    for ballot, deaf in enumerate("ac" * 6, 1):
        server.step(Prepare(deaf, "b", ballot))
        sent += server.tick().send
    assert any(isinstance(message, Prepare) for message in sent)
