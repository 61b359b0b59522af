"""Guesses the processes, messages and roles of a specification from the shapes and names of its values."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from ...model.values import FALSE, TRUE, ModelValue, Value, show
from ...model.values.order import display_order
from .run import Frame, Variables
from .value_table import entries, explicit

MAX_INFERRED_PROCESSES = 16
CHANNEL = re.compile(r"msg|message|^net(work)?s?$|chan(nel)?s?$|inbox|outbox|mailbox|in_?flight|in_?transit", re.I)
SENDER = re.compile(r"m?(from|src|source|sender)", re.I)
ADDRESSEE = re.compile(r"m?(to|dst|dest|destination|receiver|recipient)", re.I)
TYPE = re.compile(r"m?(type|kind|tag)", re.I)
ROLES = {
    "leader": re.compile(r"(is_?)?(leader|leading|primary|master|coordinator)s?", re.I),
    "down": re.compile(r"(is_?)?(down|crashed|dead|failed|offline)", re.I),
    "faulty": re.compile(r"(is_?)?(faulty|byzantine|malicious)", re.I),
}
ALIVE = re.compile(r"(is_?)?(alive|up|online)", re.I)
RESTART = re.compile(r"restart|reboot", re.I)
NETWORK_FAULT = re.compile(r"^(.*!)?(lose|loss|drop|duplicate)(_?(a_?)?(msg|message|packet)s?)?$", re.I)


def infer_processes(frames: Sequence[Frame]) -> list[Value]:
    """Return the nodes of a trace together with the domain that most variables and action arguments share."""
    nodes = frozenset(frame.node for frame in frames if frame.node is not None)
    scores: Counter[frozenset[Value]] = Counter()
    for name, value in frames[0].state.items():
        keys = frozenset(entries(value))
        is_fixed = all(len(entries(frame.state.get(name))) == len(keys) for frame in frames)
        is_fixed = is_fixed and keys == frozenset(entries(frames[-1].state.get(name)))
        if is_fixed and 1 < len(keys) <= MAX_INFERRED_PROCESSES:
            if name == "pc" and not nodes:
                return list(display_order(keys))
            scores[keys] += 1
    best: frozenset[Value] = frozenset()
    best_score = 0.0
    for keys, variables in scores.items():
        steps = sum(any(value in keys for value in frame.arguments.values()) for frame in frames)
        # The fields of a single record are no processes, and neither are the positions of a single tuple.
        is_plausible = steps or variables > 1 or all(type(key) is ModelValue for key in keys)
        score = variables + 2 * steps / len(frames)
        if is_plausible and score > best_score and (not nodes or nodes & keys):
            best, best_score = keys, score
    return list(display_order(best | nodes))


def infer_channels(frames: Sequence[Frame], processes: Collection[Value]) -> list[str]:
    """Return the variables that are named like a network, or that hold records with a sender or an addressee."""

    def is_addressed(message: Value) -> bool:
        return any(named_process(message, field, processes) is not None for field in (SENDER, ADDRESSEE))

    def holds_messages(name: str) -> bool:
        samples = (frame.state.get(name) for frame in frames[:: 1 + len(frames) // 50])
        return any(is_addressed(next(iter(box))) for value in samples for _, box in mailboxes(value, processes) if box)

    named = [name for name in frames[0].state if CHANNEL.search(name)]
    named = [name for name in named if any(box for f in frames for _, box in mailboxes(f.state.get(name), processes))]
    return named or [name for name in frames[0].state if holds_messages(name)]


Mailbox = frozenset[Value] | Counter[Value]


def mailboxes(
    value: Value, processes: Collection[Value], path: tuple[Value, ...] = ()
) -> Iterator[tuple[tuple[Value, ...], Mailbox]]:
    """Yield the sets, bags and queues in a value, each with the keys that lead to it, as in `channel[p][q]`."""
    value = explicit(value)
    if type(value) is frozenset:
        yield path, value
    elif type(value) is tuple:
        items = entries(value)
        inner = [explicit(item) for item in items.values()]
        is_nested = all(type(one) is frozenset or (type(one) is tuple and not _is_record(one)) for one in inner)
        if is_nested and (not value[0].is_sequence or (len(path) < 2 and items.keys() == set(processes))):
            for key, item in items.items():
                yield from mailboxes(item, processes, (*path, key))
        elif value[0].is_sequence:
            yield path, Counter(inner)
        elif all(type(count) is int for count in inner) and all(type(key) is tuple for key in items):
            yield path, +Counter(items)
        elif all(key in processes for key in items):
            for key, item in items.items():
                yield from mailboxes(item, processes, (*path, key))


def _is_record(function: Value) -> bool:
    return any(type(key) is str and (SENDER.fullmatch(key) or TYPE.fullmatch(key)) for key in function[0])


def field_value(message: Value, field: re.Pattern[str]) -> Value | None:
    """Return the value of the first field of a record whose name matches, or None."""
    return next((value for key, value in entries(message).items() if type(key) is str and field.fullmatch(key)), None)


def named_process(message: Value, field: re.Pattern[str], processes: Collection[Value]) -> Value | None:
    """Return the process that a field of a message names, or None."""
    value = field_value(message, field)
    return value if value in processes else None


def name_of(value: Value) -> str:
    """Format a process or a message type. A string loses its quotes."""
    return value if type(value) is str else show(value)


def infer_roles(state: Variables, process: Value) -> set[str]:
    """Return the bands of a process, from variables such as `role[p] = "Leader"`, `alive[p]` and `crashed`."""
    roles: set[str] = set()
    for name, value in state.items():
        value = explicit(value)
        own = entries(value).get(process)
        if type(value) is frozenset:
            own = TRUE if process in value else FALSE
        elif value == process:
            own = TRUE
        word = name if own is TRUE else name_of(own) if type(own) in (str, ModelValue) else ""
        roles.update(role for role, pattern in ROLES.items() if pattern.fullmatch(word))
        if own is FALSE and ALIVE.fullmatch(name):
            roles.add("down")
    return roles
