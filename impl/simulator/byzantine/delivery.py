"""Delivers the messages that have crossed the network of a cluster under attack, unless a further fault drops them.

A *broken link* loses all messages for good. The other faults drop messages only until the network is healed:

- A *round fault* keeps one kind of message of one round from a replica (`comitia.impl.simulator.rounds`).
- An *outage* keeps one kind of message from all correct replicas, or from all but one.
- The first faulty replica may block any message for a correct one.
- With *twins*, a faulty replica runs as two copies, and a partition decides which of them gets a message.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Any

from ..network import Envelope
from ..randomness import Randomness
from .cluster import Cluster
from .mutations import kind_of
from .scenarios import FAULTY_CLIENT, AttackScenario

if TYPE_CHECKING:
    from .run import AttackSimulation

_MESSAGES_PER_MEMORY_CHECK = 32
"""A replica's memory is checked after this many messages from faulty replicas, and at the end of each phase."""


class Router:
    """Passes messages to the members. It calls `check_memory` for a replica that attackers may be flooding."""

    def __init__(
        self,
        protocol: AttackSimulation,
        scenario: AttackScenario,
        cluster: Cluster,
        randomness: Randomness,
        check_memory: Callable[[str], None],
    ) -> None:
        self._protocol = protocol
        self._scenario = scenario
        self._cluster = cluster
        self._check_memory = check_memory
        self._round_faults = protocol.make_round_faults()
        self._outages = self._draw_outages(randomness.stream("outages"))
        self.broken_links = self._draw_broken_links(randomness.stream("broken link"))
        self._from_faulty: Counter[str] = Counter()
        """The number of messages from faulty replicas to each correct one."""

    def _draw_outages(self, chance: Random) -> set[tuple[type, str]]:
        """Return pairs of a kind of message and a correct replica that gets none of them in the safety phase."""
        if not self._scenario.has_outages:
            return set()
        groups = chance.sample(self._protocol.outage_kinds, chance.choice((1, 1, 2)))
        kinds = [kind for group in groups for kind in group]
        spared = chance.choice((None, *self._cluster.correct))
        return {(kind, name) for kind in kinds for name in self._cluster.correct if name != spared}

    def _draw_broken_links(self, chance: Random) -> list[tuple[str, str]]:
        """Return the pairs of a source and a destination between which no message ever passes."""
        if not self._scenario.has_broken_link:
            return []
        source, dest = chance.sample(self._scenario.replica_ids, 2)
        directions = chance.choice((1, 2, 2))
        return [(source, dest), (dest, source)][:directions]

    def deliver(self, envelope: Envelope[Any], is_healed: bool) -> None:
        """Deliver a message, after those with which the attackers preempt it."""
        cluster = self._cluster
        source = envelope.source
        dest = envelope.dest
        message = envelope.payload
        if (source, dest) in self.broken_links:
            return

        correct_receiver = cluster.correct_member(dest)
        if cluster.is_faulty_replica(source):
            self._count_from_faulty(dest)
            if not self._protocol.is_well_formed(message):
                # The filters below and the attackers rely on a message's shape. Only correct cores must cope without.
                if correct_receiver is not None:
                    correct_receiver.receive(envelope)
                return
            # In a run with outages, faulty replicas never hand out state.
            if self._scenario.has_outages and self._protocol.state_in(message) is not None:
                return
        if dest in cluster.copies and not is_healed and self._is_dropped(dest, message):
            return

        if correct_receiver is not None and source != FAULTY_CLIENT:
            for replica in cluster.faulty:
                for ahead in cluster.attacker_of(replica).behaviour.preempt(dest, message):
                    correct_receiver.receive(Envelope(f"{replica}-0", replica, dest, ahead))

        if dest in cluster.copies:
            is_partitioned = not is_healed and self._scenario.has_twins
            for node in cluster.copies[dest]:
                if not is_partitioned or self._protocol.twins_pass(source, node.node_id, message):
                    node.receive(envelope)
        elif dest in cluster.senders:
            cluster.senders[dest].receive(envelope)
        else:
            cluster.clients[dest].receive(envelope)

    def _count_from_faulty(self, dest: str) -> None:
        if dest in self._cluster.correct:
            self._from_faulty[dest] += 1
            if self._from_faulty[dest] % _MESSAGES_PER_MEMORY_CHECK == 0:
                self._check_memory(dest)

    def _is_dropped(self, dest: str, message: Any) -> bool:
        """Return True if a round fault, an outage or the first faulty replica drops a message."""
        cluster = self._cluster
        if self._round_faults is not None and not self._round_faults.passes(dest, message):
            return True
        if (kind_of(message), dest) in self._outages:
            return True
        if not cluster.faulty or dest not in cluster.correct:
            return False
        return cluster.attacker_of(cluster.faulty[0]).behaviour.blocks(dest, message)
