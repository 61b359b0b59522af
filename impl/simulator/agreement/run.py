"""Simulates one run under attack: a safety phase with crashes and network faults, then a liveness phase without.

The faulty replicas attack in both phases. Only correct replicas are traced and checked.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from ...agreement import Refusal
from ...signing import Authentication, Scheme, SymmetricKeyring
from ...trace import Event, Header
from .. import simulation
from ..byzantine import Behaviour, Collusion
from ..faults import FaultInjector
from ..network import Envelope
from ..rounds import RoundFaults
from ..scenarios import LinkConditions
from ..simulation import Simulation
from ..twins import VIEWS, sides_of, twin_of
from ..violations import Finding
from .node import INVALID, AgreementNode, AnyEffects, AnyState, CoreFactory, FaultyNode, Input
from .oracles import Oracles
from .scenarios import AgreementScenario, Attack

CLUSTER = "simulation"


@dataclass(frozen=True)
class Run(simulation.Run):
    """The trace and the statistics of a finished run.

    `rounds` counts how often a replica left a round or view without a decision. `forks` has the proofs of conflicting
    decisions, in a run with `judge=False`. `culprits` are the replicas that the evidence of these forks names, if more
    replicas are faulty than tolerated but they are not a quorum.
    """

    faulty: tuple[str, ...]
    accused: frozenset[str]
    rounds: int
    decided: int
    refusals: Counter[Refusal]
    forks: tuple[tuple[Any, Any], ...]
    culprits: frozenset[str]

    @property
    def summary(self) -> str:
        return (
            f"faulty: {', '.join(self.faulty) or 'none'}; convicted: {', '.join(sorted(self.accused)) or 'none'}; "
            f"{self.decided} values decided, refused: {simulation.describe_refusals(self.refusals)}"
        )


class _Unobserved:
    """An observer that does nothing, for faulty replicas, which are neither traced nor checked."""

    def crashed(self, node: str) -> None: ...
    def restarted(self, node: str, after: Any) -> None: ...
    def stepped(self, node: str, cause: Input, before: Any, effects: AnyEffects, after: Any) -> None: ...
    def applied(self, node: str, effects: AnyEffects, after: Any) -> None: ...


class AgreementSimulation(ABC, Simulation[Any]):
    """One simulated run. A subclass supplies the protocol through the class attributes and abstract methods."""

    core: ClassVar[CoreFactory]
    durable: ClassVar[AnyState]
    """The durable state of a replica that has never run."""
    oracles: ClassVar[type[Oracles]]
    collusion: ClassVar[type[Collusion]]
    behaviours: ClassVar[Mapping[Attack, Sequence[type[Behaviour]]]]
    """The behaviours of each attack. A faulty replica picks one of them at random intervals."""
    deaf_shares: ClassVar[Mapping[type, float]]
    """The probability of a round fault for each message class; see `comitia.impl.simulator.rounds`."""

    def __init__(self, seed: int, scenario: AgreementScenario, make_core: CoreFactory, judge: bool) -> None:
        self._config = scenario.config
        super().__init__(seed, scenario, self.make_header(self._config, (), ()), judge)
        self._scenario = scenario
        self._sides = sides_of(seed, self._config.replicas, scenario.faulty)
        self._has_twins = scenario.attack is Attack.TWINS
        chosen = self.randomness.stream("faulty").sample(self._config.replicas, scenario.faulty)
        self.faulty = self._sides.faulty if self._has_twins else tuple(sorted(chosen))
        self.recorder.header = self.make_header(self._config, self.faulty, [INVALID])
        self._secrets = {name: name.encode() * 4 for name in self._config.replicas}
        self._oracles = self.oracles(self._config, self._keys(self._config.replicas[0]), self.faulty)
        self._is_safety_phase = True
        self._round_faults = RoundFaults(self.randomness.stream("rounds"), self.deaf_shares, lambda vote: vote.place)
        self._rounds = 0
        self._correct: dict[str, AgreementNode] = {}
        self._copies: dict[str, list[AgreementNode]] = {}
        self._make_replicas(make_core)
        for replica in self.faulty:
            for node in self._copies[replica]:
                node.crash_before_sending_share = 0.0
        self._faults = FaultInjector(
            scenario, self.clock, list(self._correct.values()), self.network, self.randomness.stream("faults")
        )

    # Methods that each protocol implements ---------------------------------------------------------------------------

    @abstractmethod
    def make_header(self, config: Any, faulty: Iterable[str], invalid: Iterable[bytes]) -> Header:
        """Return the header of the trace."""

    @abstractmethod
    def derive_events(self, node: str, before: Any, effects: AnyEffects, after: Any) -> list[Event]:
        """Return the events for the steps that took a replica from position `before` to `after`."""

    @abstractmethod
    def restart_event(self, node: str, after: Any) -> Event:
        """Return the event for a replica's restart."""

    @abstractmethod
    def has_given_up(self, before: Any, after: Any) -> bool:
        """Return True if the replica has left a round or view because it timed out."""

    @abstractmethod
    def place_of(self, position: Any) -> str:
        """Describe a replica's position for an error message."""

    @abstractmethod
    def round_of(self, message: Any) -> int | None:
        """Return a number for the round or view of a message, or None if it has none."""

    # Running ---------------------------------------------------------------------------------------------------------

    def run(self) -> Run:
        for copies in self._copies.values():
            for node in copies:
                node.start()
        self.clock.run_until(self._scenario.safety_phase_ms)
        self._is_safety_phase = False
        self._faults.stop()
        self.network.conditions = LinkConditions()
        target = max(len(node.ledger.decided) for node in self._correct.values()) + self._scenario.last_heights

        def has_converged() -> bool:
            return all(len(node.ledger.decided) >= target for node in self._correct.values())

        self.clock.run_until(self.clock.now_ms + self._scenario.liveness_phase_ms, has_converged)
        self.object(None if has_converged() else self._stuck(target))
        refusals: Counter[Refusal] = Counter()
        for node in self._correct.values():
            if node.core is not None:
                refusals.update({reason: count for reason, count in node.core.refusals.items() if count})
        return Run(
            self.seed,
            self._scenario,
            self.recorder,
            self.clock.now_ms,
            self.network.sent,
            self.faulty,
            accused=frozenset(self._oracles.accused),
            rounds=self._rounds,
            decided=self._oracles.decided,
            refusals=refusals,
            forks=tuple(self._oracles.forks),
            culprits=self._culprits(),
            findings=tuple(self.findings),
        )

    def _culprits(self) -> frozenset[str]:
        if self._config.is_quorum(self._correct) or self._config.is_quorum(self.faulty):
            return frozenset()
        cores = [node.inspect() for node in self._correct.values()]
        return frozenset(name for fork in self._oracles.forks for name in self._oracles.culprits(*fork, cores))

    def _stuck(self, target: int) -> Finding:
        places = ", ".join(
            f"{name} at {self.place_of(node.core.position)}"
            for name, node in self._correct.items()
            if node.core is not None
        )
        limit = self._scenario.liveness_phase_ms
        return Finding("progress", f"not all have decided {target} heights within {limit} ms: {places}")

    # Callbacks from the nodes ----------------------------------------------------------------------------------------

    def stepped(self, node: str, cause: Input, before: Any, effects: AnyEffects, after: Any) -> None:
        core = self._correct[node].core
        assert core is not None
        self._rounds += self.has_given_up(before, after)
        self.recorder.record(self.derive_events(node, before, effects, after))
        self.object(self._oracles.stepped(node, core, effects))

    def applied(self, node: str, effects: AnyEffects, after: Any) -> None:
        """Do nothing: `stepped` has already checked the decision."""

    def crashed(self, node: str) -> None:
        self._faults.restart_later(self._correct[node])

    def restarted(self, node: str, after: Any) -> None:
        self.recorder.record([self.restart_event(node, after)])

    # Creating replicas and delivering messages -----------------------------------------------------------------------

    def _keys(self, replica: str) -> Authentication:
        return Authentication(SymmetricKeyring(replica, self._secrets), Scheme.SIGNATURES, CLUSTER)

    def _make_replicas(self, make_core: CoreFactory) -> None:
        collusion = self.collusion(self.faulty)
        kinds = self.behaviours[self._scenario.attack]
        stream = self.randomness.stream
        for replica in self._config.replicas:
            common = (self.durable, self.clock, self.network)
            if replica not in self.faulty:
                node = AgreementNode(replica, self._scenario, self._keys(replica), make_core, *common, self, stream)
                self._correct[replica] = node
                self._copies[replica] = [node]
                continue
            self._copies[replica] = [
                FaultyNode(
                    *(address, self._scenario, self._keys(replica), type(self).core, *common, _Unobserved(), stream),
                    collusion=collusion,
                    kinds=kinds,
                    chance=stream(f"{address}/attack"),
                )
                for address in ([replica, twin_of(replica)] if self._has_twins else [replica])
            ]

    def _deliver(self, envelope: Envelope[Any]) -> None:
        message = envelope.payload
        has_round_faults = self._scenario.has_round_faults and self._is_safety_phase
        if has_round_faults and not self._round_faults.passes(envelope.dest, message):
            return
        for node in self._copies[envelope.dest]:
            if not (self._has_twins and self._is_safety_phase) or self._sides.are_together(
                envelope.source, node.node_id, self._view_of(message)
            ):
                node.receive(envelope)

    def _view_of(self, message: Any) -> int | None:
        """Return the index of the twins' partition for the message's round, or None if it has no round."""
        place = self.round_of(message)
        return None if place is None else place % VIEWS
