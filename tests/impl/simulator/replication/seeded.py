"""Variants of the small core that each lack one rule, with the oracle that has to object."""

from __future__ import annotations

from dataclasses import replace

from comitia.impl.replication import Read
from comitia.impl.simulator.replication.machine import Registers

from .fixed_leader import DurableState, FixedLeaderCore


class CommitsAlone(FixedLeaderCore):
    """Its own log is enough for the leader, which begins a new one after a crash."""

    def __init__(self, node_id, peers, draw_timeout_ticks, durable=None) -> None:
        super().__init__(node_id, peers, draw_timeout_ticks, None)

    def _commit(self) -> None:
        self._committed = self.state.last


class MakesUpCommands(FixedLeaderCore):
    def _apply(self):
        return [replace(one, command=one.command + b"x") for one in super()._apply()]


class AppliesTwice(FixedLeaderCore):
    def _apply(self):
        return [replace(one, number=2 * one.number + again) for one in super()._apply() for again in range(2)]


class SkipsCommands(FixedLeaderCore):
    def _apply(self):
        return [one for one in super()._apply() if self.leads or one.number % 7]


class ReadsAnywhere(FixedLeaderCore):
    def handle(self, inputs):
        effects = super().handle(inputs)
        reads = tuple(one.context for one in inputs if isinstance(one, Read))
        return replace(effects, reads=reads, refused=tuple(one for one in effects.refused if one not in reads))


class StopsAfterCrash(FixedLeaderCore):
    def __init__(self, node_id, peers, draw_timeout_ticks, durable=None) -> None:
        super().__init__(node_id, peers, draw_timeout_ticks, durable)
        self._stops = durable is not None

    def handle(self, inputs):
        return super().handle(() if self._stops else inputs)


class RestoresAgain(FixedLeaderCore):
    def handle(self, inputs):
        effects = super().handle(inputs)
        snapshot = self.state.snapshot
        return replace(effects, restore=snapshot.data) if snapshot and effects.apply else effects


def loses_its_snapshot(node_id, peers, draw, durable=None) -> FixedLeaderCore:
    state = durable and DurableState(
        durable.snapshot and replace(durable.snapshot, data=Registers().save()), durable.log
    )
    return FixedLeaderCore(node_id, peers, draw, state)


SEEDED = {
    "commits alone": (CommitsAlone, "agreement"),
    "makes up commands": (MakesUpCommands, "validity"),
    "applies twice": (AppliesTwice, "integrity"),
    "skips commands": (SkipsCommands, "agreement"),
    "reads anywhere": (ReadsAnywhere, "linearizability"),
    "stops after a crash": (StopsAfterCrash, "liveness"),
    "restores again": (RestoresAgain, "integrity"),
    "loses its snapshot": (loses_its_snapshot, "agreement"),
}
