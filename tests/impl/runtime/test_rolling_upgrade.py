"""Real processes move from the last release to this one, while a client of that release keeps working."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest
from comitia.impl.runtime import connect_async, open_client

from .sites import LAST_RELEASE, MAIN, RELEASE_0_9, Site
from .support import run
from .tally import PATIENCE_SECONDS

pytestmark = pytest.mark.slow

TALLY = f"import sys; sys.path.append({str(Path(__file__).parent)!r}); import tally; tally.%s(*sys.argv[1:])"


class ClassSite(Site):
    def program(self, name):
        prelude = self.released[-1].removesuffix(MAIN) if name in self.old else ""
        return sys.executable, "-c", prelude + TALLY % "member"


@pytest.fixture(scope="module")
def prelude(prelude_of):
    return prelude_of(LAST_RELEASE)


@pytest.mark.full(but=["raft-store"])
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
        async with store.lock("new", 600):
            await progress()
        old.stdin.close()
        assert await old.wait() == 0
        assert all(process.poll() is None for process in site.running.values())

    async def main():
        async with connect_async(site.file, timeout=PATIENCE_SECONDS) as store:
            await site.all_answer()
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


@pytest.mark.full(but=["raft"])
@pytest.mark.parametrize("protocol", ["raft", "pbft"])
def test_a_cluster_whose_last_founder_has_never_started_is_upgraded(tmp_path, prelude_of, protocol):
    prelude = prelude_of(RELEASE_0_9)
    site = Site(tmp_path, protocol, (sys.executable, "-c", f"{prelude}; {MAIN}"))
    *founders, absent = site.names

    async def main():
        async with site.load() as progress:
            for name in founders:
                await progress()
                site.kill(name)
                site.old.remove(name)
                site.start(name)
            await progress()
            site.old.remove(absent)
            site.start(absent)
            async with open_client(site.file, timeout=PATIENCE_SECONDS) as client:
                await site.all_answer()
                while not (await client.status(absent))["applied"]:
                    await progress()
            await site.terminate("n1")
            assert await progress() <= await site.keys()

    site.start(*founders)
    try:
        run(main)
    finally:
        site.stop()
