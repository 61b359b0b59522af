"""Turns the steps of a core into trace events, named after the actions of specs/zab/ZabReads.tla.

An event's observations map TLA+ expressions to the values that they must have. For `Log`, the expression is the part of
the history that the step has appended.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ..common.read_tracing import ReadTracer
from ..replication import Core
from ..trace import Event, Function, Header, Value, record
from .core import Role, ZabCore
from .messages import Transaction
from .steps import Step

SPEC = "ZabReads"


def make_header(nodes: Sequence[str], commands: Iterable[bytes]) -> Header:
    """Return the trace header for these servers and the commands that may be proposed to them."""
    constants: dict[str, Value] = {"Server": frozenset(nodes), "Value": frozenset(map(_text, commands))}
    return Header(SPEC, constants, tuple(nodes), ("acceptedEpoch", "currentEpoch", "history", "office"))


class Tracer:
    """Turns the steps of `core`, from a start to a crash, into trace events."""

    def __init__(self, core: Core, is_restart: bool = False) -> None:
        if not isinstance(core, ZabCore):
            raise TypeError(f"this tracer is for ZabCore, not for {type(core).__name__}")
        self._core = core
        core.is_traced = True
        self._reads = ReadTracer(core.node_id, "s", "e")
        self._restart: list[Event] = []
        if is_restart:
            node = core.node_id
            history = core.history
            observed: dict[str, Value] = {
                f"acceptedEpoch[{node}]": history.accepted_epoch,
                f"currentEpoch[{node}]": history.current_epoch,
                **_history(node, history.base, history.slice(history.base, history.last)),
            }
            self._restart.append(Event(node, "Restart", {"s": node}, observed))

    def take(self) -> list[Event]:
        """Return the events since the last call, preceded by the restart event on the first call after a crash."""
        events = self._restart
        self._restart = []
        core = self._core
        for step in core.steps:
            if step.read is None:
                events += _events(core.node_id, step)
            else:
                events += self._reads.events(step.epoch, step.read)
        core.steps = []
        if core.role is Role.LEADING:
            events += self._reads.commit(core.history.current_epoch, core.committed)
        return events


def _events(node: str, step: Step) -> Iterable[Event]:
    args: dict[str, Value] = {"s": node, "e": step.epoch}
    match step.action:
        case "AckEpoch":
            observed: dict[str, Value] = {f"acceptedEpoch[{node}]": step.epoch}
            if step.leader == node:
                yield Event(node, "OfferEpoch", {"l": node, "e": step.epoch}, observed)
            else:
                yield Event(node, "AckEpoch", {**args, "l": step.leader}, observed)
        case "Establish":
            yield Event(node, "Establish", {"l": node, "e": step.epoch}, {f"currentEpoch[{node}]": step.epoch})
        case "EnterEpoch":
            observed = {f"currentEpoch[{node}]": step.epoch, **_history(node, step.first, step.transactions)}
            yield Event(node, "EnterEpoch", {**args, "n": step.last}, observed)
        case "CatchUp":
            yield Event(node, "Log", {**args, "n": step.last}, _history(node, step.first, step.transactions))
        case "Log":
            added = f"""SubSeq(history'["{node}"], Len(history["{node}"]) + 1, Len(history'["{node}"]))"""
            yield Event(node, "Log", {**args, "n": step.last}, {added: _records(step.transactions)})
        case "Propose":
            for transaction in step.transactions:
                value = _text(transaction.command)
                yield Event(node, "Propose", {"e": step.epoch, "v": value}, {f"currentEpoch[{node}]": step.epoch})
        case "Deliver":
            delivered = frozenset(map(_record, step.transactions[-1:]))
            yield Event(node, "Deliver", {}, {f"CommittedAt({step.last})": delivered})


def _history(node: str, after: int, transactions: Sequence[Transaction]) -> dict[str, Value]:
    """Return observations that the history of `node` ends with these transactions, which follow place `after`."""
    return {
        f'Len(history["{node}"])': after + len(transactions),
        f'SubSeq(history["{node}"], {after + 1}, {after + len(transactions)})': _records(transactions),
    }


def _records(transactions: Sequence[Transaction]) -> Value:
    return [_record(transaction) for transaction in transactions]


def _record(transaction: Transaction) -> Function:
    return record(epoch=transaction.epoch, value=_text(transaction.command))


def _text(command: bytes) -> str:
    return command.decode("latin-1")
