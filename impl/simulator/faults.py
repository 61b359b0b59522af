"""Injects a scenario's crashes and partitions into a running cluster, and finally heals all servers or one quorum."""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Sequence
from typing import Any

from .clock import Clock
from .network import Network
from .node import Server
from .scenarios import Range, Scenario

# Directed links, as pairs of a source and a destination.
Links = list[tuple[str, str]]
AnyNode = Server[Any, Any, Any, Any, Any]
# The durations of the faults that `TimedFaults` describes.
_ISOLATION_MS: Range = (150, 450)
_STRAGGLER_FROM_MS: Range = (150, 300)
_BOUNCE_DOWN_MS: Range = (1, 5)
_BOUNCE_UP_MS: Range = (15, 60)
_FAST_CLOCK_FACTOR = 3


def _two_sides(random: random.Random, ids: Sequence[str]) -> tuple[list[str], list[str]]:
    shuffled = random.sample(ids, len(ids))
    size = random.randint(1, len(ids) - 1)
    return shuffled[:size], shuffled[size:]


def split(random: random.Random, ids: Sequence[str]) -> Links:
    """Return the links of a symmetric partition: two sides cannot hear each other."""
    links: Links = []
    for source, dest in one_way(random, ids):
        links += [(source, dest), (dest, source)]
    return links


def one_way(random: random.Random, ids: Sequence[str]) -> Links:
    """Return the links of an asymmetric partition: one side cannot hear the other."""
    left, right = _two_sides(random, ids)
    return [(source, dest) for source in left for dest in right]


def one_link(random: random.Random, ids: Sequence[str]) -> Links:
    """Return the links of a partial partition: two servers cannot hear each other, but the others hear both."""
    first, second = random.sample(ids, 2)
    return [(first, second), (second, first)]


PARTITIONS: tuple[Callable[[random.Random, Sequence[str]], Links], ...] = (split, one_way, one_link)


class FaultInjector:
    """Crashes servers and cuts links at random moments until it is stopped.

    Creating it schedules the first faults. It does not see crashes, not even its own: the run calls `restart_later` for
    each of them.
    """

    def __init__(
        self, scenario: Scenario, clock: Clock, nodes: Sequence[AnyNode], network: Network[Any], random: random.Random
    ) -> None:
        self._scenario = scenario
        self._clock = clock
        self._nodes = nodes
        self._network = network
        self._random = random
        self._stopped = False
        self._isolated_until_ms = 0
        for node in nodes:
            if node.node_id in scenario.down_servers:
                clock.after(0, node.crash)
        if scenario.timed_faults.has_straggler:
            self._later(_STRAGGLER_FROM_MS, self._straggle)
        if scenario.timed_faults.has_fast_clock:
            self._add_fast_clock()
        self._repeat(scenario.crash_interval_ms, self._crash)
        if len(nodes) > 1:
            self._repeat(scenario.partition_interval_ms, self._partition)

    def stop(self, outsiders: Collection[str] = ()) -> None:
        """Inject no more faults. Start all servers and heal all links, except `outsiders` and their links."""
        self._stopped = True
        self._network.heal_except(outsiders)
        for node in self._nodes:
            node.crash_before_sending_share = 0.0
            if node.core is None and node.node_id not in (*outsiders, *self._scenario.down_servers):
                node.start()

    def end_chaos(self, is_quorum: Callable[[Collection[str]], bool]) -> tuple[str, ...]:
        """Begin the liveness phase, and return the servers that are up and connected to each other from now on.

        These are all servers but the `down_servers`. With lasting faults, they are a random minimal quorum. Every
        other server stays down or partitioned as it is, keeps its lossy links, and may get one more fault for good.
        """
        ids = [node.node_id for node in self._nodes]
        if self._scenario.down_servers:
            self.stop()
            return tuple(name for name in ids if name not in self._scenario.down_servers)
        outsiders: list[str] = []
        if self._scenario.has_lasting_faults:
            # Leave out servers in a random order, for as long as the rest are still a quorum.
            for node in self._random.sample(self._nodes, len(ids)):
                if is_quorum([name for name in ids if name != node.node_id and name not in outsiders]):
                    outsiders.append(node.node_id)
        self.stop(outsiders)
        for node in self._nodes:
            if node.node_id in outsiders:
                self._impair(node, [name for name in ids if name != node.node_id])
        return tuple(name for name in ids if name not in outsiders)

    def _impair(self, node: AnyNode, others: Sequence[str]) -> None:
        """Crash `node`, make it deaf or mute, cut one of its links in one direction or both, or leave it as it is."""
        inbound = [(other, node.node_id) for other in others]
        outbound = [(node.node_id, other) for other in others]
        peer = self._random.randrange(len(others))
        cuts = ([], inbound, outbound, [inbound[peer]], [outbound[peer]], [inbound[peer], outbound[peer]])
        self._network.cut(self._random.choice(cuts))
        if self._random.random() < 0.15 and node.core is not None:
            node.crash()

    def restart_later(self, node: AnyNode) -> None:
        """Restart a server that has just crashed, after a random delay."""
        if node.node_id in self._scenario.down_servers:
            return
        bounces = self._scenario.timed_faults.bounces and self._random.random() < 0.4
        if not bounces:
            self._later(self._scenario.down_ms, node.start)
            return

        def crash_again() -> None:
            if node.core is not None:
                node.crash()

        def bounce() -> None:
            node.start()
            self._later(_BOUNCE_UP_MS, crash_again)

        self._later(_BOUNCE_DOWN_MS, bounce)

    def isolate_by_chance(self, node: AnyNode) -> None:
        """Perhaps isolate `node`, which has just done something that the other servers do not know of yet."""
        faults = self._scenario.timed_faults
        now_ms = self._clock.now_ms
        # Only one server is isolated at a time.
        if self._stopped or now_ms < self._isolated_until_ms or not faults.isolation_share:
            return
        if self._random.random() < faults.isolation_share:
            links = self._links_of(node)
            isolation_ms = self._random.randint(*_ISOLATION_MS)
            self._isolated_until_ms = now_ms + isolation_ms
            self._network.cut(links)
            self._later((isolation_ms, isolation_ms), lambda: self._network.heal(links))
            if faults.stops_clock:
                node.clock_stopped_until_ms = self._isolated_until_ms

    def _straggle(self) -> None:
        """Cut a random server off from all others until the injector stops."""
        links = self._links_of(self._random.choice(self._nodes))
        # The end of another partition may heal some of these links.
        self._repeat((10, 10), lambda: self._network.cut(links))

    def _add_fast_clock(self) -> None:
        """Cut off a server with a fast clock, and crash the others just before the safety phase ends."""
        fast = self._random.choice(self._nodes)
        fast.speed_up_clock(_FAST_CLOCK_FACTOR)
        self._network.cut(self._links_of(fast))

        def crash_others() -> None:
            for node in self._nodes:
                if node is not fast and node.core is not None:
                    node.crash()

        end_ms = self._scenario.safety_phase_ms
        self._later((end_ms, end_ms), crash_others)

    def _links_of(self, node: AnyNode) -> Links:
        others = [other.node_id for other in self._nodes if other is not node]
        return [link for other in others for link in ((node.node_id, other), (other, node.node_id))]

    def _repeat(self, interval_ms: Range | None, fault: Callable[[], None]) -> None:
        if interval_ms is not None:

            def strike() -> None:
                fault()
                self._later(interval_ms, strike)

            self._later(interval_ms, strike)

    def _later(self, delay_ms: Range, action: Callable[[], None]) -> None:
        """Run `action` after a random delay, unless the injector has stopped by then."""

        def act() -> None:
            if not self._stopped:
                action()

        self._clock.after(self._random.randint(*delay_ms), act)

    def _crash(self) -> None:
        up = [node for node in self._nodes if node.core is not None]
        if up:
            self._random.choice(up).crash()

    def _partition(self) -> None:
        draw_links = self._random.choice(PARTITIONS)
        links = draw_links(self._random, [node.node_id for node in self._nodes])
        self._network.cut(links)
        self._later(self._scenario.partition_ms, lambda: self._network.heal(links))
