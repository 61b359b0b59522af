"""Measures the commit latency of each protocol's core, with one member and one client at every site.

Latency is the time from a client's request until the client knows the result. The cluster is otherwise idle, nothing
fails, and disks and processors take no time. A message takes half of the round-trip time in its sender's row.

A client asks the leader, or its local member if the protocol has no leader. With the Byzantine protocols it waits for
f + 1 replies. Tendermint and HotStuff get the request at every member, and are measured with each as first proposer.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from ... import hotstuff, pbft, raft, tendermint
from ...agreement import Effects, Replica
from ...pbft.inputs import Executed, give
from ...pbft.inputs import Receipt as PbftReceipt
from ...pbft.messages import Reply, Request
from ...protocols import REGISTERED, ReplicationProtocol, find_protocol
from ...quorum import byzantine_witness, tolerated_byzantine_faults
from ...replication import Input, Proposal, Receipt, Tick
from ...signing import Authentication, Scheme, Signed, SymmetricKeyring
from ..clock import Clock
from ..randomness import Randomness
from .matrix import Matrix

_STEPS_PER_MS = 2000
"""The clock counts half microseconds here, so that half of a round-trip time with three decimals is exact."""
_NEVER_TICKS = 10**9
_CLIENT = "client"


@dataclass(frozen=True, slots=True)
class Latencies:
    """The commit latency of one protocol, in a cluster that tolerates `faults`.

    `samples_ms` has an entry for each site: one latency, or one for each first proposer if members take turns.
    """

    protocol: str
    faults: int
    samples_ms: tuple[tuple[float, ...], ...]

    @property
    def means_ms(self) -> tuple[float, ...]:
        """The mean latency at each site."""
        return tuple(sum(samples) / len(samples) for samples in self.samples_ms)


def measure_latencies(matrix: Matrix, leader: int = 0) -> list[Latencies]:
    """Measure all eight protocols. Those with a fixed leader have it at the site number `leader`."""
    sites = range(len(matrix.sites))
    crashes, byzantine = (len(sites) - 1) // 2, tolerated_byzantine_faults(len(sites))

    def measure(title: str, faults: int, make: Callable[[Matrix, int], _Cluster], firsts: Iterable[int]) -> Latencies:
        samples = tuple(tuple(make(matrix, first).latency_ms(site) for first in firsts) for site in sites)
        return Latencies(title, faults, samples)

    services = [find_protocol(name) for name in REGISTERED]
    return [
        measure("Raft", crashes, _RaftCluster, [leader]),
        *(measure(one.title, crashes, partial(_ServiceCluster, one), [leader]) for one in services),
        measure("PBFT", byzantine, _PbftCluster, [leader]),
        measure("Tendermint", byzantine, partial(_AgreementCluster, _make_tendermint), sites),
        measure("HotStuff", byzantine, partial(_AgreementCluster, _make_hotstuff), sites),
    ]


class _Cluster(ABC):
    """A new cluster for one measurement. The members are at consecutive sites, starting at the site number `first`."""

    replies_needed = 1

    def __init__(self, matrix: Matrix, first: int) -> None:
        self.names = tuple(f"n{number:02}" for number in range(len(matrix.sites)))
        self._matrix, self._first = matrix, first
        self._clock = Clock()
        # Services tick every 50 ms. Longer ticks keep the number of ticks small when the links are very slow.
        self._tick_steps = round(max(50, max(map(max, matrix.round_trips_ms)) / 8) * _STEPS_PER_MS)
        # Until the measurement places the members, every message takes one step.
        self._sites: dict[str, int] = {}
        self._replies = 0

    @abstractmethod
    def _start(self, local: str) -> None:
        """Send the client's request. `local` is the member at the client's site."""

    def _place(self, leader: str) -> Sequence[str]:
        """Return the members in the order of their sites."""
        turn = (self.names.index(leader) - self._first) % len(self.names)
        return self.names[turn:] + self.names[:turn]

    def _elect(self) -> str:
        """Prepare the cluster for commands, and return the member that goes to the first site."""
        return self.names[0]

    def latency_ms(self, site: int) -> float:
        """Return the latency of one command from a client at `site`."""
        members = self._place(self._elect())
        self._sites = {_CLIENT: site, **{name: number for number, name in enumerate(members)}}
        self._replies, start = 0, self._clock.now_ms
        self._start(members[site])
        self._clock.run_until(start + 1000 * self._tick_steps, lambda: self._replies >= self.replies_needed)
        assert self._replies >= self.replies_needed, "a cluster without faults must answer"
        return (self._clock.now_ms - start) / _STEPS_PER_MS

    def _send(self, source: str, dest: str, arrive: Callable[[], None]) -> None:
        steps = 1
        if self._sites:
            steps = round(self._matrix.round_trips_ms[self._sites[source]][self._sites[dest]] * _STEPS_PER_MS / 2)
        self._clock.after(steps, arrive)

    def _reply(self, member: str) -> None:
        def arrive() -> None:
            self._replies += 1

        self._send(member, _CLIENT, arrive)

    def _settle(self) -> None:
        self._clock.run_until(self._clock.now_ms + self._tick_steps)

    def _peers(self, name: str) -> list[str]:
        return [peer for peer in self.names if peer != name]


class _RaftCluster(_Cluster):
    def _elect(self) -> str:
        self._cores = {name: raft.RaftCore(name, self._peers(name), raft.Config(), lambda: 2) for name in self.names}
        leader = self.names[0]
        while self._cores[leader].leader != leader:
            self._carry_out(leader, self._cores[leader].tick())
            self._settle()
        return leader

    def _start(self, local: str) -> None:
        leader = self.names[0]
        self._send(_CLIENT, leader, lambda: self._carry_out(leader, self._cores[leader].propose(b"command")))

    def _receive(self, message: raft.Message) -> None:
        self._carry_out(message.dest, self._cores[message.dest].step(message))

    def _carry_out(self, name: str, effects: raft.Effects) -> None:
        for message in effects.send:
            self._send(name, message.dest, partial(self._receive, message))
        if name == self.names[0] and effects.apply:
            self._reply(name)


class _ServiceCluster(_Cluster):
    """A cluster of any protocol that implements `comitia.impl.replication`."""

    def __init__(self, protocol: ReplicationProtocol, matrix: Matrix, first: int) -> None:
        super().__init__(matrix, first)
        self._has_leader = protocol.has_leader
        draw = partial(Randomness(0).stream("timeouts").randint, 10, 20)
        self._cores = {name: protocol.make_core(name, self._peers(name), draw) for name in self.names}
        self._leader = self.names[0]

    def _elect(self) -> str:
        """Tick until some member leads and has applied a command. Time then stands still for the cores."""
        while not self._replies:
            for name in self.names:
                self._give(name, Tick())
                self._settle()
            self._leader = next((name for name in self.names if self._cores[name].leader == name), self._leader)
            self._give(self._leader, Proposal(b"first", _CLIENT))
            self._settle()
        return self._leader

    def _start(self, local: str) -> None:
        asked = self._leader if self._has_leader else local
        self._send(_CLIENT, asked, partial(self._give, asked, Proposal(b"command", _CLIENT)))

    def _give(self, name: str, *inputs: Input) -> None:
        effects = self._cores[name].handle(inputs)
        for message in effects.send:
            self._send(name, message.dest, partial(self._give, message.dest, Receipt(message)))
        if any(decided.context is not None for decided in effects.apply):
            self._reply(name)
        if self._cores[name].has_more:
            self._give(name)


class _ByzantineCluster(_Cluster):
    def __init__(self, matrix: Matrix, first: int) -> None:
        super().__init__(matrix, first)
        self.replies_needed = byzantine_witness(len(self.names))
        self._secrets = {name: name.encode() for name in (*self.names, _CLIENT)}

    def _keyring(self, name: str) -> SymmetricKeyring:
        return SymmetricKeyring(name, self._secrets)


class _PbftCluster(_ByzantineCluster):
    def _start(self, local: str) -> None:
        config = pbft.Config(self.names, (_CLIENT,))
        keys = {name: pbft.Authentication(self._keyring(name), Scheme.SIGNATURES) for name in self._secrets}
        self._cores = {name: pbft.PbftCore(name, config, keys[name]) for name in self.names}
        request, primary = keys[_CLIENT].sign(Request(1, _CLIENT, b"command")), config.primary(0)
        self._send(_CLIENT, primary, partial(self._give, primary, PbftReceipt(request)))

    def _give(self, name: str, cause: PbftReceipt | Executed) -> None:
        effects = give(self._cores[name], cause)
        for send in effects.send:
            if isinstance(send.message, Signed) and isinstance(send.message.content, Reply):
                self._reply(name)
                continue
            for dest in send.dests:
                self._send(name, dest, partial(self._give, dest, PbftReceipt(send.message)))
        if effects.apply is not None:
            self._give(name, Executed(pbft.Outcome((b"",) * len(effects.apply.requests), None)))


class _OneCommand:
    """An application that wants a single command decided, at the first height."""

    def __init__(self) -> None:
        self.has_arrived = self.is_decided = False

    def has_work(self) -> bool:
        return self.has_arrived and not self.is_decided

    def propose(self, height: int) -> bytes:
        return b"command" if height == 1 else b""

    def validate(self, height: int, value: bytes) -> bool:
        return True

    def decide(self, height: int, value: bytes) -> None:
        self.is_decided = True


def _make_tendermint(name: str, names: tuple[str, ...], keys: Authentication, application: _OneCommand) -> Any:
    config = tendermint.Config(names, propose_ticks=_NEVER_TICKS, vote_ticks=_NEVER_TICKS, status_ticks=_NEVER_TICKS)
    return tendermint.TendermintCore(name, config, keys, application)


def _make_hotstuff(name: str, names: tuple[str, ...], keys: Authentication, application: _OneCommand) -> Any:
    return hotstuff.HotStuffCore(name, hotstuff.Config(names, view_ticks=_NEVER_TICKS), keys, application)


class _AgreementCluster(_ByzantineCluster):
    """A cluster of Tendermint or HotStuff.

    No timeout expires. The cores still get ticks, because a HotStuff member fetches a block if a detour through other
    sites has overtaken it.
    """

    def __init__(self, make_core: Callable[..., Replica[Any, Any, Any]], matrix: Matrix, first: int) -> None:
        super().__init__(matrix, first)
        self._applications = {name: _OneCommand() for name in self.names}
        self._cores = {
            name: make_core(name, self.names, Authentication(self._keyring(name), Scheme.SIGNATURES, "sites"), one)
            for name, one in self._applications.items()
        }

    def _elect(self) -> str:
        """Return the member that proposes first: heights and views begin at 1."""
        return self.names[1]

    def _start(self, local: str) -> None:
        for name in self.names:
            self._send(_CLIENT, name, partial(self._request, name))
        self._clock.after(self._tick_steps, self._tick)

    def _tick(self) -> None:
        self._clock.after(self._tick_steps, self._tick)
        for name, core in self._cores.items():
            self._carry_out(name, core.tick())

    def _request(self, name: str) -> None:
        self._applications[name].has_arrived = True
        self._carry_out(name, self._cores[name].got_work())

    def _receive(self, name: str, message: object) -> None:
        self._carry_out(name, self._cores[name].step(message))

    def _carry_out(self, name: str, effects: Effects[Any, Any, Any]) -> None:
        for send in effects.send:
            for dest in send.dests:
                self._send(name, dest, partial(self._receive, dest, send.message))
        if effects.decided is not None:
            self._applications[name].decide(effects.decided.height, effects.decided.value)
            if effects.decided.value:
                self._reply(name)
            self._carry_out(name, self._cores[name].applied_decision())
