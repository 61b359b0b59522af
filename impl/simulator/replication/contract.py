"""Checks that one core, from a start to a crash, keeps the contract of `comitia.impl.replication`.

requests    a request gets at most one outcome, and a command is returned with its own context
durability  the writes add up to `Core.durable_state`. That each of them changes something is a budget
refusals    a batch with only a malformed message has no effect, although the core may count it
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ...replication import Core, Effects, Input, Proposal, Read, Receipt
from ..violations import Finding, over_budget


class Contract:
    """The checks of one core. Each method returns the violation that it finds, if any."""

    def __init__(self, core: Core) -> None:
        self._core = core
        # The requests without an outcome, by the identity of their context.
        self._open: dict[int, Proposal | Read] = {}

    def handled(self, inputs: Sequence[Input], effects: Effects) -> Finding | None:
        """Check the outcomes of a batch."""
        name = self._core.node_id
        for cause in inputs:
            if isinstance(cause, Proposal | Read):
                self._open[id(cause.context)] = cause

        for decided in effects.apply:
            if decided.context is None:
                continue
            request = self._open.pop(id(decided.context), None)
            if request != Proposal(decided.command, decided.context):
                return Finding("requests", f"{name} applies command {decided.number} with a wrong context")
        for context in (*effects.reads, *effects.refused, *effects.undecided):
            if self._open.pop(id(context), None) is None:
                return Finding("requests", f"{name} answers a request that is not open: {context}")
        return None

    def written(self, before: Any, after: Any) -> Finding | None:
        """Check a completed write, given the states of the disk around it. `before` is None for a compaction."""
        if after != self._core.durable_state():
            return Finding("durability", f"the writes of {self._core.node_id} do not add up to its durable state")
        if after == before:
            return over_budget("durability", f"a write of {self._core.node_id} changes nothing")
        return None

    def ignores(self, garbled: Sequence[object]) -> Finding | None:
        """Give malformed messages to the core, which must be idle."""
        core = self._core
        state = self._visible_state()
        for message in garbled:
            if core.handle([Receipt(message)]) != Effects() or self._visible_state() != state:
                return Finding("refusals", f"{core.node_id} does not ignore {message!r:.300}")
        return None

    def _visible_state(self) -> list[object]:
        """Return the status without the protocol's own values, which may be statistics."""
        status = self._core.status()
        return [status.get(key) for key in ("role", "leader", "applied")]
