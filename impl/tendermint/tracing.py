"""Derives trace events from a core's position before an input, its effects, and its position after.

The core itself knows nothing about traces. Events are named after the actions of specs/tendermint/Tendermint.tla. One
input may cause several steps. Most are inferred from what the replica has signed, and the rest from its position:

    StartRound      the replica has entered a later round
    LearnPolka      it has learnt that a quorum has prevoted for a value
    SendProposal, SendPrevote, SendPrecommit
    Decide          it has decided, and is at the next height
    Transfer        it has loaded another replica's snapshot, and is at the height after it

A proposal or vote is a step when it is signed. A core may send it later or again while its position still holds it, and
may forward those of others. An older one cannot be told from a new signature, so it counts as a step.

A trace identifies a value by a prefix of its digest.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TypeAlias, TypeGuard

from ..common.encoding import Digest, digest_of
from ..trace import Event, Function, Header, Value
from .config import Config
from .core import TendermintCore
from .effects import Choice, Effects, Position
from .messages import NEW, Precommit, Prevote, Proposal, Signed, Vote

NIL = "nil"

_Step: TypeAlias = Position | Proposal | Signed[Vote]


def name_of(digest: Digest | None) -> str:
    """Return the name of a value in traces."""
    return NIL if digest is None else digest.hex()[:12]


class Tracer:
    """Turns the steps of a correct replica into events. Create it before the first input of `core`."""

    def __init__(self, core: TendermintCore, is_restart: bool = False) -> None:
        self._core = core
        self._position = core.position
        self._restart = [restart_event(core.replica_id, core.position)] if is_restart else []

    def header(self, faulty: Iterable[str] = (), invalid: Iterable[bytes] = ()) -> Header:
        """Return the header for the whole cluster's trace. The application refuses the values in `invalid`."""
        return make_header(self._core.config, tuple(faulty), invalid)

    def take(self, effects: Effects | None = None) -> list[Event]:
        """Return the events since the last call. Pass the effects of each input, once durable and before sending."""
        events = self._restart
        self._restart = []
        if effects is not None:
            events += derive_events(self._core.replica_id, self._position, effects, self._core.position)
            self._position = self._core.position
        return events


def make_header(config: Config, faulty: Iterable[str], invalid: Iterable[bytes]) -> Header:
    """Return the header for a trace of the correct replicas. The application refuses the values in `invalid`."""
    weights = config.weights or (1,) * len(config.replicas)
    constants: dict[str, Value] = {
        "Replica": frozenset(config.replicas),
        "Weight": Function(tuple(zip(config.replicas, weights, strict=True))),
        "Proposers": config.proposers or config.replicas,
        "Byzantine": frozenset(faulty),
        "Invalid": frozenset(name_of(digest_of(value)) for value in invalid),
        "Nil": NIL,
    }
    correct = tuple(replica for replica in config.replicas if replica not in faulty)
    return Header("Tendermint", constants, correct, ("decided", "round", "step", "locked", "valid"))


def derive_events(node: str, before: Position, effects: Effects, after: Position) -> list[Event]:
    """Return the events for the steps that `node` took on one input."""
    steps = _Steps(node, before)
    for step in _new_steps(node, before, effects):
        if isinstance(step, Position):
            steps.start(step.round)
        elif isinstance(step, Proposal):
            steps.propose(step)
        else:
            steps.vote(step.content)
    if effects.restore is not None:
        height = effects.restore.height
        name = name_of(effects.restore.offer.checkpoint.tip)
        steps.add("Transfer", {"h": height}, {f"decided[{node}][{height}]": name, **_observed(node, after)})
    elif effects.decided is None:
        steps.reach(after)
    else:
        vote = effects.decided.certificate.vote
        name = name_of(vote.digest)
        observed = {f"decided[{node}][{vote.height}]": name, **_observed(node, after)}
        steps.add("Decide", {"r": vote.round, "v": name}, observed)
    return steps.events


def _new_steps(node: str, before: Position, effects: Effects) -> list[_Step]:
    """Return the recorded steps, and the new messages that a subclass has sent without recording them."""
    steps: list[_Step] = list(effects.steps)
    for send in effects.send:
        if _is_new(send.message, node, before) and send.message not in steps:
            steps.append(send.message)
    # One write holds all these steps, so the order of the messages within a round has no meaning.
    return sorted(steps, key=_rank)


def _is_new(message: object, node: str, before: Position) -> TypeGuard[_Step]:
    """Return True for an own proposal or vote that `before` does not hold."""
    match message:
        case Proposal(Signed(sender)):
            return sender == node and message != before.proposal
        case Signed(sender, Prevote() | Precommit()):
            return sender == node and message not in before.votes
    return False


def _rank(step: _Step) -> tuple[int, int]:
    if isinstance(step, Position):
        return step.round, 3
    if isinstance(step, Proposal):
        return step.propose.content.round, 0
    return step.content.round, 1 if isinstance(step.content, Prevote) else 2


def restart_event(node: str, after: Position) -> Event:
    """Return the event for a replica's restart after a crash."""
    return Event(node, "Restart", {"i": node}, _observed(node, after))


def _observed(node: str, position: Position) -> dict[str, Value]:
    return {
        f'Len(decided["{node}"])': position.height - 1,
        f"round[{node}]": position.round,
        f"step[{node}]": position.step,
        f"locked[{node}]": _choice(position.locked),
        f"valid[{node}]": _choice(position.valid),
    }


def _choice(choice: Choice | None) -> Value:
    return (NEW, NIL) if choice is None else (choice.round, name_of(choice.digest))


class _Steps:
    """Collects the events of one input, and tracks the replica's round and valid value between them."""

    def __init__(self, node: str, before: Position) -> None:
        self.events: list[Event] = []
        self._node = node
        self._round = before.round
        self._valid = _choice(before.valid)

    def add(self, action: str, args: dict[str, Value], observed: dict[str, Value]) -> None:
        self.events.append(Event(self._node, action, {"i": self._node, **args}, observed))

    def propose(self, proposal: Proposal) -> None:
        content = proposal.propose.content
        self.start(content.round)
        name = name_of(content.digest)
        if content.proof_round != NEW:
            self._learn((content.proof_round, name))
        self.add("SendProposal", {"v": name}, {f"step[{self._node}]": "propose", f"valid[{self._node}]": self._valid})

    def vote(self, vote: Vote) -> None:
        self.start(vote.round)
        name = name_of(vote.digest)
        if isinstance(vote, Prevote):
            self.add("SendPrevote", {"v": name}, {f"step[{self._node}]": "prevote"})
            return
        observed: dict[str, Value] = {f"step[{self._node}]": "precommit"}
        if vote.digest is not None:
            self._valid = (vote.round, name)
            observed[f"locked[{self._node}]"] = self._valid
        self.add("SendPrecommit", {"v": name}, observed)

    def reach(self, after: Position) -> None:
        """Add the events that are still needed to reach the position `after`."""
        valid = _choice(after.valid)
        if after.valid is not None and after.valid.round <= self._round:
            self._learn(valid)
        self.start(after.round)
        self._learn(valid)
        if self.events:
            last = self.events.pop()
            observed = {**last.observations, **_observed(self._node, after)}
            self.events.append(Event(last.node, last.action, last.args, observed))

    def start(self, round_: int) -> None:
        if round_ != self._round:
            self._round = round_
            self.add("StartRound", {"r": round_}, {f"round[{self._node}]": round_})

    def _learn(self, valid: Value) -> None:
        if valid != self._valid:
            assert isinstance(valid, tuple)
            self._valid = valid
            round_, name = valid
            self.add("LearnPolka", {"r": round_, "v": name}, {f"valid[{self._node}]": valid})
