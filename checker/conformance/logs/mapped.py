"""Derives action arguments and observations from an event's fields, as the mapping specifies."""

from __future__ import annotations

from collections.abc import Mapping as MappingType
from dataclasses import replace
from functools import partial
from typing import Any

from ....model.diagnostics import TraceError, did_you_mean
from ....model.semantics.resolved import ResolvedModule
from ..mapping import NODE, NULL, OPEN, Mapping, Rule
from ..trace import Event, Trace
from .formats import ABSENT, field_at
from .placeholders import filled, unmarked


def mapped(trace: Trace, mapping: Mapping, module: ResolvedModule) -> Trace:
    """Return the trace with each event's action arguments and observed values filled in from the event's fields.

    Raises TraceError if an event lacks a field from which the mapping takes an observed value.
    """
    if trace.is_mapped or not (mapping.log or any(rule.observe or rule.before for rule in mapping.events.values())):
        return trace
    fields = {name: _arguments(rule, module) for name, rule in mapping.events.items()} if mapping.log else {}
    events = [_mapped(event, mapping, fields) for event in trace.events]
    return replace(trace, events=events, is_mapped=True)


def _arguments(rule: Rule, module: ResolvedModule) -> list[str]:
    """Return the names of the event fields that supply action arguments, according to the mapping rule `rule`."""
    names: dict[str, None] = {}
    for member in rule.members:
        action = module.definitions.get(member.action)
        names |= dict.fromkeys(
            param.name for param in (action.params if action else ()) if param.name not in member.args
        )
        names |= dict.fromkeys(origin for origin in member.args.values() if origin not in (NODE, OPEN))
    return list(names)


def _mapped(event: Event, mapping: Mapping, arguments: MappingType[str, list[str]]) -> Event:
    """Fill in one event. An argument that is `null` counts as not given, unless `[values]` gives it a meaning."""
    if not event.actions:
        return event
    name, has_null = event.actions[0], NULL in mapping.values
    rule = mapping.rule(name)
    for other in event.actions[1:]:
        if (mapping.rule(other).observe, mapping.rule(other).before) != (rule.observe, rule.before):
            raise TraceError(
                f"the mapping observes different things for the alternatives `{name}` and `{other}`",
                event.place(("action",)),
                expected="the same `observe` and `before` for all actions of the list",
            )
    args = event.args
    if event.root != ("args",):
        found = ((one, field_at(event.fields, one, ABSENT)) for one in arguments.get(name, ()))
        args = {one: value for one, value in found if value is not ABSENT and (has_null or value is not None)}
    pre, obs = _observed(event, event.pre, rule.before), _observed(event, event.obs, rule.observe)
    return replace(event, args=args, pre=pre, obs=obs)


def _observed(event: Event, own: dict[str, Any], origins: MappingType[str, str]) -> dict[str, Any]:
    """Return the event's `own` observations together with those that the mapping takes from its fields.

    `origins` maps each path, such as `held[$node]`, to the event field that holds the value.
    """
    found = dict(own)
    for path, name in origins.items():
        text = filled(path, partial(_field, event, purpose=f"which `{path}` needs"))
        value = _field(event, name, f"from which the mapping takes `{path}`")
        if found.setdefault(text, value) != value:
            raise TraceError(f"the event gives two different values for `{unmarked(text)}`", event.place())
    return found


def _field(event: Event, name: str, purpose: str) -> Any:
    if name == NODE:
        if event.node is None:
            raise TraceError(f"the event has no node, {purpose}", event.place())
        return event.node
    value = field_at(event.fields, name, ABSENT)
    if value is ABSENT:
        message = f"the event has no field `{name}`, {purpose}"
        raise TraceError(message, event.place(), expected=f"`{name}`", hint=did_you_mean(name, event.fields))
    return value
