"""How a connection begins: who connects says who it is and whom it wants, and is told whether it may stay.

    Hello      "comitia", version, cluster, sender, dest, role, where a member that sends it is reached
    Welcome    what is wrong, in words; empty if nothing is

Both are MessagePack arrays of one frame. Whoever shows a certificate for another member, belongs to another cluster,
speaks another version or wants somebody else is told so and cut off.
"""

from __future__ import annotations

import asyncio
import ssl
from abc import abstractmethod
from dataclasses import dataclass
from typing import Literal, NamedTuple

import msgspec  # pyright: ignore[reportMissingImports]

from .connection import Connection
from .errors import ServiceError
from .tls import Tls, names_in

VERSION = 2
HANDSHAKE_SECONDS = 5.0
HANDSHAKE_BYTES = 4096
REQUEST_BYTES = 2**21
"""The greatest frame of a client, whatever members may send to each other."""
MAGIC = "comitia"
Role = Literal["member", "client"]


class Hello(NamedTuple):
    """What is said first."""

    magic: str
    version: int
    cluster: str
    sender: str
    dest: str
    role: Role
    address: str


class Welcome(NamedTuple):
    """The answer; `refusal` says why the connection ends now."""

    refusal: str = ""


class Refused(ServiceError):
    """The other side does not want this connection; the text is what it said."""


@dataclass(frozen=True, slots=True)
class Identity:
    """Who this side of its connections is; `address` is where a member is reached."""

    cluster: str
    name: str
    role: Role
    tls: Tls | None = None
    address: str = ""


_encode = msgspec.msgpack.Encoder().encode
_decode_hello = msgspec.msgpack.Decoder(Hello).decode
_decode_welcome = msgspec.msgpack.Decoder(Welcome).decode


class Greeted(Connection):
    """A connection that begins with the handshake, from either side; later frames have up to `frame_limit` bytes."""

    def __init__(self, identity: Identity, frame_limit: int) -> None:
        super().__init__(HANDSHAKE_BYTES)
        self.identity = identity
        self.is_greeted = False
        self._later_limit = frame_limit
        self._timer: asyncio.TimerHandle | None = None

    @abstractmethod
    def greeting_received(self, frame: bytes) -> None:
        """The first frame has arrived."""

    @abstractmethod
    def greeted(self) -> None:
        """The handshake is over, and has gone well."""

    @abstractmethod
    def message_received(self, frame: bytes) -> None:
        """A frame after the handshake has arrived."""

    def opened(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(HANDSHAKE_SECONDS, self._is_late)

    def frame_received(self, frame: bytes) -> None:
        if self.is_greeted:
            self.message_received(frame)
        else:
            self.greeting_received(frame)

    def closed(self, error: Exception | None) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def is_done(self) -> None:
        """Go over to what the connection is for."""
        assert self._timer is not None
        self._timer.cancel()
        self.frame_limit = self._later_limit
        self.is_greeted = True
        self.greeted()

    def _is_late(self) -> None:
        self.close(TimeoutError(f"no handshake within {HANDSHAKE_SECONDS:g} s"))


class Dialled(Greeted):
    """A connection to the member `dest`.

    `established` has the outcome of the handshake: None, or the exception that ended it. `over` is done at the end.
    """

    def __init__(self, identity: Identity, dest: str, frame_limit: int) -> None:
        super().__init__(identity, frame_limit)
        self.dest = dest
        self.established: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.over: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def opened(self) -> None:
        super().opened()
        own = self.identity
        self.send(_encode(Hello(MAGIC, VERSION, own.cluster, own.name, self.dest, own.role, own.address)))

    def greeting_received(self, frame: bytes) -> None:
        refusal = _decode_welcome(frame).refusal
        if refusal:
            self.close(Refused(f"{self.dest} refuses the connection: {refusal}"))
        else:
            self.is_done()

    def greeted(self) -> None:
        self.established.set_result(None)

    def closed(self, error: Exception | None) -> None:
        super().closed(error)
        if not self.established.done():
            self.established.set_exception(error or ConnectionError(f"{self.dest} has closed the connection"))
        if not self.over.done():
            self.over.set_result(None)


class Accepted(Greeted):
    """A connection that somebody else has made: `sender` at `address`, in the role `role`, once it is greeted."""

    def __init__(self, identity: Identity, frame_limit: int) -> None:
        super().__init__(identity, frame_limit)
        self.sender = self.address = ""
        self.role: Role = "client"

    def greeting_received(self, frame: bytes) -> None:
        hello = _decode_hello(frame)
        refusal = self._refusal(hello)
        self.send(_encode(Welcome(refusal)))
        if refusal:
            self.close(Refused(f"{hello.role} {hello.sender!r}: {refusal}"))
            return
        self.sender, self.role, self.address = hello.sender, hello.role, hello.address
        if self.role == "client":
            self._later_limit = min(self._later_limit, REQUEST_BYTES)
        self.is_done()

    def _refusal(self, hello: Hello) -> str:
        own = self.identity
        if hello.magic != MAGIC or hello.version != VERSION:
            return f"it speaks {hello.magic} {hello.version}, not {MAGIC} {VERSION}"
        if hello.cluster != own.cluster:
            return f"it is of the cluster {hello.cluster!r}, not of {own.cluster!r}"
        if hello.dest != own.name:
            return f"it wants {hello.dest!r}, and this is {own.name!r}"
        if hello.role == "member" and own.tls is not None:
            names = names_in(self.transport.get_extra_info("peercert"))
            if hello.sender not in names:
                return f"its certificate is for {', '.join(sorted(names)) or 'nobody'}"
        return ""


async def dial(connection: Dialled, address: tuple[str, int], context: ssl.SSLContext | None) -> None:
    """Connect to the member at `address`. Raises OSError, ServiceError or ValueError if that does not succeed."""
    async with asyncio.timeout(HANDSHAKE_SECONDS):
        await asyncio.get_running_loop().create_connection(
            lambda: connection, *address, ssl=context, server_hostname=connection.dest if context else None
        )
    await connection.established


def parse_address(text: str) -> tuple[str, int]:
    """Host and port of `host:port`, the host in brackets if it has colons. Raises ValueError."""
    host, _, port = text.rpartition(":")
    if not host or not port.isdecimal() or int(port) > 65535 or (":" in host and host[0] + host[-1] != "[]"):
        raise ValueError(f"an address is HOST:PORT, such as 127.0.0.1:7001, not {text!r}")
    return host.strip("[]"), int(port)
