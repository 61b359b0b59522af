"""Tests that PBFT makes progress while one replica stays down."""

from __future__ import annotations

import pytest
from comitia.impl.pbft import Refusal
from comitia.impl.pbft.messages import GENESIS, Checkpoint, StableCheckpoint, ViewChange

from .harness import Cluster, make_config
from .test_paper_agreement import content_type
from .test_refusals import sign


@pytest.mark.parametrize("restarts", [False, True])
def test_replicas_follow_one_that_has_already_asked_for_the_next_view(restarts: bool) -> None:
    cluster = Cluster()
    del cluster.cores["r2"]  # The primary of view 1.
    for name in cluster.cores:
        cluster.carry_out(name, cluster.cores[name].step(cluster.request("c1", 1, b"x")))
    cluster.queue.clear()
    cluster.passes = lambda source, dest, message: content_type(message) is ViewChange
    cluster.tick(cluster.config.request_timeout_ticks)
    for _ in range(cluster.config.request_timeout_ticks):
        cluster.carry_out("r3", cluster.cores["r3"].tick())
    cluster.deliver()
    assert [core.view for core in cluster.cores.values()] == [1, 2, 1]
    if restarts:
        for name in cluster.cores:
            cluster.restart(name)
    cluster.passes = lambda source, dest, message: True
    cluster.invoke("c1", b"x")
    cluster.tick(4 * cluster.config.request_timeout_ticks)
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
    cluster.passes = lambda source, dest, message: content_type(message) is not Checkpoint
    cluster.invoke("c1", b"x")
    cluster.deliver()
    # Only r4 gets the checkpoint votes. Its certificate names r1, r2 and itself; r3 then gets only the certificate.
    for source, send in list(cluster.sent):
        if source in ("r1", "r2") and content_type(send.message) is Checkpoint:
            cluster.carry_out("r4", cluster.cores["r4"].step(send.message))
    cluster.carry_out("r3", cluster.cores["r3"].step(StableCheckpoint(cluster.cores["r4"].stable)))
    del cluster.cores["r4"]
    cluster.restart("r1")
    cluster.restart("r2")
    cluster.passes = lambda source, dest, message: True
    cluster.invoke("c1", b"y")
    cluster.tick(4 * cluster.config.request_timeout_ticks)
    assert cluster.results["c1"] == [b"x", b"xy"]


@pytest.mark.parametrize("interval", [1, 3])
def test_a_checkpoint_survives_although_its_voters_restart_before_they_see_it_stable(interval: int) -> None:
    cluster = Cluster(make_config(checkpoint_interval=interval, window=2 * interval))
    cluster.passes = lambda source, dest, message: content_type(message) is not Checkpoint or dest == "r4"
    for _ in range(interval):
        cluster.invoke("c1", b"x")
        cluster.deliver()
    assert [core.low for core in cluster.cores.values()] == [0, 0, 0, interval]
    # The VIEW-CHANGE of r4 raises the low water mark of the others, so they discard their logs. Then r4 stays down.
    cluster.passes = lambda source, dest, message: content_type(message) is ViewChange and source != "r3"
    request = cluster.request("c2", 1, b"y")
    for name in ("r1", "r2", "r3"):
        cluster.restart(name)
        assert cluster.cores[name].step(request).refused is Refusal.RECOVERING
    cluster.tick()
    for name, core in cluster.cores.items():
        cluster.carry_out(name, core.step(request))
    cluster.tick(cluster.config.request_timeout_ticks)
    assert cluster.cores["r2"].low == interval
    del cluster.cores["r4"]
    cluster.passes = lambda source, dest, message: True
    cluster.invoke("c2", b"y")
    cluster.tick(4 * cluster.config.request_timeout_ticks)
    assert cluster.results["c2"] == [b"x" * interval + b"y"]
