"""`PaperRaft`, or a copy of it, as a node. It is seen only from outside, so a copy may change all private parts.

Both of its timers last one tick. So each tick makes the running timer expire, and no clock adds to the states.
"""

from __future__ import annotations

from collections.abc import Callable
from operator import methodcaller
from typing import Any

from ....impl.raft import Config, DurableState, Effects, PaperRaft, Role
from ....impl.raft.inputs import Input, Proposal, Receipt, Tick
from ....impl.raft.tracing import crash_event, derive_events, make_header, restart_event
from ....impl.simulator.adapters import PaperRaftAdapter
from ....impl.trace import Header
from ..handlers import Context
from .node import CoreNode, Machine, trace
from .raft import election_safety, entry_text, leader_completeness, log_matching


def one_tick() -> int:
    return 1


class PaperRaftNode(CoreNode[PaperRaft]):
    """A server. `log` and `led_term` serve the invariants, as those of `RaftNode` do."""

    CORE = PaperRaft
    ADAPTER = PaperRaftAdapter
    EPOCH = "term"
    INVARIANTS = election_safety, log_matching, leader_completeness

    @classmethod
    def header(cls) -> Header:
        return make_header(list(cls.model.nodes), cls.model.commands)

    @property
    def epoch(self) -> int:
        return self.core.current_term

    def boot(self, ctx: Context, disk: DurableState | None) -> None:
        if disk is None:
            ctx.save(DurableState())
        peers = [name for name in self.model.nodes if name != ctx.name]
        self.core = self.CORE(ctx.name, peers, Config(heartbeat_ticks=1, **self.model.settings), one_tick, ctx.saved)
        self.machine = Machine()
        if disk is not None and self.model.has_spec:
            trace(ctx, [crash_event(ctx.name), restart_event(ctx.name, self.core.snapshot())])
        self._read_log()

    def _read_log(self) -> None:
        state = self.core.snapshot()
        self.led_term = state.current_term if state.role is Role.LEADER else 0
        self.log = tuple(map(entry_text, state.entries))

    def expire(self, ctx: Context, timer: str) -> None:
        running_timer = "heartbeat" if self.core.role is Role.LEADER else "timeout"
        if timer != running_timer:
            ctx.postpone()

    def on_message(self, ctx: Context, sender: str, message: object) -> None:
        self._give(ctx, Receipt(message), methodcaller("receive", message))

    def tick(self, ctx: Context) -> None:
        self._give(ctx, Tick(), methodcaller("tick"))

    def _ask_write(self, ctx: Context, word: str) -> None:
        command = self.model.command(word)
        if self._give(ctx, Proposal(command), methodcaller("propose", command)).refused is not None:
            ctx.postpone()

    def _give(self, ctx: Context, cause: Input, call: Callable[[Any], Effects]) -> Effects:
        self._step = cause, self.core.snapshot()
        effects = self.drive(ctx, call)
        del self._step  # It must not become a part of the state.
        return effects

    def observe(self, ctx: Context, effects: Effects, message: object) -> None:
        cause, before = self._step
        if isinstance(cause, Receipt):
            assert effects.refused is None, f"a correct server's message is refused: {effects.refused}"
        if self.model.has_spec:
            trace(ctx, derive_events(ctx.name, cause, before, effects, self.core.snapshot()))
        for committed in effects.apply:
            self.machine.execute(entry_text(committed.entry))
            assert committed.index == len(self.machine.applied), "entries are applied out of order"
        self.report(ctx, effects.apply)
        self._read_log()

    def forget_time(self) -> None:
        """Reset nothing. A copy's rules may read any attribute, and the search must run them as they are."""

    def status(self) -> dict[str, object]:
        state = self.core.snapshot()
        names = "role", "current_term", "voted_for", "commit_index", "match_index"
        return {"log": self.log, **{name: getattr(state, name) for name in names}}
