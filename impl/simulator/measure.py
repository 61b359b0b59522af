"""Counts the messages, authenticators and one-way delays of a decision in simulated clusters without faults.

One client submits one command at a time, and every message takes the same time. There are no heartbeats, status
messages or checkpoints. The `expected_*` functions give each cost in closed form. Messages between servers are counted
apart from the client's, and delays run from the client's request until it knows the result.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

from ..pbft import Authentication, ClientCore, Message, PbftCore, Scheme, Signed, SymmetricKeyring
from ..pbft.messages import Proposal
from ..protocols import REGISTERED, ReplicationProtocol, find_protocol
from ..raft import AppendRequest, Config, DurableState, Membership, RaftCore
from ..raft import Message as RaftMessage
from ..replication import Input, Receipt, Tick
from ..replication import Proposal as Command
from .agreement.measure import measure_basic_hotstuff, measure_hotstuff, measure_pipeline, measure_tendermint
from .byzantine.clients import Client
from .clock import Clock
from .costs import AUTHENTICATORS, Cost, CountingKeyring, Measurement, expected_pbft
from .network import Envelope, Network
from .pbft.node import PbftNode
from .pbft.scenarios import PbftScenario
from .raft.node import RaftNode
from .raft.scenarios import RaftScenario
from .randomness import Randomness
from .scenarios import LinkConditions

DELAY_MS = 1000
_DECISIONS = 5
# Longer than any measurement, so that no timer interferes.
_NEVER_TICKS = 1_000_000
_LINK = LinkConditions(delay_ms=(DELAY_MS, DELAY_MS))


def expected_raft(servers: int) -> Cost:
    """Return the expected cost of a Raft decision.

    Replication takes 2(n - 1) messages. The commit notifications and their answers take n - 1 each. The leader commits
    after 2 delays, and the client adds 2 messages and 2 delays.
    """
    others = servers - 1
    return Cost(2 * others + others + others, 2, 0, 0, 0, 0, 4)


def expected_service(protocol: ReplicationProtocol, servers: int) -> Cost:
    """Return the cost that the protocol declares, plus 2 messages and 2 delays for the client."""
    return Cost(protocol.messages(servers), 2, 0, 0, 0, 0, protocol.delays + 2)


def expected_conflict(protocol: ReplicationProtocol, servers: int) -> Cost:
    """Return the expected cost of each of two concurrent commands."""
    assert protocol.conflict_messages is not None
    return Cost(protocol.conflict_messages(servers), 2, 0, 0, 0, 0, protocol.conflict_delays + 2)


def measure_raft(servers: int) -> Measurement:
    """Measure the cost of a Raft decision among `servers`."""
    return _RaftMeter(servers).measure()


def measure_service(protocol: ReplicationProtocol, servers: int) -> Measurement:
    """Measure the cost of a command with any `ReplicationProtocol` among `servers`."""
    meter = _ServiceMeter(protocol, servers)
    return meter.measure(1, protocol.title, expected_service(protocol, servers))


def measure_conflict(protocol: ReplicationProtocol, servers: int) -> Measurement:
    """Measure the cost of each of two commands that two servers get at the same time."""
    meter = _ServiceMeter(protocol, servers)
    return meter.measure(2, f"{protocol.title} conflict", expected_conflict(protocol, servers))


def measure_pbft(servers: int, scheme: Scheme) -> Measurement:
    """Measure the cost of a PBFT decision among `servers`."""
    return _PbftMeter(servers, scheme).measure()


class _Silent:
    """An observer that ignores everything except the effects that a node applies."""

    def __init__(self, applied: Callable[[str, Any], None] = lambda node, effects: None) -> None:
        self._applied = applied

    def crashed(self, node: str) -> None: ...
    def restarted(self, node: str, after: object) -> None: ...
    def stepped(self, node: str, cause: object, before: object, effects: object, after: object) -> None: ...
    def answered(self, member: str, source: str, message: object, refusal: object) -> None: ...

    def applied(self, node: str, effects: Any, after: object) -> None:
        self._applied(node, effects)


class _ServiceMeter:
    """A cluster whose servers get ticks only until one accepts commands. Every later message is due to a command."""

    def __init__(self, protocol: ReplicationProtocol, servers: int) -> None:
        self._protocol = protocol
        self._kinds: Counter[str] = Counter()
        self._clock = Clock()
        self._answered_ms = 0
        randomness = Randomness(0)
        self._network: Network[Any] = Network(
            self._clock,
            randomness.stream("network"),
            LinkConditions(delay_ms=(1, 1)),
            lambda envelope: self._give(envelope.dest, Receipt(envelope.payload)),
            lambda envelope: self._kinds.update([type(envelope.payload).__name__]),
        )
        names = [f"n{number}" for number in range(1, servers + 1)]
        timeouts = {name: randomness.stream(name) for name in names}
        self._cores = {
            name: protocol.make_core(
                name, [peer for peer in names if peer != name], lambda name=name: timeouts[name].randint(10, 20)
            )
            for name in names
        }

    def measure(self, at_once: int, title: str, expected: Cost) -> Measurement:
        """Give a command to each of `at_once` servers that take commands, several times."""
        self._settle()
        asked = self._leaders()[:at_once]
        self._network.conditions = _LINK
        self._kinds.clear()
        elapsed = 0
        for _ in range(_DECISIONS):
            start = self._clock.now_ms
            self._clock.after(DELAY_MS, lambda: self._propose(asked))
            self._clock.run_until(start + 20 * DELAY_MS)
            elapsed += self._answered_ms - start
        commands = _DECISIONS * at_once
        kinds = {kind: count / commands for kind, count in sorted(self._kinds.items())}
        cost = Cost(sum(kinds.values()), 2, 0, 0, 0, 0, elapsed / _DECISIONS / DELAY_MS)
        servers = len(self._cores)
        return Measurement(title, servers, (servers - 1) // 2, cost, expected, kinds)

    def _leaders(self) -> list[str]:
        return [name for name, core in self._cores.items() if core.leader == name]

    def _settle(self) -> None:
        """Tick the servers until a first command is applied."""
        while not self._answered_ms:
            for name in self._cores:
                self._give(name, Tick())
            self._clock.run_until(self._clock.now_ms + DELAY_MS)
            self._propose(self._leaders()[:1])
            self._clock.run_until(self._clock.now_ms + DELAY_MS)

    def _propose(self, asked: list[str]) -> None:
        for name in asked:
            self._give(name, Command(name.encode(), name))

    def _give(self, name: str, *inputs: Input) -> None:
        core = self._cores[name]
        effects = core.handle(inputs)
        for message in effects.send:
            self._network.send(Envelope("", name, message.dest, message))
        if any(decided.context is not None for decided in effects.apply):
            self._answered_ms = self._clock.now_ms + DELAY_MS
        if core.has_more:
            self._give(name)


class _RaftMeter:
    """A Raft cluster. The client's request and the leader's answer are modelled as one delay each."""

    def __init__(self, servers: int) -> None:
        scenario = RaftScenario(
            "measure",
            nodes=servers,
            tick_ms=DELAY_MS,
            disk_write_ms=(0, 0),
            heartbeat_ticks=_NEVER_TICKS,
            election_timeout_ticks=(_NEVER_TICKS, 2 * _NEVER_TICKS),
        )
        self._kinds: Counter[str] = Counter()
        self._clock = Clock()
        randomness = Randomness(0)
        network: Network[RaftMessage] = Network(
            self._clock, randomness.stream("network"), _LINK, self._deliver, self._count
        )
        observer = _Silent(self._applied)
        self._nodes = {
            node: RaftNode(node, scenario, self._make_core, self._clock, network, observer, randomness.stream)
            for node in scenario.node_ids
        }
        self._answered_ms: list[int] = []

    def measure(self) -> Measurement:
        for node in self._nodes.values():
            node.start()
        # Only the first server has a short election timeout, so it becomes the leader.
        self._clock.run_until(30 * DELAY_MS)
        leader = self._nodes["n1"]
        assert leader.core is not None and leader.core.leader == "n1"
        self._kinds.clear()
        self._answered_ms.clear()
        elapsed: list[int] = []
        for number in range(_DECISIONS):
            start = self._clock.now_ms
            self._kinds["client"] += 1
            command = f"v{number}".encode()
            self._clock.after(DELAY_MS, lambda command=command: leader.propose(command, lambda effects: None))
            self._clock.run_until(start + 20 * DELAY_MS)
            elapsed.append(self._answered_ms[-1] - start)
        kinds = {kind: count / _DECISIONS for kind, count in sorted(self._kinds.items())}
        client = kinds.pop("client")
        delays = sum(elapsed) / _DECISIONS / DELAY_MS
        servers = len(self._nodes)
        cost = Cost(sum(kinds.values()), client, 0, 0, 0, 0, delays)
        return Measurement("Raft", servers, (servers - 1) // 2, cost, expected_raft(servers), kinds)

    def _make_core(
        self,
        node_id: str,
        peers: tuple[str, ...],
        config: Config,
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState,
        membership: Membership | None = None,
    ) -> RaftCore:
        draw = (lambda: 3) if node_id == "n1" else draw_timeout_ticks
        return RaftCore(node_id, peers, config, draw, durable, membership)

    def _deliver(self, envelope: Envelope[RaftMessage]) -> None:
        self._nodes[envelope.dest].receive(envelope)

    def _count(self, envelope: Envelope[RaftMessage]) -> None:
        message = envelope.payload
        is_notice = isinstance(message, AppendRequest) and not message.entries
        self._kinds["commit notice" if is_notice else type(message).__name__] += 1

    def _applied(self, node: str, effects: Any) -> None:
        if node == "n1" and effects.apply:
            self._kinds["client"] += 1
            self._clock.after(DELAY_MS, lambda: self._answered_ms.append(self._clock.now_ms))


class _PbftMeter:
    def __init__(self, servers: int, scheme: Scheme) -> None:
        self._scheme = scheme
        scenario = PbftScenario(
            "measure",
            replicas=servers,
            clients=1,
            tick_ms=DELAY_MS,
            disk_write_ms=(0, 0),
            checkpoint_interval=_NEVER_TICKS,
            window=2 * _NEVER_TICKS,
            status_ticks=_NEVER_TICKS,
            request_timeout_ticks=_NEVER_TICKS,
            client_timeout_ticks=_NEVER_TICKS,
        )
        self._kinds: Counter[str] = Counter()
        self._counts: Counter[str] = Counter()
        self._clock = Clock()
        randomness = Randomness(0)
        self._network: Network[Message] = Network(
            self._clock, randomness.stream("network"), _LINK, self._deliver, self._count
        )
        config = scenario.config
        secrets = {name: name.encode() for name in (*config.replicas, *config.clients)}
        self._nodes = {
            replica: PbftNode(
                *(replica, scenario, Authentication(CountingKeyring(replica, secrets, self._counts), scheme)),
                *(PbftCore, self._clock, self._network, _Silent(), randomness.stream),
            )
            for replica in config.replicas
        }
        [client] = config.clients
        self._answered_ms: list[int] = []
        self._invoked_ms: list[int] = []
        self._client = Client(
            ClientCore(client, config, Authentication(SymmetricKeyring(client, secrets), scheme)),
            *(self._clock, self._network, randomness.stream("client"), DELAY_MS, (20 * DELAY_MS, 20 * DELAY_MS)),
            lambda request: self._invoked_ms.append(self._clock.now_ms),
            lambda request, result: self._answered_ms.append(self._clock.now_ms),
            _Silent().answered,
        )

    def measure(self) -> Measurement:
        for node in self._nodes.values():
            node.start()
        self._client.add_commands(b"%d" % number for number in range(_DECISIONS))
        self._clock.run_until((_DECISIONS + 1) * 20 * DELAY_MS)
        assert self._client.is_done
        elapsed = [end - start for start, end in zip(self._invoked_ms, self._answered_ms, strict=True)]
        kinds = {kind: count / _DECISIONS for kind, count in sorted(self._kinds.items())}
        client = kinds.pop("client")
        made, checked, codes_made, codes_checked = (self._counts[name] / _DECISIONS for name in AUTHENTICATORS)
        delays = sum(elapsed) / _DECISIONS / DELAY_MS
        cost = Cost(sum(kinds.values()), client, made, checked, codes_made, codes_checked, delays)
        servers = len(self._nodes)
        expected = expected_pbft(servers, self._scheme)
        return Measurement(_NAMES[self._scheme], servers, (servers - 1) // 3, cost, expected, kinds)

    def _deliver(self, envelope: Envelope[Message]) -> None:
        node = self._nodes.get(envelope.dest)
        if node is not None:
            node.receive(envelope)
        else:
            self._client.receive(envelope)

    def _count(self, envelope: Envelope[Message]) -> None:
        message = envelope.payload
        if envelope.source not in self._nodes or envelope.dest not in self._nodes:
            self._kinds["client"] += 1
        elif isinstance(message, Signed):
            self._kinds[type(message.content).__name__] += 1
        else:
            self._kinds["PrePrepare" if isinstance(message, Proposal) else type(message).__name__] += 1


_NAMES = {Scheme.SIGNATURES: "PBFT", Scheme.AUTHENTICATORS: "PBFT with MACs"}


def measure_all(max_faults: int) -> list[Measurement]:
    """Measure all protocols for f = 1 to `max_faults`: with 3f + 1 servers if Byzantine, otherwise with 2f + 1."""
    services = [find_protocol(name) for name in REGISTERED]
    measured: list[Measurement] = []
    for faults in range(1, max_faults + 1):
        measured.append(measure_raft(2 * faults + 1))
        for protocol in services:
            measured.append(measure_service(protocol, 2 * faults + 1))
            if protocol.conflict_messages is not None:
                measured.append(measure_conflict(protocol, 2 * faults + 1))
        byzantine = 3 * faults + 1
        measured += [measure_pbft(byzantine, scheme) for scheme in Scheme]
        measures = measure_tendermint, measure_basic_hotstuff, measure_hotstuff, measure_pipeline
        measured += [one(byzantine) for one in measures]
    return measured
