"""Turns the steps of a core into trace events, named after the actions of specs/epaxos/EPaxosReads.tla.

An event's observations map TLA+ expressions to the values that they must have. A primed set minus the unprimed one is
what the step has added to that set.

For example, the step `("Join", (0, 4), entry)` of the server b becomes the action `Join` with the arguments r = b,
id = [owner |-> "a", number |-> 4] and the entry's ballot. It observes that the step has added that entry to `log["b"]`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..replication import Core
from ..trace import Event, Function, Header, Value, record
from .core import EPaxosCore
from .interference import BARRIER, EVERYTHING
from .messages import COMMITTED, HEARD, Entry, Id, Vector

SPEC = "EPaxosReads"
NO_OP = "∅"
NONE = "?∅"
"""These names cannot clash with a command, because commands are decoded as Latin-1."""
PHASES = ("heard", "preaccepted", "accepted", "committed")


def make_header(
    nodes: Sequence[str], commands: Iterable[bytes], keys: Callable[[bytes], Collection[bytes]] | None = None
) -> Header:
    """Return the trace header for these servers, the commands that may be proposed to them, and their cores' `keys`."""
    commands = sorted(set(commands))
    constants: dict[str, Value] = {
        "Replica": frozenset(nodes),
        "Command": frozenset(map(_value, commands)),
        "NoOp": NO_OP,
        "None": NONE,
    }
    if keys is not None:
        constants["Command"] = frozenset(map(_value, [*commands, BARRIER]))
        constants["Keys"] = _keys_constant(commands, keys)
    return Header(SPEC, constants, tuple(nodes), ("log", "seen", "executed", "proposals", "checks", "lastRound"))


def _keys_constant(commands: Iterable[bytes], keys: Callable[[bytes], Collection[bytes]]) -> Function:
    """Map each command to its keys. One that interferes with all others is left out."""
    pairs: list[tuple[Value, Value]] = []
    for command in commands:
        touched = keys(command)
        if EVERYTHING not in touched:
            pairs.append((_value(command), frozenset(map(_value, touched))))
    return Function(tuple(pairs))


class Tracer:
    """Turns the steps of `core`, from a start to a crash, into trace events."""

    def __init__(self, core: Core, is_restart: bool = False) -> None:
        if not isinstance(core, EPaxosCore):
            raise TypeError(f"this tracer is for EPaxosCore, not for {type(core).__name__}")
        self._core = core
        core.is_traced = True
        self._members = core.members
        self._restart: list[Event] = []
        if is_restart:
            self._restart.append(self._restart_event())

    def _restart_event(self) -> Event:
        core = self._core
        node = core.node_id
        cut = self._vector(core.executed)
        uncommitted = frozenset(self._entry(id, entry) for id, entry in core.log.items() if entry.phase != COMMITTED)
        observed: dict[str, Value] = {
            f"executed[{node}]": cut,
            f"seen[{node}]": self._vector(core.heard),
            f'{{an_entry \\in log["{node}"] : an_entry.phase # "committed"}}': uncommitted,
        }
        return Event(node, "Restart", {"r": node, "cut": cut}, observed)

    def take(self) -> list[Event]:
        """Return the events since the last call, preceded by the restart event on the first call after a crash."""
        events = self._restart
        self._restart = []
        # `Count` is no action of the specification. Its observation joins the `Learn` event that follows it.
        counted: dict[Id, dict[str, Value]] = {}
        for action, id, detail in self._core.steps:
            if action == "Count":
                counted[id] = self._observe_votes(id, *detail)
                continue
            event = self._event(action, id, detail)
            if action == "Learn" and id in counted:
                event = replace(event, observations={**event.observations, **counted.pop(id)})
            events.append(event)
        self._core.steps = []
        return events

    def _observe_votes(self, id: Id, ballot: int, voters: Sequence[str]) -> dict[str, Value]:
        """Return the observation that the servers that a recovery has counted have voted in its ballot."""
        proposal = f"[id |-> {self._id_in_tla(id)}, ballot |-> {ballot}]"
        names = ", ".join(f'"{voter}"' for voter in voters)
        return {f"{{{names}}} \\subseteq {{a_vote.replica : a_vote \\in VotesFor({proposal})}}": True}

    def _event(self, action: str, id: Id, detail: Any) -> Event:
        node = self._core.node_id
        match action:
            case "Install":
                return Event(node, action, {"r": node, "cut": self._vector(detail)}, self._observe_executed(detail))
            case "AskRead":
                return Event(node, action, {"r": node, "n": detail}, {f"lastRound[{node}]": detail})
            case "Report":
                reader, number, heard = detail
                observed = {f"seen[{node}]": self._vector(heard)}
                return Event(node, action, {"r": node, "reader": reader, "n": number}, observed)
            case "AnswerRead":
                return Event(node, action, {"r": node, "n": detail}, self._observe_executed(self._core.executed))
        return self._command_event(action, id, detail)

    def _command_event(self, action: str, id: Id, detail: Any) -> Event:
        """Return the event of a step that concerns one command."""
        node = self._core.node_id
        args: dict[str, Value] = {"r": node, "id": self._id(id)}
        match action:
            case "Execute":
                return Event(node, action, args, self._observe_executed(detail))
            case "ProposeSlow" | "Recover" | "Conclude":
                ballot, command, deps = detail
                args = {"id": self._id(id)}
                if action != "ProposeSlow":
                    args["b"] = ballot
                proposal = self._proposal(id, ballot, command, deps)
                return Event(node, action, args, {"proposals' \\ proposals": frozenset([proposal])})
            case "Validate":
                ballot, quorum, agreeing = detail
                check = {"id": self._id(id), "ballot": ballot, "quorum": quorum, "missing": quorum}
                observed = record(**check, agreeing=agreeing, conflicts=frozenset())
                args = {"id": self._id(id), "b": ballot}
                return Event(node, "Recover", args, {"checks' \\ checks": frozenset([observed])})
            case "Check":
                ballot, conflicts = detail
                return Event(node, action, {**args, "b": ballot}, self._observe_conflicts(id, conflicts))
        return self._entry_event(action, id, detail)

    def _entry_event(self, action: str, id: Id, entry: Entry) -> Event:
        """Return the event of a step that has written `entry` to the log."""
        node = self._core.node_id
        args: dict[str, Value]
        match action:
            case "Submit":
                args = {"id": self._id(id), "c": _value(entry.command), "deps": self._vector(entry.deps)}
            case "PreAccept":
                args = {"r": node, "id": self._id(id), "deps": self._vector(entry.deps)}
            case "CommitFast":
                args = {"id": self._id(id)}
            case "Accept":
                args = {"r": node, "p": self._proposal(id, entry.voted, entry.value, entry.deps)}
            case "Join":
                args = {"r": node, "id": self._id(id), "b": entry.ballot}
            case _:
                args = {"r": node, "id": self._id(id)}
        added = f"""log["{node}"]' \\ log["{node}"]"""
        return Event(node, action, args, {added: frozenset([self._entry(id, entry)])})

    def _observe_conflicts(self, id: Id, conflicts: Mapping[Id, bool]) -> dict[str, Value]:
        """Return the observations of a validation. A server knows if committed conflicts exist, but not all of them."""
        in_spec = f'ConflictsAt("{self._core.node_id}", {self._id_in_tla(id)})'
        uncommitted = frozenset(self._id(other) for other, is_committed in conflicts.items() if not is_committed)
        return {
            f"\\E a_conflict \\in {in_spec} : a_conflict.committed": any(conflicts.values()),
            f"{{a_conflict.id : a_conflict \\in {{a_conflict \\in {in_spec} : ~ a_conflict.committed}}}}": uncommitted,
        }

    def _observe_executed(self, executed: Vector) -> dict[str, Value]:
        return {f"executed[{self._core.node_id}]": self._vector(executed)}

    def _id(self, id: Id) -> Function:
        owner, number = id
        return record(owner=self._members[owner], number=number)

    def _id_in_tla(self, id: Id) -> str:
        owner, number = id
        return f'[owner |-> "{self._members[owner]}", number |-> {number}]'

    def _vector(self, vector: Vector) -> Function:
        return Function(tuple(zip(self._members, vector or (0,) * len(self._members), strict=True)))

    def _proposal(self, id: Id, ballot: int, command: bytes | None, deps: Vector) -> Function:
        return record(id=self._id(id), ballot=ballot, command=_value(command), deps=self._vector(deps))

    def _entry(self, id: Id, entry: Entry) -> Function:
        return record(
            id=self._id(id),
            phase=PHASES[entry.phase],
            ballot=entry.ballot,
            voted=entry.voted,
            command=NONE if entry.phase == HEARD else _value(entry.value),
            deps=self._vector(entry.deps),
            offered=bool(entry.offer),
        )


def _value(command: bytes | None) -> str:
    return NO_OP if command is None else command.decode("latin-1")
