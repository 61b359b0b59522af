"""One simulated run of a Raft cluster: a safety phase with faults, a liveness phase without, judged at every step."""

from __future__ import annotations

from collections.abc import Callable
from typing import cast

from ...common.paper_cores import adds_messages, is_paper_core
from ...raft import Effects, Message, PaperRaft, RaftCore, Role, Snapshot
from ...raft.general_tracing import named_added_kinds
from ...raft.inputs import Input
from ..entry import scenario_of
from ..faults import FaultInjector
from ..simulation import Simulation
from ..violations import Finding, Judging
from .client import Client
from .node import CoreFactory, RaftNode
from .oracles import Oracles
from .outcome import LAST_COMMANDS, Run
from .recovery import MAX_FAULTS_MS, RecoveryScenario, crossed_pair
from .scenarios import SCENARIOS, RaftScenario, ServiceScenario, draw_scenario, suits_paper_core
from .service_run import ServiceSimulation
from .traces import BasicTrace, ExtendedTrace, GeneralTrace


def simulate(
    seed: int,
    scenario: RaftScenario | str = "default",
    *,
    make_core: CoreFactory | type[PaperRaft] = RaftCore,
    judge: Judging = True,
) -> Run:
    """Simulate `scenario`, given as an object or by name. `seed` determines all random choices.

    Raises OracleViolation at the first violation, unless `judge` is false: then the run continues to its end, so that
    its trace is complete. Raises KeyError if there is no scenario of that name, and ValueError if `make_core` is
    `PaperRaft` or a copy, and the scenario needs an extension.
    """
    scenario = scenario_of(scenario, seed, SCENARIOS, draw_scenario)
    if is_paper_core(make_core) and not suits_paper_core(scenario):
        suitable = ", ".join(name for name, other in SCENARIOS.items() if suits_paper_core(other))
        raise ValueError(f"the scenario {scenario.name!r} needs RaftCore; a core of figure 2 can run {suitable}")
    # The scenarios that suit a paper core use only the part of the interface that it shares with `RaftCore`.
    factory = cast(CoreFactory, make_core)
    if isinstance(scenario, ServiceScenario):
        return ServiceSimulation(seed, scenario, factory, judge).run()
    return _RaftSimulation(seed, scenario, factory, judge).run()


class _RaftSimulation(Simulation[Message]):
    def __init__(self, seed: int, scenario: RaftScenario, make_core: CoreFactory, judge: Judging) -> None:
        commands = [f"v{number}".encode() for number in range(1, scenario.commands + LAST_COMMANDS + 1)]
        is_general = is_paper_core(make_core) and (adds_messages(make_core) or named_added_kinds(make_core))
        trace_class = GeneralTrace if is_general else ExtendedTrace if scenario.is_extended else BasicTrace
        self._trace = trace_class(scenario.node_ids, commands)
        super().__init__(seed, scenario, self._trace.header, judge)
        stream = self.randomness.stream
        self._scenario = scenario
        self._last_commands = commands[scenario.commands :]
        self._oracles = Oracles()
        self._durable: dict[str, Snapshot] = {}
        """The state of each server after its last durable step."""
        self._nodes = {
            node_id: RaftNode(node_id, scenario, make_core, self.clock, self.network, self, stream)
            for node_id in scenario.node_ids
        }
        self.addresses.update(self._nodes)
        self._client = Client(
            self.clock, self._nodes, stream("client"), scenario.command_interval_ms, scenario.down_servers
        )
        self._client.set_commands(commands[: scenario.commands])
        self._faults = FaultInjector(scenario, self.clock, list(self._nodes.values()), self.network, stream("faults"))

    def run(self) -> Run:
        self._run_phases()
        cores = [node.core for node in self._nodes.values() if node.core is not None]
        return Run(
            self.seed,
            self._scenario,
            self.recorder,
            self.clock.now_ms,
            self.network.sent,
            terms=max(core.current_term for core in cores),
            committed=max(core.commit_index for core in cores),
            acknowledged=len(self._client.acknowledged),
            findings=tuple(self.findings),
        )

    # Callbacks from the nodes ----------------------------------------------------------------------------------------

    def stepped(self, node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot) -> None:
        self._durable[node] = after
        self.recorder.record(self._trace.stepped(node, cause, before, effects, after))
        self.report_finding(self._oracles.stepped(node, before, effects, after))

    def applied(self, node: str, effects: Effects, after: Snapshot) -> None:
        for committed in effects.apply:
            self.report_finding(self._oracles.applied(node, committed))
            if self._client.server_applied(node, committed):
                self.report_finding(self._oracles.acknowledge(committed.index, committed.entry, after.current_term))

    def crashed(self, node: str) -> None:
        self.recorder.record(self._trace.crashed(node))
        self._client.server_crashed(node)
        self._faults.restart_later(self._nodes[node])

    def restarted(self, node: str, after: Snapshot) -> None:
        self._trace_start(self._nodes[node], is_restart=True)

    def _trace_start(self, node: RaftNode, *, is_restart: bool) -> None:
        assert node.core is not None
        self.recorder.record(self._trace.started(node.core, is_restart=is_restart))

    # The course of a run ---------------------------------------------------------------------------------------------

    def _run_phases(self) -> None:
        for node in self._nodes.values():
            node.start()
            self._trace_start(node, is_restart=False)
        self.clock.run_until(self._scenario.safety_phase_ms)
        self._end_faults()
        self._client.set_commands(())
        self._require(self._has_converged, "not converged without new work")
        self._client.set_commands(self._last_commands)
        self._require(lambda: self._has_served() and self._has_converged(), "not served and converged")
        if any(finding.is_budget for finding in self.findings):
            return  # A server that has not caught up may lack acknowledged writes.
        for node_id, node in self._nodes.items():
            if node.core is not None:
                self.report_finding(self._oracles.finished(node_id, node.core.snapshot()))

    def _end_faults(self) -> None:
        scenario = self._scenario
        if not isinstance(scenario, RecoveryScenario):
            self._faults.stop()
            return
        if scenario.ends_in_outage:
            self.clock.run_until(MAX_FAULTS_MS, lambda: bool(crossed_pair(self._durable)))
            self.network.reset(scenario.link)
        kept = crossed_pair(self._durable)
        others = [name for name in self._nodes if name not in kept]
        lost = self.randomness.stream("lost servers").sample(others, scenario.lost_servers)
        for name, node in self._nodes.items():
            if node.core is not None and (scenario.ends_in_outage or name in lost):
                node.crash()
        self._faults.stop(lost)
        self._client.avoid(lost)

    def _has_converged(self) -> bool:
        """Return True if the latest term has a leader, and all servers have committed its whole log."""
        cores = [node.core for node in self._nodes.values() if node.core is not None]
        latest = max(core.current_term for core in cores)
        leaders = [core for core in cores if core.role is Role.LEADER and core.current_term == latest]
        if len(leaders) != 1:
            return False
        state = leaders[0].snapshot()
        last_index = state.first_index - 1 + len(state.entries)
        return all(core.commit_index == last_index for core in cores)

    def _has_served(self) -> bool:
        return any(command in self._last_commands for command in self._client.acknowledged[-LAST_COMMANDS:])

    def _require(self, holds: Callable[[], bool], problem: str) -> None:
        limit_ms = self._scenario.liveness_phase_ms
        if not holds():
            self.clock.run_until(self.clock.now_ms + limit_ms, holds)
        if holds():
            return
        states = ", ".join(
            f"{node_id} {node.core.role.value} in term {node.core.current_term}, {node.core.commit_index} committed"
            for node_id, node in self._nodes.items()
            if node.core is not None
        )
        self.report_finding(Finding("liveness", f"{problem} within {limit_ms} ms without faults: {states}"))
