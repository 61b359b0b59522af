"""A Paxos server that replicates a service: each slot of the log is one decision of a `PaxosCore`.

The slots are decided independently, and applied in order (Lamport 2001, section 3). Every server proposes its clients'
commands in the first slot that it does not know to be decided. If another value wins, it tries the next slot. A server
that keeps losing, because it learns each decision too late, proposes some slots ahead. It then fills the gap with empty
values.

A value is a unique tag followed by the waiting commands. The tag lets a server recognise its own value when that is
chosen. Reads also wait for such a value, which may have no commands.

    value    server: u16  start: u64  counter: u64  (length: u32  command)...

A server has at most one *attempt* at a time: its value for one slot. `_propose` begins it, `_learn` ends it with a win
or a defeat, and `_apply` answers the clients of a win. A server that lags catches up by a `Query`, which a peer answers
with `Choices` (chosen values) or an `Installation` (a snapshot).
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol, TypeAlias, TypeGuard

from ..common.ballots import is_ballot
from ..common.printing import describe_core
from ..common.transfers import BYTES_PER_TIMEOUT, Hold, SnapshotTransfers, timeouts_to_send
from ..replication import Compaction, Decided, Effects, Input, Proposal, Read, Receipt, Tick, wrong_input
from . import core
from .core import DurableState, PaxosCore, Snapshot
from .messages import Accept, Choices, Chosen, Installation, Message, Prepare, Query, is_well_formed

LogMessage: TypeAlias = Message | Query | Choices | Installation
MAX_ANSWER_VALUES = 1024
WINDOW = 64
"""The number of slots after the first undecided one in which this server takes part."""
_TAG = struct.Struct(">HQQ")
"""The tag of a value: the server's number, the number of its start, and a counter of its values since then."""
# Each command in a value is preceded by its length.
_LENGTH = struct.Struct(">I")


class SlotFactory(Protocol):
    """A constructor for the core of one slot: `PaxosCore` or a variant of it."""

    def __call__(
        self,
        node_id: str,
        peers: Sequence[str],
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState,
        slot: int,
    ) -> PaxosCore: ...


@dataclass(frozen=True, slots=True)
class MachineSnapshot:
    """The state machine's state after the slots up to `slot`, which held `commands` commands in total."""

    slot: int = 0
    commands: int = 0
    state: bytes = b""


@dataclass(frozen=True, slots=True)
class Persist:
    """Changes to the durable state: new acceptor states first, then chosen values.

    In the `confirmed` slots the chosen value is the one that this server last accepted. `starts` counts this server's
    starts.
    """

    starts: int
    acceptors: dict[int, DurableState]
    chosen: dict[int, bytes]
    confirmed: tuple[int, ...]
    snapshot: MachineSnapshot | None = None


@dataclass(frozen=True, slots=True)
class DurableLog:
    """The state that survives a crash: the acceptors of undecided slots, the chosen values, and the latest snapshot."""

    starts: int = 0
    acceptors: dict[int, DurableState] = field(default_factory=dict)
    chosen: dict[int, bytes] = field(default_factory=dict)
    snapshot: MachineSnapshot = MachineSnapshot()

    def after(self, *persists: Persist) -> DurableLog:
        """Return the state after `persists` have been written."""
        starts = self.starts
        snapshot = self.snapshot
        acceptors = dict(self.acceptors)
        chosen = dict(self.chosen)
        for persist in persists:
            starts = persist.starts
            merge(acceptors, chosen, persist)
            snapshot = persist.snapshot or snapshot
        return DurableLog(starts, acceptors, chosen, snapshot)


def merge(acceptors: dict[int, DurableState], chosen: dict[int, bytes], persist: Persist) -> None:
    """Apply `persist` to `acceptors` and `chosen` in place."""
    acceptors.update(persist.acceptors)
    for slot in persist.confirmed:
        chosen[slot] = acceptors.pop(slot).accepted.value
    for slot, value in persist.chosen.items():
        acceptors.pop(slot, None)
        chosen[slot] = value
    if persist.snapshot is not None:
        for by_slot in (acceptors, chosen):
            _drop_slots_up_to(by_slot, persist.snapshot.slot)


def _drop_slots_up_to(by_slot: dict[int, Any], last: int) -> None:
    covered = [slot for slot in by_slot if slot <= last]
    for slot in covered:
        del by_slot[slot]


@dataclass(slots=True)
class ReadSteps:
    """The steps that concern reads, for the tracer. Reads are numbered from 1 after each start.

    Their order is: `asked`, `made`, the steps of the slots, `applied`, `answered`.
    """

    asked: list[int] = field(default_factory=list)
    made: list[tuple[bytes, bytes]] = field(default_factory=list)
    """The values made, each as its tag and the whole value."""
    answered: list[tuple[int, int]] = field(default_factory=list)
    """The reads answered, each as its number and the slot that it waited for."""
    applied: int = 0
    """The last slot applied, or 0 if none was."""


SlotSteps: TypeAlias = list[tuple[int, Snapshot, Snapshot]]
"""The steps of the slots, each as a slot with its core's state before and after."""


@dataclass(slots=True)
class _Attempt:
    """The value that this server proposes in `slot`, and the proposals and reads that wait for it."""

    slot: int
    value: bytes
    proposals: list[Proposal]
    reads: list[tuple[int, object]]


class PaxosLog:
    """The server `node_id` of a replicated log. See `PaxosCore` for the first arguments.

    No command is added to a value, and no value to an answer, that has reached `max_message_bytes`. One `handle`
    applies no further slot after `max_applied` commands. The last `retained_slots` slots that a snapshot covers
    stay in memory.
    """

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        draw_timeout_ticks: Callable[[], int],
        durable: DurableLog | None = None,
        make_slot: SlotFactory = PaxosCore,
        *,
        max_message_bytes: int = 2**18,
        max_applied: int = 4096,
        retained_slots: int = 1024,
    ) -> None:
        durable = durable or DurableLog()
        self.node_id = node_id
        self.peers = tuple(peers)
        self._draw_timeout_ticks = draw_timeout_ticks
        self._make_slot = make_slot
        self._max_message_bytes = max_message_bytes
        self._max_applied = max_applied
        self._retained_slots = retained_slots
        self._number = sorted([node_id, *peers]).index(node_id)
        # The number of starts on the disk, and the number of this start. The first write makes them equal.
        self._starts = durable.starts
        self._start = durable.starts + 1
        self._values_made = 0

        # The durable state, and the changes that are not yet persisted.
        self._acceptors = dict(durable.acceptors)
        self._chosen = dict(durable.chosen)
        self._snapshot = durable.snapshot
        self._new_acceptors: dict[int, DurableState] = {}
        self._new_chosen: dict[int, bytes] = {}
        self._confirmed: list[int] = []
        self._is_compacted = False

        # The log: the chosen values, and a core for each undecided slot.
        self._values = dict(durable.chosen)
        self._cores: dict[int, PaxosCore] = {}
        self._applied = durable.snapshot.slot
        self._commands = durable.snapshot.commands
        # The first slot that is not known to be chosen. Later ones may be.
        self._undecided = self._applied + 1
        self._skip_decided_slots()

        # The waiting client requests, oldest first.
        self._proposals: deque[Proposal] = deque()
        # Each read is a pair of its number and its context.
        self._reads: list[tuple[int, object]] = []
        self._reads_asked = 0
        self._attempt: _Attempt | None = None
        # The number of slots in a row that went to other servers. It is the priority of the next attempt, so that
        # every server gets its turn under steady load.
        self._defeats = 0
        # This server's attempts that have won but are not applied yet, and the contexts whose outcome a snapshot hides.
        self._own: dict[int, _Attempt] = {}
        self._lost: list[object] = []

        # Pending effects, and the state of catch-up.
        self._outbox: list[LogMessage] = []
        self._restore = self._snapshot.state if self._snapshot.slot else None
        # The peers queried in this tick.
        self._asked: set[str] = set()
        # The ticks until the next poll of a peer, and the number of polls so far.
        self._silence = draw_timeout_ticks()
        self._queries = 0
        self._ticks = 0

        # Slow links. While a large message is on its way to or from one of the `_slow_peers`, `_hold` skips ticks.
        self._hold = Hold()
        self._slow_peers = frozenset[str]()
        # The slot in which this server last waited for a slow proposer, and when it stops waiting.
        self._deferred = 0, 0
        self._transfers = SnapshotTransfers[int](draw_timeout_ticks)
        # For each peer: the slot of the last large chosen value that it was sent, and when that must have arrived.
        self._on_its_way: dict[str, tuple[int, int]] = {}

        # The steps for the tracer, in segments. A new one begins where a step would not fit the order of `ReadSteps`.
        self.steps: SlotSteps = []
        self.read_steps = ReadSteps()
        self._segments: list[tuple[SlotSteps, ReadSteps]] = []
        self.is_traced = False
        """True if a tracer calls `take_steps`. Otherwise each `handle` discards the earlier steps."""
        for slot in self._acceptors:
            self._core(slot)

    # Core ------------------------------------------------------------------------------------------------------------

    @property
    def leader(self) -> str:
        """This server, because every server accepts commands."""
        return self.node_id

    @property
    def has_more(self) -> bool:
        return self._restore is not None or self._applied + 1 < self._undecided

    def handle(self, inputs: Sequence[Input]) -> Effects:
        """Process a batch of inputs and return their effects; see `comitia.impl.replication`."""
        if not self.is_traced:
            self.take_steps()
        for cause in inputs:
            match cause:
                case Tick(slow_peers):
                    self._slow_peers = slow_peers
                    # Without a leader, each timeout may concern any peer.
                    if not self._hold.skips(bool(slow_peers)):
                        self._tick()
                case Receipt(message):
                    self._receive(message)
                case Proposal():
                    self._proposals.append(cause)
                case Read(context):
                    self._reads_asked += 1
                    self._reads.append((self._reads_asked, context))
                    if self.steps or self.read_steps.made or self.read_steps.applied:
                        self._end_segment()
                    self.read_steps.asked.append(self._reads_asked)
                case Compaction(data):
                    self._compact(data)
                case _:
                    raise wrong_input(cause)
        self._propose()
        return self._effects()

    def durable_state(self) -> DurableLog:
        return DurableLog(self._starts, dict(self._acceptors), dict(self._chosen), self._snapshot)

    def can_serve(self, servers: Collection[str]) -> bool:
        """Return True if `servers` can decide the next slot, and so need no other server."""
        return self._spare_core().can_serve(servers)

    def has_any_quorum(self, servers: Collection[str]) -> bool:
        """Return True if `servers` include a quorum of either kind."""
        return self._spare_core().has_any_quorum(servers)

    def _spare_core(self) -> PaxosCore:
        # This core is thrown away, so it must not use up a random timeout.
        return self._make_slot(self.node_id, self.peers, lambda: 1, DurableState(), self._undecided)

    def __repr__(self) -> str:
        return describe_core(self, self.node_id, self.status())

    @property
    def retained_entries(self) -> int:
        """The setting `retained_slots`. A new value takes effect at the next compaction."""
        return self._retained_slots

    @retained_entries.setter
    def retained_entries(self, count: int) -> None:
        self._retained_slots = count

    def status(self) -> dict[str, object]:
        return {
            "role": "server",
            "leader": self.node_id,
            "applied": self._commands,
            "decided": self._undecided - 1,
            "log": [min(self._values, default=self._undecided), self._undecided - 1],
        }

    @property
    def open_slots(self) -> dict[int, Snapshot]:
        """The state of the cores whose slots are not decided, for observers."""
        return {slot: instance.snapshot() for slot, instance in self._cores.items()}

    def take_steps(self) -> list[tuple[SlotSteps, ReadSteps]]:
        """Remove and return the segments of steps, oldest first."""
        self._end_segment()
        segments = self._segments
        self._segments = []
        return segments

    def _end_segment(self) -> None:
        self._segments.append((self.steps, self.read_steps))
        self.steps = []
        self.read_steps = ReadSteps()

    # Slots -----------------------------------------------------------------------------------------------------------

    def _core(self, slot: int) -> PaxosCore:
        instance = self._cores.get(slot)
        if instance is None:
            durable = self._acceptors.get(slot, DurableState())
            instance = self._make_slot(self.node_id, self.peers, self._draw_timeout_ticks, durable, slot)
            self._cores[slot] = instance
        return instance

    def _step_slot(self, slot: int, take: Callable[[PaxosCore], core.Effects]) -> None:
        """Run `take` on the core of `slot`, and collect its effects."""
        if self.read_steps.applied:
            self._end_segment()
        instance = self._core(slot)
        before = instance.snapshot()
        effects = take(instance)
        after = instance.snapshot()
        if after != before:
            self.steps.append((slot, before, after))
        if effects.persist is not None:
            self._new_acceptors[slot] = effects.persist
        self._outbox += effects.send
        for message in effects.send:
            if isinstance(message, Chosen):
                self._note_sent(message.dest, slot, len(message.value))
        if effects.chosen is not None:
            self._learn(slot, effects.chosen)

    def _learn(self, slot: int, value: bytes) -> None:
        """Record that `value` is chosen. If this server has accepted it, a note in the next write is enough."""
        stored_acceptor = self._acceptors.get(slot, DurableState())
        accepted = self._new_acceptors.get(slot, stored_acceptor).accepted
        if accepted.ballot and accepted.value == value:
            self._confirmed.append(slot)
        else:
            self._new_acceptors.pop(slot, None)
            self._new_chosen[slot] = value
        self._values[slot] = value
        del self._cores[slot]
        self._skip_decided_slots()

        if self._attempt is not None and self._attempt.slot == slot:
            self._end_attempt(self._attempt, value)

    def _end_attempt(self, attempt: _Attempt, chosen: bytes) -> None:
        """Keep a winning attempt until its slot is applied. After a defeat, queue its requests again, in front."""
        self._attempt = None
        if attempt.value == chosen:
            self._own[attempt.slot] = attempt
            self._defeats = 0
        else:
            self._defeats += 1
            self._proposals.extendleft(reversed(attempt.proposals))
            self._reads = attempt.reads + self._reads

    def _skip_decided_slots(self) -> None:
        while self._undecided in self._values:
            self._undecided += 1

    def _propose(self) -> None:
        """Begin an attempt, unless one is under way or nothing waits.

        If this server has won a slot beyond an undecided one, it first proposes a value without commands for that gap.
        """
        while self._attempt is None:
            # Later commands wait behind a gap, so that this server's commands stay in order.
            has_gap = max(self._own, default=0) > self._undecided
            if not (has_gap or self._proposals or self._reads):
                return
            slot = self._undecided if has_gap else self._slot_to_try()
            if self._slow_peers and self._defers(slot):
                return
            proposals = [] if has_gap else self._take_proposals()
            self._begin_attempt(slot, proposals)

    def _take_proposals(self) -> list[Proposal]:
        """Remove and return the oldest proposals, until they fill a message."""
        proposals = list[Proposal]()
        size = 0
        while self._proposals and size < self._max_message_bytes:
            proposal = self._proposals.popleft()
            proposals.append(proposal)
            size += len(proposal.command)
        return proposals

    def _begin_attempt(self, slot: int, proposals: list[Proposal]) -> None:
        """Propose a new value with the commands of `proposals`. All waiting reads wait for it too."""
        self._values_made += 1
        tag = _TAG.pack(self._number, self._start, self._values_made)
        value = _encode_value(tag, proposals)
        self._attempt = _Attempt(slot, value, proposals, self._reads)
        self._reads = []
        if self.steps or self.read_steps.applied:
            self._end_segment()
        self.read_steps.made.append((tag, value))
        self._step_slot(slot, lambda instance: instance.propose(value, self._defeats))

    def _defers(self, slot: int) -> bool:
        """Return True while another server's value for `slot` is crossing a slow link, for at most one timeout.

        Small values would otherwise always overtake a large one. Meanwhile `_hold` slows the clock.
        """
        if slot not in self._cores or self._cores[slot].proposer not in self._slow_peers:
            return False
        deferred_slot, until = self._deferred
        if deferred_slot != slot:
            until = self._ticks + self._draw_timeout_ticks()
            self._deferred = slot, until
        return self._ticks < until

    def _slot_to_try(self) -> int:
        """Return the first undecided slot, or a later one if priority alone has not won this server its turn."""
        excess_defeats = max(0, self._defeats - 2 * len(self.peers))
        slot = self._undecided + min(excess_defeats, WINDOW // 2)
        while slot in self._values:
            slot += 1
        return slot

    # Other servers ---------------------------------------------------------------------------------------------------

    def _tick(self) -> None:
        self._ticks += 1
        self._asked.clear()
        for slot, instance in list(self._cores.items()):
            # A server that has only promised cannot know how large the value is that may be on its way.
            if instance.has_value:
                self._step_slot(slot, PaxosCore.tick)
        self._silence -= 1
        if self._silence <= 0 and self.peers:
            # Poll the peers in turn, because one may know slots that this server has never heard of.
            self._silence = self._draw_timeout_ticks()
            self._queries += 1
            self._query(self.peers[self._queries % len(self.peers)])

    def _query(self, peer: str) -> None:
        if peer not in self._asked:
            self._asked.add(peer)
            self._outbox.append(Query(self.node_id, peer, self._undecided))

    def _receive(self, message: object) -> None:
        if not _is_log_message(message) or message.dest != self.node_id or message.source not in self.peers:
            return
        match message:
            case Query(source=source, slot=slot):
                self._send_chosen_from(source, slot)
            case Choices():
                self._on_choices(message)
            case Installation():
                self._install(message)
            case _:
                self._on_slot_message(message)

    def _on_choices(self, choices: Choices) -> None:
        """Learn a peer's chosen values. If that was progress and the peer knows more, ask it again at once."""
        undecided_before = self._undecided
        for slot, value in enumerate(choices.values, choices.slot):
            self._receive(Chosen(choices.source, self.node_id, value, slot))
        if undecided_before < self._undecided < choices.known:
            self._asked.discard(choices.source)
            self._query(choices.source)

    def _on_slot_message(self, message: Message) -> None:
        """Pass a message to the core of its slot. A proposer in a decided slot gets the chosen value instead."""
        slot = message.slot
        is_decided = slot < self._undecided or slot in self._values
        if is_decided:
            if isinstance(message, (Prepare, Accept)):
                self._send_chosen_from(message.source, slot)
            return

        seems_to_lag = slot > self._undecided + 1
        if seems_to_lag:
            self._query(message.source)
        if slot <= self._undecided + WINDOW:
            self._step_slot(slot, lambda instance: instance.step(message))

    def _send_chosen_from(self, peer: str, slot: int) -> None:
        """Send `peer` the chosen values from `slot` on or a snapshot, and query it if it is ahead of this server.

        A value beyond a gap is sent too. The peer gets no other answer for that slot, and would propose for ever.
        """
        if slot > self._undecided:
            self._query(peer)
        if slot <= self._snapshot.slot and slot not in self._values:
            self._send_snapshot(peer)
        elif not self._is_on_its_way(peer, slot):
            self._send_choices(peer, slot)

    def _send_snapshot(self, peer: str) -> None:
        snapshot = self._snapshot
        if self._transfers.begin(peer, snapshot.slot, len(snapshot.state), self._ticks):
            self._outbox.append(Installation(self.node_id, peer, snapshot.slot, snapshot.commands, snapshot.state))

    def _send_choices(self, peer: str, first_slot: int) -> None:
        """Send the values of consecutive slots, up to the first gap or until they fill a message."""
        values = list[bytes]()
        size = 0
        for slot in range(first_slot, first_slot + MAX_ANSWER_VALUES):
            if slot not in self._values or size >= self._max_message_bytes:
                break
            values.append(self._values[slot])
            size += len(self._values[slot])
        if values:
            self._outbox.append(Choices(self.node_id, peer, first_slot, tuple(values), self._undecided))
            self._note_sent(peer, first_slot, size)

    def _note_sent(self, peer: str, slot: int, size: int) -> None:
        if size >= BYTES_PER_TIMEOUT:
            arrives_by = self._ticks + self._draw_timeout_ticks() * timeouts_to_send(size)
            self._on_its_way[peer] = slot, arrives_by

    def _is_on_its_way(self, peer: str, slot: int) -> bool:
        """Return True if `peer` was sent a large value for `slot` so recently that a copy would queue behind it."""
        if peer not in self._on_its_way:
            return False
        sent_slot, arrives_by = self._on_its_way[peer]
        return sent_slot == slot and self._ticks < arrives_by

    # The state machine -----------------------------------------------------------------------------------------------

    def _compact(self, state: bytes) -> None:
        # If another server's snapshot has just been installed, `state` is out of date.
        if self._restore is None and self._applied > self._snapshot.slot:
            self._replace_log_by(MachineSnapshot(self._applied, self._commands, state))

    def _install(self, message: Installation) -> None:
        """Skip to a peer's snapshot. Own proposals that it covers have an unknown outcome; their reads start again."""
        if message.slot < self._undecided:
            return
        self._restore = message.state
        self._applied = message.slot
        self._commands = message.commands
        self._undecided = message.slot + 1

        attempts = [self._own.pop(slot) for slot in sorted(self._own) if slot <= message.slot]
        if self._attempt is not None and self._attempt.slot <= message.slot:
            attempts.append(self._attempt)
            self._attempt = None
        for attempt in attempts:
            self._lost += [proposal.context for proposal in attempt.proposals]
            self._reads += attempt.reads
        self._replace_log_by(MachineSnapshot(message.slot, message.commands, message.state))
        self._skip_decided_slots()

    def _replace_log_by(self, snapshot: MachineSnapshot) -> None:
        """Replace the log up to the slot of `snapshot` by that snapshot."""
        self._snapshot = snapshot
        self._is_compacted = True
        for by_slot in (self._cores, self._new_acceptors, self._new_chosen):
            _drop_slots_up_to(by_slot, snapshot.slot)
        self._confirmed = [slot for slot in self._confirmed if slot > snapshot.slot]
        # A peer that is getting an earlier snapshot will need the values after it.
        last_unneeded = min([snapshot.slot - self._retained_slots, *self._transfers.positions(self._ticks)])
        _drop_slots_up_to(self._values, last_unneeded)

    def _apply(self) -> tuple[list[Decided], list[object]]:
        decided = list[Decided]()
        reads = list[object]()
        while self._applied + 1 < self._undecided and len(decided) < self._max_applied:
            self._applied += 1
            self.read_steps.applied = self._applied
            attempt = self._own.pop(self._applied, None)
            for position, command in enumerate(commands_in(self._values[self._applied])):
                self._commands += 1
                context = None if attempt is None else attempt.proposals[position].context
                decided.append(Decided(self._commands, command, context))
            if attempt is not None:
                reads += [context for _, context in attempt.reads]
                self.read_steps.answered += [(number, self._applied) for number, _ in attempt.reads]
        return decided, reads

    def _effects(self) -> Effects:
        persist = None
        if self._new_acceptors or self._new_chosen or self._is_compacted:
            snapshot = self._snapshot if self._is_compacted else None
            confirmed = tuple(self._confirmed)
            persist = Persist(self._start, self._new_acceptors, self._new_chosen, confirmed, snapshot)
            merge(self._acceptors, self._chosen, persist)
            self._starts = self._start
            self._new_acceptors = {}
            self._new_chosen = {}
            self._confirmed = []
            self._is_compacted = False

        restore = self._restore
        self._restore = None
        lost = tuple(self._lost)
        self._lost = []
        send = tuple(self._outbox)
        self._outbox = []
        decided, reads = self._apply()
        return Effects(persist, send, restore, tuple(decided), tuple(reads), undecided=lost)


def _encode_value(tag: bytes, proposals: Sequence[Proposal]) -> bytes:
    parts = [tag]
    for proposal in proposals:
        parts += _LENGTH.pack(len(proposal.command)), proposal.command
    return b"".join(parts)


def commands_in(value: bytes) -> list[bytes]:
    """Return the commands in a value. A malformed value raises no exception, and yields whatever can be parsed."""
    commands = list[bytes]()
    offset = _TAG.size
    while offset + _LENGTH.size <= len(value):
        (length,) = _LENGTH.unpack_from(value, offset)
        start = offset + _LENGTH.size
        offset = start + length
        commands.append(value[start:offset])
    return commands


def _is_log_message(message: object) -> TypeGuard[LogMessage]:
    """Return True if a correct server could have sent `message`.

    Slots have the same range as ballots, so `is_ballot` checks them too.
    """
    match message:
        case Query(source, dest, slot):
            fits = is_ballot(slot)
        case Choices(source, dest, slot, values, known):
            fits = is_ballot(slot) and is_ballot(known) and isinstance(values, tuple)
            fits = fits and all(isinstance(value, bytes) for value in values)
        case Installation(source, dest, slot, commands, state):
            fits = is_ballot(slot) and type(commands) is int and commands >= 0 and isinstance(state, bytes)
        case _:
            return is_well_formed(message) and is_ballot(message.slot)
    return fits and isinstance(source, str) and isinstance(dest, str)
