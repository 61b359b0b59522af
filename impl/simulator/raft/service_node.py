"""One simulated server of a Raft service: it handles its inputs in batches, and sends while its disk writes.

`BatchingServer` collects the inputs, and describes the overridden methods. A *founder* is one of the initial voters.
Any other server, and a founder after `wipe`, starts empty with a random nonce and waits for a leader to admit it.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Protocol

from ...raft import (
    AppendResponse,
    CommittedEntry,
    Config,
    DurableState,
    Effects,
    MachineSnapshot,
    Membership,
    Message,
    Persist,
    Position,
    RaftCore,
    Refusal,
)
from ...raft.effects import Outcome
from ...raft.inputs import CompactionAt, Input, Proposal, Receipt, Tick
from ...raft.tracing import IncarnationTracer
from ...replication import Compaction
from ...trace import Event
from ..clock import Clock
from ..garbling import Garbler
from ..network import Envelope, Network
from ..node import BatchingServer, Task
from ..violations import Finding
from .calls import call, call_batch
from .contract import Contract
from .misuse import check_misuse
from .node import CoreFactory
from .scenarios import ServiceScenario


class Machine:
    """The state machine of the service: the list of applied commands, without their padding."""

    def __init__(self, snapshot: MachineSnapshot | None = None) -> None:
        self.applied = 0
        self.commands: list[bytes] = []
        if snapshot is not None:
            self.load(snapshot)

    def load(self, snapshot: MachineSnapshot) -> None:
        self.applied = snapshot.index
        self.commands = snapshot.data.rstrip().splitlines()

    def save(self, size: int = 0) -> bytes:
        return b"\n".join(self.commands).ljust(size)

    def apply(self, committed: CommittedEntry) -> None:
        assert committed.index == self.applied + 1
        self.applied = committed.index
        if isinstance(committed.entry.value, bytes):
            self.commands.append(committed.entry.value.rstrip())


class ServiceObserver(Protocol):
    """The callbacks through which servers report to the run."""

    def report_finding(self, finding: Finding | None) -> None: ...
    def traced(self, events: Iterable[Event]) -> None: ...
    def crashed(self, node: str) -> None: ...
    def handled(self, node: ServiceNode, core: RaftCore, events: Sequence[Event]) -> None: ...
    def compacted(self, node: ServiceNode, snapshot: MachineSnapshot) -> None: ...
    def restored(self, node: ServiceNode, snapshot: MachineSnapshot) -> None: ...
    def applied_entry(self, node: ServiceNode, committed: CommittedEntry) -> None: ...
    def read(self, node: ServiceNode, context: object) -> None: ...
    def read_failed(self, context: object) -> None: ...


class ServiceNode(BatchingServer[RaftCore, Input, Effects, Message, DurableState]):
    """A server with its disk and its state machine; `core` is None while it is down."""

    def __init__(
        self,
        node_id: str,
        scenario: ServiceScenario,
        make_core: CoreFactory,
        clock: Clock,
        network: Network[Message],
        observer: ServiceObserver,
        stream: Callable[[str], random.Random],
    ) -> None:
        super().__init__(node_id, scenario, clock, network, stream, DurableState())
        self._make_core = make_core
        self.last_core: RaftCore | None = None
        """The core of the latest start. It outlasts a crash, so that the simulation can ask its quorum rules."""
        self._service = scenario
        self._listener = observer
        self._tick_ms = stream(f"{node_id}/clock").randint(scenario.tick_ms, scenario.slowest_tick_ms)
        self._founders = scenario.node_ids if node_id in scenario.node_ids else ()
        self._has_run = False
        self.has_joined = bool(self._founders)
        """False from an empty start until the disk has the entry that admitted this server."""
        self._nonces = stream(f"{node_id}/nonces")
        self._calls = stream(f"{node_id}/calls")
        self.machine = Machine()
        self._garbler = Garbler(stream(f"{node_id}/garbling"))

    def make_core(self, durable: DurableState) -> RaftCore:
        scenario = self._service
        least, most = scenario.election_timeout_ticks
        joining: tuple[Any, ...] = () if self._founders else (Membership(frozenset()), self._nonces.getrandbits(63))
        self.last_core = self._make_core(
            self.node_id,
            tuple(name for name in self._founders if name != self.node_id),
            Config(
                heartbeat_ticks=scenario.heartbeat_ticks,
                max_entries_per_message=scenario.max_entries_per_message,
                max_bytes_per_message=scenario.max_bytes_per_message,
                max_inflight_messages=scenario.max_inflight_messages,
                max_entries_per_apply=10,
                max_snapshot_bytes=scenario.workload.snapshot_bytes + 2**16,
                retained_entries=scenario.retained_entries,
                conflict_hints=True,
                pre_vote=True,
                check_quorum=True,
                election_ticks=least,
                lease_ticks=scenario.lease_ticks,
                overlap_persist=True,
                defer_commit_index=scenario.defer_commit_index,
                membership_changes=bool(scenario.spares or scenario.rejoins),
            ),
            lambda: self._timeouts.randint(least, most),
            durable,
            *joining,
        )
        return self.last_core

    def _started(self, core: RaftCore) -> None:
        self.machine = Machine(self._disk.durable.snapshot)
        self._tracer = IncarnationTracer(core, is_restart=self._has_run)
        self._contract = Contract(core)
        self._has_run = True
        self._listener.traced(self._tracer.take())

    def _crashed(self) -> None:
        self._listener.crashed(self.node_id)

    def receipt(self, envelope: Envelope[Message]) -> Input:
        return Receipt(envelope.payload, envelope.message_id)

    def receive(self, envelope: Envelope[Message]) -> None:
        core = self.idle_core if self._service.has_bad_inputs else None
        if core is not None:
            self._give_bad_inputs(core, envelope.payload)
        super().receive(envelope)

    def _give_bad_inputs(self, core: RaftCore, original: Message) -> None:
        """Check that the core refuses malformed copies of a message and, now and then, the inputs of `misuse`."""
        garbled = self._garbler.copies_of(original)
        for message in garbled:
            if core.step(message).refused is None:  # pyright: ignore[reportArgumentType]
                self._listener.report_finding(Finding("refusals", f"{self.node_id} does not refuse {message!r:.300}"))
        if garbled and self._crashes.random() < 0.2:
            self._listener.report_finding(check_misuse(core))

    def wipe(self) -> None:
        """Crash and lose the disk. The server restarts as a spare."""
        if self.core is not None:
            self.crash()
        self._disk.durable = DurableState()
        self._founders = ()
        self._has_run = self.has_joined = False

    def _handle(self, core: RaftCore, ticks: int, tasks: list[Task[Input, Effects]]) -> None:
        """Give one batch to the core, check the result, and carry out the effects that need not wait for the disk.

        `_finish` follows after the write.
        """
        inputs = self._make_batch(core, ticks, tasks)
        effects, all_outcomes = self._call(core, inputs)
        outcomes = all_outcomes[ticks:]
        self._check_accepted(inputs, all_outcomes)

        events = self._tracer.take()
        self._listener.traced(events)
        self._listener.report_finding(self._contract.handled(inputs, all_outcomes, effects))
        self._listener.handled(self, core, events)

        for message in effects.early:
            self.post(message.dest, message)
        self._apply(effects)
        if effects.persist is not None and effects.persist.snapshot is not None:
            self._listener.compacted(self, effects.persist.snapshot)

        def on_written() -> None:
            self._finish(effects, tasks, outcomes)
            self._work()

        if effects.persist is None:
            self._finish(effects, tasks, outcomes)
        else:
            self._disk.write(effects.persist, on_written)

    def _make_batch(self, core: RaftCore, ticks: int, tasks: list[Task[Input, Effects]]) -> list[Input]:
        """List the ticks, then the tasks, then a compaction if one is due."""
        inputs: list[Input] = [Tick(self.slow_peers)] * ticks + [self._with_context(task.cause) for task in tasks]
        if core.last_applied - core.log.snapshot_index >= self._service.compaction_entries:
            data = self.machine.save(self._service.workload.snapshot_bytes)
            inputs.append(self._calls.choice((CompactionAt(self.machine.applied, data), Compaction(data))))
        return inputs

    def _check_accepted(self, inputs: list[Input], outcomes: tuple[Outcome, ...]) -> None:
        for cause, outcome in zip(inputs, outcomes, strict=True):
            # A message has an outcome only if it is refused, and these messages all come from correct servers.
            if outcome is not None and isinstance(cause, Receipt) and not _is_rejection(cause.message):
                self._listener.report_finding(
                    Finding("refusals", f"{self.node_id} refuses {cause.message!r:.300}: {outcome}")
                )

    def _with_context(self, cause: Input) -> Input:
        """Give most proposals a context, which `Contract` expects back."""
        if isinstance(cause, Proposal) and self._calls.random() < 0.8:
            return replace(cause, context=[cause.command])
        return cause

    def _call(self, core: RaftCore, inputs: list[Input]) -> tuple[Effects, tuple[Outcome, ...]]:
        """Call the core in a randomly chosen way, and return the effects and the outcome of each input."""
        # A single input that is refused returns no other effects, so pending work needs `handle`.
        if len(inputs) != 1 or core.has_more or self._calls.random() < 0.5:
            return call_batch(core, inputs)
        effects = call(core, inputs[0])
        return effects, (effects.refused or effects.position,)

    def replace_snapshot(self) -> None:
        """Take a snapshot out of turn, as a driver does that has lost the file of the last one."""
        if self.core is not None:
            self.core.restart_transfers()
            self.take(CompactionAt(self.machine.applied, self.machine.save(self._service.workload.snapshot_bytes)))

    def _apply(self, effects: Effects) -> None:
        if effects.restore is not None:
            self.machine.load(effects.restore)
            self._listener.restored(self, effects.restore)
        for committed in effects.apply:
            self.machine.apply(committed)
            self._listener.applied_entry(self, committed)
        for context in effects.reads:
            self._listener.read(self, context)
        for context in effects.failed_reads:
            self._listener.read_failed(context)

    def _finish(
        self, effects: Effects, tasks: list[Task[Input, Effects]], outcomes: tuple[Position | Refusal | None, ...]
    ) -> None:
        """Carry out the effects that had to wait for the disk."""
        assert self.core is not None
        self.has_joined = not self.core.is_joining
        if effects.persist is not None or effects.send:
            self._listener.traced(self._tracer.saved())
            self._listener.report_finding(self._contract.written(self._disk.durable))
        # There is one more outcome than tasks if the batch ended with a compaction.
        for task, outcome in zip(tasks, outcomes, strict=False):
            if task.then is not None:
                is_refused = isinstance(outcome, Refusal)
                task.then(Effects(refused=outcome) if is_refused else Effects(position=outcome))
        self._send_or_crash(effects, [(message.dest, message) for message in effects.send])

    def _left_by_crash(self, durable: DurableState, persist: Persist) -> DurableState:
        """Keep none, a prefix or all of the write. `Persist` gives the order of its parts."""
        match self._crashes.choice(("nothing", "term and vote", "some entries", "all")):
            case "nothing":
                return durable
            case "term and vote":
                return durable.after(replace(persist, truncate_from=None, entries=(), snapshot=None))
            case "some entries":
                prefix = persist.entries[: self._crashes.randint(0, len(persist.entries))]
                return durable.after(replace(persist, entries=prefix))
            case _:
                return durable.after(persist)


def _is_rejection(message: object) -> bool:
    """Return True for a rejected append. It may concern a longer log that the leader had in an earlier term."""
    return isinstance(message, AppendResponse) and not message.success
