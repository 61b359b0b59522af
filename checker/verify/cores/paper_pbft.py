"""`PaperPbft`, or a copy of it, as a node. Only public attributes are used, so a copy may change all private parts."""

from __future__ import annotations

from typing import Any

from ....impl.pbft import PaperPbft
from ..handlers import Context
from .clocks import changes_clock
from .node import NEVER, ORDER_OF_VOTES, sort_keys, uncounted
from .pbft import PbftNode


def _sort_votes(node: PaperPbftNode) -> None:
    core = node.core
    sort_keys(core.view_changes, core.log, core.checkpoint_votes)
    for slot in core.log.values():
        sort_keys(slot.prepares, slot.commits)


class PaperPbftNode(PbftNode):
    CORE: Any = PaperPbft
    ABSTRACTIONS = {ORDER_OF_VOTES: _sort_votes}  # noqa: RUF012
    core: Any

    @classmethod
    def uses_own_clock(cls) -> bool:
        return changes_clock(cls.CORE, PaperPbft)

    def expire(self, ctx: Context, timer: str) -> None:
        if timer == "heartbeat":
            self.core.timers.ticks = NEVER - 1
        else:
            self.core.abandon_view()

    def forget_time(self) -> None:
        self.core.timers = type(self.core.timers)()
        self.core.refusals = uncounted()
