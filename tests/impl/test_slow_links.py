"""Tests that a slow transfer is no failure, and that no peer can hold back a timeout for ever."""

import random
from collections import deque
from dataclasses import replace
from itertools import count

import pytest
from comitia.impl import hotstuff, pbft, raft, tendermint
from comitia.impl.common.transfers import BYZANTINE_STRETCH, MAX_TIMEOUTS
from comitia.impl.paxos import PaxosLog
from comitia.impl.protocols import BYZANTINE, PROTOCOLS
from comitia.impl.replication import Proposal, Receipt, Tick
from comitia.impl.signing import Authentication, Scheme, SymmetricKeyring
from comitia.impl.simulator.registry import SIMULATORS
from comitia.impl.simulator.resources import message_bytes
from comitia.impl.simulator.violations import OracleViolation

from .timed_cluster import TimedCluster

REPLICAS = ("a", "b", "c", "d")
SECRETS = {name: name.encode() * 8 for name in (*REPLICAS, "client")}


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_command_that_needs_three_timeouts_is_served_only_or_sooner_if_progress_is_reported(protocol):
    simulator = SIMULATORS[protocol]
    scenario = simulator.scenarios["slow-link"]
    run = simulator.simulate(0, scenario)
    blind = replace(scenario, link=replace(scenario.link, reports_progress=False), liveness_phase_ms=run.time_ms)
    try:
        assert simulator.simulate(0, blind).time_ms > run.time_ms
    except OracleViolation as violation:
        assert violation.oracle == "progress"


@pytest.mark.parametrize("protocol", ["raft", "multipaxos", "zab"])
def test_a_follower_waits_for_its_leaders_transfer_only_and_for_a_bounded_time(protocol):
    def ticks_until_it_campaigns(is_leader_slow):
        cluster = TimedCluster(protocol)
        leader = cluster.elect()
        follower, other = sorted(set("abc") - {leader})
        tick = Tick(frozenset({leader if is_leader_slow else other}))
        return next(ticks for ticks in count(1) if cluster.cores[follower].handle([tick]).send)

    usual = ticks_until_it_campaigns(False)
    assert usual <= 20
    assert ticks_until_it_campaigns(True) == usual * MAX_TIMEOUTS


def test_a_raft_leader_sends_heartbeats_during_a_transfer_and_its_lease_ends_on_time():
    config = raft.Config.service(lease_ticks=7)
    cores = {name: raft.RaftCore(name, sorted(set("abc") - {name}), config, lambda: 10) for name in "abc"}
    for name in "bc":
        cores[name].handle([Tick()] * 10)
    queue = [("a", Tick())] * 10
    for ticks in (0, 2):
        queue += [("a", Tick())] * ticks
        while queue:
            name, cause = queue.pop(0)
            effects = cores[name].handle([cause])
            queue += [(message.dest, Receipt(message)) for message in effects.early + effects.send]
    leader, slow = cores["a"], Tick(frozenset("bc"))
    assert leader.read("by lease").reads == ("by lease",)
    assert all(leader.handle([slow] * 2).send for _ in range(50))
    assert leader.role is raft.Role.LEADER and leader.read("stale").reads == ()


@pytest.mark.parametrize("protocol", ["raft", "multipaxos", "zab"])
def test_a_leader_sends_no_copy_of_a_command_that_is_on_its_way(protocol):
    cluster = TimedCluster(protocol)
    name = cluster.elect()
    core, tick = cluster.cores[name], Tick(frozenset("abc") - {name})
    steps = [core.handle([cause]) for cause in (Proposal(bytes(2**15)), *[tick] * 60)]
    sent = [message for effects in steps for message in (*getattr(effects, "early", ()), *effects.send)]
    assert sum(message_bytes(message) > 2**15 for message in sent) == 2 and core.leader == name


class Busy:
    def has_work(self):
        return True

    def propose(self, height):
        return b"value"

    def validate(self, height, value):
        return True


def waiting_replica(protocol):
    """Return the replica d, which has work, its leader, and a test of whether it has given up on that leader."""
    keys = {name: SymmetricKeyring(name, SECRETS) for name in ("d", "client")}
    if protocol == "pbft":
        config = pbft.Config(REPLICAS, ("client",))
        signers = {name: pbft.Authentication(keyring, Scheme.SIGNATURES) for name, keyring in keys.items()}
        core = pbft.PbftCore("d", config, signers["d"])
        core.step(pbft.ClientCore("client", config, signers["client"]).invoke(b"x").send[0].message)
        return core, "a", lambda effects: core.view > 0
    signer = Authentication(keys["d"], Scheme.SIGNATURES, "test")
    if protocol == "tendermint":
        core = tendermint.TendermintCore("d", tendermint.Config(REPLICAS), signer, Busy())
        leader = core.config.proposer(core.position.height, 0)
        return core, leader, lambda effects: core.position.step != "propose"
    core = hotstuff.HotStuffCore("d", hotstuff.Config(REPLICAS), signer, Busy())
    leader = core.config.leader(core.position.view)
    return core, leader, lambda effects: any(type(send.message).__name__ == "NewView" for send in effects.send)


@pytest.mark.parametrize("protocol", BYZANTINE)
def test_a_faulty_replica_that_sends_slowly_for_ever_cannot_stall_a_view(protocol):
    _, leader, _ = waiting_replica(protocol)
    others = sorted(set("abc") - {leader})

    def ticks_with(*slow_peers):
        core, _, has_given_up = waiting_replica(protocol)
        return next(ticks for ticks in range(1, 1000) if has_given_up(core.tick(frozenset(slow_peers))))

    assert ticks_with(others[0]) == ticks_with() > 1
    assert ticks_with(leader) == ticks_with(*others) == ticks_with() * BYZANTINE_STRETCH


def paxos_over_slow_links(reports_progress, has_small_writes):
    """Give a a command that needs 36 ticks on a link. Return the tick at which it is applied, and the copies sent."""
    draw, command = random.Random(0), bytes(250_000)
    cores = {name: PaxosLog(name, sorted(set("abc") - {name}), lambda: draw.randint(10, 20)) for name in "abc"}
    links = {(source, dest): deque() for source in cores for dest in cores}
    sent, advanced_at = 0, {}
    for now in range(400):
        if reports_progress:
            advanced_at |= {link: now for link, queue in links.items() if queue and queue[0][0] > now + 1}
        for name, core in cores.items():
            busy = [link for link, at in advanced_at.items() if name in link and now - at <= 3]
            inputs = [Tick(frozenset().union(*busy) - {name})]
            for queue in (links[peer, name] for peer in cores):
                while queue and queue[0][0] <= now:
                    inputs.append(Receipt(queue.popleft()[1]))
            inputs += [Proposal(command)] * ((name, now) == ("a", 0))
            inputs += [Proposal(b"small")] * (has_small_writes and name == "b" and now % 10 == 9)
            effects = core.handle(inputs)
            if name == "c" and any(one.command == command for one in effects.apply):
                return now, sent // len(command)
            for message in effects.send:
                queue, size = links[name, message.dest], message_bytes(message)
                queue.append((max(now, queue[-1][0] if queue else 0) + size / 7000, message))
                sent += size
    return None


@pytest.mark.parametrize(("reports_progress", "has_small_writes"), [(False, False), (True, True)])
def test_paxos_sends_a_large_value_once_to_propose_it_and_once_to_announce_it(reports_progress, has_small_writes):
    ticks, copies = paxos_over_slow_links(reports_progress, has_small_writes)
    assert ticks < 90 and copies <= 5
