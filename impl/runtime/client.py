"""A client of a service. It finds the leader and retries unanswered requests; each command is applied once."""

from __future__ import annotations

import asyncio
import math
import random
import secrets
import threading
import time
import uuid
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from types import TracebackType
from typing import Any, TypeAlias

import msgspec  # pyright: ignore[reportMissingImports]

from .errors import ClusterReplaced, CommandFailed, NotLeader, OutcomeUnknown, ServiceError, reason_of
from .exports import BARRIER, download
from .limits import Limit
from .logs import Log
from .members.sessions import MAX_COMMAND_BYTES, MAX_UNANSWERED, NEW_SESSION, envelope
from .network.handshake import (
    HANDSHAKE_CLOSED,
    OLD_VERSION,
    REQUEST_BYTES,
    Dialled,
    Identity,
    Superseded,
    dial,
    parse_address,
)
from .network.requests import STATUSES, Answer, ChangeRequest, Kind, Status, pack_head, unpack
from .network.tls import Tls

TIMEOUT_SECONDS = 10.0
ATTEMPT_SECONDS = 2.0
"""The time after which a request is sent again, unless a large frame is crossing the connection."""
PAUSE_SECONDS = 0.02
MAX_PAUSE_SECONDS = 0.5
MAX_ANSWER_BYTES = 2**28
MAX_QUERY_BYTES = REQUEST_BYTES - 64
"""A member ends a connection that carries a larger request."""

_PROBE = envelope(2**63 - 1, 0, 0, b"")
"""A command of a session that never exists. Members of every release order it, and then answer EXPIRED."""
_NOBODY = None, 0.0, 0.0
# Python 3.11 is slow to look up enumeration members, and every command needs these.
_SUBMIT, _DONE = Kind.SUBMIT, Status.DONE
Reply: TypeAlias = tuple[Status, bytes]
Call: TypeAlias = Callable[[Kind, bytes, float, float], Awaitable[Reply]]
Local: TypeAlias = tuple[str, Callable[[str, Kind, bytes, Answer], None]]


class Caller(Dialled):
    """A connection to one member. Answers may arrive in any order."""

    def __init__(self, identity: Identity, dest: str) -> None:
        super().__init__(identity, dest, MAX_ANSWER_BYTES)
        self._number = 0
        # The reply, the end of the attempt and the deadline of each call.
        self._waiting: dict[int, tuple[asyncio.Future[Reply], float, float]] = {}
        # All calls share one timer, because a timer for each would cost more than the call.
        self._call_timer: asyncio.TimerHandle | None = None
        self._next_limit = math.inf

    def call(self, kind: Kind, body: bytes, limit: float, deadline: float) -> asyncio.Future[Reply]:
        """Send a request, and return a future for its answer.

        The future raises ConnectionError if the connection ends, and TimeoutError at `limit`. While a large frame is
        crossing the connection, the wait is extended up to `deadline`. Both are times of `time.monotonic`.
        """
        self._number += 1
        reply = self._loop.create_future()
        self._waiting[self._number] = reply, limit, deadline
        self.send(pack_head(self._number, kind), body)
        if not self.is_open:
            self._fail()
        elif limit < self._next_limit:
            self._wake_at(limit)
        return reply

    async def request(self, kind: Kind, body: bytes, deadline: float) -> Reply:
        """Send a request, and return its answer. Raises OSError, or ServiceError if the member is too old for it."""
        if self.version == OLD_VERSION and kind > Kind.MESSAGE:
            raise ServiceError(f"{self.dest} runs an earlier version of Comitia; upgrade it first")
        return await self.call(kind, body, deadline, deadline)

    def _expire(self) -> None:
        """Fail the calls that have timed out, and set the timer for the next one."""
        now, extended = time.monotonic(), self.large_frame_at + ATTEMPT_SECONDS
        self._next_limit = math.inf
        for number, (reply, limit, deadline) in list(self._waiting.items()):
            end = min(deadline, max(limit, extended))
            if end > now:
                self._next_limit = min(self._next_limit, end)
                continue
            del self._waiting[number]
            if not reply.done():
                reply.set_exception(TimeoutError())
        if self._waiting:
            self._wake_at(self._next_limit)

    def _wake_at(self, limit: float) -> None:
        if self._call_timer is not None:
            self._call_timer.cancel()
        self._next_limit = limit
        self._call_timer = self._loop.call_later(limit - time.monotonic(), self._expire)

    def tell(self, kind: Kind, body: bytes) -> None:
        """Send a request that has no answer of its own."""
        self.send(pack_head(0, kind), body)

    def told(self, status: Status, body: bytes) -> None:
        """Handle a frame that answers no call."""

    def message_received(self, frame: bytes) -> None:
        number, status, body = unpack(frame, STATUSES)
        if number == 0:
            self.told(status, body)
        reply, _, _ = self._waiting.pop(number, _NOBODY)
        if reply is not None and not reply.done():
            reply.set_result((status, body))

    def closed(self, error: Exception | None) -> None:
        super().closed(error)
        self._fail()

    def _fail(self) -> None:
        if self._call_timer is not None:
            self._call_timer.cancel()
        for reply, _, _ in self._waiting.values():
            if not reply.done():
                reply.set_exception(ConnectionError(reason_of(self.failure)))
        self._waiting.clear()


class _Session:
    """Numbers the commands of one session, and tracks which are unanswered.

    The numbers begin at a random value. After a restore from a backup, the replicas may give the session's name to
    another client. With disjoint numbers, neither gets the other's results: the one with the lower numbers is told that
    its session has expired, and opens a new one.
    """

    def __init__(self, name: int) -> None:
        self.name = name
        self._answered = secrets.randbits(62)
        self._next = self._answered + 1
        self._under_way: set[int] = set()
        self.has_room = asyncio.Event()

    @property
    def is_full(self) -> bool:
        """True if too many commands are unanswered for another to begin."""
        return self._next - self._answered > MAX_UNANSWERED

    async def wait_for_room(self) -> None:
        """Wait until another command may begin."""
        while self.is_full:
            self.has_room.clear()
            await self.has_room.wait()

    def begin(self, command: bytes) -> tuple[int, bytes]:
        """Return the number and the envelope of a new command."""
        number = self._next
        self._next += 1
        self._under_way.add(number)
        return number, envelope(self.name, number, self._answered, command)

    def end(self, number: int) -> None:
        """Record that a command has its result, or that its caller has given up."""
        self._under_way.discard(number)
        while self._answered + 1 < self._next and self._answered + 1 not in self._under_way:
            self._answered += 1
        self.has_room.set()


def require_size(what: str, body: bytes, limit: Limit) -> None:
    """Raise ServiceError if a command or query is too large."""
    if not limit.admits(len(body)):
        raise ServiceError(f"a {what} has at most {limit.maximum} bytes, not {len(body)}")


class Client:
    """A client of the service whose replicas are `nodes`, a mapping of names to addresses (`host:port`).

        async with Client({"n1": "127.0.0.1:7001", …}) as client:
            result = await client.submit(b"command")

    Many commands may be in flight. Each is applied once, however often it is sent. `timeout`, in seconds, is the
    default for all calls.

    A call raises NotLeader if no leader has answered in time and nothing was changed, OutcomeUnknown if something may
    have been changed, CommandFailed if the state machine raised, and ServiceError if the replicas refuse.
    """

    def __init__(
        self,
        nodes: Mapping[str, str],
        *,
        cluster: str = "default",
        tls: Tls | None = None,
        timeout: float = TIMEOUT_SECONDS,
        local: Local | None = None,
    ) -> None:
        if not nodes:
            raise ValueError("a client needs at least one node")
        self.nodes = {name: parse_address(address) for name, address in nodes.items()}
        self.timeout = timeout
        self.leader: str | None = None
        self._identity = Identity(cluster, f"client-{uuid.uuid4().hex[:12]}", "client", tls)
        self._context = tls.connecting() if tls else None
        self._local = local
        self._callers: dict[str, Caller] = {}
        self._dialling: dict[str, asyncio.Lock] = {name: asyncio.Lock() for name in self.nodes}
        self._session: _Session | None = None
        self._opening = asyncio.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread = 0
        log = self._log = Log(client=self._identity.name)
        self._command_limit = Limit("command bytes", MAX_COMMAND_BYTES, log)
        self._query_limit = Limit("query bytes", MAX_QUERY_BYTES, log)

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes:
        """Apply `command` once, and return its result."""
        if not isinstance(command, bytes):
            raise TypeError(f"a command is bytes, not {type(command).__name__}")
        if len(command) >= self._command_limit.warning_at:
            require_size("command", command, self._command_limit)
        deadline = self._deadline(timeout)
        while True:
            session = self._session or await self._open_session(deadline)
            if session.is_full:
                await _before(deadline, session.wait_for_room(), f"{MAX_UNANSWERED} earlier commands are unanswered")
            number, body = session.begin(command)
            try:
                return await self._deliver(_SUBMIT, body, deadline)
            except _SessionOver as over:
                if self._session is session:
                    self._session = None
                if over.may_be_taken:
                    raise OutcomeUnknown("the session ended while the command was under way") from None
            finally:
                session.end(number)

    async def read(self, query: bytes, timeout: float | None = None) -> bytes:
        """Return the state machine's answer to `query`. The read is linearizable."""
        require_size("query", query, self._query_limit)
        return await self._deliver(Kind.READ, query, self._deadline(timeout))

    async def transfer(self, successor: str, timeout: float | None = None) -> None:
        """Make `successor` the leader, and wait until it leads."""
        await self._deliver(Kind.TRANSFER, successor.encode(), self._deadline(timeout))

    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None:
        """Add the joining replica `name`, which votes once it has caught up. For a voter, only set its address."""
        deadline = self._deadline(timeout)
        if name in (await self._leader_status(deadline)).get("voters", ()):
            if await self._is_empty(name, address, deadline):
                raise ServiceError(f"{name} is a voter, but has an empty folder: run `comitia replace {name}`")
            await self._change(ChangeRequest(name, address), deadline)
            return
        await self._change(ChangeRequest(name, address, is_voter=False), deadline)
        await self._await_catch_up(name, deadline)
        await self._change(ChangeRequest(name, address), deadline)

    async def remove_member(self, name: str, timeout: float | None = None) -> None:
        """Remove the member `name`, which can then be stopped."""
        deadline = self._deadline(timeout)
        # The leader cannot refuse an unknown name, because a repeated request must succeed.
        status = await self._leader_status(deadline)
        if "voters" in status and name not in (members := status["voters"] + status["learners"]):
            raise ServiceError(f"{name!r} is not a member; the members are {', '.join(members)}")
        await self._change(ChangeRequest(name, ""), deadline)

    async def export(self, timeout: float | None = None) -> bytes:
        """Return the saved state of the state machine, with every command that was acknowledged before this call."""
        deadline = self._deadline(timeout)
        await self._deliver(_SUBMIT, BARRIER, deadline, changes=False)
        assert self.leader is not None
        return await download(self.ask, [self.leader], 1, deadline)

    async def ask(self, name: str, kind: Kind, body: bytes, deadline: float) -> Reply:
        """Send one request of the wire protocol to the member `name`; see `Ask`."""
        self._enter_loop()
        try:
            return await (await self._caller(name, deadline)).request(kind, body, deadline)
        except (OSError, ValueError) as error:
            raise ServiceError(f"{name} does not answer: {reason_of(error)}") from error

    async def check_health(self, timeout: float | None = None) -> None:
        """Have a quorum store and order a request that changes nothing. Raises NotLeader if none does in time."""
        with suppress(_SessionOver):
            await self._deliver(_SUBMIT, _PROBE, self._deadline(timeout), changes=False)

    async def find_leader(self, timeout: float | None = None) -> str:
        """Wait for a leader, and return its name."""
        return (await self._leader_status(self._deadline(timeout)))["leader"]

    async def status(self, name: str, timeout: float | None = None) -> dict[str, Any]:
        """Return the `Replica.status` of the member `name`. Raises ServiceError if it does not answer."""
        deadline = self._deadline(timeout)
        if name not in self.nodes:
            raise ServiceError(f"{name!r} is none of the nodes {', '.join(self.nodes)}")
        try:
            call = self._open_caller(name) or (await self._caller(name, deadline)).call
            status, body = await call(Kind.STATUS, b"", deadline, deadline)
        except (OSError, ValueError) as error:
            raise ServiceError(f"{name} does not answer: {reason_of(error)}") from error
        if status is not _DONE:
            raise ServiceError(f"{name} has stopped")
        return msgspec.json.decode(body)

    async def close(self) -> None:
        """End all connections."""
        self._enter_loop()
        for caller in self._callers.values():
            caller.close()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    # Reaching the leader ---------------------------------------------------------------------------------------------

    def _enter_loop(self) -> None:
        """Drop the connections and locks of an earlier event loop, as after `asyncio.run`."""
        # Looking up the running loop costs a system call, so the usual case is recognised by its thread.
        if self._loop is not None and self._thread == threading.get_ident() and self._loop.is_running():
            return
        is_new = enters_new_loop(self._loop)
        self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
        if is_new:
            self._callers.clear()
            self._dialling = {name: asyncio.Lock() for name in self.nodes}
            self._opening = asyncio.Lock()
            if self._session is not None:
                self._session.has_room = asyncio.Event()

    def _deadline(self, timeout: float | None) -> float:
        """Begin a call, and return the time at which it must end."""
        self._enter_loop()
        return time.monotonic() + (self.timeout if timeout is None else timeout)

    async def _open_session(self, deadline: float) -> _Session:
        await _before(deadline, self._opening.acquire(), "an earlier call is still opening the session")
        try:
            if self._session is None:
                name = await self._deliver(Kind.SUBMIT, NEW_SESSION, deadline, changes=False)
                self._session = _Session(int(name))
            return self._session
        finally:
            self._opening.release()

    async def _change(self, request: ChangeRequest, deadline: float) -> None:
        await self._deliver(Kind.CHANGE, msgspec.msgpack.encode(request), deadline)

    async def _leader_status(self, deadline: float) -> dict[str, Any]:
        return msgspec.json.decode(await self._deliver(Kind.LEADER_STATUS, b"", deadline, changes=False))

    async def _is_empty(self, name: str, address: str, deadline: float) -> bool:
        """Return True if the member says that it waits for admission. One that is being moved may be down."""
        try:
            async with Client({name: address}, cluster=self._identity.cluster, tls=self._identity.tls) as direct:
                status = await direct.status(name, min(ATTEMPT_SECONDS, (deadline - time.monotonic()) / 2))
        except (ServiceError, ValueError):  # The leader refuses a malformed address.
            return False
        return "joining" in status and not status["term"]

    async def _await_catch_up(self, name: str, deadline: float) -> None:
        """Wait until the learner `name` has all committed entries. Raises OutcomeUnknown at `deadline`."""
        late = OutcomeUnknown(f"{name} gets the log, and does not vote before it has caught up: add it again")
        while time.monotonic() < deadline:
            try:
                status = await self._leader_status(deadline)
            except NotLeader as error:
                raise late from error
            if status["matched"].get(name, 0) >= status["committed"]:
                return
            await asyncio.sleep(PAUSE_SECONDS)
        raise late

    async def _deliver(self, kind: Kind, body: bytes, deadline: float, *, changes: bool = True) -> bytes:
        """Send a request to one member after another until the leader answers, and return the answer."""
        tried: dict[str, str] = {}
        may_be_taken = is_led = False
        pause = PAUSE_SECONDS
        while True:
            target = self.leader or random.choice(list(self.nodes))
            was_sent = False
            try:
                limit = min(deadline, time.monotonic() + ATTEMPT_SECONDS)
                call = self._open_caller(target) or (await self._caller(target, limit)).call
                was_sent = True
                status, answer = await call(kind, body, limit, deadline)
            except Superseded as error:
                raise (OutcomeUnknown if may_be_taken else ClusterReplaced)(str(error)) from None
            except (OSError, ServiceError, ValueError) as error:
                may_be_taken |= was_sent and changes
                reason = reason_of(error)
                # A restarting member behind a proxy looks the same as a mistake with TLS, so keep trying.
                if HANDSHAKE_CLOSED in reason and reason != tried.get(target):
                    self._log.warning("cannot reach a member", extra={"peer": target, "reason": reason})
                self.leader, tried[target] = None, reason
            else:
                if status is _DONE:
                    self.leader = target
                    return answer
                if status is Status.EXPIRED:
                    raise _SessionOver(may_be_taken)
                _raise_final(status, answer)
                may_be_taken |= status is Status.UNDECIDED and changes
                tried[target] = (status is Status.BUSY and answer.decode()) or status.name.lower().replace("_", " ")
                if status in (Status.NOT_LEADER, Status.UNDECIDED):
                    self.leader = self._learn(answer.decode())
                    if self.leader is not None and not is_led:
                        is_led = True
                        continue
            is_led = False
            if time.monotonic() + pause > deadline:
                answers = ", ".join(f"{name}: {reason}" for name, reason in sorted(tried.items()))
                if may_be_taken:
                    raise OutcomeUnknown(f"no answer in time ({answers})")
                raise NotLeader(self.leader, answers)
            await asyncio.sleep(pause * random.uniform(0.5, 1))
            pause = min(2 * pause, MAX_PAUSE_SECONDS)

    def add_node(self, name: str, address: str) -> None:
        """Use `address` for the member `name` from now on. The membership does not change."""
        self._learn(f"{name} {address}")

    def _learn(self, place: str) -> str | None:
        """Return the leader named in a redirect, and remember its address, because it may have joined recently."""
        name, _, address = place.partition(" ")
        if not address:
            return None
        self.nodes[name] = parse_address(address)
        self._dialling.setdefault(name, asyncio.Lock())
        return name

    def _open_caller(self, name: str) -> Call | None:
        """Return the function that calls the member `name`, or None if there is no connection."""
        if self._local is not None and name == self._local[0]:
            return self._ask_here
        caller = self._callers.get(name)
        return caller.call if caller is not None and caller.is_open else None

    async def _caller(self, name: str, deadline: float) -> Caller:
        """Return a connection to `name`, dialling if necessary. Raises OSError, ServiceError or ValueError."""
        async with asyncio.timeout(deadline - time.monotonic()), self._dialling[name]:
            caller = self._callers.get(name)
            if caller is None or not caller.is_open:
                caller = await dial(partial(Caller, self._identity, name), self.nodes[name], self._context)
                self._callers[name] = caller
            return caller

    async def _ask_here(self, kind: Kind, body: bytes, limit: float, deadline: float) -> Reply:
        assert self._local is not None
        reply: asyncio.Future[Reply] = asyncio.get_running_loop().create_future()

        def answer(status: Status, result: bytes) -> None:
            if not reply.done():
                reply.set_result((status, result))

        async with asyncio.timeout(limit - time.monotonic()):
            self._local[1](self._identity.name, kind, body, answer)
            return await reply


class _SessionOver(Exception):
    """The replicas have forgotten the session."""

    def __init__(self, may_be_taken: bool) -> None:
        super().__init__()
        self.may_be_taken = may_be_taken


def enters_new_loop(loop: asyncio.AbstractEventLoop | None) -> bool:
    """Return True if a client that last ran in `loop` now runs in another. Raises ServiceError if `loop` still runs."""
    if loop is asyncio.get_running_loop():
        return False
    if loop is not None and loop.is_running():
        raise ServiceError("this client is in use in another event loop; give each thread a client of its own")
    return True


async def _before(deadline: float, wait: Awaitable[object], reason: str) -> None:
    """Wait until `deadline` at most, for a command that has not been sent yet. Raises NotLeader with `reason`."""
    try:
        async with asyncio.timeout(deadline - time.monotonic()):
            await wait
    except TimeoutError:
        raise NotLeader(None, reason) from None


def _raise_final(status: Status, body: bytes) -> None:
    """Raise the exception for an answer that a retry cannot change."""
    if status is Status.FAILED:
        raise CommandFailed.described(body)
    if status is Status.REFUSED:
        raise ServiceError(body.decode())
