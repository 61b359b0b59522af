"""A client of a service: finds the leader, and sends again what got no answer, which is applied once."""

from __future__ import annotations

import asyncio
import math
import random
import time
import uuid
from collections.abc import Awaitable, Callable, Mapping
from types import TracebackType
from typing import Any, TypeAlias

import msgspec  # pyright: ignore[reportMissingImports]

from .errors import CommandFailed, NotLeader, OutcomeUnknown, ServiceError, reason_of
from .handshake import REQUEST_BYTES, Dialled, Identity, dial, parse_address
from .requests import STATUSES, Answer, ChangeRequest, Kind, Status, pack_head, unpack
from .sessions import MAX_COMMAND_BYTES, MAX_UNANSWERED, NEW_SESSION, envelope
from .tls import Tls

TIMEOUT_SECONDS = 10.0
ATTEMPT_SECONDS = 2.0
"""A member that has not answered by then is held to be gone."""
PAUSE_SECONDS = 0.02
MAX_PAUSE_SECONDS = 0.5
MAX_ANSWER_BYTES = 2**28
MAX_QUERY_BYTES = REQUEST_BYTES - 64
"""A member closes the connection on which a larger request comes."""

_NOBODY = None, 0.0
# Every command reads these, and Python 3.11 is slow to look up a member of an enumeration.
_SUBMIT, _DONE = Kind.SUBMIT, Status.DONE
Reply: TypeAlias = tuple[Status, bytes]
Call: TypeAlias = Callable[[Kind, bytes, float], Awaitable[Reply]]
Local: TypeAlias = tuple[str, Callable[[str, Kind, bytes, Answer], None]]


class Caller(Dialled):
    """A connection to one member, on which answers come in any order."""

    def __init__(self, identity: Identity, dest: str) -> None:
        super().__init__(identity, dest, MAX_ANSWER_BYTES)
        self._number = 0
        self._waiting: dict[int, tuple[asyncio.Future[Reply], float]] = {}
        # One for all calls, since most are answered long before: a timer for each would cost more than the call.
        self._timer: asyncio.TimerHandle | None = None
        self._next_deadline = math.inf

    def call(self, kind: Kind, body: bytes, deadline: float) -> asyncio.Future[Reply]:
        """Ask the member; the future raises ConnectionError if the connection ends first, and TimeoutError if there is
        no answer by `deadline`, by `time.monotonic`."""
        self._number += 1
        reply = self._loop.create_future()
        self._waiting[self._number] = reply, deadline
        self.send(pack_head(self._number, kind), body)
        if not self.is_open:
            self._fail()
        elif deadline < self._next_deadline:
            self._wake_at(deadline)
        return reply

    def _expire(self) -> None:
        """Give up the calls whose time is over, and wait for the next one."""
        now = time.monotonic()
        for number, (reply, deadline) in list(self._waiting.items()):
            if deadline <= now:
                del self._waiting[number]
                if not reply.done():
                    reply.set_exception(TimeoutError())
        self._timer = None
        self._next_deadline = min((deadline for _, deadline in self._waiting.values()), default=math.inf)
        if self._waiting:
            self._wake_at(self._next_deadline)

    def _wake_at(self, deadline: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._next_deadline = deadline
        self._timer = self._loop.call_later(deadline - time.monotonic(), self._expire)

    def tell(self, kind: Kind, body: bytes) -> None:
        """Send what has no answer of its own."""
        self.send(pack_head(0, kind), body)

    def told(self, status: Status, body: bytes) -> None:
        """The member says something that answers no call."""

    def message_received(self, frame: bytes) -> None:
        number, status, body = unpack(frame, STATUSES)
        if number == 0:
            self.told(status, body)
        reply, _ = self._waiting.pop(number, _NOBODY)
        if reply is not None and not reply.done():
            reply.set_result((status, body))

    def closed(self, error: Exception | None) -> None:
        super().closed(error)
        self._fail()

    def _fail(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        for reply, _ in self._waiting.values():
            if not reply.done():
                reply.set_exception(ConnectionError(f"{self.dest} has closed the connection"))
        self._waiting.clear()


class _Session:
    """The numbers of one session's commands, and which of them have their results."""

    def __init__(self, name: int) -> None:
        self.name = name
        self._next = 1
        self._answered = 0
        self._under_way: set[int] = set()
        self._has_room = asyncio.Event()

    @property
    def is_full(self) -> bool:
        """Whether the results of so many commands are missing that no other may begin."""
        return self._next - self._answered > MAX_UNANSWERED

    async def wait_for_room(self) -> None:
        """Return when another command may begin."""
        while self.is_full:
            self._has_room.clear()
            await self._has_room.wait()

    def begin(self, command: bytes) -> tuple[int, bytes]:
        """The number of a new command, and its envelope."""
        number = self._next
        self._next += 1
        self._under_way.add(number)
        return number, envelope(self.name, number, self._answered, command)

    def end(self, number: int) -> None:
        """The result has come, or nobody waits for it any more."""
        self._under_way.discard(number)
        while self._answered + 1 < self._next and self._answered + 1 not in self._under_way:
            self._answered += 1
        self._has_room.set()


def _require_size(what: str, body: bytes, limit: int) -> None:
    if len(body) > limit:
        raise ServiceError(f"a {what} has at most {limit} bytes")


class Client:
    """A client of the service whose replicas are `nodes`: names and addresses (`host:port`).

        async with Client({"n1": "127.0.0.1:7001", …}) as client:
            result = await client.submit(b"command")

    It may have many commands under way at a time. Each is applied once, however often it has to be sent. `timeout`, in
    seconds, holds for each call that gives none of its own.

    All calls raise NotLeader if no leader has answered within the timeout, and nothing was changed; OutcomeUnknown if
    something may have been changed; CommandFailed if the state machine raised; ServiceError if the replicas refuse.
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

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes:
        """Have `command` applied and return its result."""
        if not isinstance(command, bytes):
            raise TypeError(f"a command is bytes, not {type(command).__name__}")
        _require_size("command", command, MAX_COMMAND_BYTES)
        deadline = self._deadline(timeout)
        while True:
            session = self._session or await self._open_session(deadline)
            if session.is_full:
                await session.wait_for_room()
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
        """The answer of the state machine to `query`, from a state not older than this call."""
        _require_size("query", query, MAX_QUERY_BYTES)
        return await self._deliver(Kind.READ, query, self._deadline(timeout))

    async def transfer(self, successor: str, timeout: float | None = None) -> None:
        """Let the member `successor` lead; returns when it does."""
        await self._deliver(Kind.TRANSFER, successor.encode(), self._deadline(timeout))

    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None:
        """Let `name` at `address`, which runs as a joining replica, catch up and then vote."""
        deadline = self._deadline(timeout)
        await self._change(ChangeRequest(name, address, is_voter=False), deadline)
        while not await self._has_caught_up(name, deadline):
            if time.monotonic() > deadline:
                raise OutcomeUnknown(f"{name} gets the log, and does not vote before it has caught up: add it again")
            await asyncio.sleep(PAUSE_SECONDS)
        await self._change(ChangeRequest(name, address), deadline)

    async def remove_member(self, name: str, timeout: float | None = None) -> None:
        """Let the member `name` leave; it can be stopped then."""
        await self._change(ChangeRequest(name, ""), self._deadline(timeout))

    async def find_leader(self, timeout: float | None = None) -> str:
        """The member that leads, once there is one."""
        return (await self._leader_status(self._deadline(timeout)))["leader"]

    async def status(self, name: str, timeout: float | None = None) -> dict[str, Any]:
        """Where the member `name` is; see `Replica.status`. Raises ServiceError if it does not answer."""
        try:
            deadline = self._deadline(timeout)
            call = self._open_caller(name) or await self._caller(name, deadline)
            _, body = await call(Kind.STATUS, b"", deadline)
        except OSError as error:
            raise ServiceError(f"{name} does not answer: {reason_of(error)}") from error
        return msgspec.json.decode(body)

    async def close(self) -> None:
        """End all connections."""
        for caller in self._callers.values():
            caller.close()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.close()

    # How it reaches the leader ---------------------------------------------------------------------------------------

    def _deadline(self, timeout: float | None) -> float:
        return time.monotonic() + (self.timeout if timeout is None else timeout)

    async def _open_session(self, deadline: float) -> _Session:
        async with self._opening:
            if self._session is None:
                name = await self._deliver(Kind.SUBMIT, NEW_SESSION, deadline, changes=False)
                self._session = _Session(int(name))
            return self._session

    async def _change(self, request: ChangeRequest, deadline: float) -> None:
        await self._deliver(Kind.CHANGE, msgspec.msgpack.encode(request), deadline)

    async def _leader_status(self, deadline: float) -> dict[str, Any]:
        return msgspec.json.decode(await self._deliver(Kind.LEADER_STATUS, b"", deadline, changes=False))

    async def _has_caught_up(self, name: str, deadline: float) -> bool:
        status = await self._leader_status(deadline)
        return status["matched"].get(name, 0) >= status["committed"]

    async def _deliver(self, kind: Kind, body: bytes, deadline: float, *, changes: bool = True) -> bytes:
        """Ask one member after the other until the leader has answered."""
        tried: dict[str, str] = {}
        may_be_taken = is_led = False
        pause = PAUSE_SECONDS
        while True:
            target = self.leader or random.choice(list(self.nodes))
            was_sent = False
            try:
                limit = min(deadline, time.monotonic() + ATTEMPT_SECONDS)
                call = self._open_caller(target) or await self._caller(target, limit)
                was_sent = True
                status, answer = await call(kind, body, limit)
            except (OSError, ServiceError) as error:
                may_be_taken |= was_sent and changes
                self.leader, tried[target] = None, reason_of(error)
            else:
                if status is _DONE:
                    self.leader = target
                    return answer
                if status is Status.EXPIRED:
                    raise _SessionOver(may_be_taken)
                _raise_final(status, answer)
                may_be_taken |= status is Status.UNDECIDED and changes
                tried[target] = status.name.lower().replace("_", " ")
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

    def _learn(self, place: str) -> str | None:
        """The leader that a member names with its address: it may have joined since this client began."""
        name, _, address = place.partition(" ")
        if not address:
            return None
        self.nodes[name] = parse_address(address)
        self._dialling.setdefault(name, asyncio.Lock())
        return name

    def _open_caller(self, name: str) -> Call | None:
        """What asks the member `name`, if there is a connection to it."""
        if self._local is not None and name == self._local[0]:
            return self._ask_here
        caller = self._callers.get(name)
        return caller.call if caller is not None and caller.is_open else None

    async def _caller(self, name: str, deadline: float) -> Call:
        """The same once there is one. Raises OSError or ServiceError if the member cannot be reached."""
        async with asyncio.timeout(deadline - time.monotonic()), self._dialling[name]:
            caller = self._callers.get(name)
            if caller is None or not caller.is_open:
                caller = Caller(self._identity, name)
                await dial(caller, self.nodes[name], self._context)
                self._callers[name] = caller
            return caller.call

    async def _ask_here(self, kind: Kind, body: bytes, deadline: float) -> Reply:
        assert self._local is not None
        reply: asyncio.Future[Reply] = asyncio.get_running_loop().create_future()

        def answer(status: Status, result: bytes) -> None:
            if not reply.done():
                reply.set_result((status, result))

        async with asyncio.timeout(deadline - time.monotonic()):
            self._local[1](self._identity.name, kind, body, answer)
            return await reply


class _SessionOver(Exception):
    """The replicas have forgotten the session."""

    def __init__(self, may_be_taken: bool) -> None:
        super().__init__()
        self.may_be_taken = may_be_taken


def _raise_final(status: Status, body: bytes) -> None:
    """Raise what the client's caller has to know of, if the answer is that."""
    if status is Status.FAILED:
        raise CommandFailed(f"the state machine raised {body.decode()}")
    if status is Status.REFUSED:
        raise ServiceError(body.decode())
