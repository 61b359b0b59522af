"""Gives the simulated network what users' programs expect of it: addresses, socket objects and UDP."""

from __future__ import annotations

import asyncio
import errno
import itertools
import random
import socket
from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar

from ..virtual.network import Network, Server, Socket, os_error
from .processes import HostLoop

Address = tuple[str, int]
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
LATENCIES = 0.0005, 0.002, 0.01
"""Each run has one of these mean delays, in seconds."""
UDP_LOSS = UDP_DUPLICATION = 0.01
UDP_LATE_SHARES = 0, 0.02, 0.1
"""Each run has one of these shares of datagrams that are late, by up to an eighth of the run."""
MAX_DATAGRAM_BYTES = 65_507
_ANY, _LOOPBACK = (None, "", "0.0.0.0", "::"), ("localhost", "::1")


class Unconnected:
    """Stands in for `socket.socket`. A program may set it up and hand it to the loop, but do nothing else with it."""

    network: ClassVar[HostNetwork]

    def __init__(self, family: int = socket.AF_INET, type: int = TCP, proto: int = 0, fileno: object = None) -> None:
        self.family, self.type, self.proto = family, type, proto
        self.local: Address | None = None
        self.remote: Address | None = None
        self.server: Server | None = None
        if fileno is not None or family not in (socket.AF_INET, socket.AF_INET6):
            self.network.loop.refuse("uses a real socket (`socket.socket`)")

    def _ignore(self, *_: object) -> None:
        """Do nothing, since options have no meaning here."""

    setsockopt = setblocking = settimeout = listen = close = __exit__ = _ignore

    def __enter__(self) -> Unconnected:
        return self

    def bind(self, address: Address) -> None:
        self.local = address[0], int(address[1]) or next(self.network.free_ports)

    def getsockname(self) -> Address:
        return self.local or ("0.0.0.0", 0)

    def getpeername(self) -> Address | None:
        return self.remote

    def fileno(self) -> int:
        return 1000

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        self.network.loop.refuse(f"uses a real socket (`socket.{name}`)", "pass the socket to asyncio instead")


def _extra(kind: int, local: Address, remote: Address | None) -> dict[str, Any]:
    sock = Unconnected(type=kind)
    sock.local, sock.remote = local, remote
    return {"socket": sock, "sockname": local, "peername": remote}


class Stream(Socket):
    """Reads once in each turn of the loop, and then all data that has arrived, as asyncio does.

    So writes merge, and a task sees held-up data before the end of the connection behind it.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._wait_a_turn()

    def _wait_a_turn(self) -> None:
        self._has_turn = False
        self._network.loop.call_soon(self._take_turn, context=self._context)

    def _take_turn(self) -> None:
        self._has_turn = True
        if self._arrived:
            self._network.loop.call_soon(self._deliver, context=self._context)

    def _arrive(self) -> None:
        self._arrived += 1
        # Data that arrives at the same time has its timer before this one.
        self._network.loop.call_later(0, self._deliver, context=self._context)

    def _deliver(self) -> None:
        inbox: Any = self._inbox
        while self._arrived > 1 and isinstance(inbox[0], bytes) and isinstance(inbox[1], bytes):
            inbox.appendleft(inbox.popleft() + inbox.popleft())
            self._arrived -= 1
        if self._has_turn and self._deliver_one():
            self._wait_a_turn()

    def _lose(self, error: OSError | None) -> None:
        self._network.loop.call_soon(self._protocol.connection_lost, error, context=self._context)


class Datagrams(asyncio.DatagramTransport):
    """A UDP endpoint of the active process."""

    def __init__(self, network: HostNetwork, protocol: Any, local: Address, remote: Any) -> None:
        super().__init__(_extra(UDP, local, remote))
        self.process, self.protocol, self.is_open = network.loop.active, protocol, True
        self._network, self._local, self._remote = network, local, remote
        self.process.on_exit.append(lambda _: self.close())

    def sendto(self, data: Any, addr: Any = None) -> None:
        if self.is_open and memoryview(data).nbytes > MAX_DATAGRAM_BYTES:
            self.protocol.error_received(os_error(errno.EMSGSIZE))
        elif self.is_open:
            self._network.send(bytes(memoryview(data)), partial(self._transmit, *(addr or self._remote)[:2]))

    def _transmit(self, name: str, port: int, data: bytes) -> None:
        network, chance = self._network, self._network.draw.random()
        host, source = network.locate(UDP, name, int(port)), network.source(self._local, name)
        if host is not None and network.connects(self.process.host, host) and chance >= UDP_LOSS:
            for late_share in (network.late_share, 0.5)[: 1 + (chance > 1 - UDP_DUPLICATION)]:
                arrive, delay = partial(network.arrive, (host, int(port)), data, source), network.delay()
                if network.draw.random() < late_share:  # A stale message does harm only after its sender has retried.
                    delay += network.draw.uniform(0, network.loop.plan.seconds / 8)
                network.loop.call_later(delay, arrive, context=network.loop.kernel.context)

    def receive(self, data: bytes, source: Address) -> None:
        if self.is_open:
            self.protocol.datagram_received(data, source)

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            self._network.loop.call_soon(self.protocol.connection_lost, None, context=self.process.context)

    abort = close

    def is_closing(self) -> bool:
        return not self.is_open

    def get_write_buffer_size(self) -> int:
        return 0


class HostNetwork(Network):
    """A host's address is its name. A loopback address means the host that listens there, as on one computer."""

    loop: HostLoop  # pyright: ignore[reportIncompatibleVariableOverride]
    socket_type = Stream

    def __init__(self, loop: HostLoop, watch: Callable[[bytes, Callable[[bytes], None]], None]) -> None:
        draw = random.Random(f"{loop.plan.seed} network")
        super().__init__(loop, draw, draw.choice(LATENCIES))
        self.free_ports, self.late_share = itertools.count(40_000), draw.choice(UDP_LATE_SHARES)
        self._watch = watch
        self._bound: dict[tuple[int, int], dict[str, str | None]] = {}
        """For each kind of socket and port, the hosts that have ever listened there, with the address they named."""
        self._endpoints: dict[Address, Datagrams] = {}
        vars(loop).update(create_datagram_endpoint=self._open, sock_connect=self._reach, getaddrinfo=self._look_up)
        Unconnected.network, socket.socket, socket.gethostbyname = self, Unconnected, self._address_of

    def send(self, data: bytes, transmit: Callable[[bytes], None]) -> None:
        self._watch(data, transmit)

    def locate(self, kind: int, name: str | None, port: int) -> str | None:
        """Return the host that an address means, or None if nobody listens under that address."""
        bound = self._bound.get((kind, port), {})
        if name in self.loop.running:
            is_only_local = bound.get(name) not in (name, *_ANY) and _is_local(bound[name])
            return None if is_only_local and not _is_local(name) else name
        if not _is_local(name):
            hint = "name each host by the address under which the others know it"
            self.loop.refuse(f"uses the address {name}, which is no simulated host", hint)
        hosts = [host for host in bound if bound[host] == name] or [host for host in bound if bound[host] in _ANY]
        hosts = hosts or [host for host in bound if name in (*_ANY, *_LOOPBACK) or bound[host] in _LOOPBACK]
        return self.loop.active.host if self.loop.active.host in hosts else next(iter(hosts), None)

    def source(self, local: Address, dest: str) -> Address:
        """Return the address under which a receiver sees a socket of the active host."""
        name = "127.0.0.1" if local[0] in (*_ANY, "localhost") else local[0]
        return name if _is_local(dest) and dest not in self.loop.running else self.loop.active.host, local[1]

    def _bind(self, kind: int, address: Any) -> Address:
        name, port = address[0] if isinstance(address[0], str | None) else None, int(address[1] or 0)
        port = port or next(self.free_ports)
        self._bound.setdefault((kind, port), {})[self.loop.active.host] = name
        self.loop.active.has_network = True
        return name or "0.0.0.0", port

    def _require_plain(self, options: dict[str, Any]) -> None:
        if options.get("ssl"):
            self.loop.refuse("uses TLS, which is not simulated")

    def _address_of(self, name: str) -> str:
        self.locate(TCP, name, 0)
        return "127.0.0.1" if name == "localhost" else name

    async def _look_up(self, host: Any, port: Any, *, type: int = TCP, **_options: Any) -> list[Any]:
        self.locate(type, host, 0)
        return [(socket.AF_INET, type or TCP, 0, "", (host or "0.0.0.0", int(port or 0)))]

    async def listen(self, make_protocol: Any, host: Any = None, port: Any = None, **options: Any) -> Server:
        self._require_plain(options)
        local = self._bind(TCP, options["sock"].getsockname() if options.get("sock") else (host, port))
        server = await super().listen(make_protocol, self.loop.active.host, local[1])
        server.sockets, server.is_open = (_extra(TCP, local, None)["socket"],), options.get("start_serving", True)
        return server

    async def _reach(self, sock: Any, address: Any) -> None:
        """Serve as the loop's `sock_connect`."""
        sock.remote, self.loop.active.has_network = (address[0], int(address[1])), True
        if sock.type == TCP:
            sock.server = await self.reach(self.locate(TCP, *sock.remote) or "", sock.remote[1])

    async def connect(self, make_protocol: Any, host: Any = None, port: Any = None, **options: Any) -> Any:
        self._require_plain(options)
        if (sock := options.get("sock")) is None:
            await self._reach(sock := Unconnected(), (host, port))
        remote: Any = sock.remote
        if sock.server is None or not sock.server.is_open:
            raise os_error(errno.ECONNRESET)
        local = self.source(("", next(self.free_ports)), remote[0])
        return await self.join(make_protocol, sock.server, _extra(TCP, local, remote), _extra(TCP, remote, local))

    async def _open(self, make_protocol: Any, local_addr: Any = None, remote_addr: Any = None, **options: Any) -> Any:
        """Serve as the loop's `create_datagram_endpoint`."""
        if sock := options.get("sock"):
            local_addr, remote_addr = sock.local, sock.remote
        local = self._bind(UDP, local_addr or (None, 0))
        if (key := (self.loop.active.host, local[1])) in self._endpoints and self._endpoints[key].is_open:
            raise os_error(errno.EADDRINUSE)
        end = self._endpoints[key] = Datagrams(self, make_protocol(), local, remote_addr)
        end.protocol.connection_made(end)
        await asyncio.sleep(0)
        return end, end.protocol

    def arrive(self, address: Address, data: bytes, source: Address) -> None:
        """Hand a datagram to the process that listens at `address`, if there is one."""
        if (end := self._endpoints.get(address)) is not None:
            self.loop.call_soon(end.receive, data, source, context=end.process.context)


def _is_local(name: str | None) -> bool:
    return name in (*_ANY, *_LOOPBACK) or str(name).startswith("127.")
