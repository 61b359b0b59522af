"""The operators' commands on real processes under load."""

from __future__ import annotations

import asyncio
import itertools
import shutil
import subprocess
import sys
import tarfile
from contextlib import asynccontextmanager, suppress
from io import BytesIO
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main as comitia
from comitia.impl.runtime import ServiceError, open_client
from comitia.impl.runtime.cluster import read_cluster
from comitia.impl.runtime.keyvalue import KeyValueClient
from comitia.impl.runtime.processes import Processes

from .deployment import PATIENCE_SECONDS, Deployment
from .harness import run, until

pytestmark = pytest.mark.slow
RELEASE = "2dbf04e"
MAIN = "from comitia.checker.start import main; main()"


class Site(Processes):
    """Processes of which those in `old` run the program `released`."""

    def __init__(self, folder, protocol, released=()):
        deployment = Deployment(folder, protocol)
        run(deployment.client.close)
        super().__init__(folder, read_cluster(deployment.file), ["--log-megabytes", "0.005"])
        self.file, self.names, self.released = deployment.file, deployment.names, released
        self.old = set(self.names if released else ())

    def program(self, name):
        return (*self.released, "node") if name in self.old else super().program(name)

    async def terminate(self, name):
        process = self.running.pop(name)
        process.terminate()
        await asyncio.to_thread(process.wait)
        process.communicate()
        assert process.returncode == 0

    async def operate(self, *arguments, code=0):
        line = [*map(str, arguments), "--cluster", str(self.file)]
        result = await asyncio.to_thread(CliRunner().invoke, comitia, line, catch_exceptions=False)
        assert result.exit_code == code, result.output
        return result.output

    async def keys(self):
        async with open_client(self.file, timeout=PATIENCE_SECONDS) as client:
            return set(await KeyValueClient(client).keys("", 10**6))

    async def all_answer(self):
        async with open_client(self.file) as client:
            for name in self.running:
                while True:
                    with suppress(ServiceError):
                        await client.status(name)
                        break
                    await asyncio.sleep(0.1)

    @asynccontextmanager
    async def load(self):
        """Keep a client writing. Yield a coroutine function that waits for more writes and returns all so far."""
        acknowledged = set()

        async def write():
            async with open_client(self.file, timeout=PATIENCE_SECONDS) as client:
                for number in itertools.count():
                    await KeyValueClient(client).put(f"key{number}", bytes(200))
                    acknowledged.add(f"key{number}")
                    await asyncio.sleep(0.02)

        async def progress():
            goal = len(acknowledged) + 10
            await until(lambda: len(acknowledged) >= goal or (task.done() and task.result()), PATIENCE_SECONDS)
            return set(acknowledged)

        task = asyncio.create_task(write())
        try:
            yield progress
        finally:
            task.cancel()
            await asyncio.wait([task])


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    return sys.executable, "-c", f"{unpack_release(RELEASE, tmp_path_factory.mktemp('released'))}; {MAIN}"


def unpack_release(commit, folder):
    """Take a release from this repository's history, and return the statements that make Python import it."""
    root = Path(__file__).parents[3]
    line = ["git", "archive", commit, "impl", "model", "checker", "specs"]
    found = subprocess.run(line, cwd=root, capture_output=True, check=False) if shutil.which("git") else None
    if found is None or found.returncode:
        pytest.skip(f"the commit {commit} is not in this checkout")
    with tarfile.open(fileobj=BytesIO(found.stdout)) as archive:
        archive.extractall(folder / "comitia", filter="data")
    shutil.copytree(folder / "comitia" / "model" / "comitia", folder / "comitia", dirs_exist_ok=True)
    # An editable installation has a finder that would supply today's packages.
    finders = "sys.meta_path[:] = [one for one in sys.meta_path if 'editable' not in repr(one).lower()]"
    return f"import sys; sys.path.insert(0, {str(folder)!r}); {finders}"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("protocol", ["raft", "pbft"])
def test_a_backup_restores_a_cluster_whose_majority_is_destroyed(tmp_path, protocol):
    site = Site(tmp_path, protocol)

    async def main():
        async with site.load() as progress:
            saved = await progress()
            await site.operate("backup", tmp_path / "saved")
            assert "exists already" in await site.operate("backup", tmp_path / "saved", code=255)
            await progress()
            for name in site.names[1:]:
                site.kill(name)
                shutil.rmtree(tmp_path / name)
        assert "still running: n1" in await site.operate("restore", tmp_path / "saved", "--in-place", code=255)
        await site.terminate("n1")
        assert "May be lost: every write that had not reached n1" in await site.operate("recover", code=1)
        await site.operate("restore", tmp_path / "saved", "--in-place")
        site.start()
        assert saved <= await site.keys()
        if protocol == "pbft":
            await site.all_answer()
            site.kill("n2")
            shutil.rmtree(tmp_path / "n2")
            await site.operate("replace", "n2")
            site.kill("n3")
            site.start("n2")
            assert saved <= await site.keys()

    site.start()
    try:
        run(main)
    finally:
        site.stop()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("protocol", ["raft", "pbft"])
def test_a_rolling_upgrade_from_the_release_loses_no_write(tmp_path, protocol, released):
    site = Site(tmp_path, protocol, released)

    async def old(*arguments):
        line = [*released, arguments[0], "--cluster", site.file, *arguments[1:]]
        return await asyncio.to_thread(subprocess.run, line, capture_output=True, text=True, check=False, timeout=100)

    async def main():
        async with site.load() as progress:
            for name in site.names:
                await progress()
                await site.all_answer()
                await site.terminate(name)
                site.old.remove(name)
                site.start(name)
                await site.all_answer()
            assert (await old("client", "--timeout", "50", "put", "old", "client")).returncode == 0
            async with open_client(site.file, timeout=PATIENCE_SECONDS) as client:
                leader = await client.find_leader()
            await site.terminate(leader)
            files = {path: path.read_bytes() for path in (tmp_path / leader).iterdir()}
            refusal = await old("node", leader)
            assert refusal.returncode == 255 and refusal.stderr.count("\n") == 1
            assert "a later version of Comitia has used this folder and cannot be downgraded" in refusal.stderr
            assert files == {path: path.read_bytes() for path in (tmp_path / leader).iterdir()}
            acknowledged = await progress()
        assert acknowledged | {"old"} <= await site.keys()

    site.start()
    try:
        run(main)
    finally:
        site.stop()
