"""Tests that HotStuff makes progress, in bounded memory, while one replica attacks."""

from __future__ import annotations

import pickle
from dataclasses import replace
from typing import Any

import pytest
from comitia.impl.hotstuff import BasicHotStuffCore, HotStuffCore, Refusal
from comitia.impl.hotstuff.messages import GENESIS, PREPARE, Chain, Fetch, NewView, Timeout, Vote

from ..replicas import keys
from .support import QUICK, Cluster, Ledger, alone, certified, child, new_view, propose, vote_for

ONE = child(1, b"x")
TWO = child(2, b"y", ONE)
THREE = child(3, b"z", TWO)


def with_vote(sender: str) -> NewView:
    """Return the sender's timeout of view 1, with its vote for `ONE`."""
    return replace(new_view(sender, 1), vote=keys(sender).sign(vote_for(ONE)))


def fetches(effects: Any) -> list[str]:
    """Return the replicas that are asked for blocks."""
    return [send.dests[0] for send in effects.send if isinstance(getattr(send.message, "content", None), Fetch)]


@pytest.mark.slow
@pytest.mark.parametrize("faulty", "abcd")
def test_a_replica_that_times_out_of_every_view_at_once_does_not_stop_the_others(faulty: str) -> None:
    cluster = Cluster(QUICK, faulty=faulty)
    for _ in range(100):
        for name, core in cluster.cores.items():
            cluster.give(name, new_view(faulty, core.position.view))
        cluster.run(1)
    assert min(map(len, cluster.decided())) >= 15
    assert max(core.blocks_stored for core in cluster.cores.values()) <= 5


def test_the_vote_in_a_late_timeout_counts() -> None:
    core = alone()
    core.step(propose(ONE))
    core.step(new_view("d", 1))
    core.step(with_vote("b"))
    assert core.position.view == 2
    core.step(with_vote("c"))
    assert core.position.high.vote == vote_for(ONE)


def test_the_vote_counts_although_its_timeout_was_first_forwarded_without_it() -> None:
    core = alone()
    core.step(propose(ONE))
    core.step(new_view("b", 1))
    assert core.step(with_vote("b")).refused is None
    assert core.step(with_vote("b")).refused is Refusal.DUPLICATE
    core.step(with_vote("c"))
    assert core.position.high.vote == vote_for(ONE)


def test_a_vote_counts_although_the_voter_has_voted_in_the_next_view() -> None:
    core = alone()
    core.step(propose(ONE))
    fork = child(2, b"fork")
    core.step(propose(fork))
    core.step(keys("b").sign(vote_for(fork)))
    core.step(with_vote("b"))
    core.step(with_vote("d"))
    assert core.position.high.vote == vote_for(ONE)


def test_a_replica_that_is_pulled_out_of_a_view_sends_its_vote_to_all() -> None:
    core = alone()
    core.step(propose(ONE))
    _, send = core.step(certified(Timeout(1))).send
    assert (send.message, send.dests) == (keys("a").sign(vote_for(ONE)), ("b", "c", "d"))


def test_a_missing_block_is_still_fetched_after_a_restart() -> None:
    core = alone()
    core.step(certified(vote_for(ONE)))
    restarted = HotStuffCore("a", QUICK, keys("a"), Ledger("a"), core.durable_state())
    assert fetches(restarted.tick())
    restarted.step(Chain((ONE,)))
    assert restarted.position.high.vote == vote_for(ONE)


@pytest.mark.slow
@pytest.mark.parametrize("make_core", [HotStuffCore, BasicHotStuffCore])
@pytest.mark.parametrize("views", [(3, 3, 2), (2, 3, 2), (2, 3, 4), (4, 3, 2)])
def test_a_certified_block_that_nobody_has_kept_does_not_stop_the_votes(views: tuple[int, ...], make_core: Any) -> None:
    """The replicas are on different branches. The faulty one shows a higher certificate late, and then falls silent."""
    cluster = type("Cluster", (Cluster,), {"make_core": make_core})(QUICK, faulty="b")
    for name, view in zip(cluster.cores, views, strict=True):
        cluster.give(name, certified(vote_for(tip := child(view, b"y", ONE))))
        cluster.give(name, Chain((ONE, tip)))
        cluster.give(name, certified(Timeout(5)))
        cluster.give(name, certified(vote_for(child(5, b"lost", ONE))))
    cluster.drop()
    for _ in range(30):
        if not all(cluster.decided()):
            cluster.run(10)
    assert [decided[:1] for decided in cluster.decided()] == [[ONE.value]] * 3


def test_a_peer_that_repeats_a_partial_answer_loses_its_turn() -> None:
    core, asked = alone(), set[str]()
    core.step(certified(vote_for(THREE)))
    for _ in range(4 * QUICK.status_ticks):
        asked.update(fetches(core.tick()), fetches(core.step(Chain((ONE, TWO)))))
    assert asked == {"b", "c", "d"}


def test_a_replayed_fetch_does_not_use_up_the_answer_to_a_new_one() -> None:
    core = alone()
    for block in (ONE, TWO):
        core.step(propose(block))
    old, new = (keys("b").sign(Fetch(0, block.digest)) for block in (ONE, TWO))
    core.step(old)
    assert core.step(old).refused is Refusal.TOO_OFTEN
    assert [send.message for send in core.step(new).send] == [Chain((ONE, TWO))]


def test_votes_and_fetches_of_a_faulty_replica_do_not_grow_the_memory() -> None:
    core, sizes = alone(), []
    for view in range(1000, 1100):
        core.step(keys("d").sign(Vote(view, PREPARE, GENESIS)))
        core.step(keys("d").sign(Fetch(view, view.to_bytes(32))))
        sizes.append(len(pickle.dumps(core)))
    assert sizes[-1] == sizes[10]


def test_a_certificate_that_serves_only_as_proof_of_entry_is_learnt() -> None:
    core = alone()
    core.step(propose(ONE))
    core.step(propose(TWO))
    core.step(replace(propose(child(3, b"fork", ONE)), entry=certified(vote_for(TWO))))
    assert (core.position.view, core.position.high.vote) == (3, vote_for(TWO))


SLOW_TIMEOUTS = replace(QUICK, view_ticks=20)


def heights_gained(cluster: Cluster, ticks: int) -> int:
    before = min(map(len, cluster.decided()))
    cluster.run(ticks)
    return min(map(len, cluster.decided())) - before


@pytest.mark.slow
@pytest.mark.parametrize("make_core", [HotStuffCore, BasicHotStuffCore])
@pytest.mark.parametrize("down", "abcd")
def test_a_leader_that_is_down_is_skipped_without_a_timeout(down: str, make_core: Any) -> None:
    cluster = type("Cluster", (Cluster,), {"make_core": make_core})(SLOW_TIMEOUTS, faulty=down)
    cluster.run(45)
    assert heights_gained(cluster, 18) == 18


@pytest.mark.full(only=["True-ab", "True-ad"])
@pytest.mark.parametrize("link", ["ab", "ac", "ad"])
@pytest.mark.parametrize("is_one_way", [False, True])
def test_a_broken_link_stops_costing_timeouts(link: str, is_one_way: bool) -> None:
    cluster = Cluster(SLOW_TIMEOUTS)
    broken = {link} if is_one_way else {link, link[::-1]}
    cluster.passes = lambda packet: packet.source + packet.dest not in broken
    cluster.run(70)
    assert heights_gained(cluster, 30) >= 15


def test_an_answer_counts_although_a_later_block_is_wanted_by_now() -> None:
    core = alone()
    core.step(certified(vote_for(ONE)))
    asked = fetches(core.tick())
    core.step(certified(vote_for(TWO)))
    assert fetches(core.step(Chain((ONE,)))) == asked
    assert core.position.high.vote == vote_for(ONE)


def test_a_leader_that_comes_back_leads_again() -> None:
    cluster = Cluster(SLOW_TIMEOUTS)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    cluster.run(50)
    cluster.heal()
    cluster.run(30)
    assert {value[:1] for value in cluster.decided()[0][-4:]} == {b"a", b"b", b"c", b"d"}


@pytest.mark.slow
@pytest.mark.parametrize("make_core", [HotStuffCore, BasicHotStuffCore])
@pytest.mark.parametrize("away", "abcd")
def test_heartbeats_let_a_replica_catch_up_with_an_idle_cluster(away: str, make_core: Any) -> None:
    cluster = type("Cluster", (Cluster,), {"make_core": make_core})(replace(QUICK, heartbeat_ticks=5))
    cluster.passes = lambda packet: away not in (packet.source, packet.dest)
    cluster.ledgers[away].is_idle = True
    cluster.run(20)
    for ledger in cluster.ledgers.values():
        ledger.is_idle = True
    cluster.run(30)
    assert not cluster.ledgers[away].decided
    cluster.heal()
    cluster.run(15)
    assert cluster.ledgers[away].decided == max(cluster.decided(), key=len) != []
    refusals = [dict(core.refusals) for core in cluster.cores.values()]
    cluster.run(10)
    assert [dict(core.refusals) for core in cluster.cores.values()] == refusals


@pytest.mark.full(only=["b--", "cc-"])
@pytest.mark.parametrize("suspects", ["b--", "bca", "-a-", "bab", "cc-"])
def test_replicas_that_are_wrong_about_who_is_down_still_decide(suspects: str) -> None:
    """d is down, so every vote is needed. a, b and c each keep suspecting the replica at their place in `suspects`."""
    cluster = Cluster(QUICK, faulty="d")
    for core, suspect in zip(cluster.cores.values(), suspects, strict=True):
        core._active[suspect], core._heard_from = -1, lambda replica, view: None
    assert heights_gained(cluster, 150) >= 6


@pytest.mark.parametrize("statement", [vote_for(ONE), Timeout(1)])
def test_the_next_leader_is_told_of_the_certificate_that_begins_its_view(statement: Any) -> None:
    certificate = certified(statement)
    assert [(send.message, send.dests) for send in alone().step(certificate).send] == [(certificate, ("c",))]


def test_a_commit_spreads_although_the_highest_certificate_is_on_another_branch() -> None:
    second = child(2, b"", ONE)
    third, fork = child(3, b"", second), child(4, b"", second)
    cluster = Cluster(QUICK, faulty="d")
    for name in "abc":
        cluster.ledgers[name].is_idle = True
        for tip in [fork] if name == "a" else [third, fork]:
            cluster.give(name, certified(vote_for(tip)))
            cluster.give(name, Chain((ONE, second, tip)[cluster.cores[name].height :]))
    cluster.drop()
    assert cluster.decided() == [[], [b"x"], [b"x"]]
    cluster.run(40)
    assert [decided[:1] for decided in cluster.decided()] == [[b"x"]] * 3
    views = [core.position.view for core in cluster.cores.values()]
    cluster.run(40)
    assert [core.position.view for core in cluster.cores.values()] == views
