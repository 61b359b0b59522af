"""Sends a `Workload` to a replicated service on a schedule, whether or not earlier requests were answered.

The *safety phase* has faults, and uses the workload's `chaos_` parameters. In the *liveness phase*, a *healed quorum*
of servers has no faults, and must reach steady service.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from random import Random
from typing import Any

from .clock import Clock
from .load import Workload

MAX_WAITING = 40
"""A server outside the healed quorum gets no more load while it has this many unanswered requests.

The real runtime has such a limit too.
"""
NO_LEADER = "no leader"
STARVING_REQUESTS = 10
"""A server starves its reads, or its writes, if it serves none while it gets this many."""


class Fate(Enum):
    """The state of an open-loop request.

    LATE means served, but after `Workload.latency_ms`. FAILED means refused, abandoned or lost in a crash.
    """

    WAITING = auto()
    SERVED = auto()
    LATE = auto()
    FAILED = auto()


@dataclass(eq=False, slots=True)
class Ticket:
    """One open-loop request to `server`."""

    number: int
    server: str
    is_read: bool
    sent_ms: int
    fate: Fate = Fate.WAITING


class OpenLoop:
    """Sends requests through `send` without waiting for answers, and detects when the service is steady.

    The service is steady once it has served every request for a period of `steady_ms`. Only requests to the leaders
    that the healed quorum knows count, and it must know one throughout. In a leaderless protocol these are all its
    members, so none of them may starve.
    """

    def __init__(
        self,
        workload: Workload,
        clock: Clock,
        random: Random,
        servers: Mapping[str, Any],
        send: Callable[[Ticket], None],
    ) -> None:
        self.is_steady = False
        self.served = 0
        self._workload = workload
        self._clock = clock
        self._random = random
        self._servers = servers
        self._send = send
        self._sent = 0
        self._is_stopped = False
        # The healed quorum, which is empty during the safety phase.
        self._quorum: Collection[str] = ()
        self._waiting: dict[str, set[Ticket]] = {name: set() for name in servers}
        # The requests that count towards steady service, oldest first.
        self._watched: list[Ticket] = []
        self._burst: list[Ticket] = []
        self._leading: set[str] = set()
        self._served_ms: dict[tuple[str, bool], int] = {}
        """The time of the last served request, by its server and by whether it is a read."""
        self._schedule()

    def watch(self, quorum: Collection[str]) -> None:
        """Begin the liveness phase, in which `quorum` must reach steady service."""
        self._quorum = quorum
        # With load in the safety phase, the timer is already running.
        if self._workload.chaos_interval_ms is None:
            self._schedule()
        self.send_burst()

    def send_burst(self) -> None:
        """Send the burst of writes to a leader, unless there is none or the last burst still waits."""
        leaders = self._leaders()
        if leaders and all(ticket.fate is not Fate.WAITING for ticket in self._burst):
            server = leaders[0]
            burst = [self.request(server, read_share=0.0) for _ in range(self._workload.burst)]
            self._burst = burst if server in self._quorum else []

    @property
    def waiting(self) -> int:
        """The number of requests without an answer."""
        return sum(map(len, self._waiting.values()))

    @property
    def has_served_burst(self) -> bool:
        """True once all writes of the burst have succeeded, however late."""
        return bool(self._burst) and all(ticket.fate in (Fate.SERVED, Fate.LATE) for ticket in self._burst)

    def has_served_since(self, time_ms: int) -> bool:
        """Return True if the quorum has mostly had a leader since `time_ms`, and neither reads nor writes starved."""
        recent = [ticket for ticket in self._watched if ticket.sent_ms >= time_ms]
        if 2 * sum(ticket.server == NO_LEADER for ticket in recent) > len(recent):
            return False
        asked = Counter((ticket.server, ticket.is_read) for ticket in recent)
        # A server that has led only briefly may have served nothing.
        steadily_asked = [kind for kind, count in asked.items() if count >= STARVING_REQUESTS]
        starved = [kind for kind in steadily_asked if self._served_ms.get(kind, -1) < time_ms]
        # The quorum may follow a leader outside it. That one may serve, but need not, since it still has faults.
        return len(starved) < len(steadily_asked) and not any(server in self._quorum for server, _ in starved)

    def is_answered(self, server: str) -> bool:
        """Return True if no request waits at `server`."""
        return not self._waiting[server]

    def stop(self) -> None:
        self._is_stopped = True

    def settle(self, ticket: Ticket, fate: Fate) -> None:
        """Record that a request was served, or that it was refused or abandoned."""
        is_late = self._clock.now_ms - ticket.sent_ms > self._workload.latency_ms
        ticket.fate = Fate.LATE if is_late and fate is Fate.SERVED else fate
        self._waiting[ticket.server].discard(ticket)
        if fate is not Fate.SERVED:
            return

        self._served_ms[ticket.server, ticket.is_read] = self._clock.now_ms
        self.served += 1
        # Another server that believes that it leads may not have this write yet. A read there could be stale.
        if not ticket.is_read:
            others = [server for server in self._leaders() if server != ticket.server]
            if others:
                self._probe(self._random.choice(others), delay_ms=0, read_share=1.0)

    def stepped(self, server: str) -> None:
        """Send a read, and soon after a write, to `server` if it has just started or begun to lead."""
        if not self._leads(server):
            self._leading.discard(server)
        elif server not in self._leading:
            self._leading.add(server)
            self._probe(server, delay_ms=0, read_share=1.0)
            self._probe(server, delay_ms=self._random.randint(1, 80), read_share=0.0)

    def _probe(self, server: str, delay_ms: int, read_share: float) -> None:
        """Schedule an extra request to `server`. It is sent only in the safety phase, and if `server` still leads."""

        def send() -> None:
            if not self._quorum and self._leads(server) and len(self._waiting[server]) < MAX_WAITING:
                self.request(server, read_share)

        if self._workload.chaos_interval_ms is not None and self._workload.chaos_servers is None:
            self._clock.after(delay_ms, send)

    def crashed(self, server: str) -> None:
        """Fail the requests that a crash has lost."""
        self._leading.discard(server)
        for ticket in list(self._waiting[server]):
            self.settle(ticket, Fate.FAILED)

    def describe(self) -> str:
        """Count the fates of the watched requests, for an error message."""
        fates = Counter(f"{ticket.fate.name.lower()} at {ticket.server}" for ticket in self._watched)
        return ", ".join(f"{count} {fate}" for fate, count in sorted(fates.items()))

    def _schedule(self) -> None:
        interval_ms = self._workload.interval_ms if self._quorum else self._workload.chaos_interval_ms
        if interval_ms is not None:
            self._clock.after(self._random.randint(*interval_ms), self._tick)

    def _leaders(self) -> list[str]:
        """Return the servers that are up and believe that they lead."""
        return [name for name in self._servers if self._leads(name)]

    def _leads(self, name: str) -> bool:
        core = self._servers[name].core
        return core is not None and core.leader == name

    def _tick(self) -> None:
        if self._is_stopped:
            return
        known_leaders = {self._servers[name].core.leader for name in self._quorum}
        leaders = self._leaders()
        if self._quorum and known_leaders.isdisjoint(leaders):
            # A moment without a leader interrupts steady service, just as a failed request does.
            self._watched.append(Ticket(0, NO_LEADER, False, self._clock.now_ms, Fate.FAILED))

        read_share = self._workload.read_share if self._quorum else self._workload.chaos_read_share
        if self._workload.chaos_servers and not self._quorum:
            leaders = self._random.sample(leaders, min(len(leaders), self._workload.chaos_servers))
        for server in leaders:
            if server in known_leaders:
                self._watched.append(self.request(server, read_share))
            elif len(self._waiting[server]) < MAX_WAITING:
                self.request(server, read_share)
        self.is_steady = self.is_steady or self._has_steady_period()
        self._schedule()

    def request(self, server: str, read_share: float) -> Ticket:
        """Send one request, which is a read with probability `read_share`."""
        self._sent += 1
        ticket = Ticket(self._sent, server, self._random.random() < read_share, self._clock.now_ms)
        self._waiting[server].add(ticket)
        self._send(ticket)
        return ticket

    def _has_steady_period(self) -> bool:
        """Return True if the burst is over, and consecutive requests that span `steady_ms` were all served in time."""
        if any(ticket.fate is Fate.WAITING for ticket in self._burst):
            return False
        start_ms = None
        for ticket in self._watched:
            if ticket.fate is not Fate.SERVED:
                start_ms = None
            elif start_ms is None:
                start_ms = ticket.sent_ms
            elif ticket.sent_ms - start_ms >= self._workload.steady_ms:
                return True
        return False
