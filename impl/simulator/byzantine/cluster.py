"""The members of a cluster under attack: its correct and faulty replicas, and its clients."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Any

from ...signing import Authentication
from ..randomness import Randomness
from ..twins import twin_of
from .attacker import Attacker
from .behaviours import Behaviour
from .clients import Client, LoadClient
from .scenarios import AttackScenario

if TYPE_CHECKING:
    from .run import AttackSimulation


class _Unobserved:
    """An observer that does nothing, for faulty replicas."""

    def crashed(self, node: str) -> None: ...
    def restarted(self, node: str, after: Any) -> None: ...
    def stepped(self, node: str, cause: Any, before: Any, effects: Any, after: Any) -> None: ...
    def applied(self, node: str, effects: Any, after: Any) -> None: ...
    def answered(self, member: str, source: str, message: Any, refusal: Enum | None) -> None: ...


class Cluster:
    """Holds the members by name. A *node* runs a replica's core on a simulated disk and network."""

    def __init__(self, protocol: AttackSimulation, scenario: AttackScenario, faulty: tuple[str, ...]) -> None:
        self._protocol = protocol
        self._scenario = scenario
        self.faulty = faulty
        self.correct: dict[str, Any] = {}
        """The nodes of the correct replicas."""
        self.copies: dict[str, list[Any]] = {}
        """The nodes that run each replica: two for a faulty one in a run with twins, and otherwise one."""
        self.clients: dict[str, Client] = {}
        """The correct clients that wait for their results."""
        self.senders: dict[str, LoadClient] = {}
        """The clients that wait for nothing: the one that generates load, and the faulty one."""
        self.collusion = protocol.collusion(faulty)
        self.repertoire: list[type[Behaviour]] = []
        """The behaviours among which the faulty replicas choose."""
        for attack in (scenario.attack, *scenario.other_attacks):
            self.repertoire += protocol.behaviours[attack]

    def make_replicas(self, observer: Any, randomness: Randomness) -> None:
        """Create the nodes. The correct ones report their steps to `observer`."""
        for replica in self._scenario.replica_ids:
            keys = self._protocol.make_keys(replica)
            if replica in self.faulty:
                addresses = [replica, twin_of(replica)] if self._scenario.has_twins else [replica]
                self.copies[replica] = [self._make_faulty_node(address, keys, randomness) for address in addresses]
            else:
                self.correct[replica] = self._protocol.make_node(replica, keys, observer)
                self.copies[replica] = [self.correct[replica]]

    def _make_faulty_node(self, address: str, keys: Authentication, randomness: Randomness) -> Any:
        chance = randomness.stream(f"{address}/attack")
        return self._protocol.make_node(
            address, keys, _Unobserved(), chance=chance, collusion=self.collusion, repertoire=self.repertoire
        )

    def correct_member(self, name: str) -> Any:
        """Return the node of a correct replica, or one of `clients`. Return None for any other name."""
        return self.correct.get(name) or self.clients.get(name)

    def is_faulty_replica(self, address: str) -> bool:
        """Return True for the address of a faulty replica or of its twin."""
        return address not in self.correct and address not in self.clients and address not in self.senders

    @property
    def attackers(self) -> list[Attacker]:
        return [node.attacker for replica in self.faulty for node in self.copies[replica]]

    def attacker_of(self, replica: str) -> Attacker:
        """Return the attacker of a faulty replica, or of the first of its twins."""
        return self.copies[replica][0].attacker
