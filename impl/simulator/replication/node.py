"""One simulated server of a service: the core of any protocol, its disk, its state machine and its tracer."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from ...protocols import CoreFactory, ReplicationProtocol
from ...replication import Compaction, Core, Decided, Effects, Input, Receipt, Tick
from ...trace import Event
from ..clock import Clock
from ..garbling import Garbler
from ..network import Envelope, Network
from ..node import BatchingServer, Task
from ..violations import Finding
from .contract import Contract
from .machine import Registers
from .scenarios import ReplicationScenario


class Listener(Protocol):
    """The callbacks through which servers report to the run.

    `saved` and `restored` get a snapshot of the state machine. `advanced` follows a restore, with the registers'
    versions before it. `turned_away` reports a refused or undecided request; `is_covered` means that a snapshot came
    with it, which may contain the command.
    """

    def report_finding(self, finding: Finding | None) -> None: ...
    def traced(self, events: Iterable[Event]) -> None: ...
    def crashed(self, node: str) -> None: ...
    def stepped(self, node: str) -> None: ...
    def saved(self, data: bytes) -> None: ...
    def restored(self, server: ReplicatedServer, data: bytes) -> None: ...
    def advanced(self, server: ReplicatedServer, before: dict[str, int]) -> None: ...
    def applied(self, server: ReplicatedServer, decided: Decided, result: str | None) -> None: ...
    def may_read(self, server: ReplicatedServer, context: object) -> None: ...
    def turned_away(self, server: ReplicatedServer, context: object, is_covered: bool) -> None: ...


class ReplicatedServer(BatchingServer[Core, Input, Effects, Any, Any]):
    """A server with its disk and its state machine; `core` is None while it is down."""

    def __init__(
        self,
        node_id: str,
        scenario: ReplicationScenario,
        protocol: ReplicationProtocol,
        make_core: CoreFactory,
        clock: Clock,
        network: Network[Any],
        listener: Listener,
        stream: Callable[[str], random.Random],
    ) -> None:
        super().__init__(node_id, scenario, clock, network, stream, None)
        self.machine = Registers()
        self.last_core: Core | None = None
        """The running core, or the one that has crashed last."""
        self._scenario = scenario
        self._protocol = protocol
        self._make_core = make_core
        self._listener = listener
        self._tick_ms = stream(f"{node_id}/clock").randint(scenario.tick_ms, scenario.slowest_tick_ms)
        # The number of commands in the core's last snapshot.
        self._compacted = 0
        # The trace events of the current batch. They are recorded only once its write is durable.
        self._steps: list[Event] = []
        self._extra_compactions = stream(f"{node_id}/whims")
        self._losses = stream(f"{node_id}/snapshots")
        self._garbler = Garbler(stream(f"{node_id}/garbling"))

    def make_core(self, durable: Any) -> Core:
        scenario = self._scenario
        peers = tuple(peer for peer in scenario.node_ids if peer != self.node_id)
        return self._make_core(
            self.node_id, peers, lambda: self._timeouts.randint(*scenario.timeout_ticks), durable=durable
        )

    def receipt(self, envelope: Envelope[Any]) -> Input:
        return Receipt(envelope.payload)

    def receive(self, envelope: Envelope[Any]) -> None:
        if self._scenario.has_bad_inputs and self.idle_core:
            garbled = self._garbler.copies_of(envelope.payload)
            if garbled:
                self._listener.report_finding(self._contract.ignores(garbled))
        super().receive(envelope)

    def _started(self, core: Core) -> None:
        self.last_core = core
        self._contract = Contract(core)
        if self._lives == 1:
            # Only the core knows its protocol's empty durable state, so the disk has held None until now.
            self._disk.durable = core.durable_state()
        self.machine = Registers()
        self._compacted = 0
        self._tracer = self._protocol.make_tracer(core, self._lives > 1)
        self._listener.traced(self._tracer.take())
        self._listener.stepped(self.node_id)

    def _crashed(self) -> None:
        self._listener.crashed(self.node_id)

    def _left_by_crash(self, durable: Any, persist: Any) -> Any:
        """Keep or lose the whole write. If it is kept, its steps count as taken although the server never learnt so."""
        if self._crashes.random() < 0.5:
            return durable
        self._listener.traced(self._steps)
        return durable.after(persist)

    def _handle(self, core: Core, ticks: int, tasks: list[Task[Input, Effects]]) -> None:
        inputs: list[Input] = [Tick(self.slow_peers)] * ticks + [task.cause for task in tasks]
        scenario = self._scenario
        compacts = self._should_compact()
        if compacts:
            inputs.append(self._take_snapshot(core))

        effects = core.handle(inputs)
        self._steps = self._tracer.take()
        before = self._disk.durable
        if scenario.checks_contract:
            self._listener.report_finding(self._contract.handled(inputs, effects))

        def on_written() -> None:
            if scenario.checks_contract:
                self._listener.report_finding(self._contract.written(None if compacts else before, self._disk.durable))
            if compacts:
                # Write a checkpoint, as a driver does that discards its old log.
                self._disk.durable = core.durable_state()
            self._carry_out(effects)
            self._work()

        if effects.persist is None:
            self._carry_out(effects)
        else:
            self._disk.write(effects.persist, on_written)

    @property
    def _is_in_safety_phase(self) -> bool:
        return self._clock.now_ms < self._scenario.safety_phase_ms

    def _should_compact(self) -> bool:
        """Return True if a snapshot is due or, while there are faults, by chance."""
        if self.machine.applied - self._compacted >= self._scenario.compaction_commands:
            return True
        share = self._scenario.compaction_share
        return share > 0 and self._is_in_safety_phase and self._extra_compactions.random() < share

    def _take_snapshot(self, core: Core) -> Compaction:
        data = self.machine.save(self._scenario.workload.snapshot_bytes)
        self._compacted = self.machine.applied
        self._listener.saved(data)
        # A driver that keeps only its latest snapshot must tell a core that may still be sending an older one.
        restart_transfers = getattr(core, "restart_transfers", None)
        if restart_transfers and self._is_in_safety_phase and self._losses.random() < 0.1:
            restart_transfers()
        return Compaction(data)

    def _carry_out(self, effects: Effects) -> None:
        self._listener.traced(self._steps)
        if self._send_or_crash(effects, [(message.dest, message) for message in effects.send]):
            self._serve(effects)
            self._listener.stepped(self.node_id)

    def _serve(self, effects: Effects) -> None:
        """Carry out the effects on the state machine and the clients."""
        # No copy is needed: this is used only after `load`, which replaces the dictionary.
        before = self.machine.versions
        if effects.restore is not None:
            self._listener.restored(self, effects.restore)
            self.machine.load(effects.restore)
            self._compacted = self.machine.applied
            # If commands commute, a snapshot may lack some that are then applied again.
            if not self._scenario.commutes:
                self._listener.advanced(self, before)
        for decided in effects.apply:
            result = self.machine.apply(decided.command)
            self._listener.applied(self, decided, result)
        if effects.restore is not None:
            self._listener.advanced(self, before)
        for context in effects.reads:
            self._listener.may_read(self, context)
        for context in effects.refused:
            self._listener.turned_away(self, context, is_covered=False)
        for context in effects.undecided:
            self._listener.turned_away(self, context, is_covered=effects.restore is not None)
