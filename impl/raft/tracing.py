"""Derives trace events from the steps of a Raft core, in one of two ways.

A `Tracer` observes a core, and creates events for specs/raft/RaftExtended.tla. A disk write is a separate action there,
so events can be recorded as they happen. It identifies servers by name. An `IncarnationTracer` tells the servers of
one name apart, as the proved specification does. A subclass may also move a `next_index` or give up a campaign between
two actions. A tracer notices that, and reports the specification's optional step.

`derive_events` looks at a core from outside: its state before an input, the effects, its state after. That is for the
core protocol alone, `Config()`, with the effects of each input carried out before the next. One input may be several
actions of the specification (specs/raft/Raft.tla), always in the order of the functions below: first the handler of
the input, then what it led to,

    HandleVoteResponse, BecomeLeader, SendAppendEntries for each peer
    HandleAppendResponse, AdvanceCommitIndex, SendAppendEntries for each peer

and one event is made for each. The last event of an input observes all of the node's variables. An earlier one observes
those that its action determines and no later action of the same input changes. An input that changes nothing and sends
nothing leaves no event.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from ..trace import Event, Header, Value
from .config import Config
from .core import Argument, RaftCore
from .effects import Effects, Position
from .inputs import Input, Proposal, Receipt, Tick
from .membership import Membership
from .messages import (
    AppendRequest,
    AppendResponse,
    Command,
    Entry,
    HeartbeatRequest,
    HeartbeatResponse,
    Message,
    PreVoteRequest,
    PreVoteResponse,
    SnapshotRequest,
    SnapshotResponse,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
    incarnations_in,
)
from .roles import Role
from .state import DurableState, Snapshot

SPEC = "Raft"
NIL = "Nil"
NOOP_VALUE = "NoOp"
DOWN = "Down"


# The fields of the specification's message records, in its order, and the attributes they come from.
_FIELDS: dict[type, dict[str, str]] = {
    VoteRequest: {"mterm": "term", "mlastLogTerm": "last_log_term", "mlastLogIndex": "last_log_index"},
    VoteResponse: {"mterm": "term", "mvoteGranted": "vote_granted"},
    AppendRequest: {
        "mterm": "term",
        "mprevLogIndex": "prev_log_index",
        "mprevLogTerm": "prev_log_term",
        "mentries": "entries",
        "mcommitIndex": "commit_index",
    },
    AppendResponse: {"mterm": "term", "msuccess": "success", "mindex": "index"},
}

_HANDLERS: dict[type, str] = {
    VoteRequest: "HandleVoteRequest",
    VoteResponse: "HandleVoteResponse",
    AppendRequest: "HandleAppendRequest",
    AppendResponse: "HandleAppendResponse",
}
PAPER_MESSAGE_TYPES = tuple(_HANDLERS)

# The variables that each action may change, as far as they are the node's own.
_WRITES: dict[str, tuple[str, ...]] = {
    "Timeout": ("currentTerm", "votedFor", "role", "votesGranted"),
    "HandleVoteRequest": ("currentTerm", "votedFor", "role", "votesGranted", "nextIndex", "matchIndex"),
    "HandleVoteResponse": ("currentTerm", "votedFor", "role", "votesGranted", "nextIndex", "matchIndex"),
    "BecomeLeader": ("role", "log", "votesGranted", "nextIndex", "matchIndex"),
    "ClientRequest": ("log",),
    "SendAppendEntries": (),
    "HandleAppendRequest": ("currentTerm", "votedFor", "role", "log", "commitIndex", "votesGranted"),
    "HandleAppendResponse": ("currentTerm", "votedFor", "role", "votesGranted", "nextIndex", "matchIndex"),
    "AdvanceCommitIndex": ("commitIndex",),
}

# The variables observed by an event that is not the last one of its input. Sending changes only the network, which is
# not observed, so it observes the variables that it reads.
_OBSERVED = {**_WRITES, "SendAppendEntries": ("currentTerm", "role", "commitIndex")}

_VARIABLES = ("currentTerm", "votedFor", "log", "role", "commitIndex", "votesGranted", "nextIndex", "matchIndex")


# The fields of the messages that only the extended specification has.
_EXTENDED_FIELDS: dict[type, dict[str, str]] = {
    **_FIELDS,
    PreVoteRequest: _FIELDS[VoteRequest],
    PreVoteResponse: _FIELDS[VoteResponse],
    TimeoutNow: {"mterm": "term"},
    HeartbeatRequest: {"mterm": "term", "mround": "round"},
    HeartbeatResponse: {"mterm": "term", "mround": "round"},
    SnapshotResponse: {"mterm": "term"},
}
LEGACY_VARIABLES = (*_VARIABLES, "lastIndex", "snapshot", "preVotes", "stable")
BY_NAME_VARIABLES = (*LEGACY_VARIABLES, "baseMembers", "admitted")
"""The lists by which RaftExtended.trace.toml recognises a trace without admissions, and one without incarnations."""
_ACTIONS = frozenset({
    "Admit", "AdvanceCommitIndex", "AskPreVotes", "AskRead", "AskToJoin", "BecomeLeader", "BeginRound",
    "ChangeMembership", "ClientRequest", "Compact", "ConfirmReads", "HandleAppendRequest", "HandleAppendResponse",
    "HandleHeartbeatRequest", "HandleHeartbeatResponse", "HandleJoinRequest", "HandleJoinResponse",
    "HandlePreVoteRequest", "HandlePreVoteResponse", "HandleSnapshotPart", "HandleSnapshotRequest",
    "HandleSnapshotResponse", "HandleTimeoutNow", "HandleVoteRequest", "HandleVoteResponse", "ReadByLease", "Resign",
    "SendAppendEntries", "SendSnapshot", "SendTimeoutNow", "Timeout",
})  # fmt: skip
"""The actions that `RaftCore` reports."""
_LATER_READS = {"AskRead": "AskLaterRead", "ReadByLease": "ReadLaterByLease"}
"""The optional step that replaces an action if the read waits longer than it must."""
_ANNOUNCE_LEADER = AppendRequest, HeartbeatRequest, SnapshotRequest
_EXTENDED_VARIABLES = (*BY_NAME_VARIABLES, "wipes")


class Tracer:
    """Turns the steps of `core` into trace events. Create it before the first input, with `is_restart` after a crash.

    The driver writes the events from `take` before it carries out any effect. It writes those from `saved` once
    `persist` is durable, before it sends the messages that waited for that. The events of all servers must be merged
    into an order in which no message is received before it is sent.
    """

    def __init__(self, core: RaftCore, is_restart: bool = False) -> None:
        self._core = core
        self._events: list[Event] = []
        # Events that count on the next write, and so have not happened until it is durable.
        self._unsaved: list[Event] = []
        self._remember_state()
        core.observer = self.observe
        self._start(is_restart)

    def take(self) -> list[Event]:
        """Return the events since the last call."""
        self._add_optional_steps("", {})
        events = self._events
        self._events = []
        return events

    def saved(self) -> list[Event]:
        """Return the events that record a completed disk write."""
        events = self._unsaved
        self._unsaved = []
        return [*events, self._save_event()]

    def crashed(self) -> list[Event]:
        """Return the event of a crash. The events of a restart begin with it too, so record only one of the two."""
        return [crash_event(self._node)]

    def _save_event(self) -> Event:
        node = self._node
        stable = {f"stable[{node}].term": self._core.current_term, **self._observe_vote(f"stable[{node}].vote")}
        return Event(node, "Save", {"i": node}, stable)

    def _counts_on_write(self, action: str) -> bool:
        """Return True if a lone voter counts its unsaved vote or entry, which it may if all effects await the disk."""
        core = self._core
        if core.config.overlap_persist:
            return False
        if action == "BecomeLeader":
            return core.can_elect([core.node_id])
        return action == "AdvanceCommitIndex" and core.log.durable_index < core.commit_index

    def observe(self, action: str, arguments: Mapping[str, Argument]) -> None:
        """Record a step. This is the core's observer."""
        if action in _ACTIONS:
            self._add_optional_steps(action, arguments)
        else:
            self._remember_state()  # An action of a subclass may make any change.
        if action in _LATER_READS and self._is_later_read(arguments["n"]):
            action = _LATER_READS[action]
        args: dict[str, Value] = {}
        for name, value in arguments.items():
            if isinstance(value, SnapshotRequest):
                # In the specification a snapshot holds entries, not state, so identify the message by its other fields.
                args |= {"j": self._source_and_dest(value)["msource"], "term": value.term, "n": value.last_index}
            elif isinstance(value, Message):
                args[name] = self._message(value)
            elif isinstance(value, str):
                args[name] = self._member(value)
            elif isinstance(value, Membership):
                args[name] = self._members(value)
            else:
                args[name] = value if isinstance(value, int) else _value(value)

        request = arguments.get("m")
        carried = range(0)
        if isinstance(request, AppendRequest):
            carried = range(request.prev_log_index + 1, request.last_new_index + 1)
        self._add(action, args, carried)

    def _is_later_read(self, index: Argument) -> bool:
        """Return True if a read waits for a later index than it would in the bundled core."""
        return isinstance(index, int) and index > RaftCore._index_to_read(self._core)

    def _remember_state(self) -> None:
        """Keep the variables that an optional step changes, as they have been reported."""
        core = self._core
        self._term = core.current_term
        self._role = core.role
        self._has_pre_votes = bool(core.pre_votes)
        self._next_index = dict(core.next_index)

    def _add_optional_steps(self, action: str, arguments: Mapping[str, Argument]) -> None:
        """Record the optional steps that the core must have taken between its last action and this one, if any."""
        core = self._core
        node = self._node
        is_same_term = core.current_term == self._term
        if is_same_term and core.role is self._role is Role.LEADER:
            for peer, reported in self._next_index.items():
                index = self._next_index_before(action, arguments, peer) if peer in core.next_index else reported
                if index != reported:
                    follower = self._member(peer)
                    moved: dict[str, Value] = {f"nextIndex[{node}][{follower}]": index}
                    self._record(Event(node, "MoveNextIndex", {"i": node, "j": follower, "k": index}, moved))
        elif is_same_term and self._has_withdrawn(action, arguments.get("m")):
            self._record(Event(node, "Withdraw", {"i": node}, {f"role[{node}]": core.role.value}))
        self._remember_state()

    def _next_index_before(self, action: str, arguments: Mapping[str, Argument], peer: str) -> int:
        """Return a `next_index` from which the action leads to the present one. Prefer the reported value."""
        core = self._core
        reported = self._next_index[peer]
        present = core.next_index[peer]
        message = arguments.get("m")
        if action == "SendAppendEntries" and arguments["j"] == peer:
            request = core._outbox[-1] if core._outbox else None
            if not isinstance(request, AppendRequest) or request.dest != peer:
                return reported
            first = request.prev_log_index + 1
            return first if present in (first, request.last_new_index + 1) else reported
        if isinstance(message, AppendResponse) and (message.source, message.term) == (peer, core.current_term):
            is_explained = present == max(reported, message.index + 1) if message.success else present <= reported
            return reported if is_explained else present
        is_reset = (present, core.match_index[peer]) == (core.log.last_index + 1, 0)
        return reported if is_reset and action in ("ChangeMembership", "HandleJoinRequest") else present

    def _has_withdrawn(self, action: str, message: Argument | None) -> bool:
        """Return True if the core has ended a campaign within its term, and the action is not the reason."""
        core = self._core
        hears_leader = isinstance(message, _ANNOUNCE_LEADER) and message.term == core.current_term
        if hears_leader or action == "Resign" or core.role is Role.LEADER:
            return False
        has_stepped_down = self._role is Role.CANDIDATE and core.role is Role.FOLLOWER
        return has_stepped_down or (self._has_pre_votes and not core.pre_votes)

    def _start(self, is_restart: bool) -> None:
        core = self._core
        if is_restart:
            self._events += self.crashed()
            self._add("Restart", {}, range(core.log.first_index, core.log.last_index))
        elif core.is_empty:
            self._add("Wipe", {})

    def _server(self, name: str, incarnation: int) -> str:
        """Return the specification's name for a server."""
        return name

    @property
    def _node(self) -> str:
        return self._server(self._core.node_id, self._core.incarnation or 0)

    def _member(self, name: str) -> str:
        return self._server(name, self._core.membership.incarnation_of(name))

    def _message(self, message: Message) -> dict[str, Value]:
        return _message_record(message, _EXTENDED_FIELDS, self._entry) | self._source_and_dest(message)

    def _source_and_dest(self, message: Message) -> dict[str, Value]:
        source, dest = incarnations_in(message) or (0, 0)
        return {"msource": self._server(message.source, source), "mdest": self._server(message.dest, dest)}

    def _observe_vote(self, path: str) -> dict[str, Value]:
        """Return the observation of the vote at `path`."""
        core = self._core
        if core.voted_for is None:
            return {path: NIL}
        return {path: self._server(core.voted_for, core.voted_incarnation or 0)}

    def _members(self, membership: Membership) -> dict[str, Value]:
        servers = {name: self._server(name, membership.incarnation_of(name)) for name in membership.members}
        voters = frozenset(servers[name] for name in membership.voters)
        learners = frozenset(servers[name] for name in membership.learners)
        if membership.predecessor is not None:
            name, incarnation = membership.predecessor
            servers[name] = self._server(name, incarnation)
        outgoing = frozenset(servers[name] for name in membership.outgoing)
        if outgoing == voters:
            # By name, a replacement does not change the voters.
            outgoing = frozenset()
        return {"voters": voters, "outgoing": outgoing, "learners": learners}

    def _entry(self, entry: Entry) -> dict[str, Value]:
        if isinstance(entry.value, Membership):
            return {"term": entry.term, "members": self._members(entry.value)}
        return _entry(entry)

    def _add(self, action: str, args: dict[str, Value], indexes: Iterable[int] = ()) -> None:
        """Record an event, which observes the last entry of the log and those at `indexes`."""
        node = self._node
        event = Event(node, action, {"i": node, **args}, self._observe_state(action, indexes))
        if self._counts_on_write(action):
            self._unsaved.append(self._save_event())
        self._record(event)

    def _record(self, event: Event) -> None:
        if self._unsaved:
            # Once an event waits for the write, all later ones wait behind it, to keep their order.
            self._unsaved.append(event)
        else:
            self._events.append(event)

    def _observe_state(self, action: str, indexes: Iterable[int]) -> dict[str, Value]:
        """Return the values that the specification's variables must have after `action`."""
        core = self._core
        node = self._node
        observations: dict[str, Value] = {
            f"currentTerm[{node}]": core.current_term,
            **self._observe_vote(f"votedFor[{node}]"),
            f"role[{node}]": core.role.value,
            f"commitIndex[{node}]": core.commit_index,
            f"votesGranted[{node}]": frozenset(map(self._member, core.votes_granted)),
            f"preVotes[{node}]": frozenset(map(self._member, core.pre_votes)),
            f"snapshot[{node}]": core.log.snapshot_index,
            f"lastIndex[{node}]": core.log.last_index,
        }

        if action in ("Compact", "HandleSnapshotRequest") and core.log.snapshot_index:
            base = core.log.membership_at(core.log.snapshot_index)
            observations[f"baseMembers[{node}]"] = self._members(base)
        if action == "HandleJoinResponse" and core.admitted_at is not None:
            observations[f"admitted[{node}].index"] = core.admitted_at.index
        if action == "Restart":
            observations |= self._observe_loaded()
        if action == "BecomeLeader":
            observations[f"stable[{node}].term"] = core.current_term
        if core.role is Role.LEADER:
            for peer in core.peers:
                follower = self._member(peer)
                observations[f"nextIndex[{node}][{follower}]"] = core.next_index[peer]
                observations[f"matchIndex[{node}][{follower}]"] = core.match_index[peer]
        for index in (*indexes, core.log.last_index):
            if core.log.first_index <= index <= core.log.last_index:
                (entry,) = core.log.slice(index, index)
                observations[f"log[{node}][{index}]"] = self._entry(entry)
        return observations

    def _observe_loaded(self) -> dict[str, Value]:
        """Return the parts of the durable state that other events observe only when they change."""
        core = self._core
        node = self._node
        base = core.log.snapshot_index
        observations: dict[str, Value] = {f"baseMembers[{node}]": self._members(core.log.membership_at(base))}
        if base:
            observations[f"log[{node}][{base}].term"] = core.log.term_at(base)
        # A server without a nonce infers its admission, for which the specification has no step.
        if core.admitted_at is None or core.nonce is not None:
            entry = core.admitted_at or Position(0, 0)
            observations[f"admitted[{node}]"] = {"waits": core.is_empty, "term": entry.term, "index": entry.index}
        return observations


class IncarnationTracer(Tracer):
    """A `Tracer` for which each admitted server is a new one, such as `b@9` for the incarnation 9 of `b`.

    A run that conforms then takes only steps of the proved specification. The header must list these servers too;
    `servers_in` finds them.
    """

    def saved(self) -> list[Event]:
        return [] if self._core.awaits_admission else super().saved()

    def crashed(self) -> list[Event]:
        return [] if self._core.awaits_admission else super().crashed()

    def observe(self, action: str, arguments: Mapping[str, Argument]) -> None:
        if self._core.awaits_admission:
            return
        if action == "HandleJoinRequest":
            action = "ChangeMembership"
            arguments = {"c": self._core.membership}
        elif action == "HandleJoinResponse":
            node = self._node
            self._events.append(Event(node, "Wipe", {"i": node}, {f"wipes[{node}]": 0}))
        super().observe(action, arguments)

    def _start(self, is_restart: bool) -> None:
        # A server exists in the specification only from its admission on.
        if not self._core.awaits_admission:
            super()._start(is_restart)

    def _server(self, name: str, incarnation: int) -> str:
        return f"{name}@{incarnation}" if incarnation else name

    def _observe_vote(self, path: str) -> dict[str, Value]:
        core = self._core
        is_forgotten = core.config.membership_changes and core.voted_for is not None and core.voted_incarnation is None
        return {} if is_forgotten else super()._observe_vote(path)


def servers_in(events: Iterable[Mapping[str, Any]]) -> set[str]:
    """Return the servers that are members after any change in `events`, which are decoded lines of a trace."""
    changes = (event["args"]["c"] for event in events if event["action"] == "ChangeMembership")
    return {server for membership in changes for group in membership.values() for server in group["#set"]}


def make_extended_header(
    nodes: Sequence[str],
    commands: Iterable[bytes],
    membership: Membership | None = None,
    *,
    config: Config | None = None,
    has_pre_vote: bool = True,
) -> Header:
    """Return the header for a trace of `Tracer` events.

    `nodes` are all servers that ever take part. `membership` is the initial one; by default all servers vote.
    `config` is that of the cores. Without it, `has_pre_vote` must equal its `pre_vote`.
    """
    constants = {
        **make_header(nodes, commands).constants,
        "Initial": _members(membership or Membership(frozenset(nodes))),
        "PreVote": has_pre_vote if config is None else config.pre_vote,
        "DroppedRules": frozenset(),
    }
    return Header("RaftExtended", constants, tuple(nodes), _EXTENDED_VARIABLES)


def make_header(nodes: Sequence[str], commands: Iterable[bytes]) -> Header:
    """Return the trace header for the cluster `nodes` and the `commands` that may be proposed to it."""
    constants: dict[str, Value] = {
        "Server": frozenset(nodes),
        "Value": frozenset(map(_value, commands)),
        "Nil": NIL,
        "NoOp": NOOP_VALUE,
        "Lossy": False,
        "DroppedGuards": frozenset(),
    }
    return Header(SPEC, constants, tuple(nodes), _VARIABLES)


def derive_events(node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot) -> list[Event]:
    """Return the events of `node` for the input `cause`, in order. There are none if it changed and sent nothing."""
    if effects.refused is not None:
        return []
    actions = _infer_actions(node, cause, before, effects, after)
    message_id = cause.message_id if isinstance(cause, Receipt) else None
    events: list[Event] = []
    for position, (action, args) in enumerate(actions):
        later_actions = [name for name, _ in actions[position + 1 :]]
        observations = _observe(node, after, _observable_variables(action, later_actions))
        handled_id = message_id if "m" in args else None
        events.append(Event(node, action, args, observations, handled_id))
    return events


def _observable_variables(action: str, later_actions: Sequence[str]) -> Sequence[str]:
    """Return the variables whose values after the whole input are also those right after `action`."""
    if not later_actions:
        return _VARIABLES
    changed_later = {variable for name in later_actions for variable in _WRITES[name]}
    return [variable for variable in _OBSERVED[action] if variable not in changed_later]


def crash_event(node: str) -> Event:
    """Return the event for a crash. It observes only that the node is down."""
    return Event(node, "Crash", {"i": node}, {f"role[{node}]": DOWN})


def restart_event(node: str, after: Snapshot) -> Event:
    """Return the event for a restart from the durable state."""
    return Event(node, "Restart", {"i": node}, observe_all(node, after))


def observe_all(node: str, state: Snapshot) -> dict[str, Value]:
    """Return the observations of all variables of `node` in Raft.tla."""
    return _observe(node, state, _VARIABLES)


def message_record(message: Message) -> dict[str, Value]:
    """Return one of `PAPER_MESSAGE_TYPES` as a record of Raft.tla."""
    return _message_record(message, _FIELDS, _entry)


def disk_record(disk: DurableState) -> dict[str, Value]:
    """Return the term, the vote and the log of a disk as values of Raft.tla."""
    return {"term": disk.term, "vote": disk.voted_for or NIL, "log": [_entry(entry) for entry in disk.entries]}


def _infer_actions(
    node: str, cause: Input, before: Snapshot, effects: Effects, after: Snapshot
) -> list[tuple[str, dict[str, Value]]]:
    actions: list[tuple[str, dict[str, Value]]] = []
    match cause:
        case Tick():
            if after.current_term != before.current_term:
                actions.append(("Timeout", {"i": node}))
        case Proposal(command):
            actions.append(("ClientRequest", {"i": node, "v": _value(command)}))
        case Receipt(message) if isinstance(message, Message):
            handler = _HANDLERS[type(message)]
            if isinstance(message, VoteRequest | AppendRequest) or _has_changed(_WRITES[handler], before, after):
                actions.append((handler, {"i": node, "m": message_record(message)}))

    if after.role is Role.LEADER:
        if before.role is not Role.LEADER:
            actions.append(("BecomeLeader", {"i": node}))
        if after.commit_index != before.commit_index:
            actions.append(("AdvanceCommitIndex", {"i": node}))
    for message in effects.send:
        if isinstance(message, AppendRequest):
            actions.append(("SendAppendEntries", {"i": node, "j": message.dest, "n": len(message.entries)}))
    return actions


def _has_changed(variables: Sequence[str], before: Snapshot, after: Snapshot) -> bool:
    return any(_variable(before, name) != _variable(after, name) for name in variables)


def _variable(state: Snapshot, name: str) -> Value:
    match name:
        case "currentTerm":
            return state.current_term
        case "votedFor":
            return NIL if state.voted_for is None else state.voted_for
        case "log":
            return [_entry(entry) for entry in state.entries]
        case "role":
            return state.role.value
        case "commitIndex":
            return state.commit_index
        case "votesGranted":
            return state.votes_granted
        case "nextIndex":
            return state.next_index
        case "matchIndex":
            return state.match_index
    raise KeyError(name)


def _observe(node: str, state: Snapshot, variables: Sequence[str]) -> dict[str, Value]:
    """Return observations by path. A leader's indexes are observed per peer, because it keeps none for itself."""
    observations: dict[str, Value] = {}
    for name in variables:
        if name not in ("nextIndex", "matchIndex"):
            observations[f"{name}[{node}]"] = _variable(state, name)
        elif state.role is Role.LEADER:
            indexes = state.next_index if name == "nextIndex" else state.match_index
            observations.update({f"{name}[{node}][{peer}]": index for peer, index in indexes.items()})
    return observations


def _message_record(
    message: Message, fields: Mapping[type, Mapping[str, str]], entry_value: Callable[[Entry], Value]
) -> dict[str, Value]:
    record: dict[str, Value] = {"mtype": type(message).__name__}
    for field, attribute in fields[type(message)].items():
        value = getattr(message, attribute)
        record[field] = [entry_value(entry) for entry in value] if field == "mentries" else value
    record["msource"] = message.source
    record["mdest"] = message.dest
    return record


def _entry(entry: Entry) -> dict[str, Value]:
    if isinstance(entry.value, Membership):
        return {"term": entry.term, "members": _members(entry.value)}
    return {"term": entry.term, "value": _value(entry.value)}


def _value(value: Command) -> Value:
    return NOOP_VALUE if value is None else value.decode("latin-1")


def _members(membership: Membership) -> dict[str, Value]:
    return {"voters": membership.voters, "outgoing": membership.outgoing, "learners": membership.learners}
