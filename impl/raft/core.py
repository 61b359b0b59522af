"""The pure core of a Raft server: ticks, messages and commands in, one frozen `Effects` out.

Theory of operation
===================

A `RaftCore` does no I/O, reads no clock and draws no random numbers: its driver calls `tick()` at regular intervals,
`step(message)` for each message received and `propose(command)` for each command of a client, or `handle(inputs)` for
all that has arrived, and carries out the effects before it calls again (the contract is in `effects.py`). The timeout
of each election comes from a callable that the driver hands in. Same state, same input and same timeouts: same output.

The state is that of figure 2 of Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014),
which is what sections and figures refer to; "thesis" is Ongaro's "Consensus: Bridging Theory and Practice" (2014). Each
rule is quoted beside the code that obeys it. Rules that a test must be able to take away, to prove that something
notices, are methods of their own: `server.py` has the state, and `replication.py`, `joining.py`, `elections.py` and
this file each build on the one before.

An input is processed in three steps:

  refuse    An input that the protocol cannot produce is refused before it changes anything; the reason is returned in
            the effects and counted in `refusals`. A peer's message never raises; wrong use by the driver does.
  change    A handler changes the state in memory and collects the messages to send, one input after the other.
  collect   `_effects` has a leader send what is new since the last time, compares term, vote and log with what was
            handed over then, which yields what to persist; entries newly committed are what to apply.

With `Config()` replication is stop-and-wait for each peer: one AppendEntries, with as many entries as the configuration
allows, is outstanding at a time, and the next leaves when its answer arrives; a heartbeat retransmits. More may be
under way at a time (`flow.py`): then nextIndex runs ahead, and goes back when the follower finds a gap.

Terms and votes change in three places only (`_start_election`, `_adopt_term`, `_on_vote_request`); the role in one
(`_become`), by the table of figure 4; the commit index in three (`_advance_commit_index`, `_on_append_request`,
`_install`), and only upwards.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from ..replication import wrong_input
from .config import Config
from .effects import Effects, MachineSnapshot, Outcome, Persist, Position, Refusal
from .elections import Elections
from .inputs import Change, Compaction, Input, Proposal, Proposals, Read, Receipt, Tick, Transfer
from .membership import Membership
from .messages import (
    MAX_TERM_JUMP,
    AppendRequest,
    AppendResponse,
    Command,
    Entry,
    HeartbeatRequest,
    HeartbeatResponse,
    JoinRequest,
    JoinResponse,
    Message,
    PreVoteRequest,
    PreVoteResponse,
    SnapshotRequest,
    SnapshotResponse,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
    is_command,
    is_well_formed,
)
from .roles import Role
from .state import DurableState, Snapshot


class RaftCore(Elections):
    """One Raft server.

    `peers` are the ids of the other servers, which vote as this one does; `membership` says it in full instead, the
    same on each server. A server that is to be added to a cluster that runs has an empty one. `draw_timeout_ticks`
    gives the number of ticks, at least 1 and at least `config.election_ticks`, that this server waits for a leader
    before it starts an election; it is called again for every election (section 5.2: "election timeouts are chosen
    randomly from a fixed interval"). `durable` is what was persisted before the last crash; the default is a server
    that has never run. The driver starts the state machine from `durable.snapshot`, if there is one.

    Give a server that is to be added a `nonce`: 63 random bits, new at each start. It then waits until a leader admits
    it, which takes a quorum of the others, so add it as a learner first. Without a nonce its name must never have been
    used: it trusts the first server that it hears, whose membership may be outdated.

    Readable at any time: `node_id`, `peers` (whom this server talks to), `membership`, `current_term`, `voted_for`,
    `role`, `leader` (the leader of the current term, as far as known), `commit_index`, `last_applied`, `has_more`,
    `transferring_to`, `log`, `refusals` (how often each reason was given), `next_index` and `match_index` (a leader's,
    by peer), `is_joining`, `snapshot()`.
    """

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        config: Config,
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState | None = None,
        membership: Membership | None = None,
        nonce: int | None = None,
    ) -> None:
        super().__init__(node_id, peers, config, draw_timeout_ticks, durable, membership, nonce)

    # Inputs ----------------------------------------------------------------------------------------------------------

    def tick(self) -> Effects:
        """Advance logical time by one tick."""
        return self.give(Tick())

    def step(self, message: object) -> Effects:
        """Handle a received message. A malformed one raises no exception; see `Effects.refused`."""
        return self.give(Receipt(message))  # pyright: ignore[reportArgumentType]

    def propose(self, command: Command) -> Effects:
        """Propose a client's `command`. If this server leads, `Effects.position` gives its place in the log.

        Raises TypeError if `command` is not bytes.
        """
        return self.give(Proposal(command))

    def read(self, context: object) -> Effects:
        """Request a linearizable read.

        `context` is returned in `Effects.reads` when the read can be answered, or in `Effects.failed_reads` if this
        server stops leading first.
        """
        return self.give(Read(context))

    def change(self, membership: Membership) -> Effects:
        """Start a change to `membership`. It is complete when an entry with that membership is applied.

        Raises ValueError if it has no voters, if it has `outgoing` voters, or if the configuration forbids changes.
        """
        return self.give(Change(membership))

    def transfer(self, successor: str) -> Effects:
        """Try to transfer leadership to `successor`, until a timeout. Raises ValueError if that is this server."""
        return self.give(Transfer(successor))

    def compact(self, index: int, data: bytes) -> Effects:
        """Replace the entries up to `index` by `data`, the state machine's state after that entry.

        Does nothing if a leader has already sent a later snapshot, or if this server has joined and knows no membership
        at `index`. Raises ValueError if the entry is not applied yet, or if `data` is too large.
        """
        return self.give(Compaction(index, data))

    def give(self, cause: Input) -> Effects:
        """Process one input of any kind and return its effects."""
        self._count_saved()
        outcome = self._take(cause)
        if isinstance(outcome, Refusal):
            return Effects(refused=outcome)
        return self._effects(position=outcome)

    def handle(self, inputs: Iterable[Input]) -> Effects:
        """Process `inputs` in order and return their combined effects, with one disk write and batched entries.

        While `has_more` is true, call this without inputs to get the remaining entries to apply.
        """
        self._count_saved()
        return self._effects(outcomes=tuple([self._take(cause) for cause in inputs]))

    @property
    def has_more(self) -> bool:
        """True if there will be more committed entries to apply once the last effects are carried out."""
        return self.last_applied < self.commit_index or self._commits_by_saving

    def snapshot(self) -> Snapshot:
        """Return a frozen copy of the state, for observers."""
        return Snapshot(
            self.current_term,
            self.voted_for,
            self.log.entries,
            self.role,
            self.commit_index,
            frozenset(self.votes_granted),
            dict(self.next_index),
            dict(self.match_index),
            self.log.first_index,
        )

    def _count_saved(self) -> None:
        """Count the leader's own entries towards commitment, now that the driver has persisted them."""
        if self._commits_by_saving and self.role is Role.LEADER:
            self._advance_commit_index()
        self._commits_by_saving = False

    # Each input ------------------------------------------------------------------------------------------------------

    def _take(self, cause: Input) -> Outcome:
        match cause:
            case Receipt(message):
                outcome = self._on_message(message)
            case Proposal(command):
                outcome = self._on_proposals((command,))
            case Proposals(commands):
                outcome = self._on_proposals(tuple(commands))
            case Tick():
                outcome = self._on_tick()
            case Read(context):
                outcome = self._on_read(context)
            case Change(membership):
                outcome = self._on_change(membership)
            case Transfer(successor):
                outcome = self._on_transfer(successor)
            case Compaction(index, data):
                outcome = self._on_compaction(index, data)
            case _:
                raise wrong_input(cause, "comitia.impl.raft")
        if isinstance(outcome, Refusal):
            self.refusals[outcome] += 1
        return outcome

    def _on_tick(self) -> None:
        self._ticks += 1
        self._elapsed_ticks += 1
        if self.role is not Role.LEADER:
            if self._elapsed_ticks >= self._timeout_ticks:
                self._time_out()
            return
        if self.config.check_quorum and self._ticks - self._quorum_heard_at >= self.config.election_ticks:
            # Thesis, section 6.2: "a leader ... steps down if an election timeout elapses without a successful round of
            # heartbeats to a majority of its cluster".
            if not self.membership.is_quorum({self.node_id, *self._heard_from}):
                self._resign()
                return
            self._heard_from.clear()
            self._quorum_heard_at = self._ticks
        if self._ticks >= self._transfer_deadline:
            self.transferring_to = None
        if self._elapsed_ticks >= self.config.heartbeat_ticks:
            self._elapsed_ticks = 0
            self._send_heartbeats()

    def _on_message(self, message: object) -> Refusal | None:
        refusal = self._fault_of(message)
        if refusal is not None:
            return refusal
        assert isinstance(message, Message)
        if self.awaits_admission:
            self._await_admission(message)
        elif isinstance(message, JoinRequest):
            self._on_join_request(message)
        elif not self._ignores(message):
            self._hear(message)
        return None

    def _ignores(self, message: Message) -> bool:
        """Return True for a repeated admission, and for a candidate that must not even raise this server's term."""
        if not isinstance(message, VoteRequest | PreVoteRequest):
            return isinstance(message, JoinResponse)
        is_outdated = not self._is_admitted_by(message.last_log_index, message.last_log_term)
        return is_outdated or (not _is_transfer(message) and self._is_loyal())

    def _hear(self, message: Message) -> None:
        if message.term > self.current_term and not _is_hypothetical(message):
            self._adopt_term(message.term)
        if self.role is Role.LEADER and message.term == self.current_term:
            self._heard_from.add(message.source)
        self._dispatch(message)

    def _dispatch(self, message: Message) -> None:
        match message:
            case AppendResponse():
                self._on_append_response(message)
            case AppendRequest():
                if self.nonce is None:
                    self._infer_admission(message)
                self._on_append_request(message)
            case HeartbeatRequest():
                self._on_heartbeat_request(message)
            case HeartbeatResponse():
                self._on_heartbeat_response(message)
            case VoteRequest():
                self._on_vote_request(message)
            case VoteResponse():
                self._on_vote_response(message)
            case PreVoteRequest():
                self._on_pre_vote_request(message)
            case PreVoteResponse():
                self._on_pre_vote_response(message)
            case TimeoutNow():
                self._on_timeout_now(message)
            case SnapshotRequest():
                self._on_snapshot_request(message)
            case _:
                assert isinstance(message, SnapshotResponse)
                self._on_snapshot_response(message)

    def _on_proposals(self, commands: Sequence[Command]) -> Position | Refusal:
        """Rules for leaders: "If command received from client: append entry to local log, respond after entry applied
        to state machine"."""
        for command in commands:
            if not is_command(command):
                raise TypeError(f"a command is bytes, not {type(command).__name__}")
        if self.role is not Role.LEADER:
            return Refusal.NOT_LEADER
        if self.transferring_to is not None:
            return Refusal.TRANSFERRING
        first = Position(self.log.last_index + 1, self.current_term)
        entries = [Entry(first.term, command) for command in commands]
        if self.observer is None:
            self.log.append(entries)
        else:
            # The observer sees the log after each step of the specification.
            for command, entry in zip(commands, entries, strict=True):
                self.log.append((entry,))
                self._act("ClientRequest", v=command)
        self._count_own_copy()
        return first

    def _on_read(self, context: object) -> Refusal | None:
        if self.role is not Role.LEADER:
            return Refusal.NOT_LEADER
        index = self._index_to_read()
        if self._has_lease():
            self._reads.confirm_at_once(index, context)
            self._act("ReadByLease", n=index)
        else:
            self._reads.ask(index, context)
            self._act("AskRead", n=index)
        return None

    def _on_change(self, membership: Membership) -> Position | Refusal:
        if not self.config.membership_changes:
            raise ValueError("the configuration does not allow changes of the membership")
        if not isinstance(membership, Membership) or not membership.voters or membership.outgoing:
            raise ValueError(f"no cluster can have this membership: {membership}")
        if self.role is not Role.LEADER:
            return Refusal.NOT_LEADER
        if self.transferring_to is not None:
            return Refusal.TRANSFERRING
        if not self._may_change_membership():
            return Refusal.CHANGE_UNDER_WAY
        return self._append_membership(self._first_step(membership))

    def _on_transfer(self, successor: str) -> Refusal | None:
        if successor == self.node_id:
            raise ValueError(f"{successor!r} cannot hand over to itself")
        if self.role is not Role.LEADER:
            return Refusal.NOT_LEADER
        if successor not in self.membership.voters:
            return Refusal.NOT_A_VOTER
        self.transferring_to = successor
        self._transfer_deadline = self._ticks + self._timeout_ticks
        self._hand_over()
        return None

    def _on_compaction(self, index: int, data: bytes) -> None:
        if not isinstance(data, bytes):
            raise TypeError(f"the state of the state machine is bytes, not {type(data).__name__}")
        if index > self.last_applied:
            raise ValueError(f"no snapshot can be taken at {index}: applied is {self.last_applied}")
        if len(data) > self.config.max_snapshot_bytes:
            raise ValueError(f"a snapshot of {len(data)} bytes, where {self.config.max_snapshot_bytes} are allowed")
        if index <= self.log.snapshot_index or not self.log.knows_membership_at(index):
            return
        snapshot = MachineSnapshot(index, self.log.term_at(index), self.log.membership_at(index), data)
        self.log.compact(index, self._entries_to_retain(index))
        self._snapshot = self._snapshot_to_persist = snapshot
        self._act("Compact", n=index)

    # Common to all ---------------------------------------------------------------------------------------------------

    def _fault_of(self, message: object) -> Refusal | None:
        """Return the reason to refuse `message`, or None."""
        if not is_well_formed(message):
            return Refusal.MALFORMED
        assert isinstance(message, Message)
        if message.term > self.current_term + MAX_TERM_JUMP:
            return Refusal.MALFORMED
        if message.dest != self.node_id:
            return Refusal.WRONG_DESTINATION
        if message.source not in self.peers and (message.source == self.node_id or not self.config.membership_changes):
            return Refusal.UNKNOWN_SENDER
        if isinstance(message, SnapshotRequest) and message.total > self.config.max_snapshot_bytes:
            return Refusal.OVERSIZED
        return self._contradiction(message)

    def _contradiction(self, message: Message) -> Refusal | None:
        """Return a refusal if a well-formed message contradicts one of Raft's guarantees (figure 3), or else None."""
        leads_this_term = self.role is Role.LEADER and message.term == self.current_term
        if leads_this_term:
            # Election safety: "at most one leader can be elected in a given term".
            if isinstance(message, AppendRequest | HeartbeatRequest | SnapshotRequest | TimeoutNow):
                return Refusal.RIVAL_LEADER
            # Leader append-only: within its term a leader's log does not get shorter than what it has sent.
            if isinstance(message, AppendResponse) and message.index > self.log.last_index:
                return Refusal.BEYOND_LOG
            if isinstance(message, HeartbeatResponse) and message.round > self._reads.round:
                return Refusal.MALFORMED
        if isinstance(message, AppendRequest) and message.term >= self.current_term:
            # Leader completeness: a committed entry is "present in the logs of the leaders for all higher-numbered
            # terms".
            committed = message.entries[: max(0, self.commit_index - message.prev_log_index)]
            if self.log.first_conflict(message.prev_log_index, committed) is not None:
                return Refusal.CONTRADICTS_COMMITTED
        return None

    def _effects(self, position: Position | None = None, outcomes: tuple[Outcome, ...] = ()) -> Effects:
        """Collect the changes since the last call into an `Effects`."""
        if self.role is Role.LEADER:
            self._send_news()
            self._resign_if_removed()
        self._follow_membership()
        durable_index = self.log.durable_index
        truncate_from, entries = self.log.take_changes()
        ballot = (self.current_term, self.voted_for)
        persist = None
        is_same_ballot = ballot == self._persisted_ballot
        snapshot = self._snapshot_to_persist
        admission = None if self.admitted_at == self._persisted_admission else self.admitted_at
        if not is_same_ballot or truncate_from is not None or entries or snapshot or admission:
            persist = Persist(self.current_term, self._vote_to_persist(), truncate_from, entries, snapshot, admission)
        early: tuple[Message, ...] = ()
        send = tuple(self._outbox)
        last = min(self.commit_index, self.last_applied + self.config.max_entries_per_apply)
        if persist is not None and self.config.overlap_persist:
            last = max(self.last_applied, min(last, durable_index))
            self._commits_by_saving = (
                self.role is Role.LEADER and self._index_held(self.log.last_index) > self.commit_index
            )
            if is_same_ballot and self.role is Role.LEADER:
                early = tuple(message for message in send if _may_leave_early(message, durable_index))
                send = tuple(message for message in send if not _may_leave_early(message, durable_index))
        committed = self.log.slice(self.last_applied + 1, last) if last > self.last_applied else ()
        first = self.last_applied + 1
        self.last_applied = last
        reads, failed_reads = self._reads.take(last)
        restore = self._restore
        self._persisted_ballot, self._persisted_admission = ballot, self.admitted_at
        self._snapshot_to_persist = self._restore = None
        self._outbox.clear()
        effects = Effects(persist, send, (), position, None, early, restore, reads, failed_reads, outcomes)
        return effects.applying(first, committed)


def _is_transfer(message: VoteRequest | PreVoteRequest) -> bool:
    return isinstance(message, VoteRequest) and message.is_transfer


def _is_hypothetical(message: Message) -> bool:
    """Return True if the term of `message` comes from a pre-vote, and so may never begin."""
    return isinstance(message, PreVoteRequest) or (isinstance(message, PreVoteResponse) and message.vote_granted)


def _may_leave_early(message: Message, durable_index: int) -> bool:
    """Return True if a leader may send `message` before its new entries are durable (thesis, section 10.2.1).

    The message must not announce as committed an entry that the leader could still lose, which is possible when the
    leader is the only voter.
    """
    return isinstance(message, HeartbeatRequest) or (
        isinstance(message, AppendRequest) and message.commit_index <= durable_index
    )
