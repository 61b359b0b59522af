"""Tests the behaviour in which basic HotStuff differs from chained HotStuff."""

from __future__ import annotations

from dataclasses import replace

import pytest
from comitia.impl.hotstuff.messages import Chain
from comitia.impl.simulator.hotstuff import simulate
from comitia.impl.simulator.hotstuff.scenarios import BASIC_ATTACKS

from ..replicas import REPLICAS
from .support import QUICK, BasicCluster, certified, child, vote_for

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("replicas", [1, 2, 3, 4])
def test_a_decision_costs_what_the_closed_form_says(replicas: int) -> None:
    cluster = BasicCluster(replace(QUICK, replicas=REPLICAS[:replicas]))
    cluster.run(20)
    assert len(cluster.sent) == 20 * 8 * (replicas - 1)
    assert cluster.decided() == [cluster.decided()[0]] * replicas
    assert len(cluster.decided()[0]) == 20


def test_one_of_four_may_be_silent_and_two_may_not() -> None:
    for silent in REPLICAS:
        cluster = BasicCluster(QUICK, faulty=[silent])
        cluster.run(60)
        assert min(map(len, cluster.decided())) >= 20
    cluster = BasicCluster(QUICK, faulty=["b", "c"])
    cluster.run(60)
    assert cluster.decided() == [[], []]


def test_a_lagging_replica_catches_up() -> None:
    cluster = BasicCluster(QUICK)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    cluster.run(80)
    cluster.heal()
    cluster.run(8)
    assert cluster.decided()[3] == cluster.decided()[0]


def test_a_replica_that_restarts_goes_on_in_the_phase_that_it_was_in() -> None:
    cluster = BasicCluster(QUICK)
    for _ in range(40):
        cluster.tick()
        for _ in range(7):
            cluster.deliver(cluster.in_flight[:1])
        for name in REPLICAS:
            vote = cluster.cores[name].position.vote
            assert cluster.restart(name).position.vote == vote
    assert not cluster.evidence
    cluster.run(30)
    assert len(cluster.decided()[0]) > 5


@pytest.mark.full(but=["silence", "withholding", "bad-proofs", "twins", "mixed", "old-proofs", "staggering", "nagging"])
@pytest.mark.parametrize("attack", BASIC_ATTACKS)
def test_under_every_attack_correct_replicas_agree_and_go_on(attack: str) -> None:
    for seed in range(3):
        run = simulate(seed, BASIC_ATTACKS[attack])
        assert run.decided >= 2
        assert run.accused <= set(run.faulty)


def test_a_leader_that_is_behind_does_not_extend_a_block_of_a_later_view() -> None:
    cluster = BasicCluster(QUICK)
    later = child(3, b"x")
    cluster.give("b", certified(vote_for(later)))
    cluster.give("b", Chain((later,)))
    assert (cluster.cores["b"].position.view, cluster.cores["b"].position.high.vote.view) == (1, 3)
    cluster.tick("b")
    assert not cluster.in_flight
