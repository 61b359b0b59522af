"""Tests that the crash-tolerant cores make progress under steady load, over broken links and over slow links."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from comitia.impl.common import transfers
from comitia.impl.epaxos import core as epaxos_core
from comitia.impl.multipaxos import core as multipaxos_core
from comitia.impl.replication import Proposal, Read
from comitia.impl.simulator import LinkConditions, OracleViolation
from comitia.impl.simulator.load import Workload
from comitia.impl.simulator.replication import ReplicationScenario, simulate
from comitia.impl.simulator.resources import check_memory

from .timed_cluster import CONFIGS, TimedCluster, snapshot_bytes

pytestmark = pytest.mark.slow

MIB = 2**20
FAULTS: dict[str, Callable[[Any, str, str], bool]] = {
    "deaf": lambda message, victim, other: message.dest == victim,
    "mute": lambda message, victim, other: message.source == victim,
    "cut link": lambda message, victim, other: {message.source, message.dest} == {victim, other},
    "one-way link": lambda message, victim, other: (message.source, message.dest) == (other, victim),
}
"""For each lasting fault, a test for the messages that it loses."""


@pytest.mark.full(only=["raft", "epaxos"])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_commands_are_applied_while_every_client_keeps_sending(protocol: str) -> None:
    cluster = TimedCluster(protocol, seed=1, delay=2)
    cluster.elect()
    for tick in range(300):
        for name in cluster.leaders():
            cluster.give(name, Proposal(f"{name}{tick}".encode()))
        cluster.run(1)
    for name in cluster.leaders():
        assert f"{name}200".encode() in cluster.machines[name]


@pytest.mark.full(
    but=[
        "multipaxos-False-one-way link",
        "multipaxos-True-deaf",
        "multipaxos-True-one-way link",
        "zab-False-deaf",
        "zab-False-cut link",
        "zab-True-deaf",
        "zab-True-cut link",
    ]
)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("hits_leader", [False, True])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_a_connected_majority_works_despite_a_lasting_fault(protocol: str, hits_leader: bool, fault: str) -> None:
    cluster = TimedCluster(protocol)
    leader = cluster.elect()
    follower, bystander = (name for name in cluster.names if name != leader)
    victim, other = (leader, follower) if hits_leader else (follower, leader)
    cluster.passes = lambda packet: not FAULTS[fault](packet.message, victim, other)
    cluster.run(80)
    leaders = cluster.leaders()
    for tick in range(300):
        assert cluster.leaders() == leaders
        for name in leaders:
            cluster.give(name, Proposal(f"{name}{tick}".encode()))
        cluster.run(1)
    served = [name for name in leaders if f"{name}200".encode() in cluster.machines[bystander]]
    assert served and set(served) >= set(leaders) - {victim}


@pytest.mark.full(only=["epaxos-0-1100"])
@pytest.mark.parametrize(("per_tick", "burst"), [(1, 0), (0, 1100)])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_the_commands_of_a_deaf_server_delay_the_others_only_once(protocol: str, per_tick: int, burst: int) -> None:
    cluster = TimedCluster(protocol)
    deaf = cluster.elect()
    cluster.passes = lambda packet: packet.dest != deaf
    cluster.give(deaf, *[Proposal(b"burst%d" % number) for number in range(burst)])
    for tick in range(120):
        cluster.give(deaf, *[Proposal(b"deaf%d" % tick)] * per_tick)
        cluster.run(1)
    healthy = next(name for name in cluster.leaders() if name != deaf)
    cluster.give(healthy, Proposal(b"last"))
    cluster.run(8)
    assert b"last" in cluster.machines[healthy]
    if protocol == "epaxos":
        assert len(cluster.machines[healthy]) <= (1024 if burst else 30) + 1


def cluster_with_straggler(protocol: str, size: int) -> tuple[TimedCluster, str, str]:
    """Return a cluster, its leader, and an isolated server that can only catch up by a snapshot of `size` bytes."""
    cluster = TimedCluster(protocol)
    leader = cluster.elect()
    straggler = next(name for name in cluster.names if name != leader)
    cluster.isolate(straggler)
    for batch in range(2):
        propose_and_compact(cluster, leader, straggler, f"old{batch}", size)
    cluster.snapshot_bytes_sent = 0
    return cluster, leader, straggler


def propose_and_compact(cluster: TimedCluster, leader: str, straggler: str, prefix: str, size: int) -> None:
    """Commit more commands than any core retains behind a snapshot, then compact the servers that are up to date."""
    count = 1100 if len(cluster.leaders()) == 1 else 10
    cluster.give(leader, *[Proposal(f"{prefix}.{number}".encode()) for number in range(count)])
    cluster.run(12)
    for name in sorted(set(cluster.names) - {straggler}):
        cluster.compact(name, size)


@pytest.mark.full(but=["zab-0", "zab-10", "zab-30", "paxos-0", "paxos-10", "epaxos-0", "epaxos-10"])
@pytest.mark.parametrize("ticks_per_mib", [0, 10, 30])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_a_snapshot_arrives_under_reads_without_many_copies(protocol: str, ticks_per_mib: int) -> None:
    cluster, leader, straggler = cluster_with_straggler(protocol, 6 * MIB)
    cluster.bandwidth = MIB // ticks_per_mib if ticks_per_mib else 2**40
    cluster.heal()
    for tick in range(60 + 14 * ticks_per_mib):
        for name in cluster.leaders() if tick % 2 else ():
            cluster.give(name, Read(tick))
        cluster.run(1)
    assert cluster.machines[straggler] == cluster.machines[leader]
    copies = 2 if protocol in ("raft", "zab") or not ticks_per_mib else 10
    assert cluster.snapshot_bytes_sent <= copies * 6 * MIB


@pytest.mark.full(but=["paxos", "epaxos"])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_a_straggler_catches_up_while_the_others_keep_compacting(protocol: str) -> None:
    cluster, leader, straggler = cluster_with_straggler(protocol, 4 * MIB)
    cluster.bandwidth = MIB // 8
    cluster.heal()
    for batch in range(16):
        leader = leader if leader in cluster.leaders() else cluster.elect()
        propose_and_compact(cluster, leader, straggler, f"new{batch}", 4 * MIB)
    assert b"new14.0" in cluster.machines[straggler]
    assert cluster.restores[straggler] <= 4


@pytest.mark.parametrize("protocol", ["raft", "zab"])
def test_a_lost_final_acknowledgement_does_not_restart_a_transfer(protocol: str) -> None:
    cluster, leader, straggler = cluster_with_straggler(protocol, 6 * MIB)
    lost: list[object] = []

    def passes(packet):
        if lost or packet.message.source != straggler or not cluster.restores[straggler]:
            return True
        if type(packet.message).__name__ in ("Ack", "AppendResponse"):
            lost.append(packet.message)
        return not lost

    cluster.passes = passes
    cluster.run(150)
    assert lost and cluster.machines[straggler] == cluster.machines[leader]
    assert cluster.snapshot_bytes_sent <= 7 * MIB


@pytest.mark.full(only=["multipaxos", "epaxos"])
@pytest.mark.parametrize("protocol", CONFIGS)
def test_a_server_that_never_receives_its_snapshot_is_sent_few_copies(protocol: str) -> None:
    cluster, leader, straggler = cluster_with_straggler(protocol, 4 * MIB)
    cluster.passes = lambda packet: not snapshot_bytes(packet.message)
    for tick in range(300):
        cluster.give(leader, Proposal(b"%d" % tick))
        cluster.give(straggler, Read(tick))
        cluster.run(1)
    assert 0 < cluster.snapshot_bytes_sent <= 10 * 4 * MIB


def test_raft_does_not_repeat_a_large_probe_with_each_heartbeat() -> None:
    cluster, copies = TimedCluster("raft"), []
    cluster.isolate("c")
    leader = cluster.elect()
    cluster.passes = lambda packet: packet.dest != "c" or copies.extend(getattr(packet.message, "entries", ()))
    cluster.give(leader, Proposal(b"x" * 10_000))
    cluster.run(40)
    assert sum(entry.value == b"x" * 10_000 for entry in copies) == 1
    cluster.heal()
    cluster.run(10)
    assert cluster.machines["c"] == [b"x" * 10_000]


@pytest.mark.parametrize("protocol", ["multipaxos", "epaxos"])
def test_a_server_that_cannot_fetch_what_it_missed_keeps_a_bounded_log(protocol: str) -> None:
    cluster = TimedCluster(protocol, window=10)
    leader = cluster.elect()
    mute = next(name for name in cluster.names if name != leader)
    cluster.isolate(mute)
    for tick in range(60):
        if tick == 6:
            cluster.passes = lambda packet: packet.source != mute
        cluster.give(leader, Proposal(b"%d" % tick))
        cluster.run(1)
    assert len(cluster.machines[leader]) > 50 and not cluster.machines[mute]
    assert check_memory(mute, cluster.cores[mute], 20) is None
    assert check_memory(leader, cluster.cores[leader], 20) is not None, "it has not compacted its log"


@pytest.mark.full
@pytest.mark.parametrize("protocol", ["multipaxos", "epaxos"])
def test_large_commands_on_a_slow_link_need_the_backoff(protocol: str, monkeypatch: pytest.MonkeyPatch) -> None:
    burst = 120 if protocol == "multipaxos" else 60
    workload = Workload(steady_ms=200, latency_ms=600, interval_ms=(150, 300), burst=burst, command_bytes=4096)
    link = LinkConditions(bytes_per_ms=1000)
    scenario = ReplicationScenario("slow", 400, 7400, link=link, timeout_ticks=(6, 12), clients=1, workload=workload)
    if protocol == "multipaxos":
        scenario = replace(scenario, settings=(("max_message_bytes", 2**16),))
    assert simulate(protocol, 0, scenario).applied > workload.burst
    monkeypatch.setattr(transfers, "BYTES_PER_BACKOFF", 2**40)
    monkeypatch.setattr(multipaxos_core, "BYTES_PER_BACKOFF", 2**40)
    monkeypatch.setattr(epaxos_core, "PACED_BYTES", 2**40)
    with pytest.raises(OracleViolation, match=r"progress|traffic"):
        simulate(protocol, 0, scenario)
