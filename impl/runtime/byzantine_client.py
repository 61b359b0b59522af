"""A client that trusts no replica by itself: it signs its requests, and believes what f + 1 replicas say alike."""

from __future__ import annotations

import asyncio
import time
import uuid
from collections.abc import Mapping, Sequence
from functools import partial
from types import TracebackType
from typing import Any

import msgspec  # pyright: ignore[reportMissingImports]

from ..pbft import ClientCore, ClientEffects, Config
from ..pbft.messages import Reply, Signed
from .client import TIMEOUT_SECONDS, Caller
from .errors import CommandFailed, NotLeader, OutcomeUnknown, ServiceError
from .handshake import Identity
from .keys import Credentials
from .link import Link
from .logs import Log
from .operations import COMMAND, MAX_OPERATION_BYTES, QUERY
from .requests import Kind, Status
from .sessions import Verdict
from .tls import Tls
from .value_codec import CLIENT_CODEC

TICK_SECONDS = 0.05
CONNECT_SECONDS = 1.0


class _Requester:
    """One client of the protocol: one request at a time."""

    def __init__(self, credentials: Credentials, config: Config, cluster: str, asks_all: bool) -> None:
        self._make_core = partial(
            ClientCore, credentials.name, config, credentials.authentication(cluster), asks_all=asks_all
        )
        # "Timestamps for c's requests are totally ordered", also over restarts of this program.
        self.core = self._make_core(time.time_ns() // 1000)
        self.result: asyncio.Future[bytes] | None = None

    def begin(self, operation: bytes) -> ClientEffects:
        """Ask for an operation; the last one has its result, or nobody waits for that any more."""
        if self.core.is_waiting:
            view = self.core.view
            self.core = self._make_core(self.core.timestamp)
            self.core.view = view
        self.result = asyncio.get_running_loop().create_future()
        return self.core.invoke(operation)


class _Replica(Caller):
    """A connection to one replica."""

    def __init__(self, client: ByzantineClient, dest: str) -> None:
        super().__init__(client.identity, dest)
        self._client = client

    def told(self, status: Status, body: bytes) -> None:
        if status is not Status.DONE:
            raise ValueError(f"{self.dest} refuses a request: {body.decode()}")
        self._client.reply_received(CLIENT_CODEC.decode(body))


class ByzantineClient:
    """A client of the service whose replicas are `nodes`, with the calls and errors of `Client`.

    `credentials` are those of one client of the cluster or more: so many commands may be under way at a time. The
    replicas run the protocol that is called `title`; with `asks_all` any of them may be the next to propose.
    """

    def __init__(
        self,
        nodes: Mapping[str, str],
        config: Config,
        credentials: Sequence[Credentials],
        *,
        title: str = "PBFT",
        asks_all: bool = False,
        cluster: str = "default",
        tls: Tls | None = None,
        timeout: float = TIMEOUT_SECONDS,
    ) -> None:
        self.nodes = dict(nodes)
        self.timeout = timeout
        self.identity = Identity(cluster, f"client-{uuid.uuid4().hex[:12]}", "client", tls)
        self._title = title
        self._credentials = credentials
        self._context = tls.connecting() if tls else None
        self._requesters = {one.name: _Requester(one, config, cluster, asks_all) for one in credentials}
        self._free = list(self._requesters.values())
        self._has_free = asyncio.Semaphore(len(self._free))
        self._links: dict[str, Link[_Replica]] = {}
        self._has_waited = False
        self._log = Log(client=self.identity.name)
        self._ticking: asyncio.Task[None] | None = None

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes:
        """Have `command` applied and return its result."""
        if not isinstance(command, bytes):
            raise TypeError(f"a command is bytes, not {type(command).__name__}")
        return await self._invoke(COMMAND + command, timeout)

    async def read(self, query: bytes, timeout: float | None = None) -> bytes:
        """The answer of the state machine to `query`, which is ordered like a command."""
        return await self._invoke(QUERY + query, timeout)

    async def find_leader(self, timeout: float | None = None) -> str:
        """The primary, once a replica knows it."""
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        while time.monotonic() < deadline:
            for name in self.nodes:
                try:
                    leader = (await self.status(name, CONNECT_SECONDS))["leader"]
                except ServiceError:
                    continue
                if leader is not None:
                    return leader
            await asyncio.sleep(TICK_SECONDS)
        raise NotLeader(None, self._answers())

    async def status(self, name: str, timeout: float | None = None) -> dict[str, Any]:
        """Where the replica `name` is, as it says. Raises ServiceError if it does not answer."""
        link = self._connect()[name]
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        try:
            async with asyncio.timeout(deadline - time.monotonic()):
                await link.ready.wait()
                assert link.connection is not None
                _, body = await link.connection.call(Kind.STATUS, b"", deadline)
        except OSError as error:
            raise ServiceError(f"{name} does not answer: {link.reason}") from error
        return msgspec.json.decode(body)

    async def transfer(self, successor: str, timeout: float | None = None) -> None:
        """Raises ServiceError: the protocol says who leads."""
        raise ServiceError(f"in {self._title} the protocol says who leads")

    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None:
        """Raises ServiceError: the members stay the same."""
        raise ServiceError(f"the members of a {self._title} cluster stay the same")

    async def remove_member(self, name: str, timeout: float | None = None) -> None:
        """Raises ServiceError: the members stay the same."""
        raise ServiceError(f"the members of a {self._title} cluster stay the same")

    async def close(self) -> None:
        """End all connections."""
        if self._ticking is not None:
            self._ticking.cancel()
        for link in self._links.values():
            await link.close()
        for credentials in self._credentials:
            credentials.release()

    async def __aenter__(self) -> ByzantineClient:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    # Requests --------------------------------------------------------------------------------------------------------

    async def _invoke(self, operation: bytes, timeout: float | None) -> bytes:
        if not self._requesters:
            raise ServiceError("there is no key of a client here")
        if len(operation) > MAX_OPERATION_BYTES:
            raise ServiceError(f"a command has at most {MAX_OPERATION_BYTES - 1} bytes")
        try:
            async with asyncio.timeout(self.timeout if timeout is None else timeout), self._has_free:
                await self._have_connections()
                requester = self._free.pop()
                try:
                    effects = requester.begin(operation)
                    assert requester.result is not None
                    self._send(effects)
                    result = await requester.result
                finally:
                    self._free.append(requester)
        except TimeoutError:
            raise OutcomeUnknown(f"no answer in time ({self._answers()})") from None
        if result[:1] != bytes([Verdict.APPLIED]):
            raise CommandFailed(f"the state machine raised {result[1:].decode()}")
        return result[1:]

    async def _have_connections(self) -> None:
        """Return when all replicas are connected, or have had the time for it."""
        if not self._has_waited:
            waiting = [asyncio.create_task(link.ready.wait()) for link in self._connect().values()]
            _, pending = await asyncio.wait(waiting, timeout=CONNECT_SECONDS)
            for task in pending:
                task.cancel()
            self._has_waited = True

    def reply_received(self, message: object) -> None:
        """A replica has answered a request."""
        if not isinstance(message, Signed) or not isinstance(message.content, Reply):
            raise ValueError("a replica sends replies")
        requester = self._requesters.get(message.content.client)
        if requester is not None:
            effects = requester.core.step(message)
            self._send(effects)
            if effects.result is not None and requester.result is not None and not requester.result.done():
                requester.result.set_result(effects.result)

    def _send(self, effects: ClientEffects) -> None:
        for send in effects.send:
            frame = CLIENT_CODEC.encode(send.message)
            for dest in send.dests:
                connection = self._links[dest].connection
                if connection is not None:
                    connection.tell(Kind.MESSAGE, frame)

    async def _tick(self) -> None:
        """Send again what has no answer, at once to a replica that is there again."""
        known: dict[str, _Replica | None] = {}
        while True:
            await asyncio.sleep(TICK_SECONDS)
            news = [name for name, link in self._links.items() if link.connection is not known.get(name)]
            known = {name: link.connection for name, link in self._links.items()}
            for requester in self._requesters.values():
                for name in news:
                    self._send(requester.core.send_again(name))
                self._send(requester.core.tick())

    def _connect(self) -> dict[str, Link[_Replica]]:
        """The connections to all replicas, which begin with the first call."""
        if not self._links:
            self._ticking = asyncio.create_task(self._tick())
            for name, address in self.nodes.items():
                self._links[name] = Link(partial(_Replica, self, name), address, self._context, self._log)
        return self._links

    def _answers(self) -> str:
        """Why there may have been no answer."""
        missing = {name: link.reason for name, link in self._links.items() if link.connection is None}
        return ", ".join(f"{name}: {reason}" for name, reason in missing.items()) or "all replicas are connected"
