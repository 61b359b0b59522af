"""One adapter for each of the four driver contracts. It gives inputs to a core, and carries out the effects at once.

An adapter has no clock and no network. It passes each message to `send`, with its destination, and then shows the
effects to `observe`. Its `disk` is the state from which a new core would restart.

The contracts give the order of the effects. They are in `comitia.impl.raft.effects`, `comitia.impl.replication`,
`comitia.impl.pbft.effects` and `comitia.impl.agreement`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .. import agreement, pbft, raft, replication

Core = TypeVar("Core")
Effects = TypeVar("Effects")


@dataclass
class Adapter(ABC, Generic[Core, Effects]):
    """A core with a disk that never fails. With the Byzantine protocols, `application` executes the decisions."""

    core: Core
    disk: Any
    send: Callable[[str, Any], None]
    observe: Callable[[Effects], None] = lambda effects: None
    application: Any = None

    @abstractmethod
    def carry_out(self, effects: Effects) -> Effects:
        """Carry out `effects`, give the core the inputs that the contract requires next, and return `effects`."""

    def tick(self: Adapter[Any, Effects]) -> Effects:
        return self.carry_out(self.core.tick())

    def receive(self: Adapter[Any, Effects], message: Any) -> Effects:
        return self.carry_out(self.core.step(message))

    def _persist(self, changes: object) -> None:
        if changes is not None:
            self.disk = self.disk.after(changes)


class RaftAdapter(Adapter[raft.RaftCore, raft.Effects]):
    def carry_out(self, effects: raft.Effects) -> raft.Effects:
        self._persist(effects.persist)
        for message in (*effects.early, *effects.send):
            self.send(message.dest, message)
        self.observe(effects)
        if self.core.has_more:
            self.carry_out(self.core.handle(()))
        return effects


class PaperRaftAdapter(Adapter[raft.PaperRaft, raft.Effects]):
    """Needs only the inputs of figure 2, so it can also drive a `RaftCore` that has no extension turned on."""

    def propose(self, command: bytes) -> raft.Effects:
        return self.carry_out(self.core.propose(command))

    def carry_out(self, effects: raft.Effects) -> raft.Effects:
        self._persist(effects.persist)
        for message in effects.send:
            self.send(message.dest, message)
        self.observe(effects)
        return effects


class ReplicationAdapter(Adapter[replication.Core, replication.Effects]):
    def give(self, *inputs: replication.Input) -> replication.Effects:
        return self.carry_out(self.core.handle(inputs))

    def tick(self) -> replication.Effects:
        return self.give(replication.Tick())

    def receive(self, message: Any) -> replication.Effects:
        return self.give(replication.Receipt(message))

    def carry_out(self, effects: replication.Effects) -> replication.Effects:
        self._persist(effects.persist)
        for message in effects.send:
            self.send(message.dest, message)
        self.observe(effects)
        if self.core.has_more:
            self.give()
        return effects


class PbftAdapter(Adapter[pbft.PbftCore, pbft.Effects]):
    """The application has the methods `execute` and `save`, and `load` if the replica can fall behind."""

    def carry_out(self, effects: pbft.Effects) -> pbft.Effects:
        self._persist(effects.persist)
        for send in effects.send:
            for dest in send.dests:
                self.send(dest, send.message)
        self.observe(effects)
        if effects.restore is not None:
            self.application.load(effects.restore)
        if effects.apply is not None:
            results = tuple(self.application.execute(request.operation) for request in effects.apply.requests)
            state = self.application.save() if effects.apply.is_checkpoint else None
            self.carry_out(self.core.executed_batch(pbft.Outcome(results, state)))
        return effects


class AgreementAdapter(Adapter[agreement.Replica[Any, Any, Any], agreement.Effects[Any, Any, Any]]):
    """The application is the one that the core was given."""

    def carry_out(self, effects: agreement.Effects[Any, Any, Any]) -> agreement.Effects[Any, Any, Any]:
        latest = effects
        self._carry_out_once(latest)
        # The core hands out one snapshot or decision at a time, and the next only once that is reported as applied.
        while latest.restore or latest.decided:
            latest = self.core.applied_decision()
            self._carry_out_once(latest)
        return effects

    def _carry_out_once(self, effects: agreement.Effects[Any, Any, Any]) -> None:
        self._persist(effects.persist)
        for send in effects.send:
            for dest in send.dests:
                self.send(dest, send.message)
        self.observe(effects)
        if effects.restore is not None:
            self.application.load(effects.restore.state)
        if effects.decided is not None:
            self.application.decide(effects.decided.height, effects.decided.value)
