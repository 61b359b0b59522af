"""One simulated run of a cluster under attack: a safety phase with faults, then a liveness phase without.

The faulty replicas attack in both. Only correct replicas leave a trace, and only they are judged.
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
    """What a run left behind, and how much of what there was at its end.

    `rounds` counts how often a replica has gone on to another round or view without a decision there. `forks` are the
    proofs of decisions that contradict each other, in a run that was not judged. `culprits` are the replicas that
    the evidence of these forks names, if more replicas are faulty than the protocol tolerates, but not a quorum.
    """

    faulty: tuple[str, ...]
    accused: frozenset[str]
    rounds: int
    decided: int
    refusals: Counter[Refusal]
    forks: tuple[tuple[Any, Any], ...]
    culprits: frozenset[str]


class _Unobserved:
    """Faulty replicas are neither traced nor judged."""

    def crashed(self, node: str) -> None: ...
    def restarted(self, node: str, after: Any) -> None: ...
    def stepped(self, node: str, cause: Input, before: Any, effects: AnyEffects, after: Any) -> None: ...
    def applied(self, node: str, effects: AnyEffects, after: Any) -> None: ...


class AgreementSimulation(ABC, Simulation[Any]):
    """A run of the protocol that a subclass stands for, by its attributes and abstract methods."""

    core: ClassVar[CoreFactory]
    durable: ClassVar[AnyState]
    """What a replica starts with that has never run."""
    oracles: ClassVar[type[Oracles]]
    collusion: ClassVar[type[Collusion]]
    behaviours: ClassVar[Mapping[Attack, Sequence[type[Behaviour]]]]
    """What a faulty replica draws from, anew every now and then."""
    deaf_shares: ClassVar[Mapping[type, float]]
    """See `comitia.impl.simulator.rounds`."""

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

    # What a protocol brings ------------------------------------------------------------------------------------------

    @abstractmethod
    def make_header(self, config: Any, faulty: Iterable[str], invalid: Iterable[bytes]) -> Header:
        """The header of the trace."""

    @abstractmethod
    def derive_events(self, node: str, before: Any, effects: AnyEffects, after: Any) -> list[Event]:
        """The steps that a replica took with one input, between these positions."""

    @abstractmethod
    def restart_event(self, node: str, after: Any) -> Event:
        """A replica has started again."""

    @abstractmethod
    def has_given_up(self, before: Any, after: Any) -> bool:
        """Whether a replica has gone on to another round or view because nothing came of the last."""

    @abstractmethod
    def place_of(self, position: Any) -> str:
        """Where a replica is, in words."""

    @abstractmethod
    def round_of(self, message: Any) -> int | None:
        """A number for the round or view that a message belongs to."""

    # The course of a run ---------------------------------------------------------------------------------------------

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

    # What nodes report -----------------------------------------------------------------------------------------------

    def stepped(self, node: str, cause: Input, before: Any, effects: AnyEffects, after: Any) -> None:
        core = self._correct[node].core
        assert core is not None
        self._rounds += self.has_given_up(before, after)
        self.recorder.record(self.derive_events(node, before, effects, after))
        self.object(self._oracles.stepped(node, core, effects))

    def applied(self, node: str, effects: AnyEffects, after: Any) -> None:
        """What was handed to the application was judged with the step."""

    def crashed(self, node: str) -> None:
        self._faults.restart_later(self._correct[node])

    def restarted(self, node: str, after: Any) -> None:
        self.recorder.record([self.restart_event(node, after)])

    # The replicas ----------------------------------------------------------------------------------------------------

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
        """Who hears whom changes from round to round; None for what belongs to no round."""
        place = self.round_of(message)
        return None if place is None else place % VIEWS
