"""Turns the steps of a core into trace events, named after the actions of specs/multipaxos/MultiPaxosReads.tla.

`core.Step` lists the details of each step. An event's observations map TLA+ expressions to the values that they must
have. A primed set minus the unprimed one is what the step has added to that set.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from ..common.read_tracing import ReadTracer
from ..replication import Core
from ..trace import Event, Function, Header, Value, record
from .core import MultiPaxosCore, Role, Step
from .messages import Vote

SPEC = "MultiPaxosReads"
NO_OP = "∅"
"""The name of a no-op in traces. It cannot clash with a command, because commands are decoded as Latin-1."""


def make_header(nodes: Sequence[str], commands: Iterable[bytes]) -> Header:
    """Return the trace header for these servers and the commands that may be proposed to them."""
    constants: dict[str, Value] = {
        "Acceptor": frozenset(nodes),
        "Value": frozenset(map(_value, commands)),
        "NoOp": NO_OP,
    }
    observed = ("promised", "accepted", "learnt", "trimmed", "leaders", "proposals", "votes", "office")
    return Header(SPEC, constants, tuple(nodes), observed)


class Tracer:
    """Turns the steps of `core`, from a start to a crash, into trace events."""

    def __init__(self, core: Core, is_restart: bool = False) -> None:
        if not isinstance(core, MultiPaxosCore):
            raise TypeError(f"this tracer is for MultiPaxosCore, not for {type(core).__name__}")
        self._core = core
        core.is_traced = True
        self._reads = ReadTracer(core.node_id, "a", "b")
        # The ballot and the last slot of the latest `Acknowledge` event.
        self._acknowledged = 0, 0
        self._restart: list[Event] = []
        if is_restart:
            log = core.log
            node = core.node_id
            observed = _acceptor(node, log.promised, log.base, log.chosen, log.open_votes())
            self._restart.append(Event(node, "Restart", {"a": node, "n": log.chosen}, observed))

    def take(self) -> list[Event]:
        """Return the events since the last call, preceded by the restart event on the first call after a crash."""
        events = self._restart
        self._restart = []
        core = self._core
        for step in core.steps:
            match step:
                case "Read", ballot, read:
                    events += self._reads.events(ballot, read)
                case "Acknowledge", ballot, last:
                    events += self._acknowledgement(ballot, last)
                case _:
                    events.append(_event(core.node_id, step))
        core.steps = []
        if core.role is Role.LEADER:
            events += self._reads.commit(core.ballot, core.log.chosen)
        return events

    def _acknowledgement(self, ballot: int, last: int) -> list[Event]:
        """Return the event for an answer to the leader. It covers the slots that no earlier answer has claimed."""
        earlier_ballot, earlier_last = self._acknowledged
        first = earlier_last + 1 if earlier_ballot == ballot else 1
        if last < first:
            return []
        self._acknowledged = ballot, last
        node = self._core.node_id
        return [Event(node, "Acknowledge", {}, {f'MayAcknowledge("{node}", {ballot}, {first}, {last})': True})]


def _event(node: str, step: Step) -> Event:
    action, number, detail = step
    args: dict[str, Value] = {"a": node}
    match action:
        case "Propose":
            args = {"b": detail.ballot, "s": number, "v": _value(detail.command)}
            observed: dict[str, Value] = {f"promised[{node}]": detail.ballot}
        case "Accept":
            args["p"] = _proposal(number, detail)
            observed = {f"promised[{node}]": detail.ballot}
        case "Learn" | "Fetch":
            args["p"] = _proposal(number, detail)
            observed = {f"learnt[{node}]": number}
        case "Promise":
            args["b"] = number
            observed = _acceptor(node, number, *detail)
        case "Elect":
            ballot, commands = detail
            args = {"b": ballot}
            votes = {slot: Vote(ballot, command) for slot, command in enumerate(commands, number + 1)}
            observed = {
                "leaders' \\ leaders": frozenset([record(ballot=ballot, start=number)]),
                "proposals' \\ proposals": _proposals(votes),
            }
        case "Install":
            args["n"] = number
            observed = {f"learnt[{node}]": number, f"trimmed[{node}]": number}
        case _:
            args["n"] = number
            observed = {f"trimmed[{node}]": number}
    return Event(node, action, args, observed)


def _acceptor(node: str, promised: int, base: int, chosen: int, votes: Mapping[int, Vote]) -> dict[str, Value]:
    """Return the observations of the state that an acceptor reports in a promise."""
    return {
        f"promised[{node}]": promised,
        f"trimmed[{node}]": base,
        f"learnt[{node}]": chosen,
        f'{{a_vote \\in accepted["{node}"] : a_vote.slot > learnt["{node}"]}}': _proposals(votes),
    }


def _proposals(votes: Mapping[int, Vote]) -> frozenset[Value]:
    return frozenset(_proposal(slot, vote) for slot, vote in votes.items())


def _proposal(slot: int, vote: Vote) -> Function:
    return record(ballot=vote.ballot, slot=slot, value=_value(vote.command))


def _value(command: bytes | None) -> str:
    return NO_OP if command is None else command.decode("latin-1")
