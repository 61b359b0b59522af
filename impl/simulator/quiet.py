"""The last phase of some runs: all servers are up, and the network has no faults and one fixed delay.

Retries and elections hide many defects under random faults. Here nothing is left to them:

stability  an idle cluster keeps its leader, writes nothing to its disks, and sends only heartbeats or polls;
           a follower that stops hearing the others does not depose the leader
cost       while all clocks stand still, every request is served, with no more messages than the protocol needs
recovery   after an outage that no timer could notice, all servers catch up soon, under the same leader
requests   every request gets an answer, also from a leader that is cut off
memory     an idle core holds only a few items

These are budgets. Only a cluster that never settles breaks a guarantee.

While the clocks *stand still*, the servers get no ticks, but messages and disks still work. So whatever succeeds then
has needed no timeout, heartbeat or retry.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import permutations
from typing import Any

from .faults import FaultInjector
from .node import BatchingServer
from .open_loop import Fate, OpenLoop
from .resources import check_memory
from .scenarios import LinkConditions, Range, Scenario
from .simulation import Simulation
from .violations import Finding, over_budget

DELAY_MS = 5
BURST = 6
"""The number of requests that are sent at once. It is less than the smallest window that a core is given."""
_DRAIN_MS = 400
"""Time enough for all that can happen while the clocks stand still."""


@dataclass(frozen=True, slots=True)
class QuietBounds:
    """The timing of a cluster, and the most that it may need when it has no faults.

    `heartbeat_ticks` is 0 without a leader: each server then polls one peer in each timeout. Otherwise the leader has
    up to `heartbeat_exchanges` exchanges with each follower for each heartbeat. With `defers_commits`, followers learn
    of a commit only with the next heartbeat.
    """

    timeout_ticks: Range
    slowest_tick_ms: int
    heartbeat_ticks: int
    write_messages: int
    read_messages: int
    max_items: int
    heartbeat_exchanges: int = 1
    defers_commits: bool = False

    @property
    def has_leader(self) -> bool:
        return self.heartbeat_ticks != 0

    @property
    def timeout_ms(self) -> int:
        """The longest timeout."""
        return self.timeout_ticks[1] * self.slowest_tick_ms


class QuietPhase:
    """Runs the quiet phase. `has_converged` returns True if all servers have applied all commands."""

    def __init__(
        self,
        simulation: Simulation[Any],
        scenario: Scenario,
        bounds: QuietBounds,
        servers: Mapping[str, BatchingServer[Any, Any, Any, Any, Any]],
        load: OpenLoop,
        has_converged: Callable[[], bool],
    ) -> None:
        self._clock = simulation.clock
        self._network = simulation.network
        self._random = simulation.randomness.stream("quiet")
        self._scenario = scenario
        self._bounds = bounds
        self._servers = servers
        self._load = load
        self._has_converged = has_converged

    def run(self, faults: FaultInjector) -> Iterator[Finding]:
        """Heal everything, and yield the first violation. After an exceeded budget, yield a stall too."""
        faults.stop()
        self._network.reset(LinkConditions(delay_ms=(DELAY_MS, DELAY_MS)))
        checks = (
            self._settle,
            self._check_cost,
            self._check_recovery,
            self._settle,
            self._check_idling,
            self._check_deaf_follower,
            self._check_isolation,
        )
        finding = next(filter(None, (check() for check in checks)), None)
        if finding is None:
            return
        yield finding
        if finding.is_budget:
            # The later checks assume the earlier ones. A stall must not pass as an exceeded budget, though.
            self._network.heal(permutations(self._servers, 2))
            self._restart_clocks()
            if (stall := self._settle()) and not stall.is_budget:
                yield stall

    def _settle(self) -> Finding | None:
        """Wait until all servers agree, and nothing has changed for a timeout, or for a round of polls."""
        timeouts = 1 if self._bounds.has_leader else len(self._servers) + 1
        end_ms = self._clock.now_ms + self._scenario.liveness_phase_ms
        has_agreed = False
        while self._clock.now_ms < end_ms:
            self._clock.run_until(end_ms, self._is_settled)
            has_agreed = has_agreed or self._is_settled()
            if self._stays_unchanged(timeouts * self._bounds.timeout_ms) and self._is_settled():
                return None
        return Finding("stability", f"the cluster does not come to rest: {self._describe()}", is_budget=has_agreed)

    def _check_cost(self) -> Finding | None:
        """Count the messages of a write and of a read, and send a burst. The clocks stay stopped afterwards."""
        self._stop_clocks()
        bounds = self._bounds
        for is_read, most in ((False, bounds.write_messages), (True, bounds.read_messages)):
            sent = self._network.sent
            if not self._try_requests([is_read]):
                return over_budget("cost", f"a request needs a timeout: {self._describe()}")
            if self._network.sent - sent > most:
                kind = "read" if is_read else "write"
                return over_budget("cost", f"a {kind} takes {self._network.sent - sent} messages, more than {most}")
        if not self._try_requests([self._random.random() < 0.3 for _ in range(BURST)]):
            return over_budget("cost", f"a burst of requests needs a timeout: {self._describe()}")
        return None

    def _check_recovery(self) -> Finding | None:
        """Lose messages while the clocks still stand, then heal the links, restart the clocks and await recovery."""
        leaders = self._leaders()
        bounds = self._bounds
        share = self._random.choice((0.3, 0.7))
        links = [(source, dest) for source, dest in permutations(self._servers, 2) if self._random.random() < share]
        self._network.cut(links)

        for _ in range(self._random.randint(1, 3)):
            requests = self._random.randint(1, BURST)
            self._try_requests([self._random.random() < 0.2 for _ in range(requests)])

        self._network.heal(links)
        self._restart_clocks()
        timeouts = 2 if bounds.has_leader else 3 * len(self._servers)
        limit_ms = timeouts * bounds.timeout_ms
        self._clock.run_until(self._clock.now_ms + limit_ms, lambda: self._is_settled() or self._leaders() != leaders)
        if self._leaders() != leaders:
            return over_budget("recovery", f"lost messages have changed the leader: {self._describe()}")
        if not self._is_settled():
            return over_budget("recovery", f"lost messages are not made up for in {limit_ms} ms: {self._describe()}")
        return None

    def _check_idling(self) -> Finding | None:
        """Watch the idle cluster for one timeout, and check its writes, its number of messages and its memory."""
        bounds = self._bounds
        sent = self._network.sent
        idle_ms = bounds.timeout_ms
        if not self._stays_unchanged(idle_ms):
            return over_budget("stability", f"an idle cluster writes or changes its leader: {self._describe()}")

        fewest, most = self._idle_messages(idle_ms)
        if not fewest <= self._network.sent - sent <= most:
            detail = f"an idle cluster sends {self._network.sent - sent} messages, not {fewest} to {most}"
            return over_budget("stability", detail)

        for name, server in self._servers.items():
            if finding := check_memory(name, server.core, bounds.max_items):
                return finding
        return None

    def _idle_messages(self, idle_ms: int) -> Range:
        """Return the fewest and the most messages that an idle cluster may send in that time."""
        bounds = self._bounds
        servers = len(self._servers)
        most_ticks = idle_ms // self._scenario.tick_ms + 1
        fewest_ticks = idle_ms // bounds.slowest_tick_ms
        # An exchange is 2 messages: a heartbeat to a follower or a poll, and its answer. The small constants allow for
        # exchanges that the start or the end of the period cuts in two.
        if bounds.has_leader:
            fewest = 2 * (servers - 1) * (fewest_ticks // bounds.heartbeat_ticks - 1)
            most = 2 * (servers - 1) * (most_ticks // bounds.heartbeat_ticks + 2) * bounds.heartbeat_exchanges
        else:
            fewest = servers if servers > 1 else 0
            most = 2 * servers * (most_ticks // bounds.timeout_ticks[0] + 1)
        return fewest, most

    def _check_deaf_follower(self) -> Finding | None:
        """Make a follower deaf for long enough to campaign. The others must keep their leader."""
        if not self._bounds.has_leader or len(self._servers) < 3:
            return None
        (leader,) = self._leaders()
        deaf = self._random.choice([name for name in self._servers if name != leader])
        links = [(other, deaf) for other in self._servers]

        def is_deposed() -> bool:
            return any(node.core.leader != leader for name, node in self._servers.items() if name != deaf and node.core)

        self._network.cut(links)
        self._clock.run_until(self._clock.now_ms + 2 * self._bounds.timeout_ms, is_deposed)
        if is_deposed():
            return over_budget("stability", f"the deaf follower {deaf} has deposed {leader}: {self._describe()}")
        self._network.heal(links)
        return self._settle()

    def _check_isolation(self) -> Finding | None:
        """Cut the leader off. Within two timeouts it must notice, and give up the requests that it has taken."""
        if not self._bounds.has_leader or len(self._servers) == 1:
            return None
        (leader,) = self._leaders()
        self._network.cut((other, leader) for other in self._servers)
        tickets = [self._load.request(leader, read_share) for read_share in (0.0, 1.0)]

        def has_given_up() -> bool:
            return all(ticket.fate is not Fate.WAITING for ticket in tickets)

        self._clock.run_until(self._clock.now_ms + 2 * self._bounds.timeout_ms + 4 * DELAY_MS, has_given_up)
        if not has_given_up() or self._leaders() == {leader}:
            return over_budget("requests", f"{leader} hears nobody, and keeps its requests or goes on leading")
        return None

    def _stop_clocks(self) -> None:
        """Withhold ticks until `_check_recovery` restarts the clocks, and let the messages in flight arrive."""
        for server in self._servers.values():
            server.clock_stopped_until_ms = self._clock.now_ms + 100 * _DRAIN_MS
        self._clock.run_until(self._clock.now_ms + _DRAIN_MS)

    def _restart_clocks(self) -> None:
        for server in self._servers.values():
            server.clock_stopped_until_ms = self._clock.now_ms

    def _try_requests(self, are_reads: list[bool]) -> bool:
        """Send requests to one leader while the clocks stand still. Return True if they are served everywhere."""
        leader = self._random.choice(sorted(self._leaders()))
        tickets = [self._load.request(leader, float(is_read)) for is_read in are_reads]
        self._clock.run_until(self._clock.now_ms + _DRAIN_MS)
        is_spread = self._bounds.defers_commits or self._has_converged()
        return is_spread and all(ticket.fate is Fate.SERVED for ticket in tickets)

    def _leaders(self) -> set[Any]:
        """Return the leaders that the servers name, and None if one knows none."""
        return {_leader_named_by(server) for server in self._servers.values()}

    def _is_settled(self) -> bool:
        leaders = self._leaders()
        is_led = None not in leaders and (len(leaders) == 1 or not self._bounds.has_leader)
        return is_led and not self._load.waiting and self._has_converged()

    def _stays_unchanged(self, time_ms: int) -> bool:
        """Run for `time_ms`. Return False as soon as a server writes or names another leader."""

        def observe() -> list[object]:
            return [(server.writes, _leader_named_by(server)) for server in self._servers.values()]

        before = observe()
        self._clock.run_until(self._clock.now_ms + time_ms, lambda: observe() != before)
        return observe() == before

    def _describe(self) -> str:
        leaders = ", ".join(f"{name} names {_leader_named_by(node)}" for name, node in self._servers.items())
        return f"{leaders}; {self._load.waiting} requests wait; {'all' if self._has_converged() else 'not all'} applied"


def _leader_named_by(server: BatchingServer[Any, Any, Any, Any, Any]) -> str | None:
    return None if server.core is None else server.core.leader
