"""Operations on services of a user's own class, and their effect on programs that use locks and watches."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

import pytest
from click.testing import CliRunner
from comitia.checker.cli import main as comitia
from comitia.impl.runtime import ServiceError, command, connect_async, query, replace_member
from comitia.impl.runtime.keyvalue import KeyValueStore

from .deployment import PATIENCE_SECONDS, deployed
from .harness import run


@dataclass
class Jobs:
    jobs: list[str] = field(default_factory=list)

    @command
    def add(self, job: str) -> None:
        self.jobs.append(job)

    @command
    def refuse(self, job: str) -> None:
        raise ValueError(job)

    @query
    def all(self) -> list[str]:
        return self.jobs


async def invoke(*arguments):
    result = await asyncio.to_thread(CliRunner().invoke, comitia, list(map(str, arguments)))
    return result.exit_code, result.output


@pytest.mark.parametrize("protocol", ["raft", "pbft"])
@pytest.mark.parametrize("compact_bytes", [1, 2**20])
def test_recover_needs_the_class_of_the_service(tmp_path, protocol, compact_bytes):
    async def main():
        async with deployed(tmp_path, protocol, size=1, machine=Jobs, compact_bytes=compact_bytes) as cluster:
            async with connect_async(cluster.file, Jobs, timeout=PATIENCE_SECONDS) as service:
                await service.add("a")
            await cluster.stop()
            with pytest.raises(ServiceError, match="state machine Jobs, not of KeyValueStore; start the member"):
                await cluster.start(machine=KeyValueStore)
            line, before = ("recover", "--accept-loss", "--cluster", cluster.file), cluster.file.read_bytes()
            # The second pass has a folder like those of release 2dbf04e.
            for _ in range(2):
                code, output = await invoke(*line)
                assert code == 255 and "--machine MODULE:CLASS" in output and cluster.file.read_bytes() == before
                (tmp_path / "n1" / "machine").unlink(missing_ok=True)
            for wrong in ("no_such_module:Jobs", "builtins:dict", "json"):
                assert (await invoke(*line, "--machine", wrong))[0] == 2
            assert (await invoke(*line, "--machine", f"{__name__}:Jobs"))[0] == 0
            await cluster.start()
            async with connect_async(cluster.file, Jobs, timeout=PATIENCE_SECONDS) as service:
                assert await service.all() == ["a"]

    run(main)


def test_the_store_does_not_replace_a_member_of_another_service(tmp_path):
    async def main():
        async with deployed(tmp_path, "raft", machine=Jobs, started=("n1", "n2")) as cluster:
            await cluster.start("n3", machine=KeyValueStore, is_joining=True)
            with pytest.raises(ServiceError, match="n3 runs KeyValueStore, and the cluster Jobs"):
                await replace_member(cluster.file, "n3")

    run(main)
