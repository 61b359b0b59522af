"""Lets the runs of all clusters of one size share the code that validates them.

A trace's header lists the run's commands as a constant, and code is generated for each set of constants. Raft and PBFT
test that set only in the action by which a command enters. So if all commands that enter are listed, a run matches the
specification with any string as a command exactly if it matches with the header's set.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from ...impl.raft.tracing import NOOP_VALUE
from ...impl.trace import TraceRecorder


class _Commands(NamedTuple):
    constant: str
    open_set: str
    action: str
    of_arguments: Callable[[Mapping[str, Any]], object]


_RAFT = _Commands("Value", f'STRING \\ {{"{NOOP_VALUE}"}}', "ClientRequest", lambda args: args["v"])
_PBFT = _Commands("Operation", "STRING \\ {}", "SendRequest", lambda args: dict(args["r"].pairs)["operation"])
COMMANDS = {"Raft": _RAFT, "RaftExtended": _RAFT, "PBFT": _PBFT}
"""By the names of the bundled modules. After an edit of one, check the argument above again."""


def with_open_commands(run: TraceRecorder) -> tuple[TraceRecorder, str] | None:
    """Return a run whose header lists no commands, and the assignment that allows any, if that is sound."""
    commands = COMMANDS.get(run.header.spec)
    if commands is None:
        return None
    listed = run.header.constants[commands.constant]
    entering = {commands.of_arguments(event.args) for event in run.events if event.action == commands.action}
    if not isinstance(listed, frozenset) or NOOP_VALUE in listed or not entering <= listed:
        return None
    header = replace(run.header, constants={**run.header.constants, commands.constant: frozenset()})
    return TraceRecorder(header, run.events), f"{commands.constant} = {commands.open_set}"
