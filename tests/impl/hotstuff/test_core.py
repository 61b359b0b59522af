"""Tests each rule of chained HotStuff with one scenario."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from typing import Any

import pytest
from comitia.impl.common.encoding import Digest
from comitia.impl.hotstuff import Config, ContractError, HotStuffCore, Refusal, Signed, is_convincing
from comitia.impl.hotstuff.messages import (
    GENESIS,
    GENESIS_CERTIFICATE,
    MAX_BLOCKS_SENT,
    PREPARE,
    Chain,
    Fetch,
    NewView,
    Proposal,
    Timeout,
    Vote,
)

from ..replicas import BAD, REPLICAS, keys
from .support import QUICK, Cluster, Ledger, alone, certified, child, new_view, propose, vote_for


def voted(effects: Any) -> list[Digest]:
    """Return the blocks of the new votes, which go to the collector only; an old vote is sent again to all."""
    return [
        send.message.content.block
        for send in effects.send
        if isinstance(send.message, Signed) and isinstance(send.message.content, Vote) and len(send.dests) == 1
    ]


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [1, 2, 3, 4])
def test_a_block_costs_what_the_closed_form_says(replicas: int) -> None:
    cluster = Cluster(replace(QUICK, replicas=REPLICAS[:replicas]))
    cluster.run(20)
    assert len(cluster.sent) == 20 * 2 * (replicas - 1)
    decided = cluster.decided()
    assert min(map(len, decided)) >= 20 - 3
    assert [value[:1].decode() for value in decided[0][:3]] == [REPLICAS[view % replicas] for view in (1, 2, 3)]


@pytest.mark.slow
def test_one_of_four_may_be_silent() -> None:
    for silent in REPLICAS:
        cluster = Cluster(QUICK, faulty=[silent])
        cluster.run(60)
        decided = cluster.decided()
        shortest = min(map(len, decided))
        assert shortest >= 8
        assert len({tuple(values[:shortest]) for values in decided}) == 1


def test_two_silent_replicas_of_four_stop_all_decisions() -> None:
    cluster = Cluster(QUICK, faulty=["b", "c"])
    cluster.run(60)
    assert cluster.decided() == [[], []]


def test_idle_replicas_are_silent_once_everything_is_decided() -> None:
    cluster = Cluster(QUICK)
    for name in cluster.names[1:]:
        cluster.ledgers[name].is_idle = True
    cluster.run(30)
    assert b"a.4" in cluster.decided()[0]
    cluster.ledgers["a"].is_idle = True
    cluster.run(30)
    values = [value for value in cluster.decided()[1] if value]
    assert values == [value for value in cluster.decided()[0] if value]
    sent = len(cluster.sent)
    cluster.run(30)
    assert len(cluster.sent) == sent
    cluster.ledgers["b"].is_idle = False
    cluster.run(40)
    assert any(value.startswith(b"b.") for value in cluster.decided()[0][len(values) :])


@pytest.mark.slow
def test_all_decide_although_one_is_silent_and_whoever_decides_first_is_idle() -> None:
    for silent, wanted in product(REPLICAS, range(1, 9)):
        cluster = Cluster(QUICK, faulty=[silent])
        for ledger in cluster.ledgers.values():
            ledger.propose = lambda height, wanted=wanted: b"%d" % height if height <= wanted else b""
        for _ in range(60):
            for name, ledger in cluster.ledgers.items():
                ledger.is_idle = len(ledger.decided) >= wanted
                cluster.tick(name)
                cluster.deliver()
        assert min(map(len, cluster.decided())) >= wanted, (silent, wanted)


def test_three_consecutive_views_commit() -> None:
    one = child(1, b"x")
    two = child(2, b"y", one)
    three = child(5, b"z", two)
    four = child(6, b"u", three)
    five = child(7, b"v", four)
    core = alone()
    for block in (one, two, three, four):
        assert voted(core.step(propose(block))) == [block.digest]
        assert core.position.committed == GENESIS
    assert core.step(propose(five)).decided is None
    effects = core.step(propose(child(9, b"w", five)))
    assert core.position.committed == three.digest
    assert effects.decided == one
    assert core.applied_decision().decided == two
    assert core.applied_decision().decided == three
    assert core.applied_decision().decided is None


def test_a_replica_votes_for_nothing_that_conflicts_with_its_lock() -> None:
    one = child(1, b"x")
    two = child(2, b"y", one)
    three = child(3, b"z", two)
    core = alone()
    for block in (one, two, three):
        core.step(propose(block))
    assert core.position.locked.vote.block == one.digest
    older = child(5, b"other")
    assert voted(core.step(propose(older))) == []
    newer = child(6, b"newer", child(2, b"y", one))
    assert voted(core.step(propose(newer))) == [newer.digest]


def test_a_block_certified_after_the_lock_unlocks() -> None:
    one = child(1, b"x")
    core = alone()
    for block in (one, two := child(2, b"y", one), child(3, b"z", two)):
        core.step(propose(block))
    fork = child(5, b"fork")  # The others have certified it.
    after = child(6, b"after", fork)
    assert voted(core.step(propose(after))) == []
    sent = [send.message for _ in range(core.config.status_ticks + 1) for send in core.tick().send]
    asked = [message.content for message in sent if isinstance(message, Signed)]
    assert asked == [Fetch(2, fork.digest), Fetch(0, fork.digest)], "first above its own blocks, then from the root"
    assert voted(core.step(Chain((fork,)))) == [after.digest]


def test_a_replica_votes_once_in_a_view() -> None:
    core = alone()
    assert len(voted(core.step(propose(child(1, b"x"))))) == 1
    effects = core.step(propose(child(1, b"y")))
    assert effects.refused is Refusal.CONFLICTING
    assert effects.evidence[0].culprit == "b"
    assert is_convincing(keys("c"), effects.evidence[0])
    assert not voted(effects)


def test_the_same_vote_is_sent_again_after_a_restart_and_no_other() -> None:
    cluster = Cluster(QUICK)
    seen: list[Any] = []
    cluster.passes = lambda packet: bool(packet.source == "a" and seen.append(packet.message))
    cluster.give("a", propose(child(1, b"x")))
    vote = cluster.cores["a"].position.vote
    assert not voted(cluster.restart("a").step(propose(child(1, b"y"))))
    cluster.run(6)
    assert {message.vote if isinstance(message, NewView) else message for message in seen} == {vote}


def test_a_leader_that_restarts_proposes_nothing_else() -> None:
    cluster = Cluster(QUICK)
    cluster.tick("b")
    assert any(isinstance(packet.message, Proposal) for packet in cluster.in_flight)
    cluster.drop()
    cluster.restart("b")
    cluster.tick("b")
    assert not cluster.in_flight


def test_a_replica_does_not_vote_after_its_timeout() -> None:
    core = alone()
    for _ in range(QUICK.view_ticks):
        core.tick()
    assert core.position.voted == 1
    assert not voted(core.step(propose(child(1, b"x"))))


def test_a_view_ends_when_a_quorum_times_out() -> None:
    core = alone()
    core.step(new_view("b", 1))
    assert (core.position.view, core.position.voted) == (1, 0)
    core.step(new_view("c", 1))  # One of the two is correct, so this replica times out too.
    assert (core.position.view, core.position.voted) == (2, 1)


def test_a_later_view_is_entered_with_proof_only() -> None:
    core = alone()
    assert core.step(new_view("b", 7)).refused is Refusal.BAD_PROOF
    assert core.step(new_view("b", 7, entry=certified(Timeout(6), "bc"))).refused is Refusal.BAD_PROOF
    assert core.step(new_view("b", 7, entry=certified(Timeout(6)))).refused is None
    assert core.position.view == 7


def test_an_unneeded_entry_certificate_is_ignored() -> None:
    core = alone()
    block = child(2, b"y", child(1, b"x"))
    core.step(replace(propose(block), entry=certified(Timeout(99), "b")))
    assert core.position.view == 2


@pytest.mark.slow
def test_a_lagging_replica_catches_up() -> None:
    cluster = Cluster(QUICK)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    cluster.run(250)
    assert len(cluster.decided()[0]) > 2 * MAX_BLOCKS_SENT
    assert cluster.decided()[3] == []
    cluster.heal()
    cluster.run(12)
    shortest = len(cluster.decided()[3])
    assert cluster.decided()[3] == cluster.decided()[0][:shortest]
    assert shortest >= len(cluster.decided()[0]) - 2


def test_a_long_chain_without_a_decision_is_fetched_in_parts() -> None:
    chain = [child(1, b"1")]
    while len(chain) < 3 * MAX_BLOCKS_SENT:
        chain.append(child(chain[-1].header.view + 2, b"", chain[-1]))
    core = alone()
    core.step(propose(chain[-1]))
    for lost_part in (0, 1, None):
        effects, parts = core.tick(), 0
        while not effects.send:
            effects = core.tick()
        while effects.send and parts != lost_part:
            fetch = effects.send[0].message.content  # type: ignore[union-attr]
            assert fetch == Fetch(fetch.height, chain[-2].digest)
            effects = core.step(Chain(tuple(chain[fetch.height :][:MAX_BLOCKS_SENT])))
            parts += 1
    assert core.position.high.vote == vote_for(chain[-2])
    assert voted(core.step(propose(child(chain[-1].header.view + 2, b"", chain[-1]))))


@pytest.mark.parametrize("forged", [0, 1])
def test_a_fetched_block_with_another_value_is_refused(forged: int) -> None:
    one = child(1, b"x")
    blocks = [one, child(2, b"y", one)]
    core = alone()
    core.step(certified(vote_for(blocks[1])))
    blocks[forged] = replace(blocks[forged], value=b"forged")
    assert core.step(Chain(tuple(blocks))).refused is Refusal.WRONG_VALUE
    assert core.blocks_stored == 0


def test_a_whole_cluster_may_stop_and_start_again() -> None:
    cluster = Cluster(QUICK)
    for _ in range(4):
        cluster.run(7)
        cluster.drop()
        for name in REPLICAS:
            cluster.restart(name)
    before = len(cluster.decided()[0])
    cluster.run(30)
    assert len(cluster.decided()[0]) > before


def test_signatures_count_in_their_own_cluster_only() -> None:
    foreign = keys("b", "another cluster").sign(Vote(1, PREPARE, GENESIS))
    assert alone().step(foreign).refused is Refusal.BAD_SIGNATURE
    with pytest.raises(ValueError, match="name of the cluster"):
        HotStuffCore("a", QUICK, keys("a", ""), Ledger("a"))


ONE = child(1, b"x")


@pytest.mark.parametrize(
    ("message", "refusal"),
    [
        ("hello", Refusal.MALFORMED),
        (keys("b").sign(Vote(-1, PREPARE, GENESIS)), Refusal.MALFORMED),
        (keys("b").sign(Vote(1, 7, GENESIS)), Refusal.MALFORMED),
        (Chain(()), Refusal.MALFORMED),
        (Chain((None,)), Refusal.MALFORMED),  # type: ignore[arg-type]
        (Chain((ONE,) * (MAX_BLOCKS_SENT + 1)), Refusal.OVERSIZED),
        (Chain((ONE,)), Refusal.NOT_WANTED),
        (propose(child(1, b"x" * ((1 << 20) + 1))), Refusal.OVERSIZED),
        (propose(ONE, "a"), Refusal.UNKNOWN_REPLICA),
        (propose(ONE, "c"), Refusal.NOT_PROPOSER),
        (replace(propose(ONE), value=b"y"), Refusal.WRONG_VALUE),
        (
            replace(propose(ONE), header=replace(propose(ONE).header, proof=keys("c").sign(1).proof)),
            Refusal.BAD_SIGNATURE,
        ),
        (replace(propose(child(5, b"x")), entry=None), Refusal.BAD_PROOF),
        (propose(replace(child(2, b"y", ONE), justify=certified(vote_for(ONE), "bc"))), Refusal.BAD_CERTIFICATE),
        (propose(replace(child(2, b"y", ONE), justify=GENESIS_CERTIFICATE)), Refusal.MALFORMED),
        (new_view("b", 1, certified(vote_for(ONE), "bc")), Refusal.BAD_CERTIFICATE),
        (new_view("b", 2, certified(vote_for(ONE), "b")), Refusal.BAD_CERTIFICATE),
        (replace(keys("b").sign(Fetch(0, GENESIS)), sender="c"), Refusal.BAD_SIGNATURE),
        (keys("a").sign(Fetch(0, GENESIS)), Refusal.UNKNOWN_REPLICA),
    ],
)
def test_refusals_change_nothing(message: Any, refusal: Refusal) -> None:
    core = alone()
    before = core.position
    effects = core.step(message)
    assert (effects.refused, effects.persist, effects.send) == (refusal, None, ())
    assert core.position == before
    assert core.refusals[refusal] == 1


def test_an_invalid_value_gets_no_vote() -> None:
    assert not voted(alone().step(propose(child(1, BAD))))


def test_a_block_of_the_wrong_height_gets_no_vote() -> None:
    block = child(1, b"x")
    assert not voted(alone().step(propose(replace(block, header=replace(block.header, height=2)))))


@pytest.mark.parametrize(
    "settings",
    [{"replicas": ()}, {"replicas": ("a", "a")}, {"view_ticks": 0}, {"growth_ticks": -1}, {"pause_ticks": 99}],
)
def test_bad_settings_are_refused(settings: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"\S+ \S+"):
        replace(Config(REPLICAS), **settings)


def test_the_proposer_of_a_value_that_is_too_large_gets_an_error() -> None:
    with pytest.raises(ContractError, match="max_value_bytes allows 2"):
        Cluster(replace(QUICK, max_value_bytes=2)).run(1)
