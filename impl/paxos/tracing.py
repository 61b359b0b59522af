"""Derives trace events by comparing a core's state before and after an input.

Events are named after the actions of specs/paxos/Paxos.tla. One input may produce several, in this order: Promise,
Propose, Accept, Learn. A vote in a ballot below a new own one comes first. Learn is not an acceptor's step: it
asserts that the learnt value is the one that the specification has chosen.

The events of a `PaxosLog` also name their slot (specs/paxos/PaxosLog.tla), and use short names for values, which may be
long. They include the actions for reads of specs/paxos/PaxosReads.tla.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence
from dataclasses import replace

from ..trace import Event, Header, Value
from .core import Snapshot
from .log import PaxosLog, ReadSteps, SlotSteps
from .messages import NO_VOTE, Vote

SPEC = "Paxos"
LOG_SPEC = "PaxosReads"
NONE = "none"
"""The value in traces of a vote that was not cast."""


def make_header(nodes: Sequence[str], values: Iterable[bytes]) -> Header:
    """Return the trace header for these servers and the values that may be proposed to them."""
    constants: dict[str, Value] = {"Acceptor": frozenset(nodes), "Value": frozenset(map(_text, values)), "None": NONE}
    return Header(SPEC, constants, tuple(nodes), ("promised", "accepted", "votes"))


def derive_events(node: str, before: Snapshot, after: Snapshot) -> list[Event]:
    """Return the events that took `node` from one state to the other."""
    events: list[Event] = []
    voted = after.accepted != before.accepted
    # The states do not show whether the vote came first. For an own ballot, Propose is refused if that matters.
    has_taken_over = before.ballot < after.ballot == after.promised
    if voted and has_taken_over and before.promised <= after.accepted.ballot < after.promised:
        between = replace(before, promised=after.accepted.ballot, accepted=after.accepted)
        return [*derive_events(node, before, between), *derive_events(node, between, after)]

    proposed = after.proposal is not None and (after.ballot, after.proposal) != (before.ballot, before.proposal)
    # A vote raises the promise by itself. So there is a separate Promise only without one, or for a new own ballot.
    promise = after.promised if after.ballot > before.ballot or not voted else before.promised

    if promise > before.promised:
        args: dict[str, Value] = {"a": node, "b": promise}
        events.append(Event(node, "Promise", args, _observed(node, promise, before.accepted)))
    if proposed:
        assert after.proposal is not None
        args = {"b": after.ballot, "v": _text(after.proposal)}
        events.append(Event(node, "Propose", args, {f"promised[{node}]": promise}))
    if voted:
        args = {"a": node, "p": _record(after.accepted)}
        events.append(Event(node, "Accept", args, _observed(node, after.promised, after.accepted)))
    if after.chosen is not None and before.chosen is None:
        quoted = _text(after.chosen).replace("\\", "\\\\").replace('"', '\\"')
        events.append(Event(node, "Learn", {}, {f'"{quoted}" \\in Chosen': True}))

    if events and after.voters:
        # A proposer may count only votes that were cast in its current ballot.
        counted = ", ".join(f'"{voter}"' for voter in sorted(after.voters))
        cast = f"{{a_vote \\in votes : a_vote.ballot = {after.ballot}}}"
        claim = f"{{{counted}}} \\subseteq {{a_vote.acceptor : a_vote \\in {cast}}}"
        events[-1] = replace(events[-1], observations={**events[-1].observations, claim: True})
    return events


def restart_event(node: str, after: Snapshot) -> Event:
    """Return the event for a server's restart after a crash."""
    return Event(node, "Restart", {"a": node}, _observed(node, after.promised, after.accepted))


class LogTracer:
    """Turns the steps of a `PaxosLog` into trace events; see `comitia.impl.replication.Tracer`."""

    def __init__(self, core: PaxosLog, is_restart: bool = False) -> None:
        self._core = core
        core.is_traced = True
        self._events: list[Event] = []
        if is_restart:
            for slot, state in core.open_slots.items():
                self._add(slot, [restart_event(core.node_id, _with_names(state))])

    def take(self) -> list[Event]:
        for steps, reads in self._core.take_steps():
            self._add_segment(steps, reads)
        events = self._events
        self._events = []
        return events

    def _add_segment(self, steps: SlotSteps, reads: ReadSteps) -> None:
        node = self._core.node_id
        for number in reads.asked:
            self._events.append(Event(node, "AskRead", {"a": node, "k": number}, {"reads # {}": True}))
        for tag, value in reads.made:
            name = _name(value).decode()
            self._events.append(Event(node, "Make", {"t": tag.hex(), "v": name}, {"made[Len(made)]": name}))
        for slot, before, after in steps:
            self._add(slot, derive_events(node, _with_names(before), _with_names(after)))
        if reads.applied:
            self._events.append(Event(node, "Apply", {"n": reads.applied}, {"applied > 0": True}))
        for number, slot in reads.answered:
            self._add(slot, [Event(node, "AnswerRead", {"a": node, "k": number}, {"slot <= applied": True})])

    def _add(self, slot: int, events: Iterable[Event]) -> None:
        self._events += [replace(event, args={**event.args, "slot": slot}) for event in events]


def make_log_header(nodes: Sequence[str], commands: Iterable[bytes]) -> Header:
    """Return the header for a trace of `LogTracer` events, in which any string is a valid value."""
    observed = ("promised", "accepted", "votes", "slot", "applied", "made", "reads")
    return Header(LOG_SPEC, {"Acceptor": frozenset(nodes)}, tuple(nodes), observed)


def _with_names(state: Snapshot) -> Snapshot:
    """Return the state with each value replaced by a unique short name."""

    def name(value: bytes | None) -> bytes | None:
        return None if value is None else _name(value)

    vote = state.accepted
    if vote != NO_VOTE:
        vote = replace(vote, value=name(vote.value))
    return replace(state, accepted=vote, proposal=name(state.proposal), chosen=name(state.chosen))


def _name(value: bytes) -> bytes:
    return hashlib.blake2b(value, digest_size=10).hexdigest().encode()


def _observed(node: str, promised: int, accepted: Vote) -> dict[str, Value]:
    return {f"promised[{node}]": promised, f"accepted[{node}]": _record(accepted)}


def _record(vote: Vote) -> Value:
    return {"ballot": vote.ballot, "value": NONE if vote == NO_VOTE else _text(vote.value)}


def _text(value: bytes) -> str:
    return value.decode("latin-1")
