"""Measures the cost of a decision in Tendermint and HotStuff; see `comitia.impl.simulator.measure`.

A client sends each request to all servers and waits for f + 1 matching replies. All messages are signed. The servers
get no ticks, so every message is caused by a command.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from ... import hotstuff, tendermint
from ...agreement import Application, Effects, Replica
from ...pbft.messages import Reply, Request
from ...quorum import byzantine_quorum, byzantine_witness
from ...signing import Authentication, Scheme, Signed
from ..clock import Clock
from ..costs import AUTHENTICATORS, Cost, CountingKeyring, Measurement
from ..network import Envelope, Network
from ..randomness import Randomness
from ..scenarios import LinkConditions

DELAY_MS = 1000
_DECISIONS = 5
_WARM_UP = 6
"""The number of commands that run before the measurement starts."""
CLIENT = "client"

MakeCore: TypeAlias = Callable[[str, Sequence[str], Authentication, Application], Replica[Any, Any, Any]]


def expected_tendermint(servers: int) -> Cost:
    """Return the expected cost of a Tendermint decision.

    One proposal and two votes per server, each to n - 1 others, are (n - 1)(2n + 1) messages. The client adds n
    requests and n replies, and waits 5 delays. The proposal, 2n votes and n replies are signed. A server verifies the
    request and every message that arrives before it decides, which excludes the precommits beyond a quorum.
    """
    n, quorum = servers, byzantine_quorum(servers)
    checked = n + (n - 1) + n * (n - 1) + n * (quorum - 1)
    return Cost((n - 1) * (2 * n + 1), 2 * n, 1 + 2 * n + n, checked, 0, 0, 5)


def expected_hotstuff(servers: int, blocks: int) -> Cost:
    """Return the expected cost of a chained HotStuff command that needs the given number of blocks.

    Each block takes n - 1 proposals and n - 1 votes. The client adds n requests and n replies. The other servers decide
    seven delays after the first proposal, and the client's messages add two. A header and n votes per block, and n
    replies, are signed. Besides the requests, n - 1 servers verify each block's header and certificate, and the next
    leader verifies n - 1 votes.
    """
    n, quorum = servers, byzantine_quorum(servers)
    checked = blocks * (n - 1) * (1 + quorum + 1) + n
    return Cost(blocks * 2 * (n - 1), 2 * n, blocks * (1 + n) + n, checked, 0, 0, 9)


def expected_basic_hotstuff(servers: int) -> Cost:
    """Return the expected cost of a basic HotStuff decision.

    It takes n - 1 proposals, n - 1 votes and n - 1 certificates in each of three phases, and n - 1 certificates for the
    next leader. A header, 3n votes and n replies are signed. Besides the requests, n - 1 servers verify the header and
    the votes in each certificate, and the leader verifies 3(n - 1) votes.
    """
    n, quorum = servers, byzantine_quorum(servers)
    checked = n + (n - 1) * (1 + 3 + 3 * quorum)
    return Cost(8 * (n - 1), 2 * n, 1 + 3 * n + n, checked, 0, 0, 9)


def measure_tendermint(servers: int) -> Measurement:
    """Measure the cost of a Tendermint decision among `servers`."""

    def make(name: str, names: Sequence[str], authentication: Authentication, application: Application) -> Any:
        return tendermint.TendermintCore(name, tendermint.Config(tuple(names)), authentication, application)

    return _Meter(servers, make).measure("Tendermint", 20, expected_tendermint(servers))


def _make_hotstuff(name: str, names: Sequence[str], authentication: Authentication, application: Application) -> Any:
    return hotstuff.HotStuffCore(name, hotstuff.Config(tuple(names)), authentication, application)


def measure_hotstuff(servers: int) -> Measurement:
    """Measure a single command in chained HotStuff. Three more blocks must follow until all servers decide it."""
    return _Meter(servers, _make_hotstuff).measure("HotStuff", 20, expected_hotstuff(servers, 4))


def measure_pipeline(servers: int) -> Measurement:
    """Measure chained HotStuff with one command per view, where the following blocks carry further commands."""
    return _Meter(servers, _make_hotstuff).measure("HotStuff, busy", 2, expected_hotstuff(servers, 1))


def measure_basic_hotstuff(servers: int) -> Measurement:
    """Measure a command in basic HotStuff, which decides one block at a time."""

    def make(name: str, names: Sequence[str], authentication: Authentication, application: Application) -> Any:
        return hotstuff.BasicHotStuffCore(name, hotstuff.Config(tuple(names)), authentication, application)

    return _Meter(servers, make).measure("HotStuff, basic", 20, expected_basic_hotstuff(servers))


class _Application:
    """An application that proposes the requests that have arrived, one at a time."""

    def __init__(self) -> None:
        self.waiting: dict[bytes, Request] = {}
        self._under_way: dict[int, bytes] = {}

    def has_work(self) -> bool:
        return bool(self.waiting)

    def propose(self, height: int) -> bytes:
        value = next((operation for operation in self.waiting if operation not in self._under_way.values()), b"")
        self._under_way[height] = value
        return value

    def validate(self, height: int, value: bytes) -> bool:
        self._under_way[height] = value
        return value in self.waiting

    def decide(self, height: int, value: bytes) -> None:
        self._under_way.pop(height, None)


class _Meter:
    """A cluster and one client, connected by links with equal delays."""

    def __init__(self, servers: int, make_core: MakeCore) -> None:
        self._kinds: Counter[str] = Counter()
        self._counts: Counter[str] = Counter()
        self._clock = Clock()
        self._network: Network[Any] = Network(
            self._clock,
            Randomness(0).stream("network"),
            LinkConditions(delay_ms=(DELAY_MS, DELAY_MS)),
            self._deliver,
            self._count,
        )
        self._names = [f"n{number}" for number in range(1, servers + 1)]
        secrets = {name: name.encode() for name in (*self._names, CLIENT)}
        self._keys = {
            name: Authentication(CountingKeyring(name, secrets, self._counts), Scheme.SIGNATURES, "measure")
            for name in self._names
        }
        self._client = Authentication(CountingKeyring(CLIENT, secrets, Counter()), Scheme.SIGNATURES, "measure")
        self._applications = {name: _Application() for name in self._names}
        self._cores = {
            name: make_core(name, self._names, self._keys[name], self._applications[name]) for name in self._names
        }
        self._asked_ms: dict[int, int] = {}
        self._replies: Counter[int] = Counter()
        self._elapsed_ms: dict[int, int] = {}

    def measure(self, title: str, interval: int, expected: Cost) -> Measurement:
        """Submit a command every `interval` delays, and return the cost of those after the warm-up."""
        for number in range(1, _WARM_UP + 2 * _DECISIONS):
            self._clock.after(number * interval * DELAY_MS, lambda number=number: self._ask(number))
        # Stop just before the next command.
        self._clock.run_until(_WARM_UP * interval * DELAY_MS - 1)
        self._kinds.clear()
        self._counts.clear()
        self._clock.run_until((_WARM_UP + _DECISIONS) * interval * DELAY_MS - 1)
        kinds = {kind: count / _DECISIONS for kind, count in sorted(self._kinds.items())}
        client = kinds.pop(CLIENT)
        made, checked, codes_made, codes_checked = (self._counts[name] / _DECISIONS for name in AUTHENTICATORS)
        self._clock.run_until((_WARM_UP + 2 * _DECISIONS) * interval * DELAY_MS)
        elapsed = [self._elapsed_ms[number] for number in range(_WARM_UP, _WARM_UP + _DECISIONS)]
        delays = sum(elapsed) / _DECISIONS / DELAY_MS
        cost = Cost(sum(kinds.values()), client, made, checked, codes_made, codes_checked, delays)
        servers = len(self._names)
        return Measurement(title, servers, (servers - 1) // 3, cost, expected, kinds)

    def _ask(self, number: int) -> None:
        request = self._client.sign(Request(number, CLIENT, b"%d" % number))
        self._asked_ms[number] = self._clock.now_ms
        for name in self._names:
            self._network.send(Envelope("", CLIENT, name, request))

    def _count(self, envelope: Envelope[Any]) -> None:
        message = envelope.payload
        kind = type(message.content if isinstance(message, Signed) else message).__name__
        self._kinds[CLIENT if CLIENT in (envelope.source, envelope.dest) else kind] += 1

    def _deliver(self, envelope: Envelope[Any]) -> None:
        name, message = envelope.dest, envelope.payload
        if name == CLIENT:
            number = message.content.timestamp
            self._replies[number] += 1
            if self._replies[number] == byzantine_witness(len(self._names)):
                self._elapsed_ms[number] = self._clock.now_ms - self._asked_ms[number]
        elif isinstance(message, Signed) and isinstance(message.content, Request):
            assert self._keys[name].is_authentic(message)
            self._applications[name].waiting[message.content.operation] = message.content
            self._carry_out(name, self._cores[name].got_work())
        else:
            self._carry_out(name, self._cores[name].step(message))

    def _carry_out(self, name: str, effects: Effects[Any, Any, Any]) -> None:
        for send in effects.send:
            for dest in send.dests:
                self._network.send(Envelope("", name, dest, send.message))
        if effects.decided is None:
            return
        application = self._applications[name]
        application.decide(effects.decided.height, effects.decided.value)
        request = application.waiting.pop(effects.decided.value, None)
        if request is not None:
            reply = Reply(0, request.timestamp, CLIENT, b"")
            self._network.send(Envelope("", name, CLIENT, self._keys[name].sign(reply)))
        self._carry_out(name, self._cores[name].applied_decision())
