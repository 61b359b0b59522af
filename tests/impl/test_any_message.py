"""Whatever arrives, no core of Tendermint or HotStuff raises, and what is malformed changes nothing."""

from __future__ import annotations

import random
from dataclasses import fields, is_dataclass, replace
from typing import Any

import pytest
from comitia.impl.agreement import Refusal
from comitia.impl.tendermint import Config

from .hotstuff.support import QUICK, BasicCluster
from .hotstuff.support import Cluster as HotStuffCluster
from .replicas import REPLICAS, Cluster
from .tendermint.support import Cluster as TendermintCluster

pytestmark = pytest.mark.slow

JUNK = (None, -1, 0, 1, 7, 2**70, True, 0.5, b"", b"x" * 32, b"x" * 2000, "a", "\ud800", (), (None,), [], {}, object())


def make_tendermint() -> Cluster:
    return TendermintCluster(Config(REPLICAS, propose_ticks=3, pause_ticks=1, status_ticks=4, max_value_bytes=1000))


def make_hotstuff() -> Cluster:
    return HotStuffCluster(replace(QUICK, max_value_bytes=1000))


def make_basic() -> Cluster:
    return BasicCluster(replace(QUICK, max_value_bytes=1000))


def spoiled(chance: random.Random, message: Any, pool: list[Any]) -> Any:
    """`message` with something else in one place, however deep."""
    if chance.random() < 0.15:
        return chance.choice(pool if chance.random() < 0.5 else JUNK)
    if is_dataclass(message) and not isinstance(message, type) and fields(message):
        name = chance.choice(fields(message)).name
        return replace(message, **{name: spoiled(chance, getattr(message, name), pool)})
    if type(message) is tuple and message:
        place = chance.randrange(len(message))
        return (*message[:place], spoiled(chance, message[place], pool), *message[place + 1 :])
    return chance.choice(JUNK)


def parts_of(message: Any) -> list[Any]:
    """The message and all that it is made of."""
    inner = (
        [getattr(message, field.name) for field in fields(message)]
        if is_dataclass(message) and not isinstance(message, type)
        else list(message)
        if type(message) is tuple
        else []
    )
    return [message, *(part for one in inner for part in parts_of(one))]


@pytest.mark.parametrize("make_cluster", [make_tendermint, make_hotstuff, make_basic])
def test_no_message_makes_a_core_raise(make_cluster: Any) -> None:
    chance = random.Random(1)
    cluster = make_cluster()
    messages: list[Any] = []

    def passes(packet):
        messages.append(packet.message)
        return chance.random() < 0.9

    cluster.passes = passes
    cluster.run(30)
    refusals: set[Refusal | None] = set()
    for _ in range(60):
        cluster.run(1)
        recent = messages[-60:]
        pool = [part for message in chance.sample(recent, min(8, len(recent))) for part in parts_of(message)]
        for _ in range(40):
            name, message = chance.choice(cluster.names), spoiled(chance, chance.choice(recent), pool)
            before = cluster.cores[name].position
            effects = cluster.give(name, message)
            refusals.add(effects.refused)
            if effects.refused is not None:
                assert cluster.cores[name].position == before
                assert effects.persist is None
    assert not cluster.evidence
    assert {None, Refusal.MALFORMED, Refusal.BAD_SIGNATURE, Refusal.STALE} <= refusals
    decided = cluster.decided()
    shortest = min(map(len, decided))
    assert shortest >= 20
    assert all(values[:shortest] == decided[0][:shortest] for values in decided)
