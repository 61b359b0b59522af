"""The interface between a replication protocol's core and its driver: inputs and effects.

A core is pure: it has no clock, disk or network. The driver passes it all pending inputs in one batch, and carries out
the effects in this order, finishing each step before the next:

1. Make `persist` durable as one unit (fsync has returned).
2. Send the messages in `send`. They may be lost, duplicated, delayed and reordered.
3. Replace the state machine's state by `restore`, then apply the commands in `apply` in order.
4. Answer `reads` from the state machine.

Only then may the driver pass the next inputs. If the server crashes before `persist` is durable, the inputs never
happened. If persisting fails, the server must stop for good.

A server starts with an empty state machine. `restore` and `apply` rebuild it, from the durable state or from other
servers. `restore` never moves it back to an earlier state.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Any, Generic, Protocol, TypeAlias, TypeVar

from .quorum import majority
from .trace import Event

Received = TypeVar("Received", covariant=True)


@dataclass(frozen=True, slots=True)
class Tick:
    """One unit of logical time has passed.

    `slow_peers` are the peers to or from which a large message is on its way, and making progress. The core holds back
    the timeouts that concern them, for a bounded time.
    """

    slow_peers: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Receipt(Generic[Received]):
    """A message has arrived. The core raises no exception, even if the message is malformed.

    `message_id` is only for traces. Duplicates of a message have the same one.
    """

    message: Received
    message_id: str | None = None


@dataclass(frozen=True, slots=True)
class Proposal:
    """A client asks for `command` to be applied. The effects return `context` with the outcome.

    A `bytearray` or `memoryview` is copied. Any other type than `bytes` raises TypeError.
    """

    command: bytes
    context: object = None

    def __post_init__(self) -> None:
        if not isinstance(self.command, bytes):
            if not isinstance(self.command, bytearray | memoryview):
                raise TypeError(f"a command is bytes, not {type(self.command).__name__}")
            object.__setattr__(self, "command", bytes(self.command))


@dataclass(frozen=True, slots=True)
class Read:
    """A client asks to read. The effects return `context` once all earlier acknowledged writes are applied."""

    context: object


@dataclass(frozen=True, slots=True)
class Compaction:
    """A snapshot of the state machine after all commands applied so far. The core may drop their log entries.

    It must not wait in a queue: no effects may be carried out between saving the state and giving this input.
    """

    data: bytes


Input: TypeAlias = Tick | Receipt | Proposal | Read | Compaction


def wrong_input(cause: object, module: str = __name__) -> TypeError:
    """Return the error for something that is no input of a core."""
    return TypeError(f"this core takes the inputs of {module}, not {type(cause).__module__}.{type(cause).__name__}")


@dataclass(frozen=True, slots=True)
class Decided:
    """A command to apply. All servers give a command the same `number`, and never give that number to another.

    `context` is the proposal's context if the command was proposed at this server since its last start.
    """

    number: int
    command: bytes
    context: object = None


Tail: TypeAlias = tuple[tuple[int, int], list[Decided]]
"""The epoch and position at which a log ends, and the commands in it that are not known to be decided.

A lost server may have acknowledged any of them. They are in the order that the log suggests.
"""


@dataclass(frozen=True, slots=True)
class Effects:
    """The result of a batch of inputs. The module's docstring gives the order in which to carry it out.

    `refused` has the contexts of rejected proposals and reads: they had no effect and can be retried at another server.
    `undecided` has the contexts of accepted proposals whose outcome this server will never learn.
    """

    persist: Any = None
    send: tuple[Any, ...] = ()
    restore: bytes | None = None
    apply: tuple[Decided, ...] = ()
    reads: tuple[object, ...] = ()
    refused: tuple[object, ...] = ()
    undecided: tuple[object, ...] = ()


class Core(Protocol):
    """One server of a protocol. Its messages have the fields `source` and `dest`.

    A core whose quorums are not majorities also has a method `can_serve(servers)`; see the function of that name.
    """

    @property
    def node_id(self) -> str: ...

    @property
    def leader(self) -> str | None:
        """The server that clients should contact, if known. In a leaderless protocol it is this server."""
        ...

    @property
    def has_more(self) -> bool:
        """True if `handle` has work to do even without new inputs."""
        ...

    def handle(self, inputs: Sequence[Input]) -> Effects:
        """Process a batch of inputs and return their effects."""
        ...

    def durable_state(self) -> Any:
        """Return the state that is on disk once the last effects are carried out, for checkpoints and restarts.

        Its method `after(*persists)` returns the state with further changes applied.
        """
        ...

    def status(self) -> dict[str, object]:
        """Return `role`, `leader`, `applied` and protocol-specific values, for operators and metrics."""
        ...


def can_serve(core: Core, servers: Collection[str], cluster_size: int) -> bool:
    """Return True if `servers` need no other server to make progress. Ask `core`, or else require a majority."""
    ask_core = getattr(core, "can_serve", None)
    return ask_core(servers) if ask_core else len(servers) >= majority(cluster_size)


class Tracer(Protocol):
    """Turns the steps of one core, from a start to a crash, into events of its specification."""

    def take(self) -> list[Event]:
        """Return the events of the last `handle`. Record them after its `persist` is durable and before sending.

        The driver calls this once after each `handle`, and once before the first, to get the restart event, if any.
        """
        ...
