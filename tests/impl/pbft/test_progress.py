"""Tests that PBFT makes progress while one replica stays down."""

from __future__ import annotations

import pytest
from comitia import Packet
from comitia.impl.pbft import Refusal
from comitia.impl.pbft.clients import Clients
from comitia.impl.pbft.messages import (
    GENESIS,
    Checkpoint,
    FetchState,
    NewView,
    Prepare,
    Proposal,
    Request,
    StableCheckpoint,
    StateBody,
    Status,
    ViewChange,
)

from .messages import sign
from .support import Cluster, make_config


def assert_converges(cluster, executed):
    """Require one active view and equal progress without a new request, which could hide a stall."""
    cluster.run(4 * cluster.config.request_timeout_ticks)
    cores = cluster.cores.values()
    assert len({core.view for core in cores}) == 1
    assert all(core.is_active and core.executed == executed for core in cores)


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_replicas_follow_one_that_has_already_asked_for_the_next_view(restarts: bool) -> None:
    cluster = Cluster()
    cluster.crash("r2")  # The primary of view 1.
    for name in cluster.cores:
        cluster.give(name, cluster.request("c1", 1, b"x"))
    cluster.drop()
    cluster.passes = lambda packet: type(packet.content) is ViewChange
    cluster.run(cluster.config.request_timeout_ticks)
    for _ in range(cluster.config.request_timeout_ticks):
        cluster.tick("r3")
    cluster.deliver()
    assert [core.view for core in cluster.cores.values()] == [1, 2, 1]
    if restarts:
        for name in cluster.cores:
            cluster.restart(name)
    cluster.heal()
    assert_converges(cluster, executed=0 if restarts else 1)  # A restart forgets the pending request.
    cluster.invoke("c1", b"x")
    cluster.run(4 * cluster.config.request_timeout_ticks)
    assert cluster.results["c1"] == [b"x"]


def test_one_request_for_a_distant_view_does_not_start_the_timer() -> None:
    cluster = Cluster(make_config(request_timeout_ticks=5))
    core = cluster.cores["r4"]
    core.step(cluster.request("c1", 1, b"x"))
    core.step(sign("r1", ViewChange(9, GENESIS, ())))
    for _ in range(100):
        core.tick()
    assert core.view == 1


def test_voters_that_restart_get_their_state_back_although_the_others_have_discarded_the_log() -> None:
    cluster = Cluster(make_config(checkpoint_interval=1, window=2))
    cluster.passes = lambda packet: type(packet.content) is not Checkpoint
    cluster.invoke("c1", b"x")
    cluster.deliver()
    # Only r4 gets the checkpoint votes. Its certificate names r1, r2 and itself; r3 then gets only the certificate.
    for packet in list(cluster.sent):
        if packet.source in ("r1", "r2") and (packet.dest, packet.kind) == ("r4", "Checkpoint"):
            cluster.give("r4", packet.message)
    cluster.give("r3", StableCheckpoint(cluster.cores["r4"].stable))
    cluster.crash("r4")
    cluster.restart("r1")
    cluster.restart("r2")
    cluster.heal()
    assert_converges(cluster, executed=1)
    cluster.invoke("c1", b"y")
    cluster.run(4 * cluster.config.request_timeout_ticks)
    assert cluster.results["c1"] == [b"x", b"xy"]


@pytest.mark.parametrize("interval", [1, 3])
def test_a_checkpoint_survives_although_its_voters_restart_before_they_see_it_stable(interval: int) -> None:
    cluster = Cluster(make_config(checkpoint_interval=interval, window=2 * interval))
    cluster.passes = lambda packet: type(packet.content) is not Checkpoint or packet.dest == "r4"
    for _ in range(interval):
        cluster.invoke("c1", b"x")
        cluster.deliver()
    assert [core.low for core in cluster.cores.values()] == [0, 0, 0, interval]
    # The VIEW-CHANGE of r4 raises the low water mark of the others, so they discard their logs. Then r4 stays down.
    cluster.passes = lambda packet: type(packet.content) is ViewChange and packet.source != "r3"
    request = cluster.request("c2", 1, b"y")
    for name in ("r1", "r2", "r3"):
        cluster.restart(name)
        assert cluster.cores[name].step(request).refused is Refusal.RECOVERING
    cluster.run(1)
    for name in cluster.cores:
        cluster.give(name, request)
    cluster.run(cluster.config.request_timeout_ticks)
    assert cluster.cores["r2"].low == interval
    cluster.crash("r4")
    cluster.heal()
    assert_converges(cluster, executed=interval + 1)
    cluster.invoke("c2", b"y")
    cluster.run(4 * cluster.config.request_timeout_ticks)
    assert cluster.results["c2"] == [b"x" * interval + b"y"]


def test_a_primary_that_ignores_one_client_is_replaced_although_it_serves_another() -> None:
    cluster = Cluster()
    cluster.passes = lambda packet: (
        not (packet.dest == "r1" and type(packet.content) is Request and packet.message.sender == "c1")
    )
    cluster.invoke("c1", b"x")
    for _ in range(cluster.config.request_timeout_ticks):
        cluster.invoke("c2", b"y")
        cluster.run(3)
    assert len(cluster.results["c1"]) == 1


def test_a_replayed_status_does_not_use_up_the_answer_to_a_new_one() -> None:
    cluster = Cluster()
    cluster.passes = lambda packet: packet.dest == "r1"
    cluster.invoke("c1", b"x")
    cluster.deliver()
    core, stale = cluster.cores["r1"], sign("r4", Status(0, True, 0, 1))
    assert not core.step(stale).send
    assert core.step(sign("r4", Status(0, True, 0, 0))).refused is Refusal.TOO_OFTEN
    for _ in range(cluster.config.status_ticks):
        core.tick()
    assert [type(send.message) for send in core.step(stale).send] == [Proposal]


def with_a_lagging_replica(checkpoints: int) -> tuple[Cluster, list[StateBody]]:
    """Return a cluster in which r4 has missed these checkpoints, and the state of each."""
    cluster, states = Cluster(make_config(checkpoint_interval=1, window=2)), []
    cluster.passes = lambda packet: packet.dest != "r4"
    for _ in range(checkpoints):
        cluster.invoke("c1", b"x")
        cluster.deliver()
        states.append(StateBody(cluster.cores["r1"].stable, cluster.cores["r1"].state))
    return cluster, states


@pytest.mark.parametrize(("reported", "ticks"), [(0, [0, 5, 15, 35, 75]), (1, [0])])
def test_copies_of_a_state_become_rarer_and_replayed_requests_get_the_longest_wait(reported: int, ticks: list) -> None:
    core, sent = with_a_lagging_replica(1)[0].cores["r1"], []
    core.step(sign("r4", Status(0, True, 0, reported)))
    for tick in range(100):
        sent += [tick] * len(core.step(sign("r4", FetchState(1))).send)
        core.tick()
    assert sent == ticks


def test_a_state_is_installed_although_a_later_checkpoint_has_become_stable() -> None:
    cluster, states = with_a_lagging_replica(2)
    core = cluster.cores["r4"]
    core.step(StableCheckpoint(states[1].certificate))
    assert [core.step(state).restore for state in states] == [state.state.service for state in states]


def test_a_single_replica_that_restarts_executes_its_log_without_a_view_change() -> None:
    cluster = Cluster(make_config(replicas=1))
    cluster.invoke("c1", b"x")
    cluster.deliver()
    cluster.restart("r1")
    cluster.run(1)
    assert (cluster.cores["r1"].view, cluster.cores["r1"].executed) == (0, 1)


@pytest.mark.slow
def test_a_primary_cannot_hide_an_ignored_client_behind_state_transfers() -> None:
    cluster = Cluster(make_config(checkpoint_interval=4, window=8, request_timeout_ticks=20))
    primary, backups = cluster.cores["r1"], ("r2", "r3", "r4")

    def passes(packet):
        if packet.source == "r1" and isinstance(packet.message, Proposal):
            return packet.dest != backups[(packet.message.pre_prepare.content.sequence - 1) // 4 % 3]
        return not (packet.dest == "r1" and type(packet.content) is Request and packet.message.sender == "c1")

    cluster.passes = passes
    cluster.invoke("c1", b"x")
    for _ in range(100):
        if not cluster.clients["c2"].is_waiting:
            cluster.invoke("c2", b"y")
        cluster.run(1)
        for name in backups if primary.state else ():
            cluster.give(name, StateBody(primary.stable, primary.state))
    assert len(cluster.results["c1"]) == 1


@pytest.mark.slow
def test_a_batch_that_one_replica_has_prepared_survives_many_failed_views() -> None:
    cluster = Cluster()

    def request(number):
        for name in cluster.cores:
            cluster.give(name, cluster.request("c1", number, b"%d" % number))
        cluster.deliver()

    def enter(view):
        for _ in range(2000):
            if cluster.cores["r2"].view >= view and cluster.cores["r2"].is_active:
                return
            cluster.run(1)
        pytest.fail(f"view {view} does not begin")

    cluster.passes = lambda packet: type(packet.content) is not Prepare or packet.dest == "r1"
    request(1)
    prepared = cluster.cores["r1"].log.prepared()
    cluster.crash("r1")
    cluster.passes = lambda packet: type(packet.content) is not Prepare
    for view in (1, 2, 3, 5):
        request(view + 1)
        enter(view)
    cluster.give("r3", sign("r1", ViewChange(6, GENESIS, prepared)))
    enter(6)
    assert cluster.cores["r2"].log.get(1).digest == prepared[0].digest
    cluster.heal()
    cluster.run(50)
    assert all(core.executed for core in cluster.cores.values())


@pytest.mark.parametrize("missed", [NewView, Prepare])
def test_an_executed_batch_is_prepared_again_although_its_prepares_were_early_or_lost(missed: type) -> None:
    cluster = Cluster()
    cluster.passes = lambda packet: (packet.source, packet.dest) != ("r1", "r4")
    cluster.invoke("c1", b"x")
    cluster.deliver()
    cluster.crash("r1")
    cluster.passes = lambda packet: (packet.dest, type(packet.content)) != ("r3", missed)
    for core in cluster.cores.values():
        core.abandon_view()
    cluster.run(1)
    assert [core.executed for core in cluster.cores.values()] == [1, 1, 0]
    cluster.heal()
    cluster.run(3 * cluster.config.status_ticks)
    assert [(core.view, core.executed) for core in cluster.cores.values()] == [(1, 1)] * 3


def send_hastily(cluster: Cluster, clients: tuple[str, ...], dests: tuple[str, ...]) -> None:
    """Let each client send a new request in each of 60 ticks, while a message takes one tick."""
    for timestamp in range(1, 61):
        due = [Packet(client, dest, cluster.request(client, timestamp, b"y")) for client in clients for dest in dests]
        cluster.deliver(due + cluster.in_flight)
        cluster.tick()


@pytest.mark.full(but=["clients0-dests1", "clients0-dests2"])
@pytest.mark.parametrize("dests", [("r1", "r2", "r3", "r4"), ("r1",), ("r3", "r4")])
@pytest.mark.parametrize("clients", [("c1",), ("c1", "c2")])
def test_clients_that_do_not_wait_for_answers_depose_no_correct_primary(clients: tuple, dests: tuple) -> None:
    cluster = Cluster(make_config(max_batch=1))
    send_hastily(cluster, clients, dests)
    assert {core.view for core in cluster.cores.values()} == {0}
    assert all(cluster.cores["r2"].clients.last(client).timestamp > 40 for client in clients)


@pytest.mark.slow
def test_a_primary_cannot_ignore_a_client_that_does_not_wait_for_answers() -> None:
    cluster = Cluster()
    cluster.passes = lambda packet: (packet.dest, getattr(packet.message, "sender", None)) != ("r1", "c1")
    send_hastily(cluster, ("c2", "c1"), cluster.config.replicas)
    assert cluster.cores["r2"].view == 1 and cluster.cores["r2"].clients.last("c1")


def test_a_client_keeps_its_place_in_the_queue_until_it_is_served() -> None:
    """The services of Tendermint and HotStuff fill their batches from this queue too."""
    request, queue = Cluster().request, Clients()
    for client, timestamp in [("c1", 1), ("c2", 1), ("c1", 2)]:
        queue.wait_for(request(client, timestamp, b"x"))
    assert list(queue.pending) == ["c1", "c2"]
    queue.executed(Request(1, "c1", b"x"), b"")
    assert list(queue.pending.values()) == [request("c2", 1, b"x"), request("c1", 2, b"x")]


def test_a_lagging_replica_gets_a_state_that_only_it_knows_to_be_stable() -> None:
    cluster = Cluster(make_config(checkpoint_interval=1, window=2))
    cluster.passes = lambda packet: packet.dest != "r4"
    cluster.invoke("c1", b"x")
    cluster.deliver()
    cluster.passes = lambda packet: (packet.dest == "r4") == (type(packet.content) is Checkpoint)
    cluster.invoke("c1", b"y")
    cluster.deliver()
    cluster.crash("r3")
    cluster.heal()
    cluster.run(3 * cluster.config.status_ticks)
    assert [(core.low, core.executed) for core in cluster.cores.values()] == [(2, 2)] * 3
