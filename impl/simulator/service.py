"""The phases of a simulated service, for all protocols that tolerate crashes."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Mapping
from random import Random
from typing import Any, Generic, TypeVar

from ..trace import Event, Header
from .faults import FaultInjector
from .load import ONE_LARGE_WRITE
from .node import BatchingServer
from .open_loop import OpenLoop, Ticket
from .quiet import QuietPhase
from .resources import check_memory
from .simulation import Simulation
from .traffic import TrafficMeter
from .violations import Finding, needs_more_servers

WRITE_ATTEMPTS = 3
AnyServer = TypeVar("AnyServer", bound=BatchingServer[Any, Any, Any, Any, Any])


class ServicePhases(Simulation[Any], ABC, Generic[AnyServer]):
    """A run with faults, then with a healed quorum under load, then without any fault.

    A subclass sets `_scenario` and `_servers`, and calls `_add_faults_and_load`. Its run then calls `_run_with_faults`,
    `_run_without_work`, `_run_under_load` and `_run_quietly`, in this order.
    """

    # A `ServiceScenario` of Raft, or a `ReplicationScenario`.
    _scenario: Any
    _servers: Mapping[str, AnyServer]
    # The servers that must make progress: none in the safety phase, then the healed quorum, and all in the quiet phase.
    _quorum: tuple[str, ...] = ()

    @abstractmethod
    def _header(self) -> Header:
        """Return the header of the trace, with all commands that have been proposed."""

    @abstractmethod
    def _send_load(self, ticket: Ticket) -> None:
        """Give a request of the open-loop load to its server."""

    @abstractmethod
    def _has_applied(self, commands: int) -> bool:
        """Return True if the quorum has applied at least this many commands."""

    def _add_faults_and_load(self) -> None:
        scenario = self._scenario
        stream = self.randomness.stream
        self.addresses.update(self._servers)
        self._faults = FaultInjector(scenario, self.clock, list(self._servers.values()), self.network, stream("faults"))
        self._load = OpenLoop(scenario.workload, self.clock, stream("load"), self._servers, self._send_load)
        self._traffic = TrafficMeter(scenario.workload)
        self.network.tap = self._traffic.sent

    def _run_with_faults(self, is_quorum: Callable[[Collection[str]], bool]) -> None:
        """Run the safety phase, and heal a quorum."""
        self.clock.run_until(self._scenario.safety_phase_ms)
        self._quorum = self._faults.end_chaos(is_quorum)
        if self._scenario.down_servers and not is_quorum(self._quorum):
            self.report_finding(needs_more_servers(self._quorum, len(self._servers)))
        self._traffic.watch(self._quorum)
        self._load.watch(self._quorum)

    def _run_without_work(self, has_converged: Callable[[], bool]) -> None:
        """Require the quorum to converge before the clients go on, since a new command can hide a stall.

        A run whose open-loop load continues tests the opposite, that members catch up despite it. It converges last.
        """
        workload = self._scenario.workload
        if workload.interval_ms is not None or workload.burst or workload.flood or has_converged():
            return
        self.clock.run_until(self.clock.now_ms + self._scenario.liveness_phase_ms, has_converged)
        if not has_converged():
            detail = f"not converged without new work: {self._describe_stall()}"
            is_late = self.finishes_late(self._scenario.liveness_phase_ms, has_converged)
            self.report_finding(Finding("liveness", detail, is_budget=is_late))

    def _run_under_load(self, applied: int, count_writes: Callable[[], int]) -> None:
        """Check progress beyond `applied` commands, memory and traffic while the open-loop load continues."""
        scenario = self._scenario
        # A single write on links without faults must succeed at its first attempt.
        is_single = scenario.workload == ONE_LARGE_WRITE
        if scenario.workload.interval_ms is None and not is_single:
            return

        def has_progressed() -> bool:
            if is_single:
                return self._load.has_served_burst
            return self._load.is_steady and self._has_applied(applied)

        self.clock.run_until(self.clock.now_ms + scenario.liveness_phase_ms, has_progressed)
        if not has_progressed():
            # Steady service within the usual latency is a budget. Any service at all is a guarantee.
            halfway_ms = self.clock.now_ms - scenario.liveness_phase_ms // 2
            detail = f"{self._describe_stall()}; requests: {self._load.describe()}"
            if is_single:
                is_slow = self._repeat_single_write()
            else:
                is_slow = self._has_applied(applied) and self._load.has_served_since(halfway_ms)
            self.report_finding(Finding("progress", detail, is_budget=is_slow))
        self._load.stop()
        for name, server in self._servers.items():
            if server.core is not None and scenario.max_items is not None:
                self.report_finding(check_memory(name, server.core, scenario.max_items))
        self.report_finding(self._traffic.check(count_writes()))

    def _repeat_single_write(self) -> bool:
        """Repeat a write that has found no leader, or has lost it. Return True if it succeeds within a few attempts."""
        for _ in range(WRITE_ATTEMPTS):
            self._load.send_burst()
            end_ms = self.clock.now_ms + self._scenario.liveness_phase_ms
            self.clock.run_until(end_ms, lambda: self._load.has_served_burst)
            if self._load.has_served_burst:
                return True
        return False

    def _run_quietly(self, has_converged: Callable[[], bool]) -> None:
        """Run the quiet phase if the scenario has one, and complete the trace."""
        scenario = self._scenario
        if scenario.quiet is not None:
            self._load.stop()
            self._quorum = scenario.node_ids
            quiet = QuietPhase(self, scenario, scenario.quiet, self._servers, self._load, has_converged)
            for finding in quiet.run(self._faults):
                self.report_finding(finding)
        self.recorder.header = self._header()

    def _pause(self, random: Random) -> None:
        if self.clock.now_ms < self._scenario.safety_phase_ms:
            server = random.choice(list(self._servers.values()))
            server.pause(random.randint(*self._scenario.pause_ms))

    def _describe_stall(self) -> str:
        states = "; ".join(f"{name} {self._describe(node.core)}" for name, node in self._servers.items() if node.core)
        return f"{', '.join(self._quorum)} had no faults for {self._scenario.liveness_phase_ms} ms: {states}"

    def _describe(self, core: Any) -> str:
        return str(core.status())

    def report_finding(self, finding: Finding | None) -> None:
        """Report `finding`. First update the trace's header, which must list the commands that the load has added."""
        if finding is not None:
            self.recorder.header = self._header()
        super().report_finding(finding)

    def traced(self, events: Iterable[Event]) -> None:
        self.recorder.record(events)

    def crashed(self, node: str) -> None:
        self._load.crashed(node)
        self._faults.restart_later(self._servers[node])
