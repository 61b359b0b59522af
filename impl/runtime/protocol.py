"""What a replica needs to know of the protocol that it runs: how to make a member, and a client."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

from ..protocols import ReplicationProtocol
from ..raft import Config
from .client import Client, Local
from .core_member import CoreMember
from .machine import StateMachine
from .member import Member
from .raft_member import RaftMember
from .sessions import MAX_COMMAND_BYTES
from .storage import Recovered
from .tls import Tls

OVERHEAD_BYTES = 2**16
MAX_STATE_BYTES = 2**31
"""What `save` of a state machine may return, where members send it in one piece."""


class ServiceClient(Protocol):
    """What every client of a service can do; see `Client`."""

    @property
    def nodes(self) -> Iterable[str]: ...
    async def submit(self, command: bytes, timeout: float | None = None) -> bytes: ...
    async def read(self, query: bytes, timeout: float | None = None) -> bytes: ...
    async def transfer(self, successor: str, timeout: float | None = None) -> None: ...
    async def add_member(self, name: str, address: str, timeout: float | None = None) -> None: ...
    async def remove_member(self, name: str, timeout: float | None = None) -> None: ...
    async def find_leader(self, timeout: float | None = None) -> str: ...
    async def status(self, name: str, timeout: float | None = None) -> dict[str, Any]: ...
    async def close(self) -> None: ...


class Consensus(Protocol):
    """A protocol with its settings."""

    @property
    def name(self) -> str: ...

    @property
    def frame_limit(self) -> int:
        """The greatest number of bytes that a message between members may have."""
        ...

    def make_member(
        self, name: str, nodes: Mapping[str, str], cluster: str, machine: StateMachine, recovered: Recovered
    ) -> Member:
        """The member `name`, from what it has stored."""
        ...

    def make_client(self, nodes: Mapping[str, str], cluster: str, tls: Tls | None, local: Local) -> ServiceClient:
        """The client that a replica has for its own program; `local` asks that replica."""
        ...


@dataclass(frozen=True, slots=True)
class Raft:
    """Raft: tolerates the crash of any minority.

    With `is_joining` the member waits until a cluster adds it. What it does is written to `trace`; see `trace_file`.
    """

    config: Config = field(default_factory=Config.service)
    is_joining: bool = False
    trace: Path | None = None
    name: str = "raft"

    @property
    def frame_limit(self) -> int:
        return self.config.max_bytes_per_message + MAX_COMMAND_BYTES + OVERHEAD_BYTES

    def make_member(
        self, name: str, nodes: Mapping[str, str], cluster: str, machine: StateMachine, recovered: Recovered
    ) -> Member:
        options = {"is_joining": self.is_joining, "trace": self.trace}
        return RaftMember(name, nodes, machine, recovered, self.config, **options)

    def make_client(self, nodes: Mapping[str, str], cluster: str, tls: Tls | None, local: Local) -> ServiceClient:
        return Client(nodes, cluster=cluster, tls=tls, local=local)


@dataclass(frozen=True, slots=True)
class Replicated:
    """Any protocol that `comitia.impl.protocols` describes. What the member does is written to `trace`.

    With `commuting`, replicas may apply commands of a `Keyed` state machine in different orders if they share no key.
    All members of a cluster must have the same setting from their first start. Raises ValueError if the protocol always
    orders all commands.
    """

    protocol: ReplicationProtocol
    trace: Path | None = None
    commuting: bool = False

    def __post_init__(self) -> None:
        if self.commuting and not self.protocol.takes_keys:
            raise ValueError(f"{self.protocol.title} orders all commands, and cannot let them commute")

    @property
    def name(self) -> str:
        """The name that a member's folder records, so that the folder is refused under the other setting."""
        return f"{self.protocol.name}-commuting" if self.commuting else self.protocol.name

    @property
    def frame_limit(self) -> int:
        return MAX_STATE_BYTES + MAX_COMMAND_BYTES + OVERHEAD_BYTES

    def make_member(
        self, name: str, nodes: Mapping[str, str], cluster: str, machine: StateMachine, recovered: Recovered
    ) -> Member:
        return CoreMember(self.protocol, name, nodes, machine, recovered, self.trace, self.commuting)

    def make_client(self, nodes: Mapping[str, str], cluster: str, tls: Tls | None, local: Local) -> ServiceClient:
        return Client(nodes, cluster=cluster, tls=tls, local=local)
