"""Derives action arguments and observations from an event's fields, as the mapping specifies."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping as MappingType
from dataclasses import replace
from functools import partial
from typing import Any

from ....model.diagnostics import TraceError, did_you_mean
from ....model.semantics.resolved import ResolvedModule
from ..binding.values import PATH
from ..mapping import MARKED_NODE, NODE, NULL, OPEN, PLACEHOLDER, Mapping, Rule
from ..trace import Event, Trace
from .formats import ABSENT, field_at

PLAIN_KEY = re.compile(r"\w+")


def mapped(trace: Trace, mapping: Mapping, module: ResolvedModule) -> Trace:
    """Return the trace with each event's action arguments and observed values filled in from the event's fields.

    Raises TraceError if an event lacks a field from which the mapping takes an observed value.
    """
    rules = {name: rule for name, rule in mapping.events.items() if rule.observe or rule.before or mapping.log}
    if trace.is_mapped or not rules:
        return trace
    fields = {name: _arguments(rule, module) for name, rule in rules.items()} if mapping.log is not None else {}
    events = [_mapped(event, rules, fields, NULL in mapping.values) for event in trace.events]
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


def _mapped(
    event: Event, rules: MappingType[str, Rule], arguments: MappingType[str, list[str]], has_null: bool
) -> Event:
    """Fill in one event. An argument that is `null` counts as not given, unless `has_null` gives it a meaning."""
    name = event.actions[0] if event.actions is not None and len(event.actions) == 1 else None
    rule = rules.get(name or "")
    if rule is None:
        return event
    args = event.args
    if event.root != ("args",):
        found = ((one, field_at(event.fields, one, ABSENT)) for one in arguments.get(name or "", ()))
        args = {one: value for one, value in found if value is not ABSENT and (has_null or value is not None)}
    pre = {**event.pre, **_observed(event, rule.before)} if rule.before else event.pre
    obs = {**event.obs, **_observed(event, rule.observe)} if rule.observe else event.obs
    return replace(event, args=args, pre=pre, obs=obs)


def _observed(event: Event, origins: MappingType[str, str]) -> dict[str, Any]:
    """Build an event's observations, as path → value.

    `origins` maps each path, such as `held[$node]`, to the event field that holds the value.
    """
    found: dict[str, Any] = {}
    for path, name in origins.items():
        filled = PLACEHOLDER.sub(partial(_key, event, path), path) if "$" in path else path
        value = _field(event, name, f"from which the mapping takes `{path}`")
        if found.setdefault(filled, value) != value:
            raise TraceError(f"the event gives two different values for `{filled}`", event.place())
    return found


def _key(event: Event, path: str, placeholder: re.Match[str]) -> str:
    """Return the text that replaces `$node` or `$field` in an observed path."""
    if placeholder[0] == NODE:
        node = _field(event, NODE, f"which `{path}` needs")
        if not PLAIN_KEY.fullmatch(node):
            return json.dumps(node)
        is_marked = MARKED_NODE.match(path, placeholder.start()) and not PATH.fullmatch(path.replace("$", ""))
        return f"${node}" if is_marked else node
    value = _field(event, placeholder[1], f"which `{path}` needs")
    return str(value).upper() if isinstance(value, bool) else json.dumps(value, ensure_ascii=False)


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
