"""Replicas run every registered protocol, without a line of code for it."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest
from comitia.impl.protocols import REGISTERED, find_protocol
from comitia.impl.runtime import Client, Replica, Replicated, ServiceError
from comitia.impl.runtime.processes import free_addresses

from .support import Counter, run, service, until


@pytest.fixture(params=REGISTERED)
def protocol(request):
    return Replicated(find_protocol(request.param))


def test_any_replica_takes_commands_and_queries(protocol):
    async def main():
        async with service(protocol=protocol) as cluster, Client(cluster.nodes, timeout=30) as client:
            for total, replica in enumerate(cluster.replicas.values(), 1):
                assert await replica.submit(b"1", 30) == b"%d" % total
                assert await replica.read(b"", 30) == b"%d" % total
            results = await asyncio.gather(*(client.submit(b"1") for _ in range(200)))
            assert sorted(map(int, results)) == list(range(4, 204))
            await until(lambda: {replica.machine.total for replica in cluster.replicas.values()} == {203})
            with pytest.raises(ServiceError, match="cannot hand over the lead"):
                await client.transfer("n2")

    run(main)


def test_a_replica_that_was_away_gets_the_state(protocol):
    async def main():
        async with (
            service(protocol=protocol, compact_bytes=5_000) as cluster,
            Client(cluster.nodes, timeout=30) as client,
        ):
            await client.submit(b"1")
            await cluster.stop("n3")
            for _ in range(30):
                await asyncio.gather(*(client.submit(b"1") for _ in range(50)))
            assert all(isinstance(cluster.disks[name][0], tuple) for name in ("n1", "n2"))
            await cluster.start("n3")
            await until(lambda: cluster.replicas["n3"].machine.total == 1501)
            # It goes on from there, also after all have stopped.
            await cluster.stop()
            await cluster.start()
            assert await cluster.replicas["n3"].submit(b"1", 30) == b"1502"

    run(main)


@pytest.mark.parametrize("is_foreign", [False, True])
def test_a_protocol_without_salvage_is_salvaged_as_far_as_possible(tmp_path, monkeypatch, caplog, is_foreign):
    if is_foreign:
        monkeypatch.setattr("comitia.impl.runtime.members.core_member.REGISTERED", ())
    own, nodes = Replicated(replace(find_protocol("paxos"), salvage=None)), {"n1": free_addresses(1)[0]}

    async def main():
        async with Replica("n1", nodes, Counter(), tmp_path, protocol=own) as replica:
            await replica.submit(b"5", 30)
        _, state, _, _ = await Replica("n1", nodes, Counter(), tmp_path, protocol=own).salvage(pytest.fail)
        assert state == b"5" and ("only decided commands" in caplog.text) == is_foreign

    run(main)
