"""A replica of a service: drives a member over a disk and a network, in rounds.

A round takes all inputs that have arrived, so that they share one disk write. Work that need not wait for the disk
comes first: a leader sends its new entries, the state machine applies what is decided, and clients are answered. The
write blocks the event loop, which is cheaper than handing it to a thread. Checkpoints may be large, so a thread writes
them; see also the package `snapshots`.
"""

from __future__ import annotations

import asyncio
import hashlib
import math
import random
import time
from collections.abc import AsyncIterator, Callable, Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import wraps
from pathlib import Path
from types import TracebackType
from typing import Any, TypeVar

import msgspec  # pyright: ignore[reportMissingImports]

from .clock import NOT_UPGRADED
from .errors import MachineFailed, ServiceError, StorageDamaged, StorageFailed, StorageRefused
from .exports import BARRIER, EXPORT_KINDS, Exports
from .keyvalue import KeyValueStore
from .limits import Limit
from .logs import Log, failure_fields
from .machine import CheckedMachine, StateMachine
from .members.member import Letter, Member
from .metrics import Counters
from .network.handshake import Identity
from .network.requests import KINDS, MAX_RESULT_BYTES, Answer, Kind, Status, pack_head, unpack
from .network.tls import Tls
from .network.transport import Incoming, Receiver, Transport
from .ownership import check_owner, probate
from .peers import Peers
from .protocol import Consensus, Raft
from .seal import Seal
from .service import as_machine
from .snapshots.files import StateFiles
from .snapshots.keeper import StateKeeper
from .storage.disk import DiskStorage
from .storage.interface import Notebook, Recovered, Storage
from .storage.roster import MANUAL, Origin, Roster, listed, machine_of, note_machine, require_machine
from .versions import Version

TICK_SECONDS = 0.05
MAX_TICKS_A_ROUND = 100
"""After a pause, such as a suspended machine, ticks beyond the longest timeout would have no effect."""
BUSY_INPUTS = 4
"""After a round with this many inputs, the next one waits briefly for more, because large rounds are cheaper."""
GATHERING_TURNS = 4
MAX_WAITING = 10_000
"""Above this number of queued inputs, reading stops until half of them are handled."""
COMPACT_BYTES = 64 * 2**20
SMALLEST_TOLERANT_CLUSTER = 3
REPORT_SECONDS = 0.2
HAND_OVER_SECONDS = 3.0
SIGHTINGS_SECONDS = 2.0
"""The interval at which the progress of other members is stored."""
# Leases need a clock that keeps running while the machine is suspended.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
# Python 3.11 is slow to look up enumeration members, and every request needs these.
_STATUS, _SUBMIT = Kind.STATUS, Kind.SUBMIT
_ADMINISTRATIVE = frozenset({Kind.TRANSFER, Kind.CHANGE, Kind.SEAL, *EXPORT_KINDS})

Result = TypeVar("Result")


class Replica(Receiver):
    """The replica `name` of the service `machine`. `nodes` maps the replicas' names to addresses (`host:port`).

        async with Replica("n1", nodes, machine, folder="data/n1") as replica:
            result = await replica.submit(b"command")

    Durable data goes to `folder`, or to a `storage` of your own. All replicas have the same `cluster` name, and first
    start with the same `nodes`. One that is added later has `protocol=Raft(is_joining=True)`. `listen` is the address
    to bind, if others reach the replica at another.

    With `administrators`, only members and clients with one of these names in their certificate may transfer
    leadership, change the membership or export the state. `initial_state` is a saved state that the cluster begins
    with; every replica needs it at every start. The cluster may have taken the place of others, which it `replaces`: it
    then stops their members when they connect, and moves their data in `folder` to a subfolder. If the initial state
    of a key-value store lacks writes of an earlier cluster, `first_revision` exceeds all of its revisions and tokens.
    The store's locks end, unless the cluster replaces another and has no `first_revision`.

    Starting raises ServiceError if the storage or the address cannot be used. The replica stops if its disk fails, its
    folder turns out to be outdated or it diverges, and `run` raises the reason. Its calls then go to the others.
    """

    def __init__(
        self,
        name: str,
        nodes: Mapping[str, str],
        machine: StateMachine | Any,
        folder: str | Path | None = None,
        *,
        storage: Storage | None = None,
        cluster: str = "default",
        protocol: Consensus | None = None,
        tls: Tls | None = None,
        listen: str | None = None,
        tick_seconds: float = TICK_SECONDS,
        compact_bytes: int = COMPACT_BYTES,
        administrators: Collection[str] | None = None,
        initial_state: bytes | None = None,
        replaces: Collection[str] = (),
        first_revision: int = 0,
    ) -> None:
        if name not in nodes:
            raise ValueError(f"{name!r} is none of the nodes {', '.join(nodes)}")
        if (folder is None) == (storage is None):
            raise ValueError("a replica needs a folder or a storage, and not both")
        if administrators is not None and tls is None:
            raise ValueError("administrators are named by their certificates, so they need TLS")
        self.name = name
        self.nodes = dict(nodes)
        self.cluster = cluster
        self.machine = machine
        self._machine_class = type(machine).__name__
        self.log = Log(member=name)
        self._protocol: Consensus = protocol or Raft()
        self._seal = Seal()
        self._result_limit = Limit("result bytes", MAX_RESULT_BYTES, self.log)
        self._administrators = None if administrators is None else frozenset(administrators)
        self._initial_state, self._first_revision = initial_state, first_revision
        identity = {"cluster": cluster, "member": name, "protocol": self._protocol.name}
        self._storage: Storage = storage or DiskStorage(folder or "", identity, replaces=replaces)
        traits = self._protocol.traits
        self._notebook = self._storage if isinstance(self._storage, Notebook) else None
        home = None if self._notebook is None else self._notebook.path_of_note("state").parent
        self._states = StateFiles(home, traits.large_state_bytes)
        limit = Limit("state bytes", traits.max_state_bytes, self.log)
        self._checked = CheckedMachine(as_machine(machine), limit, self._states)
        self._version = Version(type(machine))
        self._exports = Exports(self._checked)
        self._listen_at = listen or nodes[name]
        self._tick_seconds = tick_seconds
        self._compact_bytes = compact_bytes
        self._identity = Identity(cluster, name, "member", tls, nodes[name], frozenset(replaces))
        self._client = self._protocol.make_client(nodes, cluster, tls, (name, self._request_here))
        self._writer = ThreadPoolExecutor(1, f"{name}-disk")
        self._is_awake = asyncio.Event()
        # All waits for the next tick share one timer.
        self._timer: asyncio.TimerHandle | None = None
        self._is_stopping = False
        self._failure: ServiceError | None = None
        self._is_serving = False
        self._connected: Mapping[str, str] | None = None
        self._reported_at = self._sightings_saved_at = 0.0
        self._stored_bytes = 0
        self._told_leader: str | None = None
        self.counters = Counters()
        self._written_mark: int | None = None
        self._checkpointing: asyncio.Task[None] | None = None
        self._running: asyncio.Task[None] | None = None

    # Public calls ----------------------------------------------------------------------------------------------------

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes:
        """Apply `command` once on all replicas, and return its result; see `Client.submit`."""
        return await self._client.submit(command, timeout)

    async def read(self, query: bytes, timeout: float | None = None) -> bytes:
        """Return the state machine's answer to `query`; see `Client.read`."""
        return await self._client.read(query, timeout)

    async def transfer(self, successor: str, timeout: float | None = None) -> None:
        """Make the replica `successor` the leader."""
        await self._client.transfer(successor, timeout)

    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None:
        """Add a running replica; see `Client.add_member`."""
        await self._client.add_member(name, address, timeout)

    async def remove_member(self, name: str, timeout: float | None = None) -> None:
        """Remove a replica from the cluster."""
        await self._client.remove_member(name, timeout)

    @property
    def leader(self) -> str | None:
        """The leader, as far as this started replica knows. It is always None if the protocol has no leader."""
        return self._member.leader if self._protocol.traits.has_leader else None

    async def leaders(self) -> AsyncIterator[str | None]:
        """Yield `leader` now and after each change, until the replica stops. A slow reader gets only the latest."""
        last: str | None = ""
        while self._running is not None and not self._running.done():
            if self.leader == last:
                await asyncio.sleep(self._tick_seconds)
            else:
                last = self.leader
                yield last

    @property
    def is_sealed(self) -> bool:
        """True if this replica serves no clients, because `replace_member` is moving its cluster to a successor."""
        return self._seal.is_set

    def status(self) -> dict[str, object]:
        """Return `role`, `leader`, `applied` and more of this started replica, as JSON values."""
        status = {"name": self.name, **self._member.status(), "machine": self._machine_class}
        if self._peers.mismatch is not None:
            status["disagrees"] = {"on": self._peers.mismatch.place, "with": list(self._peers.mismatch.peers)}
        if self._peers.awaited:
            status["waits_for"] = self._peers.awaited
        if self._peers.not_upgraded:
            status["not_upgraded"] = self._peers.not_upgraded
        if self._seal.is_set:
            status["sealed"] = True
        return status

    async def hand_over(self, timeout: float = HAND_OVER_SECONDS) -> bool:
        """Prepare this started replica to be closed: finish its clients' commands, and let another member lead.

        Return False if that has not succeeded within `timeout` seconds. Call `close` afterwards in either case.
        """
        deadline = time.monotonic() + timeout
        while self._is_serving:
            peers = [name for name, link in self._transport.links.items() if link.connection is not None]
            if self._seal.is_final or self._member.hand_over(peers, self._transport.reporting):
                return True
            if time.monotonic() >= deadline:
                self.log.warning("no other member has taken over in time")
                break
            self._reported_at = -math.inf
            self._is_awake.set()
            await asyncio.sleep(self._tick_seconds)
        return False

    async def run(self) -> None:
        """Wait until the replica is closed. Raises the error that stopped it."""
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
        """Recover the stored data, accept connections and join the protocol."""
        loop = asyncio.get_running_loop()
        try:
            recovered = await loop.run_in_executor(self._writer, self._storage.recover)
            self._restore(recovered)
            self._transport = Transport(self._identity, self, self._peers, self._protocol.frame_limit)
            self._keeper = StateKeeper(self._member, self._transport, self._deliver, self._stop)
            for data in (recovered.checkpoint or b"", *recovered.records):
                self._keeper.note_stored(data)
            await self._transport.listen(self._listen_at)
        except BaseException as error:
            self._storage.close()
            self._writer.shutdown()
            await self._client.close()
            if isinstance(error, StorageDamaged):
                raise StorageDamaged(error.path, error.offset, f"{error.reason}. To repair, {self._repair}") from None
            raise
        self.log.info("started", extra={"address": self._listen_at, "records": len(recovered.records)})
        self._started_at = time.clock_gettime(_CLOCK)
        self._ticks = 0
        self._is_serving = not self._roster.is_copy
        self._running = loop.create_task(self._run())

    async def close(self) -> None:
        """Stop, and release the network and the disk."""
        if self._running is None:
            return
        self._is_stopping = True
        self._is_awake.set()
        await asyncio.wait([self._running])
        if not self._running.cancelled():
            self._running.exception()  # It has been logged; `run` raises it.
        await self._client.close()

    async def salvage(
        self, note_failure: Callable[[bytes], None]
    ) -> tuple[tuple[int, int], bytes, bool, frozenset[str]]:
        """Apply every stored command, instead of starting, and pass those that raise to `note_failure`; see `survey`.

        Return the position, the state, whether the folder records this state machine, and the members in its log.
        """
        apply = self._checked.apply

        @wraps(apply)
        def apply_and_note(command: bytes, **context: Any) -> bytes:
            try:
                return apply(command, **context)
            except Exception as error:
                if NOT_UPGRADED not in getattr(error, "__notes__", ()):
                    note_failure(command)
                raise

        self._checked.apply = apply_and_note
        try:
            recovered = await self._in_writer(self._storage.recover)
            require_machine(self._notebook, self._machine_class, "name its class with --machine MODULE:CLASS")
            self._version.require(self._notebook, recovered, "Name the code that wrote it with --machine MODULE:CLASS")
            self._make_member(recovered, self.nodes)
            return self._member.salvage(), self._checked.save(), bool(machine_of(self._notebook)), self._member.members
        finally:
            self._storage.close()
            self._writer.shutdown()
            await self._client.close()

    # Starting --------------------------------------------------------------------------------------------------------

    @property
    def _repair(self) -> str:
        """The steps that replace this member's folder."""
        if len(self.nodes) < SMALLEST_TOLERANT_CLUSTER:
            return f"run `comitia restore` or `comitia recover`, since so small a cluster tolerates no loss; {MANUAL}"
        if self._protocol.traits.has_fixed_members:
            return f"leave {self.name} stopped and run `comitia replace {self.name}`; {MANUAL}"
        return f"empty its folder, start it with --joining and run `comitia replace {self.name}`; {MANUAL}"

    def _restore(self, recovered: Recovered) -> None:
        """Rebuild the member from its stored data. Raises ServiceError if the data does not fit the settings."""
        traits, state, is_new = self._protocol.traits, self._initial_state, recovered == Recovered()
        notebook = self._notebook
        is_owner = check_owner(notebook, type(self.machine), recovered)
        self._version.require(notebook, recovered)
        if not is_owner:
            probate(notebook, type(self.machine), self._checked, self._stop)
        origin = Origin(
            {} if traits.is_joining else self.nodes,
            "" if state is None else hashlib.sha256(state).hexdigest(),
            is_certain=traits.has_fixed_members or (is_new and notebook is not None),
            commands=self._version.signatures,
        )
        roster = self._roster = Roster(notebook, origin, is_new=is_new)
        if roster.origin.state != origin.state:
            raise StorageRefused(f"{self.name} began with another initial state; start it with the same one; {MANUAL}")
        founders = roster.origin.founders
        if traits.has_fixed_members and founders.keys() != self.nodes.keys():
            raise StorageRefused(
                f"{self.name} began with the members {listed(founders)}, not {listed(self.nodes)}, and the members of"
                f" a {self._protocol.name} cluster are fixed. Restore the node list; {MANUAL}"
            )
        del state  # It may be large.
        self._try_save(self._checked.remember_blank_state)
        self._make_member(recovered, founders)
        self._states.is_allowed = self._may_use_state_files
        self._check_node_list()
        self._peers = Peers(self.name, self.nodes, self._member, roster, self._repair, self._stop, self._seal)
        self._seal.restore(notebook, self._member.signer)
        roster.begin_run()
        self._version.record(notebook)
        if is_owner:
            note_machine(notebook, self._machine_class)
        logged_bytes = sum(map(len, recovered.records))
        self._stored_bytes = self._bytes_after_checkpoint(len(recovered.checkpoint or b"")) + logged_bytes
        if self._peers.awaited:
            advice = f"if it is the member's latest data, you may delete {roster.location_note} and start again"
            self.log.warning(
                "the folder is a copy, so the member waits for others to confirm it", extra={"advice": advice}
            )

    def _make_member(self, recovered: Recovered, founders: Mapping[str, str]) -> None:
        if self._initial_state is not None:
            self._checked.load(self._initial_state)
            self._initial_state = None
            if isinstance(self.machine, KeyValueStore):
                if self._first_revision:
                    self.machine.skip_to(self._first_revision)
                elif not self._identity.replaces:
                    self.machine.skip_ahead()
        try:
            self._member: Member = self._protocol.make_member(
                self.name, self.nodes, self._identity.cluster, self._checked, recovered, founders
            )
        except ValueError as error:
            if recovered == Recovered():
                raise
            raise StorageRefused(
                f"this version cannot read the data of {self.name}, which a later one may have written: {error}"
            ) from error

    def _may_use_state_files(self) -> bool:
        """Return True if all members can fetch state files. Byzantine members must all decide alike, by size alone."""
        member = self._member
        return member.signer is not None or member.members - {self.name} <= self._roster.sightings.keys()

    def _check_node_list(self) -> None:
        """Refuse a node list whose strangers could elect a leader of their own. Warn of any other difference."""
        members, founders = self._member.members, self._roster.origin.founders
        if not founders or members == self.nodes.keys():
            return
        strangers = self.nodes.keys() - members - founders.keys()
        if 2 * len(strangers) > len(self.nodes):
            raise StorageRefused(
                f"the cluster of {self.name} has the members {listed(members)}, and editing the node list does not add"
                f" {listed(strangers)}. Restore the list, start each new member with an empty folder and --joining,"
                f" and run `comitia client add`; {MANUAL}"
            )
        fields = {"members": sorted(members), "nodes": sorted(self.nodes)}
        self.log.warning("the node list differs from the membership, which only add and remove change", extra=fields)

    # Inputs ----------------------------------------------------------------------------------------------------------

    def message_received(self, sender: str, frame: bytes) -> None:
        if self._is_serving and not self._keeper.intercepts(sender, frame):
            self._deliver(sender, frame)

    def _deliver(self, sender: str, frame: bytes) -> None:
        if self._is_serving and not (self._seal.is_set and self._seal.excludes(sender)):
            self._member.message_received(sender, frame)
            self._has_input()

    def request_received(self, connection: Incoming, frame: bytes) -> None:
        number, kind, body = unpack(frame, KINDS)

        def answer(status: Status, result: bytes) -> None:
            if len(result) >= self._result_limit.warning_at and not self._result_limit.admits(len(result)):
                reason = (
                    f"the request was executed, but a result has at most {MAX_RESULT_BYTES} bytes, not {len(result)}"
                )
                status, result = Status.REFUSED, reason.encode()
            if self._seal.is_set and self._seal.withholds(connection.sender, kind, status, connection):
                if kind is Kind.MESSAGE:
                    return
                status, result = Status.UNDECIDED, b""
            connection.send(pack_head(number, status), result)

        if kind in _ADMINISTRATIVE or body == BARRIER:
            self._administer(connection, kind, body, answer)
        else:
            self._request(connection.sender, kind, body, answer)

    def _administer(self, connection: Incoming, kind: Kind, body: bytes, answer: Answer) -> None:
        named = self._administrators
        if named is not None and not connection.certified & (named | self._member.members):
            answer(Status.REFUSED, b"this needs the certificate of an administrator or a member")
        elif not self._is_serving:
            answer(Status.NOT_LEADER, b"")
        elif kind is Kind.SEAL:
            try:
                self._seal.request_received(connection, body, answer, bool(connection.certified & (named or set())))
            except StorageFailed as error:
                self._stop(error)
        elif kind is _SUBMIT:
            self._request(connection.sender, kind, body, self._exports.capturing(connection, answer))
        elif kind in EXPORT_KINDS:
            self._exports.request_received(connection, kind, body, answer)
        else:
            self._request(connection.sender, kind, body, answer)

    def _request_here(self, client: str, kind: Kind, body: bytes, answer: Answer) -> None:
        """Handle a request of this replica's own program."""

        def answer_unless_sealed(status: Status, result: bytes) -> None:
            if self._seal.withholds(client, kind, status):
                status, result = Status.UNDECIDED, b""
            answer(status, result)

        self._request(client, kind, body, answer_unless_sealed)

    def _request(self, client: str, kind: Kind, body: bytes, answer: Answer) -> None:
        if kind is _STATUS and self._running is not None and not self._running.done():
            answer(Status.DONE, msgspec.json.encode(self.status()))
        elif self._is_serving and not (self._seal.is_set and self._seal.withholds(client, kind, Status.DONE)):
            self._member.request_received(client, kind, body, answer)
            self._has_input()
        elif kind is not Kind.MESSAGE:
            answer(Status.NOT_LEADER, b"")

    def _stop(self, error: ServiceError) -> None:
        """Stop before the next round, and have `run` raise `error`."""
        self._failure = self._failure or error
        self._is_serving = False
        self._is_awake.set()

    def _has_input(self) -> None:
        self._is_awake.set()
        if self._member.waiting > MAX_WAITING:
            self._transport.hold()

    # Rounds ----------------------------------------------------------------------------------------------------------

    async def _run(self) -> None:
        member, reason, is_busy = self._member, "closed", False
        try:
            await self._await_confirmation()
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
                self._keeper.pauses.end()
            self._report()
            self._roster.end_run()
        except Exception as error:
            reason = str(error)
            self.log.critical("stopped", extra=failure_fields(error))
            raise
        finally:
            self._is_serving = False
            if self._timer is not None:
                self._timer.cancel()
            member.close(reason)
            await self._keeper.close()
            await self._transport.close()
            await self._finish_checkpoint()
            self._storage.close()
            self._writer.shutdown()

    async def _await_confirmation(self) -> None:
        """Connect to the other members, and stay passive while the folder is an unconfirmed copy."""
        await self._follow_membership()
        while self._peers.awaited and self._failure is None and not self._is_stopping:
            await asyncio.sleep(self._tick_seconds)
        if self._failure is None and not self._is_stopping:
            self._roster.accept_location()
            self._is_serving = True

    async def _follow_membership(self) -> None:
        self._connected = self._member.addresses
        if self._member.members:
            self._roster.retire_all_but(self._member.members)
        await self._transport.connect(self._connected)

    def _report(self) -> None:
        """Compare results with the other members, and tell them of this member's progress."""
        # A member that runs the wrong class must not go on to mark its folder as diverged.
        if self._failure is not None:
            raise self._failure
        self._reported_at = time.monotonic()
        self._peers.check_upgrade()
        if self._peers.must_report:
            self._transport.drop_old_members()
        report = self._peers.next_report()
        if report is not None:
            self._transport.send_report(report)
        if self._failure is not None:
            raise self._failure
        if self._reported_at - self._sightings_saved_at > SIGHTINGS_SECONDS:
            self._sightings_saved_at = self._reported_at
            self._roster.save()

    async def _wait(self) -> None:
        """Wait until an input arrives or a tick is due."""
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
        return 0 if due and self._keeper.stops_timers else min(due, MAX_TICKS_A_ROUND)

    async def _round(self) -> None:
        member = self._member
        if (
            self._failure is not None
            or self._peers.must_report
            or time.monotonic() - self._reported_at > REPORT_SECONDS
        ):
            self._report()
        done = member.handle(self._due_ticks())
        self.counters.rounds += 1
        if member.waiting < MAX_WAITING // 2:
            self._transport.release()
        if member.leader != self._told_leader:
            self._told_leader = member.leader
            self.log.info("the leader has changed", extra={"leader": member.leader})
        # Messages and answers leave before the state machine or the disk can delay them.
        self._post(done.early)
        member.apply()
        self._transport.flush()
        if member.signer is not None and self._states.unwritten:
            # The checkpoint that these members vote for becomes stable at once, and is then referred to in the log.
            await self._states.write()
            self._stored_bytes = self._compact_bytes + 1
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
        if done.is_compacted or done.checkpoint is not None:
            self._keeper.delete_unused()
        if member.addresses is not self._connected:
            await self._follow_membership()
        if self._checkpointing is not None and self._checkpointing.done():
            self._checkpointing.result()
        if self._stored_bytes > self._compact_bytes and self._checkpointing is None and self._failure is None:
            await self._begin_checkpoint()

    def _post(self, letters: list[Letter]) -> None:
        if not letters:
            return
        self._keeper.note_sent(letters)
        for dest, parts in letters:
            if not (self._seal.is_set and self._seal.excludes(dest)) and self._transport.send(dest, *parts):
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
        self._keeper.note_stored(record)
        self._stored_bytes += len(record)
        self.counters.write_seconds += time.perf_counter() - begin
        self.counters.written_bytes += len(record)
        self.counters.writes += 1

    async def _install(self, state: bytes) -> None:
        """Replace everything stored so far by the checkpoint `state`, before the round continues."""
        await self._finish_checkpoint()
        await self._states.write()
        self._member.results.note_checkpoint()
        self._keeper.note_stored(state, is_checkpoint=True)

        def replace() -> None:
            mark = self._storage.mark()
            self._storage.write_checkpoint(mark, state)
            self._storage.use_checkpoint(mark)

        await self._in_writer(replace)
        self._stored_bytes = self._bytes_after_checkpoint(len(state))

    async def _begin_checkpoint(self) -> None:
        """Start to write a checkpoint in the background, while rounds continue."""
        state = self._try_save(self._member.make_checkpoint)
        if state is None:
            return
        self._member.results.note_checkpoint()
        self._stored_bytes = self._bytes_after_checkpoint(len(state))
        self._keeper.note_stored(state, is_checkpoint=True)
        mark = await self._in_writer(self._storage.mark)

        async def write() -> None:
            await self._states.write()
            await asyncio.to_thread(self._storage.write_checkpoint, mark, state)
            self._written_mark = mark
            self._member.checkpoint_written()
            self._is_awake.set()

        self._checkpointing = asyncio.create_task(write())

    def _try_save(self, save: Callable[[], bytes | None]) -> bytes | None:
        """Return the result of `save`. If the state cannot be saved, log why, and keep the log until the next try."""
        try:
            return save()
        except MachineFailed as error:
            self.log.error("cannot write checkpoints, so the log grows", extra=failure_fields(error))
            self._stored_bytes = self._bytes_after_checkpoint(self._checked.saved_bytes)
            return None

    def _bytes_after_checkpoint(self, state_bytes: int) -> int:
        """Return the value at which to restart the count of logged bytes.

        A large state is written less often, so that it costs no more than the log. A random part keeps the members from
        writing their checkpoints at the same time.
        """
        state_bytes += self._states.latest_bytes
        return min(0, self._compact_bytes - state_bytes) - int(self._compact_bytes * random.uniform(0, 0.25))

    async def _finish_checkpoint(self) -> None:
        if self._checkpointing is not None:
            await asyncio.wait([self._checkpointing])
            if not self._checkpointing.cancelled() and (error := self._checkpointing.exception()) is not None:
                self.log.error("cannot write a checkpoint", extra={"reason": str(error)})
            self._checkpointing = None
