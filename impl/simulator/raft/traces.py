"""Traces a run of Raft as in the paper, for each specification. All report a step only once it is durable."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ...raft import Effects, RaftCore, Snapshot, general_tracing
from ...raft.inputs import Input, Receipt
from ...raft.tracing import Tracer, crash_event, derive_events, make_extended_header, make_header, restart_event
from ...trace import Event


class BasicTrace:
    """Infers the actions of Raft.tla from the effects of each input, in the order of the bundled core."""

    def __init__(self, nodes: Sequence[str], commands: Iterable[bytes]) -> None:
        self.header = make_header(nodes, commands)

    def started(self, core: RaftCore, *, is_restart: bool) -> list[Event]:
        return [restart_event(core.node_id, core.snapshot())] if is_restart else []

    def stepped(self, node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot) -> list[Event]:
        return derive_events(node, cause, before, effects, after)

    def crashed(self, node: str) -> list[Event]:
        return [crash_event(node)]


class ExtendedTrace:
    """Records the actions of RaftExtended.tla, in the order in which each core reports them."""

    def __init__(self, nodes: Sequence[str], commands: Iterable[bytes]) -> None:
        self.header = make_extended_header(nodes, commands, has_pre_vote=False)
        self._tracers: dict[str, Tracer] = {}

    def started(self, core: RaftCore, *, is_restart: bool) -> list[Event]:
        tracer = self._tracers[core.node_id] = Tracer(core, is_restart)
        return tracer.take()

    def stepped(self, node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot) -> list[Event]:
        tracer = self._tracers[node]
        events = tracer.take()
        return events + tracer.saved() if effects.persist or effects.send else events

    def crashed(self, node: str) -> list[Event]:
        """Return no event, since those of the restart begin with the crash."""
        return []


class GeneralTrace:
    """Infers the events of RaftGeneral.tla, for a copy of the paper core that adds messages."""

    def __init__(self, nodes: Sequence[str], commands: Iterable[bytes]) -> None:
        self.header = general_tracing.make_header(nodes)

    def started(self, core: RaftCore, *, is_restart: bool) -> list[Event]:
        if is_restart:
            return [general_tracing.restart_event(core.node_id, core.snapshot())]
        return [general_tracing.start_event(core.node_id, self.header.nodes)]

    def stepped(self, node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot) -> list[Event]:
        received = cause.message if isinstance(cause, Receipt) else None
        return general_tracing.derive_events(node, received, before, effects, after)

    def crashed(self, node: str) -> list[Event]:
        """Return no event, since that of the restart includes the crash."""
        return []
