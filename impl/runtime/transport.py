"""How the members of a cluster reach each other: each keeps a connection to each other one, and sends on its own.

What cannot be sent at once is dropped: every core endures lost messages, and none endures a memory that fills up.
"""

from __future__ import annotations

import asyncio
import ssl
from abc import ABC, abstractmethod
from collections.abc import Mapping

from .connection import Connection
from .errors import ServiceError, reason_of
from .handshake import Accepted, Dialled, Identity, parse_address
from .link import Link
from .logs import Log

OVERLOAD = "overload"
"""Why nothing is read from a connection."""


class Receiver(ABC):
    """Who takes what arrives."""

    @abstractmethod
    def message_received(self, sender: str, frame: bytes) -> None:
        """A frame of the member `sender` has arrived. A ValueError ends its connection."""

    @abstractmethod
    def request_received(self, connection: Incoming, frame: bytes) -> None:
        """A frame of a client has arrived, which is answered on its connection. A ValueError ends it."""


class Incoming(Accepted):
    """A connection that a member or a client has made to this one."""

    def __init__(self, transport: Transport) -> None:
        super().__init__(transport.identity, transport.frame_limit)
        self._owner = transport

    def will_flush(self) -> None:
        self._owner.will_flush(self)

    def greeted(self) -> None:
        self._owner.incoming.add(self)
        self._owner.log.debug("accepted a connection", extra={"peer": self.sender, "role": self.role})

    def message_received(self, frame: bytes) -> None:
        if self.role == "member":
            self._owner.receiver.message_received(self.sender, frame)
        else:
            self._owner.receiver.request_received(self, frame)

    def closed(self, error: Exception | None) -> None:
        super().closed(error)
        self._owner.incoming.discard(self)
        if error is not None and not isinstance(error, ConnectionError):
            address = self.transport.get_extra_info("peername")
            fields = {"peer": self.sender or None, "address": address, "reason": reason_of(error)}
            self._owner.log.warning("ended a connection", extra=fields)


class Outgoing(Dialled):
    """A connection to another member, on which nothing comes back but the end."""

    def __init__(self, transport: Transport, dest: str) -> None:
        super().__init__(transport.identity, dest, transport.frame_limit)
        self._owner = transport

    def will_flush(self) -> None:
        self._owner.will_flush(self)

    def message_received(self, frame: bytes) -> None:
        raise ValueError("a member answers on a connection of its own")


class Transport:
    """All connections of one member. `frame_limit` is the greatest number of bytes of a message or a request."""

    def __init__(self, identity: Identity, receiver: Receiver, frame_limit: int) -> None:
        self.identity = identity
        self.receiver = receiver
        self.frame_limit = frame_limit
        self.log = Log(member=identity.name)
        self.connecting: ssl.SSLContext | None = identity.tls.connecting() if identity.tls else None
        self.incoming: set[Incoming] = set()
        self.links: dict[str, Link[Outgoing]] = {}
        self._is_held = False
        self._unsent: list[Connection] = []
        self._is_flush_due = False
        self._server: asyncio.Server | None = None

    async def listen(self, address: str) -> None:
        """Take connections at `address`. Raises ServiceError if that cannot be."""
        host, port = parse_address(address)
        context = self.identity.tls.accepting() if self.identity.tls else None
        loop = asyncio.get_running_loop()
        try:
            self._server = await loop.create_server(lambda: Incoming(self), host, port, ssl=context)
        except OSError as error:
            raise ServiceError(f"cannot listen at {address}: {reason_of(error)}") from error

    async def connect(self, addresses: Mapping[str, str]) -> None:
        """Keep connections to these members, and to no others."""
        for dest, link in list(self.links.items()):
            if addresses.get(dest) != link.address:
                del self.links[dest]
                await link.close()
        for dest, address in addresses.items():
            if dest not in self.links:
                self.links[dest] = self._link(dest, address)

    def _link(self, dest: str, address: str) -> Link[Outgoing]:
        return Link(lambda: Outgoing(self, dest), address, self.connecting, self.log)

    def send(self, dest: str, *parts: bytes) -> bool:
        """Send one frame to a member; False if it is dropped."""
        link = self.links.get(dest) or self._link_back(dest)
        return link is not None and link.send(parts)

    def _link_back(self, dest: str) -> Link[Outgoing] | None:
        """The way to a member that has made itself known by connecting: a leader whom this one has yet to learn of."""
        for connection in self.incoming:
            if connection.sender == dest and connection.address:
                self.links[dest] = self._link(dest, connection.address)
                return self.links[dest]
        return None

    def will_flush(self, connection: Connection) -> None:
        """There is something to send on `connection`."""
        if not self._is_flush_due:
            self._is_flush_due = True
            asyncio.get_running_loop().call_soon(self._end_turn)
        self._unsent.append(connection)

    def _end_turn(self) -> None:
        self._is_flush_due = False
        self.flush()

    def flush(self) -> None:
        """Hand over what waits to be sent, which would otherwise leave at the end of this turn of the event loop."""
        unsent, self._unsent = self._unsent, []
        for connection in unsent:
            connection.flush()

    def hold(self) -> None:
        """Read nothing more from anybody until `release`."""
        self._is_held = True
        for connection in self.incoming:
            connection.hold(OVERLOAD)

    def release(self) -> None:
        """Read from everybody again."""
        if self._is_held:
            self._is_held = False
            for connection in self.incoming:
                connection.release(OVERLOAD)

    async def close(self) -> None:
        """End all connections."""
        if self._server is not None:
            self._server.close()
        await self.connect({})
        for connection in list(self.incoming):
            connection.close()
