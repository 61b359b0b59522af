"""Real processes move from release 0.3.0 to this one, while a client of that release keeps working."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest
from comitia.impl.runtime import connect_async
from comitia.impl.runtime.storage.disk import read_owner

from .deployment import Deployment
from .sites import MAIN, Site, unpack_release
from .support import Counter, run, until
from .tally import PATIENCE_SECONDS
from .virtual.releases import load_previous

TALLY = f"import sys; sys.path.append({str(Path(__file__).parent)!r}); import tally; tally.%s(*sys.argv[1:])"


class ClassSite(Site):
    def program(self, name):
        prelude = self.released[-1].removesuffix(MAIN) if name in self.old else ""
        return sys.executable, "-c", prelude + TALLY % "member"


@pytest.fixture(scope="module")
def prelude(tmp_path_factory):
    return unpack_release("47da3c2", tmp_path_factory.mktemp("released"))


async def settle(site, client):
    """Wait until all members, which run one release, know that."""
    await site.all_answer()
    for name in site.names:
        while "not_upgraded" in await client.status(name):
            await asyncio.sleep(0.1)


@pytest.mark.pinned("raft-store")
@pytest.mark.parametrize(
    ("protocol", "service"),
    [
        ("raft", "store"),
        ("pbft", "class"),
        ("raft", "class"),
        ("pbft", "store"),
    ],
)
def test_a_released_client_works_throughout_a_rolling_upgrade(tmp_path, prelude, protocol, service):
    site = (ClassSite if service == "class" else Site)(tmp_path, protocol, (sys.executable, "-c", f"{prelude}; {MAIN}"))
    line = [sys.executable, "-c", f"{prelude}; {TALLY % f'use_{service}'}", site.file]

    async def upgrade(old, store):
        async def progress():
            old.stdin.write(b"\n")
            assert await old.stdout.readline(), "the client has failed"

        for name in site.names:
            await progress()
            await site.terminate(name)
            site.old.remove(name)
            site.start(name)
            await site.all_answer()
        await settle(site, store.client)
        async with store.lock("new", 600):
            await progress()
        old.stdin.close()
        assert await old.wait() == 0
        assert all(process.poll() is None for process in site.running.values())

    async def main():
        async with connect_async(site.file, timeout=PATIENCE_SECONDS) as store:
            await settle(site, store.client)
            old = await asyncio.create_subprocess_exec(*line, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            try:
                await upgrade(old, store)
            finally:
                if old.returncode is None:
                    old.kill()
                await old.wait()

    site.start()
    try:
        asyncio.run(asyncio.wait_for(main(), 2 * PATIENCE_SECONDS))
    finally:
        for name in list(site.running):
            site.kill(name)


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    release = load_previous(tmp_path_factory.mktemp("release"), "76b92bd")
    if release is None:
        pytest.skip("the commit 76b92bd is not in this checkout")
    return release


@pytest.mark.pinned
@pytest.mark.parametrize("protocol", ["raft", "zab"])
def test_going_back_to_0_5_0_with_an_edit_keeps_the_state_of_a_clean_stop(tmp_path, monkeypatch, release, protocol):
    async def start_released(cluster):
        for name in cluster.names:
            cluster.replicas[name] = release.runtime.open_replica(cluster.file, name, Counter())
            await cluster.replicas[name].start()

    async def main():
        cluster = Deployment(tmp_path, protocol, size=2)
        try:
            await start_released(cluster)
            await cluster.level(0)
            await cluster.stop("n1")
            await cluster.start("n1")
            await cluster.client.submit(b"5")
            await cluster.level(5)
            await cluster.stop()

            apply = Counter.apply
            monkeypatch.setattr(Counter, "apply", lambda self, command: apply(self, command + b"0"))
            await start_released(cluster)
            await cluster.client.submit(b"1")
            await cluster.level(15)
        finally:
            await cluster.client.close()
            await cluster.stop()

    run(main)


@pytest.mark.pinned
def test_a_member_that_joins_a_cluster_of_0_5_0_can_go_back(tmp_path, release):
    async def main():
        cluster = Deployment(tmp_path, "raft", size=2)
        try:
            cluster.edit(nodes={"n1": cluster.nodes["n1"]})
            cluster.replicas["n1"] = release.runtime.open_replica(cluster.file, "n1", Counter())
            await cluster.replicas["n1"].start()
            cluster.edit(nodes=cluster.nodes)
            await cluster.start("n2", is_joining=True)
            await cluster.client.add_member("n2", cluster.nodes["n2"])
            await cluster.client.submit(b"5")
            await cluster.stop("n2")
            cluster.replicas["n2"] = release.runtime.open_replica(cluster.file, "n2", Counter())
            await cluster.replicas["n2"].start()
            await cluster.client.submit(b"1")
            await cluster.level(6)
        finally:
            await cluster.client.close()
            await cluster.stop()

    run(main)


@pytest.mark.pinned
def test_a_member_can_go_back_to_0_5_0_until_the_upgrade_is_final(tmp_path, release):
    async def start_released(cluster, name):
        replica = release.runtime.open_replica(cluster.file, name, Counter())
        await replica.start()
        cluster.replicas[name] = replica

    async def main():
        cluster = Deployment(tmp_path, "raft", size=2)
        steps = [("n1", start_released), ("n1", Deployment.start)] * 2 + [("n2", Deployment.start)]
        try:
            for name in cluster.names:
                await start_released(cluster, name)
            for total, (name, start) in enumerate(steps, 1):
                await cluster.stop(name)
                assert read_owner(tmp_path / name)[0] == 4
                await start(cluster, name)
                assert await cluster.client.submit(b"1") == b"%d" % total

            await until(lambda: all(read_owner(tmp_path / name)[0] == 5 for name in cluster.names))
            await cluster.stop("n1")
            with pytest.raises(release.runtime.ServiceError, match="cannot be downgraded"):
                await start_released(cluster, "n1")
            await cluster.start("n1")
            assert await cluster.client.submit(b"1") == b"6"
        finally:
            await cluster.client.close()
            await cluster.stop()

    run(main)
