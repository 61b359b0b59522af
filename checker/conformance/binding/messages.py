"""Checks that events with the same message id carry the same message."""

from __future__ import annotations

from typing import Any

from ....model.diagnostics import TraceError
from ..trace import Event

Messages = dict[tuple[object, ...], tuple[Event, Any]]
"""(message id, event name, argument name) → the first event with that key, and its message."""


def check_messages(events: list[Event], known: Messages) -> None:
    """Raise TraceError if two events with the same message id carry different messages. Update `known`.

    Only events of the same name are compared, because a reply may reuse the id of its request. The copies of a
    broadcast may share one id and differ in their recipient. So the comparison ignores the name of the receiving node
    wherever it occurs in a message.
    """
    for event in events:
        if event.message_id is None:
            continue
        for name, data in event.args.items():
            if not isinstance(data, dict):
                continue
            message = _without(data, event.node)
            earlier, expected = known.setdefault((event.message_id, event.actions, name), (event, message))
            if message != expected:
                raise TraceError(
                    f"the message id `{event.message_id}` is used for two different messages",
                    event.place(("msg_id",)),
                    expected=f"the message in {earlier.where}, which has the same id",
                    notes=[("this message differs", event.place(("args", name)))],
                )


def _without(data: Any, node: str | None) -> Any:
    """Return a copy of JSON data in which every occurrence of the node's name `node` is replaced by None."""
    if isinstance(data, dict):
        return {key: _without(value, node) for key, value in data.items()}
    if isinstance(data, list):
        return [_without(value, node) for value in data]
    return None if type(data) in (str, int) and str(data) == node else data
