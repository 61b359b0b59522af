"""Tests which cluster files a running client follows. `virtual/promises.py` has whole runs."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest
from comitia.impl.runtime import cluster as cluster_module
from comitia.impl.runtime.admin.succession import after_loss, renamed, successor_of
from comitia.impl.runtime.cluster import Cluster, write_cluster

from .deployment import deployed
from .support import run


def restored(cluster):
    return after_loss(successor_of(cluster))


FIRST = Cluster("first", "zab", {"n1": "127.0.0.1:1"})
REPLACED = successor_of(FIRST)
RESTORED = restored(FIRST)


@pytest.mark.pinned
@pytest.mark.parametrize(
    ("first", "current", "in_file", "may_follow"),
    [
        pytest.param(FIRST, FIRST, REPLACED, True, id="replacement"),
        pytest.param(FIRST, FIRST, successor_of(REPLACED), True, id="two replacements"),
        pytest.param(FIRST, REPLACED, successor_of(REPLACED), True, id="second replacement"),
        pytest.param(RESTORED, RESTORED, successor_of(RESTORED), True, id="connected after a restore"),
        pytest.param(FIRST, FIRST, RESTORED, False, id="restore"),
        pytest.param(RESTORED, RESTORED, restored(RESTORED), False, id="second restore"),
        pytest.param(FIRST, FIRST, successor_of(RESTORED), False, id="restore and replacement"),
        pytest.param(FIRST, REPLACED, restored(REPLACED), False, id="replacement and restore"),
        pytest.param(FIRST, REPLACED, successor_of(FIRST), False, id="fork"),
        pytest.param(FIRST, REPLACED, FIRST, False, id="old file"),
        pytest.param(FIRST, FIRST, renamed(FIRST), False, id="independent"),
        pytest.param(FIRST, FIRST, replace(REPLACED, backup=""), False, id="empty state"),
        pytest.param(FIRST, FIRST, replace(REPLACED, protocol="paxos"), False, id="other protocol"),
        pytest.param(FIRST, FIRST, replace(REPLACED, nodes={"n2": "127.0.0.1:1"}), False, id="other nodes"),
    ],
)
def test_only_a_chain_of_replacements_is_followed(tmp_path, first, current, in_file, may_follow):
    write_cluster(tmp_path / "file", in_file)
    assert cluster_module._find_other(tmp_path / "file", first, current.cluster).may_follow == may_follow


def test_one_byzantine_member_cannot_announce_a_successor(tmp_path):
    async def main():
        async with deployed(tmp_path, "pbft", started=("n1", "n2", "n3")) as cluster:
            own = cluster_module.read_cluster(cluster.file)
            lie = tmp_path / "lie.json"
            write_cluster(lie, replace(successor_of(own), backup=""))
            async with cluster_module.open_replica(lie, "n4", cluster.machine()):
                await cluster.client.submit(b"1")
                while not cluster.client._links["n4"].is_superseded:
                    await asyncio.sleep(0.01)
                assert await cluster.client.submit(b"1") == b"2"
                assert cluster.client.identity.cluster == own.cluster

    run(main)


def test_a_burst_of_calls_does_not_read_the_file_for_each(tmp_path, monkeypatch):
    async def main():
        async with deployed(tmp_path, "pbft") as cluster:
            readings = []
            monkeypatch.setattr(cluster_module, "_read_again", readings.append)
            await asyncio.gather(*[cluster.client.submit(b"1") for _ in range(300)])
            assert len(readings) < 100

    run(main)
