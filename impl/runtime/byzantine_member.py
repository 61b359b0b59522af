"""A replica that clients do not trust by itself: they sign what they ask, and ask all replicas in the end."""

from __future__ import annotations

from abc import abstractmethod
from collections import deque
from collections.abc import Iterable, Mapping
from typing import Any, Protocol

from ..pbft.messages import Reply, Request
from ..signing import Signed
from .member import Member, Round
from .requests import Answer, Kind, Status
from .value_codec import ValueCodec

MAX_ROUTES = 4
"""The last connections on which a client's requests came: copies that others send must not lead its answers away."""
MAX_MESSAGES_A_ROUND = 256
MAX_TICKS_AFTER_PAUSE = 2


class Send(Protocol):
    """A message to some replicas or clients."""

    @property
    def message(self) -> object: ...
    @property
    def dests(self) -> tuple[str, ...]: ...


class ByzantineMember(Member):
    """The member `name` of a cluster of `title`. A subclass has the core, which judges whatever arrives."""

    def __init__(
        self, title: str, name: str, nodes: Mapping[str, str], clients: Iterable[str], codec: ValueCodec
    ) -> None:
        self._title = title
        self._codec = codec
        self._addresses: Mapping[str, str] | None = {node: nodes[node] for node in nodes if node != name}
        self._messages: deque[Any] = deque()
        # For each client of the protocol, by the name of the connection.
        self._routes: dict[str, dict[str, Answer]] = {client: {} for client in clients}
        # What the last rounds have to tell clients, once it is durable.
        self._replies: list[tuple[str, bytes]] = []
        self._is_compacted = False

    # What a protocol brings ------------------------------------------------------------------------------------------

    @abstractmethod
    def _tick(self, done: Round) -> None:
        """One unit of time has passed; what it leads to goes to `done`."""

    @abstractmethod
    def _take(self, message: Any, done: Round) -> None:
        """A message has arrived, of a replica or a client."""

    @abstractmethod
    def _take_record(self) -> bytes | None:
        """What the inputs since the last call want durable."""

    # What arrives ----------------------------------------------------------------------------------------------------

    def message_received(self, sender: str, frame: bytes) -> None:
        # Whatever it is: the core judges it.
        self._messages.append(self._decode(frame))

    def _decode(self, frame: bytes) -> object:
        return self._codec.decode(frame)

    def request_received(self, client: str, kind: Kind, body: bytes, answer: Answer) -> None:
        if kind is not Kind.MESSAGE:
            answer(Status.REFUSED, f"{self._title} has no requests of the kind {kind.name}".encode())
            return
        message = self._codec.decode(body)
        if not isinstance(message, Signed) or not isinstance(message.content, Request):
            raise ValueError("a client sends requests")
        routes = self._routes.get(message.content.client)
        if routes is None:
            answer(Status.REFUSED, b"the cluster has no client of this name")
            return
        routes.pop(client, None)
        routes[client] = answer
        if len(routes) > MAX_ROUTES:
            del routes[next(iter(routes))]
        self._messages.append(message)

    @property
    def has_work(self) -> bool:
        return bool(self._messages) or self._is_compacted

    @property
    def waiting(self) -> int:
        return len(self._messages)

    # Rounds ----------------------------------------------------------------------------------------------------------

    def handle(self, ticks: int) -> Round:
        done = Round()
        # After a pause of this process the others are heard before they are held to be silent.
        for _ in range(min(ticks, MAX_TICKS_AFTER_PAUSE)):
            self._tick(done)
        for _ in range(min(len(self._messages), MAX_MESSAGES_A_ROUND)):
            self._take(self._messages.popleft(), done)
        done.record = self._take_record()
        done.is_compacted, self._is_compacted = self._is_compacted, False
        done.addresses, self._addresses = self._addresses, None
        return done

    def _post(self, sends: Iterable[Send], done: Round) -> None:
        """Have these messages leave when this round is durable."""
        for send in sends:
            frame = self._codec.encode(send.message)
            if isinstance(send.message, Signed) and isinstance(send.message.content, Reply):
                self._replies += [(client, frame) for client in send.dests]
            else:
                done.send += [(dest, (frame,)) for dest in send.dests]

    def apply(self) -> None:
        """Everything is applied: the core wants the outcome before it goes on."""

    def saved(self) -> None:
        for client, frame in self._replies:
            for answer in self._routes[client].values():
                answer(Status.DONE, frame)
        self._replies.clear()

    def checkpoint_written(self) -> None:
        self._is_compacted = True

    def close(self, reason: str) -> None:
        """Nobody waits here: clients ask all replicas."""
