"""One simulated run of a service on any protocol: clients write and read while there are faults, and every step is
judged.

Besides what `oracles` says of the commands that are applied:

linearizability        what the clients were told of each register fits one order of their operations
liveness               once faults cease, clients are served, and all servers apply all that any has applied

So every server ends with the writes that were acknowledged, for a server had applied them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from ...protocols import CoreFactory, ReplicationProtocol, find_protocol
from ...replication import Decided
from ...trace import Event
from .. import simulation
from ..entry import Simulator
from ..faults import FaultInjector
from ..simulation import Simulation
from ..violations import Finding
from .clients import Client, History
from .machine import Request
from .node import ReplicatedServer
from .oracles import Oracles
from .scenarios import SCENARIOS, ReplicationScenario, draw_scenario


@dataclass(frozen=True)
class Run(simulation.Run):
    """What a run left behind: the commands that were applied, the operations that clients know the result of, and the
    snapshots that replaced the state of a server."""

    applied: int
    answered: int
    restored: int

    @property
    def summary(self) -> str:
        return (
            f"{self.applied} commands applied, {self.answered} operations answered, {self.restored} snapshots restored"
        )


def simulate(
    protocol: ReplicationProtocol | str,
    seed: int,
    scenario: ReplicationScenario | str = "service",
    *,
    make_core: CoreFactory | None = None,
    judge: bool = True,
) -> Run:
    """Run a service on `protocol` (or the registered one of that name) through `scenario` (or the one of that name),
    all chance coming from `seed`. `make_core` makes a variant of its core.

    Raises OracleViolation as soon as a guarantee is broken, unless `judge` is false: then the run goes on to its end,
    for the sake of its trace. Raises KeyError if there is no protocol or scenario of the name.
    """
    if isinstance(protocol, str):
        protocol = find_protocol(protocol)
    if isinstance(scenario, str):
        scenario = SCENARIOS[scenario]
    return _ServiceSimulation(protocol, seed, scenario, make_core or protocol.make_core, judge).run()


def simulator_of(protocol: ReplicationProtocol) -> Simulator:
    """Return the simulator of a service on `protocol`."""
    return Simulator(protocol.name, partial(simulate, protocol), SCENARIOS, "service", draw_scenario)


class _ServiceSimulation(Simulation[Any]):
    def __init__(
        self,
        protocol: ReplicationProtocol,
        seed: int,
        scenario: ReplicationScenario,
        make_core: CoreFactory,
        judge: bool,
    ) -> None:
        super().__init__(seed, scenario, protocol.make_header(scenario.node_ids, ()), judge)
        stream = self.randomness.stream
        self._protocol = protocol
        self._scenario = scenario
        self._history = History()
        self._oracles = Oracles(self._history.proposed)
        self._restored = 0
        self._servers = {
            node_id: ReplicatedServer(node_id, scenario, protocol, make_core, self.clock, self.network, self, stream)
            for node_id in scenario.node_ids
        }
        self.addresses.update(self._servers)
        self._clients = {
            name: Client(name, scenario, self._servers, self.clock, stream(name), self._history)
            for name in (f"c{number}" for number in range(1, scenario.clients + 1))
        }
        self._faults = FaultInjector(scenario, self.clock, list(self._servers.values()), self.network, stream("faults"))

    def run(self) -> Run:
        """The whole run. Raises OracleViolation."""
        scenario = self._scenario
        for server in self._servers.values():
            server.start()
        self.repeat(scenario.pause_interval_ms, self._pause, self.randomness.stream("pauses"))
        self.clock.run_until(scenario.safety_phase_ms)
        self._faults.stop()
        for client in self._clients.values():
            client.finish(scenario.last_operations)
        self.clock.run_until(self.clock.now_ms + scenario.liveness_phase_ms, self._has_converged)
        for client in self._clients.values():
            client.end()
        self.object(self._end())
        self._name_commands()
        return Run(
            self.seed,
            scenario,
            self.recorder,
            self.clock.now_ms,
            self.network.sent,
            applied=self._oracles.applied,
            answered=sum(client.answered for client in self._clients.values()),
            restored=self._restored,
            findings=tuple(self.findings),
        )

    def object(self, finding: Finding | None) -> None:
        if finding is not None:
            self._name_commands()
        super().object(finding)

    def _name_commands(self) -> None:
        """Which commands there are is known when the clients have sent them."""
        self.recorder.header = self._protocol.make_header(self._scenario.node_ids, self._history.proposed)

    def _pause(self, random: Random) -> None:
        if self.clock.now_ms < self._scenario.safety_phase_ms:
            random.choice(list(self._servers.values())).pause(random.randint(*self._scenario.pause_ms))

    # What the servers report -----------------------------------------------------------------------------------------

    def traced(self, events: Iterable[Event]) -> None:
        self.recorder.record(events)

    def crashed(self, node: str) -> None:
        self._faults.restart_later(self._servers[node])

    def saved(self, data: bytes) -> None:
        self._oracles.saved(data)

    def restored(self, server: ReplicatedServer, data: bytes, applied_before: int) -> None:
        self._restored += 1
        self.object(self._oracles.restores(server.node_id, data, applied_before, server.machine.applied))

    def applied(self, server: ReplicatedServer, decided: Decided, result: str | None) -> None:
        self.object(self._oracles.applies(server.node_id, server.machine.applied - 1, decided))
        if decided.context is not None:
            self._answer(decided.context, result)

    def may_read(self, server: ReplicatedServer, context: object) -> None:
        assert isinstance(context, Request)
        self._answer(context, server.machine.read(context.key))

    def turned_away(self, server: ReplicatedServer, context: object) -> None:
        assert isinstance(context, Request) and server.core is not None
        self._clients[context.client].turn_away(context, server.core.leader)

    def _answer(self, context: object, result: str | None) -> None:
        assert isinstance(context, Request)
        self._clients[context.client].answer(context, result)

    # The end ---------------------------------------------------------------------------------------------------------

    def _has_converged(self) -> bool:
        return all(client.is_done for client in self._clients.values()) and all(
            server.machine.applied == self._oracles.applied for server in self._servers.values()
        )

    def _end(self) -> Finding | None:
        servers = self._servers.values()
        if not self._has_converged():
            states = "; ".join(
                f"{server.node_id} {server.core.status()}" for server in servers if server.core is not None
            )
            detail = f"not converged within {self._scenario.liveness_phase_ms} ms without faults: {states}"
            return Finding("liveness", detail)
        if len({server.machine.save() for server in servers}) > 1:
            return Finding("agreement", "the servers end with different states")
        key = self._history.find_contradiction()
        return None if key is None else Finding("linearizability", f"no order explains what clients were told of {key}")
