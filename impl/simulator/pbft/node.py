"""One simulated PBFT replica with its service.

The overridden methods are described in `comitia.impl.simulator.node.Node`.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from typing import Protocol

from ...common.paper_cores import is_paper_core
from ...pbft import Authentication, Config, DurableState, Effects, Execution, Message, Outcome, PbftCore, Snapshot
from ...pbft.inputs import Executed, Input, Receipt, Tick, give
from ..byzantine.node import ReplicaNode
from ..byzantine.service import ChainService
from ..clock import Clock
from ..network import Network
from ..node import Observer
from .scenarios import PbftScenario


class CoreFactory(Protocol):
    """Creates a core: `PbftCore`, or a variant with a seeded bug."""

    def __call__(
        self, replica_id: str, config: Config, authentication: Authentication, durable: DurableState
    ) -> PbftCore: ...


class PbftNode(ReplicaNode[PbftCore, Input, Effects, Snapshot, Message, DurableState]):
    """A correct replica that runs the core from `make_core`."""

    def __init__(
        self,
        node_id: str,
        scenario: PbftScenario,
        authentication: Authentication,
        make_core: CoreFactory,
        clock: Clock,
        network: Network[Message],
        observer: Observer[Input, Effects, Snapshot],
        stream: Callable[[str], random.Random],
    ) -> None:
        super().__init__(node_id, scenario, clock, network, observer, stream, DurableState())
        self._state_bytes = scenario.state_bytes
        self.service = ChainService(state_bytes=self._state_bytes)
        self.authentication = authentication
        self.config = scenario.config
        self._make_core = make_core

    def make_core(self, durable: DurableState) -> PbftCore:
        # `0:` is the service's initial state.
        self.service = ChainService(b"0:" if durable.state is None else durable.state.service, self._state_bytes)
        return self._make_core(self.authentication.keyring.member, self.config, self.authentication, durable)

    def give(self, core: PbftCore, cause: Input) -> Effects:
        effects = give(core, cause)
        if isinstance(cause, Receipt):
            self.report(cause, effects.refused)
        return effects

    def snapshot(self, core: PbftCore) -> Snapshot:
        return core.snapshot()

    def tick(self) -> Input:
        if is_paper_core(self.core):
            return Tick()
        return Tick(self.slow_peers.difference(self.config.clients))

    def is_idle(self, cause: Input, effects: Effects) -> bool:
        return effects.refused is not None or (isinstance(cause, Tick) and effects == _NOTHING)

    def outgoing(self, effects: Effects) -> Iterable[tuple[str, Message]]:
        return ((dest, send.message) for send in effects.send for dest in send.dests)

    def apply(self, effects: Effects) -> Input | None:
        if effects.restore is not None:
            self.service = ChainService(effects.restore, self._state_bytes)
        return None if effects.apply is None else Executed(self._execute(effects.apply))

    def _execute(self, execution: Execution) -> Outcome:
        results = tuple(self.service.execute(request.operation) for request in execution.requests)
        return Outcome(results, self.service.save() if execution.is_checkpoint else None)


_NOTHING = Effects()
