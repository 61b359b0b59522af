"""Compares the validator with a brute-force search over an independent Python model of the test spec Courier.tla.

The traces are random runs that may be partially observed, partially ordered or corrupted.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import product
from random import Random
from typing import Any

import pytest
from comitia.checker.conformance.validation import Verdict
from comitia.model.diagnostics import TraceError
from hypothesis import example, given, settings
from hypothesis import strategies as st

from .harness import event, parcel, trace_of, validate

pytestmark = pytest.mark.filterwarnings("ignore:The recursion limit will not be reset")

CLIENTS = ("ann", "bob")
WEIGHTS = (1, 2)
ROOM = 2
MEANINGS: dict[str, list[list[tuple[str, bool]]]] = {
    "HandOver": [[("Open", True), ("Deliver", False), ("Shut", True)]],
    "Knock": [[("Open", False)], [("Shut", False)]],
    "Idle": [[]],
    "MaybeOpen": [[("Open", True)]],
    **{name: [[(name, False)]] for name in ("Send", "Open", "Shut", "Deliver")},
}
MAPPING = """[events]
HandOver = { sequence = ["Open?", "Deliver", "Shut?"] }
Knock = { any = ["Open", "Shut"] }
Idle = { stutter = true }
MaybeOpen = { sequence = ["Open?"] }
[silent]
"""


@dataclass(frozen=True)
class State:
    way: frozenset[tuple[str, int]] = frozenset()
    door: tuple[str, ...] = ("shut", "shut")
    stock: tuple[int, ...] = (0, 0)

    def observed(self) -> dict[str, Any]:
        parts: dict[str, Any] = {"way": {"#set": [parcel(*one) for one in sorted(self.way)]}}
        for index, client in enumerate(CLIENTS):
            parts[f"door[{client}]"] = self.door[index]
            parts[f"stock[{client}]"] = self.stock[index]
        return parts


def changed(values: tuple[Any, ...], index: int, value: Any) -> tuple[Any, ...]:
    return (*values[:index], value, *values[index + 1 :])


def steps(state: State, action: str, args: dict[str, Any]) -> Iterator[tuple[State, dict[str, Any]]]:
    """Yield (next state, arguments) for each step of `action` that is consistent with the known `args`."""
    for index, client in enumerate(CLIENTS):
        if args.get("c", client) != client or action == "Lose":
            continue
        if action == "Send" and len(state.way) < ROOM:
            for weight in WEIGHTS:
                if args.get("w", weight) == weight:
                    yield replace(state, way=state.way | {(client, weight)}), {"c": client, "w": weight}
        if action in ("Open", "Shut") and state.door[index] == {"Open": "shut", "Shut": "open"}[action]:
            now = {"Open": "open", "Shut": "shut"}[action]
            yield replace(state, door=changed(state.door, index, now)), {"c": client}
        if action == "Deliver" and state.door[index] == "open":
            for one in state.way:
                if one[0] == client and args.get("p", parcel(*one)) == parcel(*one):
                    stock = changed(state.stock, index, state.stock[index] + one[1])
                    yield replace(state, way=state.way - {one}, stock=stock), {"c": client, "p": parcel(*one)}
    if action == "Lose":
        for one in state.way:
            yield replace(state, way=state.way - {one}), {}


def taken(state: State, meaning: list[tuple[str, bool]], args: dict[str, Any]) -> set[State]:
    """Return the states that one trace event can lead to from `state`.

    `meaning` lists the actions that the event stands for, in order, as (action, is_optional) pairs.
    """
    states = {state}
    for action, may_skip in meaning:
        known = {name: value for name, value in args.items() if action in ("Send", "Deliver") or name == "c"}
        successors = {after for before in states for after, _ in steps(before, action, known)}
        states = successors | (states if may_skip else set())
    return states


@dataclass(frozen=True)
class Budgets:
    """Limits on how many steps of the actions Lose and Open may be missing from a trace.

    `gap` applies between two consecutive events, and `total` to the whole trace. Each is a pair: (Lose, Open).
    """

    gap: tuple[int, int]
    total: tuple[int, int]

    def mapping(self) -> str:
        lines = (
            f"{name} = {{ gap = {gap}, total = {total} }}"
            for name, gap, total in zip(("Lose", "Open"), self.gap, self.total, strict=True)
            if gap and total
        )
        return MAPPING + "\n".join(lines)


def has_behaviour(events: list[dict[str, Any]], after: list[tuple[int, ...]], budgets: Budgets) -> bool:
    """Return True if some allowed order of the events matches a behaviour, using exhaustive search."""
    start = (frozenset[int](), State(), budgets.gap, budgets.total)
    seen, left = {start}, [start]
    while left:
        done, state, gap, total = left.pop()
        if len(done) == len(events):
            return True
        found = [
            (done, successor, changed(gap, kind, gap[kind] - 1), changed(total, kind, total[kind] - 1))
            for kind, action in enumerate(("Lose", "Open"))
            if gap[kind] and total[kind]
            for successor, _ in steps(state, action, {})
        ]
        for index, one in enumerate(events):
            if index in done or not done.issuperset(after[index]):
                continue
            for meaning in MEANINGS[one["action"]]:
                for successor in taken(state, meaning, one.get("args", {})):
                    parts = successor.observed()
                    if all(parts[name] == value for name, value in one["obs"].items()):
                        found.append((done | {index}, successor, budgets.gap, total))
        new = [one for one in found if one not in seen]
        seen.update(new)
        left.extend(new)
    return False


def run(random: Random, length: int) -> list[dict[str, Any]]:
    """Return the events of a random run. Some steps of the actions Lose and Open are left out of the trace."""
    state, events = State(), []
    for _ in range(length):
        name = random.choice(["Lose", "Open", *MEANINGS])
        if name in ("Lose", "Open") and random.random() < 0.5:
            state = random.choice([after for after, _ in steps(state, name, {})] or [state])
            continue
        if name == "Lose":
            continue
        meaning = random.choice(MEANINGS[name])
        args: dict[str, Any] = {}
        before = state
        for action, may_skip in meaning:
            known = {key: value for key, value in args.items() if key == "c"}
            found = sorted(steps(state, action, known), key=repr)
            if found and not (may_skip and random.random() < 0.5):
                state, given_args = random.choice(found)
                args = {**args, **given_args}
            elif not may_skip:
                state, args = before, {}
                break
        else:
            kept = {name: value for name, value in state.observed().items() if random.random() < 0.5}
            events.append(event(name, kept, **(args if random.random() < 0.8 else {})))
    return events


def corrupted(random: Random, events: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the events with one corruption: a wrong value, or a missing, duplicated or moved event."""
    index = random.randrange(len(events))
    match random.choice(["value", "missing", "doubled", "moved"]):
        case "missing" if len(events) > 1:
            return events[:index] + events[index + 1 :]
        case "doubled":
            return [*events[: index + 1], *events[index:]]
        case "moved":
            moved = events[:index] + events[index + 1 :]
            moved.insert(random.randrange(len(events)), events[index])
            return moved
        case _:
            wrong = {"stock[ann]": random.randrange(4), "door[bob]": random.choice(["open", "shut"])}
            name = random.choice(list(wrong))
            return [*events[:index], {**events[index], "obs": {name: wrong[name]}}, *events[index + 1 :]]


@given(st.integers(0, 1 << 30), st.booleans(), st.booleans())
@example(0, False, False)
@settings(max_examples=150, deadline=None, derandomize=True)
def test_the_verdict_equals_that_of_an_exhaustive_search(seed: int, is_corrupted: bool, is_partial: bool) -> None:
    random = Random(seed)
    events = run(random, random.randrange(2, 9))
    if not any(one["obs"] or MEANINGS[one["action"]][0] for one in events):
        return
    if is_corrupted:
        events = corrupted(random, events)
    after: list[tuple[int, ...]] = [(index - 1,) if index else () for index in range(len(events))]
    if is_partial:
        # Assign each event to one of two nodes' logs, and concatenate the logs so that only per-node order remains.
        logs = [random.randrange(2) for _ in events]
        order = sorted(range(len(events)), key=lambda index: (logs[index], index))
        if random.random() < 0.5:
            order = [
                index for pair in product(range(len(events)), range(2)) for index in [pair[0]] if logs[index] == pair[1]
            ]
        events, logs = [events[index] for index in order], [logs[index] for index in order]
        after = [
            tuple(other for other in range(index) if logs[other] == logs[index])[-1:] for index in range(len(events))
        ]
    budgets = Budgets((random.randrange(3), random.randrange(2)), (random.randrange(1, 4), random.randrange(1, 3)))
    trace = trace_of(*events, constants={"Room": ROOM, "Weight": {"#set": list(WEIGHTS)}})
    if is_partial:
        trace = replace(
            trace, events=[replace(one, after=before) for one, before in zip(trace.events, after, strict=True)]
        )
    try:
        result = validate(trace, budgets.mapping())
    except TraceError as error:  # the validator rejects a trace so vague that any behaviour would match it
        assert "checks nothing" in str(error)
        return
    expected = Verdict.CONFORMS if has_behaviour(events, after, budgets) else Verdict.DOES_NOT_CONFORM
    assert result.verdict is expected
    if result.verdict is Verdict.CONFORMS:
        assert sorted(result.order) == list(range(len(events)))
        assert len(result.silent_steps) == result.silent <= sum(budgets.total)
