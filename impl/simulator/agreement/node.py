"""Simulated replicas, correct and faulty, each with its application.

The base class, `comitia.impl.simulator.node.Node`, calls `make_core` at each start. For each input, it then calls:

1. `give`, which passes the input to the core;
2. `is_idle`, and stops there if nothing is to be stored or sent;
3. `snapshot`, for the observer;
4. `outgoing`, once the effects are durable;
5. `apply`, whose result becomes the next input.

The application is a `Ledger`. Its replies from step 5 wait in `ledger.replies` until step 4 of that next input.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Protocol, TypeAlias, cast

from ...agreement import Application, DurableState, Effects, Refusal, Replica
from ...pbft.inputs import Receipt, Tick
from ...pbft.messages import Request, fault_of
from ...signing import Authentication, Signed
from ..byzantine import Tampering, Unicast
from ..byzantine.node import ReplicaNode
from ..clock import Clock
from ..network import Network
from ..node import Observer
from .ledger import Ledger
from .scenarios import AgreementScenario

AnyCore: TypeAlias = Replica[Any, Any, Any]
AnyEffects: TypeAlias = Effects[Any, Any, Any]
AnyState: TypeAlias = DurableState[Any, Any]
# Each protocol has its own types for these.
AnyPosition: TypeAlias = Any
AnyMessage: TypeAlias = Any


@dataclass(frozen=True, slots=True)
class Applied:
    """The input of `Replica.applied_decision`."""


Input: TypeAlias = Tick | Receipt | Applied


class CoreFactory(Protocol):
    """Creates a core: the protocol's own, or a variant with a seeded bug."""

    def __call__(
        self,
        replica_id: str,
        config: Any,
        authentication: Authentication,
        application: Application,
        durable: Any,
    ) -> AnyCore: ...


class AgreementNode(ReplicaNode[AnyCore, Input, AnyEffects, AnyPosition, AnyMessage, AnyState]):
    """A correct replica that runs the core from `make_core`."""

    def __init__(
        self,
        node_id: str,
        scenario: AgreementScenario,
        authentication: Authentication,
        make_core: CoreFactory,
        durable: AnyState,
        clock: Clock,
        network: Network[AnyMessage],
        observer: Observer[Input, AnyEffects, AnyPosition],
        stream: Callable[[str], random.Random],
    ) -> None:
        super().__init__(node_id, scenario, clock, network, observer, stream, durable)
        self.authentication = authentication
        self._scenario = scenario
        self._client_config = scenario.client_config
        self.ledger = Ledger(node_id, scenario)
        self.config = scenario.config
        self._make_core = make_core
        self._has_accused = False

    def make_core(self, durable: AnyState) -> AnyCore:
        """Rebuild `ledger` from the snapshot and the decisions on the disk, and return a core that uses it."""
        self.ledger = Ledger(self.node_id, self._scenario)
        if durable.snapshot is not None:
            self.ledger.load(durable.snapshot.state)
        # `decisions` begins at the height `pruned + 1`. Skip those that the snapshot covers.
        for decision in durable.decisions[self.ledger.height - durable.pruned :]:
            self.ledger.decide(decision.height, decision.value)
        self.ledger.replies.clear()
        replica = self.authentication.keyring.member
        return self._make_core(replica, self.config, self.authentication, self.ledger, durable)

    def inspect(self) -> AnyCore:
        """Return the running core or, while the node is down, rebuild a core and `ledger` from its disk."""
        if self.core is not None:
            return self.core
        return self.make_core(self._disk.durable)

    def give(self, core: AnyCore, cause: Input) -> AnyEffects:
        match cause:
            case Tick(slow_peers):
                return core.tick(slow_peers) if slow_peers else core.tick()
            case Receipt(Signed(_, Request()) as message):
                # A core knows no clients. Their requests go to the application, and the core only learns that there is
                # work.
                request = cast(Signed[Request], message)
                if self._is_genuine(request):
                    self.ledger.request(request)
                return core.got_work()
            case Receipt(message):
                effects = core.step(message)
                # A core need not prove again that a replica is faulty.
                self._has_accused |= bool(effects.evidence)
                assert self._has_accused or effects.refused is not Refusal.CONFLICTING, "a conflict lacks its evidence"
                self.report(cause, effects.refused)
                return effects
            case Applied():
                return core.applied_decision()

    def _is_genuine(self, message: Signed[Request]) -> bool:
        return (
            fault_of(message, self._client_config) is None
            and message.sender == message.content.client
            and message.sender in self._client_config.clients
            and self.authentication.is_authentic(message)
        )

    def snapshot(self, core: AnyCore) -> AnyPosition:
        """Return the only part of the core's state that the observer needs. This is no snapshot of the ledger."""
        return core.position

    def tick(self) -> Input:
        return Tick(self.slow_peers.intersection(self.config.replicas))

    def is_idle(self, cause: Input, effects: AnyEffects) -> bool:
        return effects.persist is None and not effects.send and not effects.evidence and not self.ledger.replies

    def outgoing(self, effects: AnyEffects) -> Iterable[Unicast]:
        """Return the core's messages and the signed replies to clients. This empties `ledger.replies`."""
        replies = self.ledger.replies
        self.ledger.replies = []
        messages = [(dest, send.message) for send in effects.send for dest in send.dests]
        return messages + [(reply.client, self.authentication.sign(reply)) for reply in replies]

    def apply(self, effects: AnyEffects) -> Input | None:
        if effects.restore is not None:
            self.ledger.load(effects.restore.state)
            return Applied()
        if effects.decided is None:
            return None
        self.ledger.decide(effects.decided.height, effects.decided.value)
        return Applied()


class FaultyNode(Tampering, AgreementNode):
    """A replica whose outgoing messages an attack `Behaviour` may change. `Tampering` intercepts them."""
