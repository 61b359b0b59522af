"""Tests that Tendermint makes progress, in bounded memory, while one replica stays down or attacks."""

from __future__ import annotations

import pickle
from dataclasses import replace

import pytest
from comitia.impl.tendermint import Refusal
from comitia.impl.tendermint.messages import Missed, Precommit, Prevote, Status

from ..replicas import keys
from .support import QUICK, Cluster, alone, vote


@pytest.mark.parametrize("restarted", ["", "a", "abc"])
def test_the_precommits_that_ended_a_round_survive_a_restart(restarted: str) -> None:
    cluster = Cluster(QUICK, faulty="d")
    # b and c precommit nil in round 0. a gets no prevote, so it never precommits; only a gets the precommit of d.
    cluster.passes = lambda packet: (
        type(getattr(packet.message, "content", None)) in ((Precommit,) if packet.dest == "a" else (Prevote, Precommit))
    )
    cluster.run(10)
    cluster.give("a", vote("d", Precommit, 0, None))
    cluster.run(3)
    assert [core.position.round for core in cluster.cores.values()] == [1, 0, 0]
    assert Precommit not in {type(own.content) for own in cluster.cores["a"].position.votes}
    for name in restarted:
        cluster.restart(name)
    cluster.heal()
    cluster.run(40)
    assert all(cluster.decided())


@pytest.mark.slow
def test_a_replayed_status_does_not_keep_a_replica_from_catching_up() -> None:
    cluster = Cluster(replace(QUICK, max_decisions_sent=1))
    cluster.passes = lambda packet: "a" not in (packet.source, packet.dest)
    cluster.run(20)
    target = len(cluster.decided()[1])
    assert target > 3
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    old = keys("a").sign(Status(1, 0))
    for _ in range(20 * target):
        cluster.tick()
        for name in "bc":
            cluster.give(name, old)
        cluster.deliver()
    assert len(cluster.decided()[0]) > target


def test_a_flood_of_statuses_gets_two_answers() -> None:
    cluster = Cluster(replace(QUICK, max_decisions_sent=1))
    cluster.run(10)
    heights = [*range(1, 9), *range(8, 0, -1)]
    answers = [cluster.give("a", keys("d").sign(Status(height, 0))) for height in heights]
    assert sum(len(effects.send) for effects in answers) == 2
    assert answers[-1].refused is Refusal.TOO_OFTEN


def test_votes_for_ever_later_rounds_do_not_grow_the_memory() -> None:
    core, sizes = alone(), []
    for round_ in range(1000, 1200):
        core.step(Missed((vote("b", Prevote, round_, None), vote("b", Precommit, round_, None))))
        sizes.append(len(pickle.dumps(core)))
    assert sizes[-1] == sizes[10]
