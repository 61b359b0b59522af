"""Tests checkpoints, pruning and state transfer in Tendermint and both variants of HotStuff."""

from __future__ import annotations

import pickle
from collections import Counter, defaultdict
from dataclasses import replace
from typing import Any

import pytest
from comitia.impl import tendermint
from comitia.impl.agreement import Refusal
from comitia.impl.agreement.snapshots import END, Checkpoint, CheckpointPolicy, Offer, Part, PartRequest, split_state
from comitia.impl.hotstuff.accountability import is_committed
from comitia.impl.signing import Signed, make_votes

from . import replicas
from .hotstuff import support as hotstuff_support
from .replicas import REPLICAS, keys
from .tendermint import support as tendermint_support

pytestmark = pytest.mark.slow

POLICY = CheckpointPolicy(interval=4, part_bytes=32, history_bytes=0)


PROTOCOLS = {
    "tendermint": (
        tendermint_support.Cluster,
        tendermint.Config(REPLICAS, propose_ticks=1, vote_ticks=1, pause_ticks=1, status_ticks=2),
    ),
    "hotstuff": (hotstuff_support.Cluster, hotstuff_support.QUICK),
    "basic-hotstuff": (hotstuff_support.BasicCluster, hotstuff_support.QUICK),
}


@pytest.fixture(params=PROTOCOLS)
def protocol(request: pytest.FixtureRequest) -> str:
    return request.param


def make_cluster(protocol: str, **settings: Any) -> replicas.Cluster:
    make, config = PROTOCOLS[protocol]
    return make(replace(config, checkpoints=replace(POLICY, **settings)))


def content_of(message: Any) -> Any:
    return message.content if isinstance(message, Signed) else message


def run_until(cluster: replicas.Cluster, is_done: Any, ticks: int = 400) -> None:
    for _ in range(ticks):
        if is_done():
            return
        cluster.run(1)
    pytest.fail(f"the heights are {[core.height for core in cluster.cores.values()]}")


def with_d_behind(protocol: str, **settings: Any) -> replicas.Cluster:
    """Return a cluster in which d has signed a checkpoint, and the others have since pruned what it lacks."""
    cluster = make_cluster(protocol, **settings)
    run_until(cluster, lambda: cluster.cores["d"].height >= 5)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    run_until(cluster, lambda: min(cluster.cores[name].pruned for name in "abc") >= 20)
    cluster.heal()
    return cluster


def has_caught_up(cluster: replicas.Cluster) -> bool:
    """Return True if d is level with a and has the same decisions."""
    ours, theirs = cluster.ledgers["d"].decided, cluster.ledgers["a"].decided
    return len(ours) >= len(theirs) - 1 and ours[: len(theirs)] == theirs[: len(ours)]


def test_memory_and_disk_hold_two_intervals_at_most(protocol: str) -> None:
    cluster = make_cluster(protocol)
    for _ in range(40):
        cluster.run(1)
        for name, core in cluster.cores.items():
            assert len(core.decisions) <= 2 * POLICY.interval
            assert cluster.disks[name] == core.durable_state()
    assert cluster.cores["a"].pruned >= 28


def test_a_replica_behind_the_pruning_point_catches_up_and_then_replaces_another(protocol: str) -> None:
    cluster = with_d_behind(protocol)
    for name in "abc":
        cluster.restart(name)
    before = cluster.cores["d"].height
    run_until(cluster, lambda: cluster.cores["d"].height > before + 8)
    assert cluster.restart("d").pruned >= 20
    run_until(cluster, lambda: has_caught_up(cluster))
    cluster.passes = lambda packet: "b" not in (packet.source, packet.dest)
    target = cluster.cores["a"].height + 8
    run_until(cluster, lambda: cluster.cores["d"].height >= target)
    assert has_caught_up(cluster)


@pytest.mark.full(only=["hotstuff-7", "basic-hotstuff-7"])
@pytest.mark.parametrize("delay", [1, 7])
def test_a_slow_transfer_finishes_while_the_others_take_more_checkpoints(protocol: str, delay: int) -> None:
    cluster = with_d_behind(protocol, part_bytes=16, history_bytes=10**6)
    under_way: defaultdict[int, list[Any]] = defaultdict(list)
    now = 0

    def delays_parts(packet):
        if isinstance(packet.message, Part):
            under_way[now + delay].append(packet.message)
        return not isinstance(packet.message, Part)

    cluster.passes = delays_parts
    first_stable, restored = cluster.cores["a"].snapshot.height, []
    for now in range(300):
        cluster.run(1)
        restored += filter(None, [cluster.give("d", part).restore for part in under_way.pop(now, ())])
        if has_caught_up(cluster):
            break
    assert has_caught_up(cluster)
    assert len(restored) == 1
    assert cluster.cores["a"].snapshot.height > restored[0].height >= first_stable


def test_a_transfer_survives_a_server_that_falls_silent(protocol: str) -> None:
    cluster = with_d_behind(protocol, part_bytes=16)
    parts: Counter[str] = Counter()

    def first_server_stops(packet):
        if isinstance(packet.message, Part):
            parts[packet.source] += 1
            return packet.source != next(iter(parts)) or parts[packet.source] <= 2
        return True

    cluster.passes = first_server_stops
    run_until(cluster, lambda: has_caught_up(cluster))
    assert len(parts) > 1


def test_a_faulty_replica_cannot_plant_a_state(protocol: str) -> None:
    cluster = with_d_behind(protocol)
    real = cluster.cores["a"].snapshot.offer
    parts = split_state(b"planted\n" * 20, POLICY.part_bytes)
    planted = replace(real.checkpoint, size=160, digest=parts[0].digest)
    own_vote = make_votes(cluster.config, {"a": keys("a").sign(planted).proof.value})

    def offer(content: Offer) -> Refusal | None:
        return cluster.give("d", keys("a").sign(replace(content, receiver="d"))).refused

    assert cluster.give("d", keys("a").sign(replace(real, receiver="b"))).refused is Refusal.NOT_WANTED
    assert offer(replace(real, checkpoint=planted)) is Refusal.BAD_CERTIFICATE
    assert offer(Offer(planted, own_vote, real.anchor)) is Refusal.BAD_CERTIFICATE
    assert offer(replace(real, anchor=b"")) is Refusal.BAD_PROOF
    assert (
        cluster.give("d", replace(keys("a").sign(replace(real, receiver="d")), sender="b")).refused
        is Refusal.BAD_SIGNATURE
    )
    assert cluster.give("d", parts[0]).refused is Refusal.NOT_WANTED
    assert offer(real) is None
    cluster.tick(["d", "d"])
    first, second, *_ = cluster.cores["a"].snapshot.parts
    for wrong in (parts[0], second, replace(first, rest=END), replace(first, rest=parts[0].digest)):
        assert cluster.give("d", wrong).refused is Refusal.NOT_WANTED
    assert cluster.give("d", first).refused is None
    assert cluster.give("d", first).refused is Refusal.NOT_WANTED
    assert cluster.give("d", Part(bytes(33), END)).refused is Refusal.OVERSIZED
    run_until(cluster, lambda: has_caught_up(cluster))


def test_an_anchor_must_be_the_certified_block_of_the_checkpoint() -> None:
    cluster = with_d_behind("hotstuff")
    old = cluster.cores["a"].snapshot.offer
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    run_until(cluster, lambda: cluster.cores["a"].snapshot.offer != old)
    real = cluster.cores["a"].snapshot.offer
    anchor = real.anchor
    for wrong in (
        old.anchor,
        replace(anchor, certificate=old.anchor.certificate),
        replace(anchor, justify=old.anchor.justify),
        replace(anchor, certificate=hotstuff_support.certified(anchor.certificate.vote, "a")),
        replace(anchor, justify=hotstuff_support.certified(anchor.justify.vote, "a")),
    ):
        assert cluster.give("d", keys("a").sign(replace(real, anchor=wrong, receiver="d"))).refused is Refusal.BAD_PROOF


@pytest.mark.full(but=["tendermint"])
def test_a_faulty_replica_cannot_make_memory_grow(protocol: str) -> None:
    """d signs checkpoints of its own, and keeps requesting one old snapshot."""
    cluster = with_d_behind(protocol, history_bytes=8000)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    core, sizes = cluster.cores["a"], []
    request = keys("d").sign(PartRequest(core.snapshot.height, 0))
    for height in range(1, 120):
        cluster.give("a", keys("d").sign(Checkpoint(height, END, 0, END)))
        assert cluster.give("a", request).refused is None
        assert cluster.give("a", request).refused is Refusal.TOO_OFTEN
        cluster.run(1)
        assert len(core.decisions) <= 2 * POLICY.interval + 8
        sizes.append(len(pickle.dumps(core)) - 3 * len(cluster.ledgers["a"].save()))
    assert max(sizes[80:]) < 1.2 * max(sizes[:40])


def test_history_is_kept_for_a_replica_without_checkpoints(protocol: str) -> None:
    cluster = make_cluster(protocol, history_bytes=30_000)
    make_core, plain_config = cluster.make_core, PROTOCOLS[protocol][1]
    cluster.make_core = lambda name, _, *others: make_core(name, plain_config, *others)
    cluster.restart("d")
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    run_until(cluster, lambda: cluster.cores["a"].height >= 24)
    cluster.heal()
    run_until(cluster, lambda: has_caught_up(cluster) and cluster.cores["a"].pruned > 0)
    assert cluster.cores["d"].pruned == 0


def test_history_for_a_transfer_is_measured_by_the_state_behind_a_reference() -> None:
    cluster = with_d_behind("tendermint", size_of=lambda state: 5000)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    core = cluster.cores["a"]
    held = core.snapshot.height
    while core.snapshot.height < held + 8:
        cluster.give("a", keys("d").sign(PartRequest(held, 0)))
        cluster.run(1)
    assert core.pruned == held


def test_replicas_whose_saved_states_differ_prune_nothing(protocol: str) -> None:
    cluster = make_cluster(protocol)
    for name, ledger in cluster.ledgers.items():
        ledger.save = name.encode
    run_until(cluster, lambda: cluster.cores["a"].height >= 20)
    assert [core.snapshot for core in cluster.cores.values()] == [None] * 4
    assert cluster.evidence == []


def test_a_large_state_is_saved_less_often() -> None:
    cluster = make_cluster("tendermint", part_bytes=1 << 16)
    heights: list[int] = []
    for ledger in cluster.ledgers.values():
        ledger.save = lambda ledger=ledger: heights.append(len(ledger.decided)) or bytes(40_000)
    run_until(cluster, lambda: cluster.cores["a"].pruned >= 44)
    assert sorted(set(heights)) == [4, 16, 32, 48]


@pytest.mark.parametrize(
    "message",
    [
        Part("text", END),
        Part(b"", b"short"),
        Signed(7, PartRequest(1, 0), None),
        *(
            keys("b").sign(content)
            for content in (
                PartRequest(4, -1),
                PartRequest((), 0),
                Checkpoint(0, END, 0, END),
                Checkpoint(4, END, "0", END),
                Offer(None, None, None),
                Offer(Checkpoint(4, END, 0, END), None, None),
            )
        ),
    ],
)
def test_malformed_messages_are_refused(message: Any) -> None:
    assert make_cluster("tendermint").give("a", message).refused is Refusal.MALFORMED


def test_no_proof_is_given_for_a_pruned_height() -> None:
    core = with_d_behind("tendermint").cores["a"]
    assert core.polkas(core.pruned + 1)[0].vote.height == core.pruned + 1
    with pytest.raises(ValueError, match="pruned"):
        core.polkas(core.pruned)
    core = with_d_behind("hotstuff").cores["a"]
    commitment = core.commitment(core.pruned + 2)
    assert commitment.blocks[0].height == core.pruned + 2
    assert is_committed(keys("a"), core.config, commitment)
    with pytest.raises(ValueError, match="pruned"):
        core.commitment(core.pruned + 1)


def test_checkpoints_need_an_application_that_saves() -> None:
    with pytest.raises(ValueError, match="`save` and `load`"):
        tendermint.TendermintCore("a", tendermint.Config(REPLICAS, checkpoints=POLICY), keys("a"), object())
