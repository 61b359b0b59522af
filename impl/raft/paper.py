"""Raft as in figure 2 of the paper, in one file that you can read, copy and change.

The paper is Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version, 2014). The
class has the four boxes of its figure 2 in turn: the state, the two RPCs, and the rules for servers. Each rule names
its section of the paper and, in brackets, its action or definition in specs/raft/Raft.tla.

A server does no I/O and has no clock. Its driver calls `tick` at regular intervals, `step` for each message and
`propose` for each command. Each call returns `Effects`, which the driver carries out in this order before the next:

    persist    write the term, the vote and the changes of the log, and wait until they are durable
    send       send the messages. The network may lose, repeat, delay and reorder them
    apply      give the newly committed entries to the state machine

Each message has the fields `source`, `dest` and `term`, and then:

    VoteRequest      last_log_index, last_log_term                          the arguments of RequestVote
    VoteResponse     vote_granted                                           its results
    AppendRequest    prev_log_index, prev_log_term, entries, commit_index   the arguments of AppendEntries
    AppendResponse   success, index                                         its results

An `Entry` has a `term` and a `value`. The disk holds a `DurableState`: `term`, `voted_for` and `entries`. A `Persist`
has the term and the vote, the index `truncate_from` from which entries are deleted, if any, and `entries` to append.
By default, a leader sends at each tick, at most 64 entries in a message. Election timeouts of 10 to 20 ticks suit that.

Three things differ from figure 2, and are marked "Not in figure 2":

- A response is a message of its own, and is not paired with its request. So an `AppendResponse` names an index.
- A late message never lowers `commit_index` or `match_index`.
- A new leader appends an entry without a command: `NOOP`, which is None (section 8).

Left out are membership changes (section 6), snapshots (section 7), reads and client sessions (section 8), and all
optimisations. `RaftCore` has the same messages and effects, and adds these, except for the sessions. Their settings,
messages and disks are refused here. Like the paper, this file assumes that no server lies and no message is corrupted.

To test a changed copy of this file, run `comitia verify raft --core my_raft.py:PaperRaft`. To test a port to
another language, follow docs/test-code/your-raft.md.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from comitia.impl.raft import (
    NOOP,
    AppendRequest,
    AppendResponse,
    CommittedEntry,
    Config,
    DurableState,
    Effects,
    Entry,
    Membership,
    Message,
    Persist,
    Position,
    Refusal,
    Role,
    Snapshot,
    VoteRequest,
    VoteResponse,
)


class PaperRaft:
    """One server. `peers` are the others, and `durable` is what it has persisted before its last crash.

    `draw_timeout_ticks` returns a random election timeout, well above `config.heartbeat_ticks`. Raises ValueError for
    a disk or a setting that needs more than figure 2.
    """

    PAPER_CORE_OF = "raft"  # By this, `comitia verify` and `Cluster` recognise a copy of the class.

    # State ===========================================================================================================

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        config: Config,
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState | None = None,
    ) -> None:
        durable = durable or DurableState()
        _check_arguments(node_id, peers, config, durable)
        self.node_id = node_id
        self.peers = tuple(peers)
        self.config = config
        self._draw_timeout_ticks = draw_timeout_ticks

        # Persistent state on all servers [Restart]. Indexes start at 1, so the entry at index i is `log[i - 1]`.
        self.current_term = durable.term
        self.voted_for = durable.voted_for
        self.log = list(durable.entries)

        # Volatile state on all servers.
        self.commit_index = 0
        self.last_applied = 0
        self.role = Role.FOLLOWER
        self.leader: str | None = None  # The leader of the current term, if known. Clients are redirected there.

        # Volatile state on candidates, and on leaders. It is reset at each election.
        self.votes_granted: set[str] = set()
        self.next_index = dict.fromkeys(self.peers, 1)
        self.match_index = dict.fromkeys(self.peers, 0)

        # The one timer: a leader's runs until its next heartbeat, and any other server's until its next election.
        self._ticks_left = draw_timeout_ticks()

        # The messages that the driver has yet to send, and the state on its disk.
        self._outbox: list[Message] = []
        self._stored = (durable.term, durable.voted_for, durable.entries)

    def _term_at(self, index: int) -> int:
        """Return the term of an entry. Index 0 stands for the empty log, and has term 0 [TermAt]."""
        return self.log[index - 1].term if index > 0 else 0

    def _is_majority(self, servers: int) -> bool:
        """Return True for more than half of the cluster. Any two such groups share a server [IsQuorum]."""
        return 2 * servers > len(self.peers) + 1

    # AppendEntries RPC: the receiver (section 5.3) ===================================================================

    def _on_append_request(self, request: AppendRequest) -> None:
        """Take the five steps of the receiver, and answer [HandleAppendRequest]."""
        # 1. Reject the leader of an earlier term (section 5.1). The term in the answer makes it step down.
        if request.term < self.current_term:
            self._answer_append(request, success=False, index=request.prev_log_index)
            return

        # The sender leads this term. So a candidate gives up, and a follower puts off its election (section 5.2).
        self._become_follower()
        self.leader = request.source
        self._ticks_left = self._draw_timeout_ticks()

        # 2. Reject the entries unless the log has the one before them (section 5.3) [MatchesPrevious].
        previous = request.prev_log_index
        if previous > len(self.log) or self._term_at(previous) != request.prev_log_term:
            self._answer_append(request, success=False, index=previous)
            return

        for index, entry in enumerate(request.entries, start=previous + 1):
            # 3. Delete an entry of another term, and all after it (section 5.3) [Merged]. Delete nothing else: the
            #    request may be a late one, and this server may have acknowledged further entries since.
            if index <= len(self.log) and self._term_at(index) != entry.term:
                del self.log[index - 1 :]
            # 4. Append the entries that the log lacks.
            if index > len(self.log):
                self.log.append(entry)

        # 5. Commit what the leader has committed, up to the end of this request [AcceptEntries]. Later entries may
        #    differ from the leader's. Not in figure 2: `max`, since a late request ends early.
        last_new_index = previous + len(request.entries)
        self.commit_index = max(self.commit_index, min(request.commit_index, last_new_index))
        self._answer_append(request, success=True, index=last_new_index)

    def _answer_append(self, request: AppendRequest, success: bool, index: int) -> None:
        """Answer a leader. Not in figure 2: `index`, at which the two logs match or fail to match [AppendAnswer]."""
        self._outbox.append(AppendResponse(self.node_id, request.source, self.current_term, success, index))

    # RequestVote RPC: the receiver (sections 5.2 and 5.4.1) ==========================================================

    def _on_vote_request(self, request: VoteRequest) -> None:
        """Take the two steps of the receiver, and answer [HandleVoteRequest]."""
        # 1. Refuse the candidate of an earlier term (section 5.1).
        is_current = request.term == self.current_term

        # 2. Vote for one candidate in a term (section 5.2), and only if its log is not behind this one. The last terms
        #    decide that, and the lengths only break a tie (section 5.4.1) [UpToDate]. Tuples compare in that way.
        is_free = self.voted_for in (None, request.source)
        own_end = (self._term_at(len(self.log)), len(self.log))
        is_up_to_date = (request.last_log_term, request.last_log_index) >= own_end

        granted = is_current and is_free and is_up_to_date
        if granted:
            self.voted_for = request.source
            # Give the candidate time to win. A refused one must not delay this server's own election (section 5.2).
            self._ticks_left = self._draw_timeout_ticks()
        self._outbox.append(VoteResponse(self.node_id, request.source, self.current_term, granted))

    # Rules for servers ===============================================================================================

    # All servers (section 5.1) ---------------------------------------------------------------------------------------

    def step(self, message: Message) -> Effects:
        """Handle a message. If it is not one of figure 2 from a peer, `Effects.refused` says so."""
        if refusal := self._find_refusal(message):
            return Effects(refused=refusal)

        # Any message of a later term makes this server a follower in that term, with a new vote to give [EnterTerm].
        if message.term > self.current_term:
            self.current_term = message.term
            self.voted_for = None
            self.leader = None
            self._become_follower()

        match message:
            case AppendRequest():
                self._on_append_request(message)
            case AppendResponse():
                self._on_append_response(message)
            case VoteRequest():
                self._on_vote_request(message)
            case VoteResponse():
                self._on_vote_response(message)
        return self._effects()

    def _take_committed(self) -> tuple[CommittedEntry, ...]:
        """Return the committed entries that are not yet applied, in order (section 5.3)."""
        committed = []
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            committed.append(CommittedEntry(self.last_applied, self.log[self.last_applied - 1]))
        return tuple(committed)

    # Followers (section 5.2) -----------------------------------------------------------------------------------------

    def _become_follower(self) -> None:
        """Step down [LeaveOffice]. The vote stays, since only a new term frees it."""
        if self.role is Role.LEADER:
            self._ticks_left = self._draw_timeout_ticks()
        self.role = Role.FOLLOWER
        self.votes_granted = set()

    def tick(self) -> Effects:
        """Let one tick pass. When the timer expires, a leader sends heartbeats, and any other server campaigns."""
        self._ticks_left -= 1
        if self._ticks_left <= 0:
            if self.role is Role.LEADER:
                self._send_to_all()
            else:
                self._start_election()
        return self._effects()

    # Candidates (section 5.2) ----------------------------------------------------------------------------------------

    def _start_election(self) -> None:
        """Enter the next term, vote for this server, and ask for the other votes [Timeout]."""
        self.role = Role.CANDIDATE
        self.leader = None
        self.current_term += 1
        self.voted_for = self.node_id
        self.votes_granted = {self.node_id}
        # Each election draws a new timeout, so that rival candidates do not split the votes for ever.
        self._ticks_left = self._draw_timeout_ticks()
        last_index = len(self.log)
        for peer in self.peers:
            request = VoteRequest(self.node_id, peer, self.current_term, last_index, self._term_at(last_index))
            self._outbox.append(request)
        if self._is_majority(len(self.votes_granted)):  # A cluster of one needs no other vote.
            self._become_leader()

    def _on_vote_response(self, response: VoteResponse) -> None:
        """Count a vote of this term, and win with a majority [HandleVoteResponse]."""
        if self.role is Role.CANDIDATE and response.term == self.current_term and response.vote_granted:
            self.votes_granted.add(response.source)
            if self._is_majority(len(self.votes_granted)):
                self._become_leader()

    # Leaders (sections 5.2 to 5.4) -----------------------------------------------------------------------------------

    def _become_leader(self) -> None:
        """Take office. Guess that each follower has the whole log, but count on none of it [BecomeLeader]."""
        self.role = Role.LEADER
        self.leader = self.node_id
        self.votes_granted = set()
        self.next_index = dict.fromkeys(self.peers, len(self.log) + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        # Not in figure 2: without an entry of this term, earlier ones would stay uncommitted until a client writes.
        self.log.append(Entry(self.current_term, NOOP))
        self._advance_commit_index()
        self._send_to_all()

    def propose(self, command: bytes) -> Effects:
        """Append a client's command (section 5.3) [ClientRequest]. Raises TypeError unless it is bytes.

        The driver answers the client when it applies an entry with the index and the term of `Effects.position`.
        """
        if not isinstance(command, bytes):
            raise TypeError(f"a command is bytes, not {type(command).__name__}")
        if self.role is not Role.LEADER:
            return Effects(refused=Refusal.NOT_LEADER)
        self.log.append(Entry(self.current_term, command))
        self._advance_commit_index()
        self._send_to_all()
        return self._effects(Position(len(self.log), self.current_term))

    def _send_to_all(self) -> None:
        """Send each follower a request. Even without entries, it prevents an election (section 5.2)."""
        self._ticks_left = self.config.heartbeat_ticks
        for peer in self.peers:
            self._send_entries(peer)

    def _send_entries(self, peer: str) -> None:
        """Send a follower the entries from its `next_index` on (section 5.3) [SendAppendEntries]."""
        previous = self.next_index[peer] - 1
        entries = tuple(self.log[previous : previous + self.config.max_entries_per_message])
        request = AppendRequest(
            self.node_id, peer, self.current_term, previous, self._term_at(previous), entries, self.commit_index
        )
        self._outbox.append(request)

    def _on_append_response(self, response: AppendResponse) -> None:
        """Go on after a success, or go back by one entry after a rejection (section 5.3) [HandleAppendResponse]."""
        if self.role is not Role.LEADER or response.term != self.current_term:
            return
        peer = response.source
        # Not in figure 2: the follower is known to match this far, so the response is late or repeated.
        if response.index <= self.match_index[peer]:
            return

        if response.success:  # [Acknowledged]
            self.match_index[peer] = response.index
            self.next_index[peer] = max(self.next_index[peer], response.index + 1)
            self._advance_commit_index()
            if self.next_index[peer] <= len(self.log):
                self._send_entries(peer)
        elif response.index == self.next_index[peer] - 1:  # Any other rejection answers an older request [Rejected].
            self.next_index[peer] -= 1
            self._send_entries(peer)

    def _advance_commit_index(self) -> None:
        """Commit the last entry of this term that a majority has, and so all before it [AdvanceCommitIndex].

        Copies alone do not commit an entry of an earlier term, which another leader could still replace (section 5.4.2
        and figure 8). The leader's own copy counts, because the driver persists it before any other effect.
        """
        for index in range(self.commit_index + 1, len(self.log) + 1):
            copies = 1 + sum(self.match_index[peer] >= index for peer in self.peers)
            if self._is_majority(copies) and self._term_at(index) == self.current_term:
                self.commit_index = index

    # The paper ends here. The rest serves the driver. ================================================================

    def _effects(self, position: Position | None = None) -> Effects:
        """Return the work that this input has caused."""
        send = tuple(self._outbox)
        self._outbox.clear()
        return Effects(self._take_changes(), send, self._take_committed(), position)

    def _take_changes(self) -> Persist | None:
        """Return the difference between the persistent state and the disk. The time for that grows with the log."""
        log = tuple(self.log)
        state = (self.current_term, self.voted_for, log)
        if state == self._stored:  # Tuples and entries compare by value.
            return None
        _, _, stored_log = self._stored
        self._stored = state
        kept = min(len(log), len(stored_log))
        while log[:kept] != stored_log[:kept]:
            kept -= 1
        truncate_from = kept + 1 if kept < len(stored_log) else None
        return Persist(self.current_term, self.voted_for, truncate_from, log[kept:])

    def _find_refusal(self, message: Message) -> Refusal | None:
        """Return the reason why a message does not belong to this server's cluster, or None."""
        if not isinstance(message, AppendRequest | AppendResponse | VoteRequest | VoteResponse):
            return Refusal.UNSUPPORTED
        if message.dest != self.node_id:
            return Refusal.WRONG_DESTINATION
        if message.source not in self.peers:
            return Refusal.UNKNOWN_SENDER
        if isinstance(message, AppendRequest) and _has_membership(message.entries):
            return Refusal.UNSUPPORTED
        return None

    def snapshot(self) -> Snapshot:
        """Return a frozen copy of the state, from which tests derive a trace. It is not the snapshot of section 7."""
        return Snapshot(
            self.current_term,
            self.voted_for,
            tuple(self.log),
            self.role,
            self.commit_index,
            frozenset(self.votes_granted),
            dict(self.next_index),
            dict(self.match_index),
        )

    def __repr__(self) -> str:
        status = f"role {self.role.value}, term {self.current_term}, last index {len(self.log)}"
        return f"<{type(self).__name__} {self.node_id}: {status}, committed {self.commit_index}>"


def _has_membership(entries: Sequence[Entry]) -> bool:
    return any(isinstance(entry.value, Membership) for entry in entries)


def _check_arguments(node_id: str, peers: Sequence[str], config: Config, durable: DurableState) -> None:
    if isinstance(peers, str) or len({node_id, *peers}) != len(peers) + 1:
        raise ValueError(f"the peers of {node_id!r} must be a list of distinct others, not {peers!r}")
    if config != Config(config.heartbeat_ticks, config.max_entries_per_message):
        raise ValueError("figure 2 has no settings but heartbeat_ticks and max_entries_per_message; use RaftCore")
    if durable.snapshot or durable.admitted_at or _has_membership(durable.entries):
        raise ValueError("figure 2 cannot start from a disk with a snapshot or a change of membership; use RaftCore")
