"""One simulated run of a Raft service: clients write and read, members come and go, and every answer is checked.

Besides the checks of `service_oracles` and `leadership`:

linearizability        the log orders the writes, and a read sees every write and read that was answered before it
acknowledged writes    the members of the healed quorum have them in the end
requests, durability   see `contract`
progress               under load, the healed quorum reaches steady service and catches up
liveness               before new work and after it, its members apply the leader's whole log
memory, traffic        see `comitia.impl.simulator.resources` and `comitia.impl.simulator.traffic`
refusals               a core refuses no message of a correct server, and all the bad inputs of `misuse`

Some scenarios add the checks of `comitia.impl.simulator.quiet`.

The base class `ServicePhases` has the phases, which `run` calls in this order:

_run_with_faults    injects faults through `_faults`, and at its end repairs some servers: the *healed quorum* `_quorum`
_run_without_work   requires that quorum to converge without new commands
_run_under_load     requires progress under `_load`, while `_traffic` meters the messages
_run_quietly        runs the quiet phase, if the scenario has one

`_load` sends requests without waiting for answers, and tracks each with a `Ticket`.
"""

from __future__ import annotations

import json
import random
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ...raft import CommittedEntry, Effects, MachineSnapshot, Membership, Message, RaftCore, Role
from ...raft.inputs import Change, Proposals, Read, Transfer
from ...raft.messages import TimeoutNow
from ...raft.tracing import make_extended_header, servers_in
from ...trace import Event, Header
from ..network import Envelope
from ..open_loop import Fate, Ticket
from ..service import ServicePhases
from ..violations import Finding, Judging
from .client import Client
from .leadership import Leadership
from .node import CoreFactory
from .operator import Operator
from .outcome import LAST_COMMANDS, Run
from .scenarios import ServiceScenario
from .service_node import ServiceNode
from .service_oracles import ServiceOracles


@dataclass(frozen=True, slots=True)
class _Read:
    """The context of a read: the last index that a client had seen when it was sent, and its ticket if it is load."""

    needed: int
    ticket: Ticket | None = None


class _Write(NamedTuple):
    """A write of the load that a leader has appended in `term`."""

    term: int
    ticket: Ticket


class ServiceSimulation(ServicePhases[ServiceNode]):
    """A cluster of `make_core` in one scenario."""

    _scenario: ServiceScenario

    def __init__(self, seed: int, scenario: ServiceScenario, make_core: CoreFactory, judge: Judging) -> None:
        commands = [f"command {number}".encode() for number in range(1, scenario.commands + LAST_COMMANDS + 1)]
        first = Membership(frozenset(scenario.node_ids))
        super().__init__(seed, scenario, make_extended_header(scenario.all_ids, commands, first), judge)
        stream = self.randomness.stream
        self._scenario = scenario
        self._commands = commands
        self._last_commands = commands[scenario.commands :]
        self._servers = {
            node_id: ServiceNode(node_id, scenario, make_core, self.clock, self.network, self, stream)
            for node_id in scenario.all_ids
        }
        self._client = Client(
            self.clock, self._servers, stream("client"), scenario.command_interval_ms, scenario.down_servers
        )
        self._client.set_commands(commands[: scenario.commands])
        self._add_faults_and_load()
        self._oracles = ServiceOracles(self._servers, first, scenario.workload.snapshot_bytes)
        # The last index that any client has been told of, by a write or by a read.
        self._answered_index = 0
        # The unanswered writes of each server, by index.
        self._writes: dict[str, dict[int, _Write]] = {node_id: {} for node_id in self._servers}
        self.network.tap = self._on_send
        self._leadership = Leadership(scenario)
        self._first_membership = first
        # The last committed membership, and the index of its entry.
        self._membership = first
        self._membership_index = 0
        # The memberships that leaders have appended, with their indexes.
        self._appended: set[tuple[int, Membership]] = set()
        self._operator = Operator(self._servers, self._is_quorum)
        self._pauses_reads = False

    def run(self) -> Run:
        """Simulate both phases. Raises OracleViolation."""
        for node in self._servers.values():
            node.start()
        scenario = self._scenario
        self.repeat(scenario.read_interval_ms, self._send_read, self.randomness.stream("reads"))
        self.repeat(scenario.pause_interval_ms, self._pause, self.randomness.stream("pauses"))
        self.repeat(scenario.churn_interval_ms, self._churn, self.randomness.stream("churn"))
        self.repeat(scenario.snapshot_loss_interval_ms, self._lose_snapshot, self.randomness.stream("snapshots"))

        self._run_with_faults(self._is_quorum)
        self._client.set_commands(())
        self._pauses_reads = True
        self._run_without_work(self._has_caught_up)
        self._pauses_reads = False

        self._client.set_commands(self._last_commands)
        self._run_under_load(len(self._oracles.committed), self._count_load_writes)
        self.clock.run_until(self.clock.now_ms + scenario.liveness_phase_ms, self._has_converged)
        self.report_finding(self._check_end())

        self._pauses_reads = True
        self._client.set_commands(())
        self._run_quietly(self._has_converged)
        cores = [node.core for node in self._servers.values() if node.core is not None]
        return Run(
            self.seed,
            scenario,
            self.recorder,
            self.clock.now_ms,
            self.network.sent,
            terms=max(core.current_term for core in cores),
            committed=max(core.commit_index for core in cores),
            acknowledged=len(self._client.acknowledged),
            findings=tuple(self.findings),
        )

    def _count_load_writes(self) -> int:
        return sum(command.startswith(b"load") for command in self._commands)

    def _is_quorum(self, members: Collection[str]) -> bool:
        """Return True if `members` can elect and commit in the committed membership, and in any that may follow."""
        members = [name for name in members if self._servers[name].has_joined]
        pending = (membership for appended_at, membership in self._appended if appended_at > self._membership_index)
        core = self._servers[self._scenario.node_ids[0]].last_core
        assert core is not None
        return all(core.can_serve(members, membership) for membership in (self._membership, *pending))

    @property
    def _is_healed(self) -> bool:
        """True once the phase with faults has ended."""
        return bool(self._quorum)

    # Overrides that `ServicePhases` calls ----------------------------------------------------------------------------

    def _header(self) -> Header:
        """Return the trace's header. To the specification, each incarnation of a replaced member is another server."""
        changes = (json.loads(event.to_json(0)) for event in self.recorder.events if event.action == "ChangeMembership")
        servers = servers_in(changes).union(self._scenario.all_ids)
        return make_extended_header(sorted(servers), self._commands, self._first_membership)

    def _has_applied(self, commands: int) -> bool:
        members = self._members()
        return members is not None and all(core.last_applied >= commands for core in members)

    def _repeat_single_write(self) -> bool:
        """Also accept a write that the next leader commits, after an impatient one has stepped down."""
        if super()._repeat_single_write():
            return True
        values = (entry.value for entry in self._oracles.committed.values())
        return any(isinstance(value, bytes) and value.startswith(b"load") for value in values)

    def _send_load(self, ticket: Ticket) -> None:
        node = self._servers[ticket.server]

        def taken(effects: Effects) -> None:
            if effects.refused is not None:
                self._load.settle(ticket, Fate.FAILED)
            elif effects.position is not None:
                self._writes[ticket.server][effects.position.index] = _Write(effects.position.term, ticket)

        if ticket.is_read:
            node.take(Read(_Read(self._answered_index, ticket)), taken)
        else:
            self._commands.append(f"load {ticket.number}".encode().ljust(self._scenario.workload.command_bytes))
            node.take(Proposals((self._commands[-1],)), taken)

    # Reads and changes of membership ---------------------------------------------------------------------------------

    def _send_read(self, random: random.Random) -> None:
        if self._pauses_reads:
            return
        node = random.choice(list(self._servers.values()))
        if node.core is not None and node.core.leader is not None:
            node = self._servers[node.core.leader]
        node.take(Read(_Read(self._answered_index)))

    def _lose_snapshot(self, random: random.Random) -> None:
        if not self._is_healed:
            random.choice(list(self._servers.values())).replace_snapshot()

    def _churn(self, random: random.Random) -> None:
        """Ask a leader to hand over, or to change the membership."""
        leaders = [node for node in self._servers.values() if node.core is not None and node.core.role is Role.LEADER]
        if self.clock.now_ms >= self._scenario.safety_phase_ms or not leaders:
            return
        leader = random.choice(leaders)
        others = [node_id for node_id in self._servers if node_id != leader.node_id]
        core = leader.core
        assert core is not None
        if self._scenario.rejoins:
            membership = self._operator.replace(core, random) if self._has_settled_membership(core) else None
            if membership is not None:
                leader.take(Change(membership))
        elif random.random() < 0.3 or not self._scenario.spares:
            leader.take(Transfer(random.choice(others)))
        else:
            self._faults.isolate_by_chance(leader)
            leader.take(Change(self._operator.reshuffle(core, random)))

    def _has_settled_membership(self, leader: RaftCore) -> bool:
        """Return True if no change of membership is in progress, and the leader knows that."""
        knows_commit = leader.commit_index >= max(self._membership_index, leader.log.membership_index)
        return knows_commit and leader.membership == self._membership and not self._membership.is_joint

    # Callbacks from the servers --------------------------------------------------------------------------------------

    def crashed(self, node: str) -> None:
        self._client.server_crashed(node)
        self._writes[node].clear()
        super().crashed(node)

    def _on_send(self, envelope: Envelope[Message]) -> None:
        self._traffic.sent(envelope)
        node = self._servers[envelope.source]
        self.report_finding(self._leadership.sent(node.core, envelope.payload, self.clock.now_ms))
        if self._scenario.lease_ticks and isinstance(envelope.payload, TimeoutNow):
            # Tempt the leader to read by its lease just after it has handed over.
            self.clock.after(0, lambda: node.take(Read(_Read(self._answered_index))))

    def handled(self, node: ServiceNode, core: RaftCore, events: Sequence[Event]) -> None:
        """Check a server's leases, membership and leadership after a batch. Fail its writes if it no longer leads."""
        for finding in self._leadership.stepped(core, events, self.clock.now_ms, node.clock_stopped_until_ms):
            self.report_finding(finding)
        self._load.stepped(node.node_id)
        self.report_finding(self._oracles.check_membership(node.node_id, core))

        if core.role is Role.LEADER:
            if core.log.membership_index > core.commit_index:
                self._appended.add((core.log.membership_index, core.membership))
            for finding in self._oracles.check_leader(node.node_id, core):
                self.report_finding(finding)
        else:
            while self._writes[node.node_id]:
                _, write = self._writes[node.node_id].popitem()
                self._load.settle(write.ticket, Fate.FAILED)

    def compacted(self, node: ServiceNode, snapshot: MachineSnapshot) -> None:
        self.report_finding(self._oracles.check_compaction(node.node_id, snapshot))

    def restored(self, node: ServiceNode, snapshot: MachineSnapshot) -> None:
        self._traffic.restored(node.node_id)
        self.report_finding(self._oracles.check_restore(node.node_id, snapshot))

    def applied_entry(self, node: ServiceNode, committed: CommittedEntry) -> None:
        self.report_finding(self._oracles.check_applied(node.node_id, committed))
        agreed = self._oracles.committed[committed.index]
        if self._client.server_applied(node.node_id, committed):
            self._answered_index = max(self._answered_index, committed.index)
        if isinstance(agreed.value, Membership):
            self._on_membership_applied(node, committed.index, agreed.value)
        if committed.index in self._writes[node.node_id]:
            self._answer_write(node, committed.index, agreed.term)
            self._faults.isolate_by_chance(node)
            self._answered_index = max(self._answered_index, committed.index)

    def _on_membership_applied(self, node: ServiceNode, index: int, membership: Membership) -> None:
        if index > self._membership_index:
            self._membership = membership
            self._membership_index = index
        elif membership.is_quorum({node.node_id}):
            # A lagging server passes a membership in which it needs nobody else.
            self._faults.isolate_by_chance(node)

    def _answer_write(self, node: ServiceNode, index: int, committed_term: int) -> None:
        """Settle the write that `node` has appended at `index`. It has failed if another leader has replaced it."""
        write = self._writes[node.node_id].pop(index)
        fate = Fate.SERVED if write.term == committed_term else Fate.FAILED
        self._load.settle(write.ticket, fate)

    def read(self, node: ServiceNode, context: object) -> None:
        assert isinstance(context, _Read)
        if node.machine.applied < context.needed:
            detail = f"{node.node_id} answers a read at {node.machine.applied}, asked when {context.needed} was known"
            self.report_finding(Finding("linearizability", detail))
        self._answered_index = max(self._answered_index, node.machine.applied)
        if context.ticket is not None:
            self._load.settle(context.ticket, Fate.SERVED)

    def read_failed(self, context: object) -> None:
        assert isinstance(context, _Read)
        if context.ticket is not None:
            self._load.settle(context.ticket, Fate.FAILED)

    # The end ---------------------------------------------------------------------------------------------------------

    def _members(self) -> list[RaftCore] | None:
        """Return the cores of the leader and of the healed members that can hear it, or None if nobody leads."""
        cores = {node_id: node.core for node_id, node in self._servers.items() if node.core is not None}
        leaders = [core for core in cores.values() if core.role is Role.LEADER]
        if not leaders:
            return None
        leader = max(leaders, key=lambda core: core.current_term)
        peers = sorted(leader.membership.members.intersection(self._quorum) - {leader.node_id})
        return [leader, *(cores[peer] for peer in peers if self.network.connects(peer, leader.node_id))]

    def _has_converged(self) -> bool:
        """Return True if a client has been served in the liveness phase, and the members have caught up."""
        served = any(command in self._last_commands for command in self._client.acknowledged[-LAST_COMMANDS:])
        # With open-loop load, this client's commands are not required.
        return bool(served or self._scenario.workload.chaos_interval_ms) and self._has_caught_up()

    def _has_caught_up(self) -> bool:
        members = self._members()
        if members is None:
            return False
        leader = members[0]
        return all(core.last_applied == leader.log.last_index and core.leader == leader.node_id for core in members)

    def _describe(self, core: RaftCore) -> str:
        return f"{core.role.value} in term {core.current_term}, {core.commit_index} committed"

    def _check_end(self) -> Finding | None:
        if not self._has_converged():
            return Finding("liveness", f"not converged although {self._describe_stall()}")
        for core in self._members() or ():
            commands = set(self._servers[core.node_id].machine.commands)
            lost = [command for command in self._client.acknowledged if command not in commands]
            if lost:
                return Finding("acknowledged writes", f"{core.node_id} ends without {lost[0]!r}")
        return None
