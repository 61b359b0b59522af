"""The registry of all protocols, and the description of those that implement `comitia.impl.replication`.

The runtime, the simulator and the commands find the protocols here.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from importlib import import_module
from typing import Any, Literal, Protocol

from .replication import Core, Tail, Tracer
from .trace import Header


@dataclass(frozen=True, slots=True)
class Registration:
    """The kind of a protocol.

    `interface` is the module that defines the contract between core and driver. A protocol with the interface
    `replication` describes itself further in its package, as `PROTOCOL`. With `has_own_simulator`, the subpackage of
    `comitia.impl.simulator` with the protocol's name has its `SIMULATORS`.
    """

    interface: Literal["raft", "replication", "pbft", "agreement"]
    has_own_simulator: bool = True


PROTOCOLS: dict[str, Registration] = {
    "raft": Registration("raft"),
    "epaxos": Registration("replication", has_own_simulator=False),
    "multipaxos": Registration("replication", has_own_simulator=False),
    "paxos": Registration("replication"),
    "zab": Registration("replication", has_own_simulator=False),
    "pbft": Registration("pbft"),
    "tendermint": Registration("agreement"),
    "hotstuff": Registration("agreement"),
}
"""All protocols, by the name of their package below `comitia.impl`."""

REGISTERED: tuple[str, ...] = tuple(name for name, kind in PROTOCOLS.items() if kind.interface == "replication")
"""The protocols that `find_protocol` describes."""

BYZANTINE: dict[str, bool] = {
    name: kind.interface == "pbft" for name, kind in PROTOCOLS.items() if kind.interface in ("pbft", "agreement")
}
"""The Byzantine fault-tolerant protocols. The value is True if one server leads until it fails."""


class CoreFactory(Protocol):
    """A constructor for a protocol's core, or for a variant of it.

    `draw_timeout_ticks` returns a new random timeout at each call, so that servers do not disturb each other for ever.
    `durable` is a value of `Core.durable_state`, or None at the first start.
    """

    def __call__(
        self, node_id: str, peers: Sequence[str], draw_timeout_ticks: Callable[[], int], durable: Any = None
    ) -> Core: ...


@dataclass(frozen=True, slots=True)
class ReplicationProtocol:
    """A protocol that tolerates the crash of any minority.

    Messages and the durable types are dataclasses of numbers, strings, bytes, tuples, dictionaries and such
    dataclasses, with type annotations that a decoder can follow. `messages` and `delays` give the cost of one command
    among n servers without faults: the messages between servers, and the delays until the first has the result.
    """

    name: str
    title: str
    make_core: CoreFactory
    message_types: tuple[type, ...]
    persist_type: type
    durable_type: type
    specification: str
    """The module below specs/ that traces are validated against, such as `zab/Zab.tla`."""
    make_header: Callable[..., Header]
    """Returns the header of a trace, given the servers and all commands, and with `takes_keys` optionally `keys`."""
    make_tracer: Callable[[Any, bool], Tracer]
    """Returns the tracer for a new core, given the core and whether it has restarted."""
    messages: Callable[[int], int]
    delays: int
    conflict_messages: Callable[[int], int] | None = None
    conflict_delays: int = 0
    """The cost of each of two commands that two servers receive at the same time, if it is known."""
    has_leader: bool = True
    """False if clients may ask any server."""
    takes_keys: bool = False
    """True if `make_core` takes `keys`, a function that returns a command's keys. Disjoint commands commute."""
    settings: Mapping[str, Sequence[int]] = field(default_factory=dict, compare=False)
    """Keyword arguments of `make_core`, each with the values that the simulator's scenario `random` chooses from."""
    read_messages: Callable[[int], int] | None = None
    """The messages that a read costs. If it is given, the scenario `random` also checks a cluster without faults."""
    heartbeat_ticks: int = 0
    """The interval between a leader's heartbeats, for those checks."""
    salvage: Callable[[Any, bool], Tail] | None = None
    """Returns the end of a stopped core's log, given whether commands commute. Else only decided ones count."""


def find_protocol(name: str) -> ReplicationProtocol:
    """Return the description of a protocol in `REGISTERED`. Raises KeyError for any other name."""
    if name not in REGISTERED:
        raise KeyError(name)
    return import_module(f"comitia.impl.{name}").PROTOCOL
