"""The base class and the driver contract of Tendermint and HotStuff, which decide on a sequence of values.

The driver calls `tick()` at regular intervals, `step(message)` for each message that arrives, and `got_work()` when the
application has new work. Each call returns one frozen `Effects`. The driver carries out `persist`, `send` and `decided`
in that order, and completes each before it begins the next:

1. `persist` must be written atomically and be durable (fsync has returned) before any message is sent. A replica that
   forgets in a crash what it signed may sign a conflicting statement, which makes it faulty.
2. Any of the messages in `send` may be lost, duplicated, delayed or reordered.
3. `decided` goes to the application. With checkpoints, `restore` may come instead: the application loads its `state`.
   In both cases the core's next input must be `applied_decision()`. Any other raises ContractError.

If the replica crashes before `persist` is durable, the input is treated as if it had never arrived.

The *height* of a value is its number in the sequence, from 1. A replica's *position* is the rest of its durable
protocol state: its round or view, its lock and its own votes.

In this package, `certificates` has the votes of quorums, and `evidence` the proofs of equivocation. `checkpointing`
prunes the history and transfers snapshots, with the messages in `snapshots`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any, Generic, Protocol, Self, TypeVar, runtime_checkable

from ..common.contracts import ContractError
from ..common.printing import describe_core
from ..common.transfers import BYZANTINE_STRETCH, Hold
from ..signing import Authentication, Signed
from .certificates import Electorate
from .evidence import Evidence, Statement
from .snapshots import Snapshot


class Application(Protocol):
    """The service whose values the replicas agree on.

    Only `decide` may change its state, and `validate` must give the same answer on all correct replicas. In Tendermint
    the methods see the state after the last decision. In chained HotStuff the few preceding heights may still be
    undecided, so the validity of a value must not depend on them.

    A value can be decided more than once, at different heights: chained HotStuff asks for three more proposals before
    the first is decided. So give each request an id, and skip repeats in `decide`. HotStuff also fills its chain with
    empty values, which reach `decide` without passing `validate`.
    """

    def has_work(self) -> bool:
        """Return True if there is something to decide. A height begins only when some replica has work."""
        ...

    def propose(self, height: int) -> bytes:
        """Return the value that this replica proposes for `height`.

        Tendermint calls this even while `has_work()` is false, if another replica has begun the height. Then return a
        value that means nothing, and that `validate` accepts. The core raises ContractError for a value above
        `max_value_bytes`.
        """
        ...

    def validate(self, height: int, value: bytes) -> bool:
        """Return True if `value` may be decided at `height`."""
        ...

    def decide(self, height: int, value: bytes) -> None:
        """Apply a decided value. The driver calls this for `Effects.decided`."""
        ...


@runtime_checkable
class Restorable(Protocol):
    """The additional methods that an application needs for checkpoints; see `comitia.impl.agreement.checkpointing`."""

    def save(self) -> bytes:
        """Return the whole state. Replicas prune only if the same decisions lead to the same bytes on each."""
        ...

    def load(self, state: bytes) -> None:
        """Replace the whole state with what `save` returned. The driver calls this for `Effects.restore`."""
        ...


class Refusal(Enum):
    """The reason why an input was refused. A refused input leaves the protocol state unchanged."""

    MALFORMED = "no replica following the protocol sends such a message"
    OVERSIZED = "the message exceeds a limit of the configuration"
    UNKNOWN_REPLICA = "the sender is not one of the other replicas"
    BAD_SIGNATURE = "the signature is not the sender's"
    STALE = "the message is of a height, round or view that is over"
    TOO_EARLY = "the message is of a height that has not begun here"
    NOT_PROPOSER = "another replica proposes in that round or view"
    WRONG_VALUE = "the value is not the one that the digest is of"
    BAD_CERTIFICATE = "the certificate lacks signers that are a quorum, or a signature is not theirs"
    BAD_PROOF = "the certificate is not the one that the proposal needs"
    DUPLICATE = "the sender has said the same before"
    CONFLICTING = "the sender has said otherwise before: see `Effects.evidence`"
    TOO_OFTEN = "the sender was answered a moment ago"
    NOT_WANTED = "nothing waits for this answer"


class Decision(Protocol):
    """A decided value and its height. Each protocol adds fields of its own."""

    @property
    def height(self) -> int: ...
    @property
    def value(self) -> bytes: ...


Position = TypeVar("Position")
Message = TypeVar("Message")
Decided = TypeVar("Decided", bound=Decision)


@dataclass(frozen=True, slots=True)
class Persist(Generic[Position, Decided]):
    """An update of the durable state: a position that replaces the stored one, and possibly a decision to append.

    A `snapshot` replaces the stored one, and the decisions up to the height `pruned` are then dropped.
    """

    position: Position
    decision: Decided | None = None
    snapshot: Snapshot | None = None
    pruned: int = 0


@dataclass(frozen=True, slots=True)
class DurableState(Generic[Position, Decided]):
    """The state on a replica's disk.

    The decision of height h is `decisions[h - pruned - 1]`. The application's state is that of `snapshot`, if there is
    one, followed by the decisions above the snapshot's height.
    """

    position: Position
    decisions: tuple[Decided, ...] = ()
    snapshot: Snapshot | None = None
    pruned: int = 0

    def after(self, *persists: Persist[Position, Decided]) -> Self:
        """Return the state that results from applying these updates in order."""
        if not persists:
            return self
        decisions = list(self.decisions)
        snapshot = self.snapshot
        pruned = self.pruned
        for persist in persists:
            if persist.decision is not None:
                decisions.append(persist.decision)
            if persist.snapshot is not None:
                del decisions[: persist.pruned - pruned]
                snapshot = persist.snapshot
                pruned = persist.pruned
        position = persists[-1].position
        return replace(self, position=position, decisions=tuple(decisions), snapshot=snapshot, pruned=pruned)


@dataclass(frozen=True, slots=True)
class Send(Generic[Message]):
    """A message to send to each replica in `dests`."""

    message: Message
    dests: tuple[str, ...]


# No slots: Python 3.11 cannot call a subscripted generic dataclass that is frozen and has slots.
@dataclass(frozen=True)
class Effects(Generic[Position, Message, Decided]):
    """The result of one input to a core.

    `refused` is set if the input was rejected. `evidence` proves that other replicas are faulty. `steps` lists the
    protocol steps that the input caused, for tracing; a core may leave it empty. `restore` is a snapshot from another
    replica, which replaces the application's state.
    """

    persist: Persist[Position, Decided] | None = None
    send: tuple[Send[Message], ...] = ()
    decided: Decided | None = None
    evidence: tuple[Evidence, ...] = ()
    refused: Refusal | None = None
    steps: tuple[Any, ...] = ()
    restore: Snapshot | None = None


class Replica(ABC, Generic[Position, Message, Decided]):
    """The base class of a core. `position` is its durable protocol state.

    `decisions` are its decided values above the height `pruned`, and `snapshot` is its stable checkpoint. Without
    checkpoints, `pruned` stays 0.

    Raises ValueError if `replica_id` is not in the configuration, or if the cluster has no name.
    """

    def __init__(
        self,
        replica_id: str,
        config: Electorate,
        authentication: Authentication,
        application: Application,
        durable: DurableState[Position, Decided],
    ) -> None:
        if replica_id not in config.replicas:
            raise ValueError(f"{replica_id!r} is none of the replicas {list(config.replicas)}")
        if not authentication.cluster:
            raise ValueError("signatures need the name of the cluster, or they would count in every other one")

        self.replica_id = replica_id
        self.authentication = authentication
        self.application = application
        self.others = tuple(replica for replica in config.replicas if replica != replica_id)

        self.position = self._persisted = durable.position
        self._make_durable = type(durable)
        self.decisions = list(durable.decisions)
        self.snapshot = self._persisted_snapshot = durable.snapshot
        self.pruned = durable.pruned

        self.refusals = dict.fromkeys(Refusal, 0)
        self._ticks = 0
        self._timer_hold = Hold(BYZANTINE_STRETCH)
        # A subclass sets this together with `_decided` or `_restored`. `applied_decision` clears it.
        self._is_applying = False

        # The effects collected so far for the current input.
        self._outbox: list[Send[Message]] = []
        self._evidence: list[Evidence] = []
        self._steps: list[Any] = []
        self._decided: Decided | None = None
        self._restored: Snapshot | None = None

    def __repr__(self) -> str:
        status = {name: getattr(self.position, name) for name in ("view", "round") if hasattr(self.position, name)}
        return describe_core(self, self.replica_id, status | {"decided": self.height})

    @property
    def height(self) -> int:
        """The height of the last decision."""
        return self.pruned + len(self.decisions)

    def durable_state(self) -> DurableState[Position, Decided]:
        """Return the state that is on disk once the last effects have been carried out."""
        return self._make_durable(self.position, tuple(self.decisions), self.snapshot, self.pruned)

    # Inputs ----------------------------------------------------------------------------------------------------------

    def tick(self, slow_peers: frozenset[str] = frozenset()) -> Effects[Position, Message, Decided]:
        """Advance logical time by one tick.

        `slow_peers` are the replicas to or from which a large message is on its way, and making progress. They can
        lengthen a timeout by at most a factor of 6, and only if they include the proposer or a correct replica.
        """
        self._require_applied()
        if not self._timer_hold.skips(bool(slow_peers) and self._waits_for(slow_peers)):
            self._count_tick()
        return self._effects()

    def _count_tick(self) -> None:
        self._ticks += 1
        self._expire()
        self._advance()
        self._ask()

    def step(self, message: object) -> Effects[Position, Message, Decided]:
        """Handle a received message. An invalid message never raises an exception; it sets `Effects.refused`."""
        self._require_applied()
        refusal = self._take(message)
        if refusal is not None:
            self.refusals[refusal] += 1
            return self._effects(refusal)
        self._advance()
        return self._effects()

    def applied_decision(self) -> Effects[Position, Message, Decided]:
        """Begin the next height. Call this once the application has applied `Effects.decided` or `restore`."""
        if not self._is_applying:
            raise ContractError("applied_decision must follow an Effects.decided or restore, and only once")
        self._is_applying = False
        self._begin_height()
        self._advance()
        return self._effects()

    def got_work(self) -> Effects[Position, Message, Decided]:
        """Tell the core that `Application.has_work` has become true."""
        self._require_applied()
        self._advance()
        return self._effects()

    def _new_value(self, application: Application, height: int, max_bytes: int) -> bytes:
        """Return the value to propose. Raises ContractError if the other replicas would refuse it for its size."""
        value = application.propose(height)
        if len(value) > max_bytes:
            raise ContractError(f"`propose` returned {len(value)} bytes, and Config.max_value_bytes allows {max_bytes}")
        return value

    def _require_applied(self) -> None:
        if self._is_applying:
            raise ContractError("after Effects.decided or restore, the next call must be applied_decision()")

    # Methods that each protocol implements ---------------------------------------------------------------------------

    @abstractmethod
    def _expire(self) -> None:
        """Advance the timers by one tick and handle those that expire."""

    @abstractmethod
    def _ask(self) -> None:
        """Ask other replicas for missing data, if a request is due."""

    @abstractmethod
    def _take(self, message: Any) -> Refusal | None:
        """Validate a message and store its useful parts. Return the reason if it is refused."""

    @abstractmethod
    def _advance(self) -> None:
        """Apply the protocol's rules until none is enabled."""

    def _waits_for(self, slow_peers: frozenset[str]) -> bool:
        """Return True if transfers with these peers may hold back the timers."""
        return False

    def _begin_height(self) -> None:
        """Prepare for the next height, after the application has applied a decision."""

    # Collecting effects ----------------------------------------------------------------------------------------------

    def _send(self, message: Message, *dests: str) -> None:
        if dests:
            self._outbox.append(Send(message, dests))

    def _accuse(self, first: Signed[Statement], second: Signed[Statement]) -> Refusal:
        self._evidence.append(Evidence(first, second))
        return Refusal.CONFLICTING

    def _effects(self, refused: Refusal | None = None) -> Effects[Position, Message, Decided]:
        """Return and reset the collected effects. A subclass persists something by replacing `position`."""
        persist = None
        if self.snapshot is not self._persisted_snapshot:
            persist = Persist(self.position, self._decided, self.snapshot, self.pruned)
        elif self.position != self._persisted:
            persist = Persist(self.position, self._decided)

        evidence = tuple(self._evidence)
        steps = tuple(self._steps)
        effects = Effects(persist, tuple(self._outbox), self._decided, evidence, refused, steps, self._restored)

        self._persisted = self.position
        self._persisted_snapshot = self.snapshot
        self._decided = self._restored = None
        self._outbox.clear()
        self._evidence.clear()
        self._steps.clear()
        return effects
