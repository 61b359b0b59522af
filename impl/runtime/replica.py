"""A replica of a service: drives a member over a disk and a network, in rounds.

A round takes everything that has arrived, so that one write to the disk serves many inputs. What need not wait for the
disk comes first: a leader's new entries leave, the state machine applies what is decided, and clients are answered. The
write itself holds up the event loop, which costs less than handing it to a thread; checkpoints, which may be large, are
written by one.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import TracebackType
from typing import TypeVar

import msgspec  # pyright: ignore[reportMissingImports]

from .disk import DiskStorage
from .errors import ServiceError
from .handshake import Identity
from .logs import Log
from .machine import StateMachine
from .member import Letter, Member
from .metrics import Counters
from .protocol import Consensus, Raft
from .requests import KINDS, Answer, Kind, Status, pack_head, unpack
from .storage import Storage
from .tls import Tls
from .transport import Incoming, Receiver, Transport

TICK_SECONDS = 0.05
MAX_TICKS_A_ROUND = 100
"""After a pause, such as a suspended machine, more ticks than any timeout has would say nothing new."""
BUSY_INPUTS = 4
"""After a round with so many inputs, the next one waits a moment for more: few rounds cost less than many."""
GATHERING_TURNS = 4
MAX_WAITING = 10_000
"""With more inputs than that nothing is read from anybody until half of them are handled."""
COMPACT_BYTES = 64 * 2**20
# A clock that goes on while the machine is suspended, as the leases of a core want it.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
# Every request reads this, and Python 3.11 is slow to look up a member of an enumeration.
_STATUS = Kind.STATUS

Result = TypeVar("Result")


class Replica(Receiver):
    """The replica `name` of the service `machine`, whose replicas are `nodes`: names and addresses (`host:port`).

    What must survive a crash is in `folder`, or in a `storage` of your own. All replicas give the same `cluster`, a
    name that tells clusters apart, and start with the same `nodes`; one that is added later has the `protocol`
    Raft(is_joining=True). `listen` is where this one takes connections, if that is not the address by which others
    reach it.

        async with Replica("n1", nodes, machine, folder="data/n1") as replica:
            result = await replica.submit(b"command")

    Entering raises ServiceError if the storage or the address cannot be used. After a failure of the disk the replica
    stops for good, and `run` raises StorageFailed; commands go to the others then.
    """

    def __init__(
        self,
        name: str,
        nodes: Mapping[str, str],
        machine: StateMachine,
        folder: str | Path | None = None,
        *,
        storage: Storage | None = None,
        cluster: str = "default",
        protocol: Consensus | None = None,
        tls: Tls | None = None,
        listen: str | None = None,
        tick_seconds: float = TICK_SECONDS,
        compact_bytes: int = COMPACT_BYTES,
    ) -> None:
        if name not in nodes:
            raise ValueError(f"{name!r} is none of the nodes {', '.join(nodes)}")
        if (folder is None) == (storage is None):
            raise ValueError("a replica needs a folder or a storage, and not both")
        self.name = name
        self.nodes = dict(nodes)
        self.machine = machine
        self.log = Log(member=name)
        self._protocol: Consensus = protocol or Raft()
        identity = {"cluster": cluster, "member": name, "protocol": self._protocol.name}
        self._storage: Storage = storage or DiskStorage(folder or "", identity)
        self._listen_at = listen or nodes[name]
        self._tick_seconds = tick_seconds
        self._compact_bytes = compact_bytes
        self._identity = Identity(cluster, name, "member", tls, nodes[name])
        self._client = self._protocol.make_client(nodes, cluster, tls, (name, self._request))
        self._writer = ThreadPoolExecutor(1, f"{name}-disk")
        self._is_awake = asyncio.Event()
        # One timer serves all waits until the next tick.
        self._timer: asyncio.TimerHandle | None = None
        self._is_stopping = False
        self._stored_bytes = self._bytes_after_checkpoint(b"")
        self._told_leader: str | None = None
        self.counters = Counters()
        self._written_mark: int | None = None
        self._checkpointing: asyncio.Task[None] | None = None
        self._running: asyncio.Task[None] | None = None

    # For the program that has the replica ----------------------------------------------------------------------------

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes:
        """Have `command` applied on all replicas, once, and return its result; see `Client.submit`."""
        return await self._client.submit(command, timeout)

    async def read(self, query: bytes, timeout: float | None = None) -> bytes:
        """The answer of the state machine to `query`, not older than this call; see `Client.read`."""
        return await self._client.read(query, timeout)

    async def transfer(self, successor: str, timeout: float | None = None) -> None:
        """Let the replica `successor` lead."""
        await self._client.transfer(successor, timeout)

    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None:
        """Add a replica, which runs already; see `Client.add_member`."""
        await self._client.add_member(name, address, timeout)

    async def remove_member(self, name: str, timeout: float | None = None) -> None:
        """Let a replica leave."""
        await self._client.remove_member(name, timeout)

    @property
    def leader(self) -> str | None:
        """The replica that leads, as far as this one knows; once it is started."""
        return self._member.leader

    def status(self) -> dict[str, object]:
        """Where this replica is: `role`, `leader`, `applied` and more, as JSON has it; once it is started."""
        return {"name": self.name, **self._member.status()}

    async def run(self) -> None:
        """Return when the replica is closed. Raises what stopped it."""
        assert self._running is not None, "the replica has not been started"
        await asyncio.shield(self._running)

    async def __aenter__(self) -> Replica:
        await self.start()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    async def start(self) -> None:
        """Recover what is stored, take connections and take part."""
        loop = asyncio.get_running_loop()
        try:
            recovered = await loop.run_in_executor(self._writer, self._storage.recover)
            self._member: Member = self._protocol.make_member(
                self.name, self.nodes, self._identity.cluster, self.machine, recovered
            )
            self._transport = Transport(self._identity, self, self._protocol.frame_limit)
            await self._transport.listen(self._listen_at)
        except BaseException:
            self._storage.close()
            self._writer.shutdown()
            raise
        self.log.info("started", extra={"address": self._listen_at, "records": len(recovered.records)})
        self._started_at = time.clock_gettime(_CLOCK)
        self._ticks = 0
        self._running = loop.create_task(self._run())

    async def close(self) -> None:
        """Stop taking part, and release network and disk."""
        if self._running is None:
            return
        self._is_stopping = True
        self._is_awake.set()
        await asyncio.wait([self._running])
        if not self._running.cancelled():
            self._running.exception()  # It has been logged; `run` raises it.
        await self._client.close()

    # What arrives ----------------------------------------------------------------------------------------------------

    def message_received(self, sender: str, frame: bytes) -> None:
        self._member.message_received(sender, frame)
        self._has_input()

    def request_received(self, connection: Incoming, frame: bytes) -> None:
        number, kind, body = unpack(frame, KINDS)

        def answer(status: Status, result: bytes) -> None:
            connection.send(pack_head(number, status), result)

        self._request(connection.sender, kind, body, answer)

    def _request(self, client: str, kind: Kind, body: bytes, answer: Answer) -> None:
        if self._running is None or self._running.done():
            answer(Status.NOT_LEADER, b"")
        elif kind is _STATUS:
            answer(Status.DONE, msgspec.json.encode(self.status()))
        else:
            self._member.request_received(client, kind, body, answer)
            self._has_input()

    def _has_input(self) -> None:
        self._is_awake.set()
        if self._member.waiting > MAX_WAITING:
            self._transport.hold()

    # Rounds ----------------------------------------------------------------------------------------------------------

    async def _run(self) -> None:
        member, reason, is_busy = self._member, "closed", False
        try:
            while not self._is_stopping:
                # Other tasks get at least one turn of the event loop between two rounds, and more inputs may arrive.
                turns = GATHERING_TURNS if is_busy else 1
                if not member.has_work:
                    await self._wait()
                    turns -= 1
                for _ in range(turns):
                    await asyncio.sleep(0)
                is_busy = member.waiting >= BUSY_INPUTS
                await self._round()
        except Exception as error:
            reason = str(error)
            self.log.critical("stopped", extra={"reason": reason}, exc_info=not isinstance(error, ServiceError))
            raise
        finally:
            if self._timer is not None:
                self._timer.cancel()
            member.close(reason)
            await self._transport.close()
            await self._finish_checkpoint()
            self._storage.close()
            self._writer.shutdown()

    async def _wait(self) -> None:
        """Return when something has arrived or a tick is due."""
        self._is_awake.clear()
        if self._timer is None:
            due = self._started_at + (self._ticks + 1) * self._tick_seconds - time.clock_gettime(_CLOCK)
            self._timer = asyncio.get_running_loop().call_later(due, self._wake_for_tick)
        await self._is_awake.wait()

    def _wake_for_tick(self) -> None:
        self._timer = None
        self._is_awake.set()

    def _due_ticks(self) -> int:
        now = int((time.clock_gettime(_CLOCK) - self._started_at) / self._tick_seconds)
        due, self._ticks = now - self._ticks, now
        return min(due, MAX_TICKS_A_ROUND)

    async def _round(self) -> None:
        member = self._member
        done = member.handle(self._due_ticks())
        self.counters.rounds += 1
        if member.waiting < MAX_WAITING // 2:
            self._transport.release()
        if member.leader != self._told_leader:
            self._told_leader = member.leader
            self.log.info("the leader has changed", extra={"leader": member.leader})
        # What is sent and answered leaves before the state machine or the disk holds it up.
        self._post(done.early)
        member.apply()
        self._transport.flush()
        if done.checkpoint is not None:
            await self._install(done.checkpoint)
        else:
            if done.is_compacted:
                assert self._written_mark is not None
                self._storage.use_checkpoint(self._written_mark)
                self._checkpointing = None
            if done.record is not None:
                self._store(done.record)
        self._post(done.send)
        member.saved()
        if done.addresses is not None:
            await self._transport.connect(done.addresses)
        if self._checkpointing is not None and self._checkpointing.done():
            self._checkpointing.result()
        if self._stored_bytes > self._compact_bytes and self._checkpointing is None:
            await self._begin_checkpoint()

    def _post(self, letters: list[Letter]) -> None:
        if not letters:
            return
        for dest, parts in letters:
            if self._transport.send(dest, *parts):
                self.counters.sent += 1
            else:
                self.counters.dropped += 1
        self._transport.flush()

    # The disk --------------------------------------------------------------------------------------------------------

    def _in_writer(self, write: Callable[..., Result], *arguments: object) -> asyncio.Future[Result]:
        return asyncio.get_running_loop().run_in_executor(self._writer, write, *arguments)

    def _store(self, record: bytes) -> None:
        begin = time.perf_counter()
        self._storage.append([record])
        self._stored_bytes += len(record)
        self.counters.write_seconds += time.perf_counter() - begin
        self.counters.written_bytes += len(record)
        self.counters.writes += 1

    async def _install(self, state: bytes) -> None:
        """Let `state`, which comes from another member, stand for everything stored so far."""
        await self._finish_checkpoint()

        def replace() -> None:
            mark = self._storage.mark()
            self._storage.write_checkpoint(mark, state)
            self._storage.use_checkpoint(mark)

        await self._in_writer(replace)
        self._stored_bytes = self._bytes_after_checkpoint(state)

    async def _begin_checkpoint(self) -> None:
        """Write the state as it is now, beside the following rounds; then the log before it can go."""
        state = self._member.make_checkpoint()
        if state is None:
            return
        self._stored_bytes = self._bytes_after_checkpoint(state)
        mark = await self._in_writer(self._storage.mark)

        async def write() -> None:
            await asyncio.to_thread(self._storage.write_checkpoint, mark, state)
            self._written_mark = mark
            self._member.checkpoint_written()
            self._is_awake.set()

        self._checkpointing = asyncio.create_task(write())

    def _bytes_after_checkpoint(self, state: bytes) -> int:
        """A large state is written less often, so that writing it costs no more than the log does. Members write at
        different times, although their logs grow alike."""
        return min(0, self._compact_bytes - len(state)) - int(self._compact_bytes * random.uniform(0, 0.25))

    async def _finish_checkpoint(self) -> None:
        if self._checkpointing is not None:
            await asyncio.wait([self._checkpointing])
            self._checkpointing = None
