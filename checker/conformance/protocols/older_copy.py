"""Lets an older copy of Raft judge the traces of today's cores, and work with today's bundled mapping.

The tracer reports a change that it cannot explain as an optional step, which a copy from 0.7.0 or earlier lacks. The
copy's own edits may allow that change, so the step is left out. The server's next event then observes the change, as
it did in 0.7.0. A later read becomes an ordinary one.
"""

from __future__ import annotations

from dataclasses import replace

from ....model.semantics.resolved import ResolvedModule
from ..mapping import Alternative, Mapping
from ..trace import Event

REPLACEMENTS: dict[str, str | None] = {
    "MoveNextIndex": None,
    "Withdraw": None,
    "AskLaterRead": "AskRead",
    "ReadLaterByLease": "ReadByLease",
}
"""Each optional step, with the action that 0.7.0 reported for it, if any."""
LATER_ACTION = "ReportWriter"
LATER_RULE = "NoEntryOfLaterTerm"
"""A check that RaftGeneral lacks up to 0.9.0. It only names the cause: a later step refuses the same events."""


def without_later_checks(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Remove the check that an older copy of RaftGeneral lacks from a mapping that extends the bundled one."""
    if mapping.extends is None or LATER_RULE not in mapping.unwaivable or LATER_ACTION in module.definitions:
        return mapping
    events = {
        name: replace(rule, alternatives=tuple(map(_without_later_action, rule.alternatives)))
        for name, rule in mapping.events.items()
    }
    return replace(mapping, events=events, unwaivable=tuple(name for name in mapping.unwaivable if name != LATER_RULE))


def _without_later_action(steps: Alternative) -> Alternative:
    return tuple(step for step in steps if step.action != LATER_ACTION)


def missing_steps(module: ResolvedModule) -> frozenset[str]:
    """Return the names of the optional steps that a copy of RaftExtended lacks."""
    return frozenset(REPLACEMENTS.keys() - module.definitions.keys() if module.name == "RaftExtended" else ())


def without_steps(events: list[Event], names: frozenset[str]) -> list[Event]:
    """Return the events, with a replacement for each step that has one of these names."""
    return [_replaced(event) if event.actions and names.issuperset(event.actions) else event for event in events]


def _replaced(event: Event) -> Event:
    actions = tuple(filter(None, map(REPLACEMENTS.get, event.actions or ())))
    return replace(event, actions=actions) if actions else replace(event, actions=(), args={}, fields={}, obs={})
