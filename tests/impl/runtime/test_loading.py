"""After a clean stop, a machine of bytes loads its saved state at most once, and only if its replay differs."""

import asyncio
import logging
import os
import shutil
import sqlite3
import tempfile
from unittest import mock

import pytest
from comitia.impl.runtime import connect, open_client, recover, survey
from comitia.impl.runtime.cluster import read_cluster
from comitia.impl.runtime.errors import NeedsNewMachine
from comitia.impl.runtime.logs import LOGGER
from comitia.impl.runtime.parting import CAN_RESTART, CONTRACT
from comitia.impl.runtime.processes import Processes
from comitia.impl.runtime.releases import Since
from comitia.impl.runtime.snapshots.files import LARGE_STATE_BYTES

from .deployment import PATIENCE_SECONDS, Deployment, deployed
from .support import run


class Jobs:
    """Keeps its contract. The setting JOBS_STAMP stands for a timestamp in the saved bytes."""

    padding = 0

    def __init__(self):
        self.jobs = b""
        self.loaded = []

    def apply(self, command):
        self.jobs += command
        return b""

    def read(self, query):
        return self.jobs

    def save(self):
        return os.environb.get(b"JOBS_STAMP", b"0") + self.jobs + b" " * self.padding * len(self.jobs)

    def load(self, state):
        self.loaded.append(state.strip())
        self.clear()
        self.apply(state[1:].strip())

    def clear(self):
        self.jobs = b""


class LargeJobs(Jobs):
    padding = LARGE_STATE_BYTES


class Rows(Jobs):
    """Needs the ids of its rows, which each `load` renews, to clear its database."""

    def __init__(self):
        super().__init__()
        self.rows = []
        self.database = sqlite3.connect(":memory:")
        self.database.execute("create table jobs (id integer primary key autoincrement, job)")

    def apply(self, command):
        self.rows.append(self.database.execute("insert into jobs (job) values (?)", [command]).lastrowid)
        return super().apply(command)

    def read(self, query):
        return b"".join(job for (job,) in self.database.execute("select job from jobs order by id"))

    def clear(self):
        super().clear()
        while self.rows:
            self.database.execute("delete from jobs where id = ?", [self.rows.pop()])


class Moving(Jobs):
    def __init__(self):
        super().__init__()
        self.folders = {"jobs": tempfile.mkdtemp()}

    def clear(self):
        super().clear()
        shutil.rmtree(self.folders["jobs"])
        self.folders["jobs"] = tempfile.mkdtemp()


class Adding(Jobs):
    def clear(self):
        """Break the contract."""


class RefusesUsed(Jobs):
    def clear(self):
        assert not self.jobs


class Omitting(Jobs):
    def save(self):
        return b"%d" % len(self.jobs)

    def load(self, state):
        self.jobs = self.jobs[: int(state)]


class EditedOmitting(Omitting):
    def apply(self, command):
        return super().apply(2 * command)


async def add(cluster, job):
    async with open_client(cluster.file, timeout=PATIENCE_SECONDS) as client:
        await client.submit(job)
        return await client.read(b"")


@pytest.mark.parametrize("machine", [Rows, Moving, LargeJobs])
def test_other_bytes_are_loaded_once_in_place_also_in_a_recovery(tmp_path, monkeypatch, capsys, machine):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(LOGGER, "handlers", [logging.NullHandler()])

    async def main():
        async with deployed(tmp_path, "raft", size=1, machine=machine) as cluster:
            await add(cluster, b"a")
            await cluster.stop()
            monkeypatch.setenv("JOBS_STAMP", "1")
            await cluster.start()
            assert await add(cluster, b"b") == b"ab"
            assert cluster.replicas["n1"].machine.loaded == [b"0a"]
            assert CONTRACT in capsys.readouterr().err

            await cluster.stop(keeps_log=True)
            await recover(await survey(cluster.file, machine))
            await cluster.start()
            assert await add(cluster, b"c") == b"abc"

    with mock.patch.object(logging.root, "handlers", []):
        run(main)


@pytest.mark.parametrize("protocol", ["raft", "zab", "tendermint"])
def test_a_replay_that_gives_the_saved_bytes_loads_only_the_first_state(tmp_path, protocol):
    async def main():
        CAN_RESTART.set(True)
        async with deployed(tmp_path, protocol, size=1, machine=Adding) as cluster:
            await add(cluster, b"a")
            await cluster.stop()
            await recover(await survey(cluster.file, Adding))
            await cluster.start()
            await add(cluster, b"b")
            await cluster.stop()
            await cluster.start()
            assert await add(cluster, b"c") == b"abc"
            assert cluster.replicas["n1"].machine.loaded == [b"0a"]

    run(main)


@pytest.mark.pinned("raft-Adding-True", "raft-RefusesUsed-False", "tendermint-Adding-False", "paxos-Adding-True")
@pytest.mark.parametrize("is_of_0_4_0", [False, True])
@pytest.mark.parametrize(
    ("protocol", "machine"),
    [
        *[(name, Adding) for name in ("raft", "zab", "multipaxos", "paxos", "epaxos", "tendermint", "hotstuff")],
        ("raft", RefusesUsed),
    ],
)
def test_a_second_start_loads_into_a_new_machine(tmp_path, monkeypatch, protocol, machine, is_of_0_4_0):
    async def main():
        CAN_RESTART.set(machine is Adding)
        async with deployed(tmp_path, protocol, size=1, machine=machine) as cluster:
            await add(cluster, b"a")
            if is_of_0_4_0:
                cluster.replicas["n1"]._metadata.note_older_member(Since.VERSIONS)
            await cluster.stop()
            monkeypatch.setenv("JOBS_STAMP", "1")
            with pytest.raises(NeedsNewMachine):
                await cluster.start()
                await asyncio.wait_for(cluster.replicas["n1"].run(), PATIENCE_SECONDS)
            for jobs in (b"ab", b"abb"):
                await cluster.stop()
                await cluster.start()
                assert await add(cluster, b"b") == jobs
                assert len(cluster.replicas["n1"].machine.loaded) == 1

    run(main)


@pytest.mark.pinned
def test_no_new_process_loses_what_save_omits_in_a_cluster_of_0_4_0(tmp_path):
    async def main():
        CAN_RESTART.set(True)
        async with deployed(tmp_path, "raft", size=1, machine=Omitting) as cluster:
            await add(cluster, b"a")
            cluster.replicas["n1"]._metadata.note_older_member(Since.VERSIONS)
            await cluster.stop()
            await cluster.start(machine=EditedOmitting)
            assert await add(cluster, b"b") == b"abb"

    run(main)


PROGRAM = """
import atexit, concurrent.futures, os

READY = []

class Jobs:
    def __init__(self):
        os.chdir("work")
        os.mkdir("lock")
        atexit.register(os.rmdir, "lock")
        self.pool = concurrent.futures.ProcessPoolExecutor(1)

    def apply(self, command):
        READY.append(self.pool.submit(bytes, command).result())
        return b"".join(READY)

    def save(self):
        return os.urandom(8) + b"".join(READY)

    def load(self, state):
        READY.append(state[8:])
"""


@pytest.mark.pinned
def test_a_node_ends_its_program_and_loads_in_a_new_process(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "jobs.py").write_text(PROGRAM)
    (tmp_path / "work").mkdir()
    deployment = Deployment(tmp_path, "raft", size=1)
    run(deployment.client.close)
    nodes = Processes(tmp_path, read_cluster(deployment.file), ["--machine", "jobs:Jobs"])
    for jobs in (b"a", b"aa"):
        nodes.start()
        try:
            with connect(deployment.file, timeout=PATIENCE_SECONDS) as client:
                assert client.submit(b"a") == jobs
        finally:
            nodes.stop()
    assert CONTRACT in nodes.log_of("n1").read_text()
