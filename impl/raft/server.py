"""The state of a Raft server, its role changes, and its guards.

Each guard is one safety rule in a separate method. Tests override a guard to check that its absence is detected
(tests/impl/raft/seeded.py).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TypeAlias

from ..common.reads import Reads
from .config import Config
from .effects import MachineSnapshot, Refusal
from .flow import Flow
from .log import Log
from .membership import Membership
from .messages import AppendRequest, AppendResponse, Command, Entry, HeartbeatResponse, Message, VoteResponse, is_nonce
from .parts import SnapshotParts
from .roles import TRANSITIONS, Cause, Role
from .state import DurableState, admission_in

Argument: TypeAlias = int | str | Message | Command | Membership
Observer: TypeAlias = Callable[[str, Mapping[str, Argument]], None]
"""A callback that gets the name and arguments of each action of the specification, right after the server takes it."""


class Server:
    """A server's state, and the rules that depend only on that state."""

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        config: Config,
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState | None,
        membership: Membership | None,
        nonce: int | None,
    ) -> None:
        if nonce is not None and not is_nonce(nonce):
            raise ValueError(f"a nonce is an integer from 0 to 2**63 - 1, not {nonce!r}")
        if isinstance(peers, str):
            raise TypeError(f"the peers are a sequence of ids, not the text {peers!r}")
        if node_id in peers or len(set(peers)) != len(peers):
            raise ValueError(f"the peers of {node_id!r} must be distinct others, not {list(peers)}")
        durable = durable or DurableState()
        self.node_id = node_id
        self.peers = tuple(peers)
        self.config = config
        self.refusals = dict.fromkeys(Refusal, 0)
        self.observer: Observer | None = None
        # Persistent state on all servers.
        self.current_term: int = durable.term
        self.voted_for = durable.voted_for
        self.admitted_at = self._persisted_admission = admission_in(durable)
        self._snapshot = durable.snapshot
        self.log = self._restored_log(durable, membership)
        # Volatile state on all servers. Section 5.2: "When servers start up, they begin as followers."
        self.role = Role.FOLLOWER
        self.leader: str | None = None
        self.nonce: int | None = nonce
        self.commit_index: int = self.log.snapshot_index
        self.last_applied: int = self.log.snapshot_index
        # Volatile state on candidates (empty in any other role) and on leaders (all 1 and all 0 in any other role).
        self.votes_granted: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
        # The servers that have granted a pre-vote in the current round.
        self.pre_votes: set[str] = set()
        # Leader state: the requests in flight to each peer, the peers that are due a request, the peers heard since the
        # last quorum check, and the pending reads.
        self._flows: dict[str, Flow] = {}
        self._due: set[str] = set()
        self._heard_from: set[str] = set()
        self._reads = Reads()
        # Leadership transfer: the successor, the deadline, and whether a TimeoutNow has been sent in this term.
        self.transferring_to: str | None = None
        self._transfer_deadline = 0
        self._has_handed_over = False
        # True if persisting the last effects will commit entries, because only this leader's own copy is missing.
        self._commits_by_saving = False
        # Logical time: the total ticks, and the ticks since the current role's timer was last reset.
        self._draw_timeout_ticks = draw_timeout_ticks
        self._ticks = 0
        self._elapsed_ticks = 0
        self._timeout_ticks = 0
        self._quorum_heard_at = 0
        # With leases, assume that a leader was heard just before this start, because its lease may still be running.
        self._leader_heard_at = 0 if config.lease_ticks else -config.election_ticks
        # Pending effects that cannot be derived from the state above.
        self._outbox: list[Message] = []
        self._persisted_ballot = (durable.term, durable.voted_for)
        self._snapshot_to_persist: MachineSnapshot | None = None
        self._restore: MachineSnapshot | None = None
        self._parts = SnapshotParts()
        self._followed: list[Membership] = []
        self._follow_membership()
        self._reset_account(next_index=1)
        self._restart_election_timer()

    @property
    def membership(self) -> Membership:
        """The membership in force: the latest in the log, committed or not."""
        return self.log.membership

    # The guards ------------------------------------------------------------------------------------------------------

    def _may_vote_for(self, candidate: str) -> bool:
        """Section 5.2: "Each server will vote for at most one candidate in a given term"."""
        return self.voted_for is None or self.voted_for == candidate

    def _is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Section 5.4.1: "If the logs have last entries with different terms, then the log with the later term is more
        up-to-date. If the logs end with the same term, then whichever log is longer is more up-to-date"."""
        return (last_term, last_index) >= (self.log.last_term, self.log.last_index)

    def _is_admitted_by(self, last_index: int, last_term: int) -> bool:
        """Return True if a log that ends there reaches this server's admission, so that its membership may count it."""
        entry = self.admitted_at
        return entry is None or (last_term, last_index) >= (entry.term or last_term, entry.index)

    def _is_vote_of_this_term(self, response: VoteResponse) -> bool:
        """Section 5.2: a candidate needs "votes from a majority of the servers in the full cluster for the same
        term"."""
        return response.term == self.current_term

    def _vote_to_persist(self) -> str | None:
        """Figure 2 counts votedFor with the state that is on stable storage before a server responds."""
        return self.voted_for

    def _is_loyal(self) -> bool:
        """Thesis, section 4.2.3: "if a server receives a RequestVote request within the minimum election timeout of
        hearing from a current leader, it does not update its term or grant its vote"."""
        if not self.config.check_quorum:
            return False
        return self.role is Role.LEADER or self._ticks - self._leader_heard_at < self.config.election_ticks

    def _is_stale(self, request: AppendRequest) -> bool:
        """AppendEntries RPC, receiver 1: "Reply false if term < currentTerm"."""
        return request.term < self.current_term

    def _matches_previous(self, request: AppendRequest) -> bool:
        """AppendEntries RPC, receiver 2: "Reply false if log doesn't contain an entry at prevLogIndex whose term
        matches prevLogTerm"."""
        return self.log.holds(request.prev_log_index, request.prev_log_term)

    def _truncation_point(self, request: AppendRequest) -> int | None:
        """AppendEntries RPC, receiver 3: "If an existing entry conflicts with a new one (same index but different
        terms), delete the existing entry and all that follow it". Without a conflict nothing is deleted: the request
        may be an old one, and what follows its entries may have been acknowledged since."""
        return self.log.first_conflict(request.prev_log_index, request.entries)

    def _index_to_commit(self, request: AppendRequest) -> int:
        """AppendEntries RPC, receiver 5: "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of
        last new entry)". What follows the last new entry has not been compared with the leader's log."""
        return max(self.commit_index, min(request.commit_index, request.last_new_index))

    def _index_to_acknowledge(self, request: AppendRequest) -> int:
        """Return the last index that the request covers. Later entries may differ from the leader's."""
        return request.last_new_index

    def _matched_index(self, response: AppendResponse) -> int:
        """Return the new matchIndex, which "increases monotonically" (figure 2) even if responses are reordered."""
        return max(self.match_index[response.source], response.index)

    def _rejects_next(self, response: AppendResponse) -> bool:
        """Return True if a rejection concerns the follower's next request, or a request in flight to it.

        Otherwise it answers an older request, and says nothing about the follower's current log.
        """
        peer = response.source
        is_next = response.index == self.next_index[peer] - 1 or not self._flows[peer].is_probing
        return is_next and self.match_index[peer] < response.index < self.next_index[peer]

    def _may_commit_by_count(self, index: int) -> bool:
        """Section 5.4.2: "Only log entries from the leader's current term are committed by counting replicas"."""
        return self.log.term_at(index) == self.current_term

    def _may_change_membership(self) -> bool:
        """Thesis, section 4.1: a change must wait until the previous one is committed.

        Single-server changes without joint consensus would also have to wait for an entry of the leader's term.
        """
        return self.log.membership_index <= self.commit_index and not self.membership.is_joint

    def _first_step(self, target: Membership) -> Membership:
        """Thesis, section 4.3: "the cluster first switches to a transitional configuration"."""
        return self.membership.toward(target)

    def _round_answered(self, response: HeartbeatResponse) -> int:
        """Return the round that `response` answers. It cannot confirm reads that arrived after that round began."""
        return response.round

    def _index_to_read(self) -> int:
        """Return the index that a read must wait for: the commit index (thesis, section 6.4).

        A new leader knows it only after committing an entry of its own term, so until then a read waits for that entry.
        """
        if self.log.term_at(self.commit_index) == self.current_term:
            return self.commit_index
        return self.log.first_index_of_term(self.current_term)

    def _has_lease(self) -> bool:
        """Return True if this leader holds a lease (thesis, section 6.4.1).

        A server that was asked to take over may do so at any time, even after the transfer has timed out. So there is
        no lease for the rest of that term.
        """
        return not self._has_handed_over and self._reads.has_lease(self._ticks, self.config.lease_ticks)

    # Changes of role and term ----------------------------------------------------------------------------------------

    def _act(self, action: str, **arguments: Argument) -> None:
        """Report an action to the observer, if there is one."""
        if self.observer is not None:
            self.observer(action, arguments)

    def _adopt_term(self, term: int) -> None:
        """Rules for all servers: "If RPC request or response contains term T > currentTerm: set currentTerm = T,
        convert to follower". Only a new term clears the vote; stepping down within a term keeps it."""
        assert term > self.current_term
        self.current_term = term
        self.voted_for = None
        self.leader = None
        self._become(Cause.HIGHER_TERM)

    def _follow(self, leader: str) -> None:
        """Rules for candidates: "If AppendEntries RPC received from new leader: convert to follower". The vote of this
        term stays what it is."""
        if self.role is Role.CANDIDATE:
            self._become(Cause.CURRENT_LEADER)
        self.leader = leader
        self.pre_votes.clear()
        self._elapsed_ticks = 0
        self._leader_heard_at = self._ticks

    def _become(self, cause: Cause) -> None:
        before, self.role = self.role, TRANSITIONS[self.role, cause]
        if self.role is Role.FOLLOWER and before is not Role.FOLLOWER:
            self._reset_account(next_index=1)
        self.pre_votes.clear()
        # A follower that learns of a new term keeps waiting: it has neither heard from a leader nor granted a vote.
        if before is not self.role or cause is Cause.ELECTION_TIMEOUT:
            self._restart_election_timer()

    def _reset_account(self, next_index: int) -> None:
        """Reset the votes, the replication progress of all peers, the pending reads and any leadership transfer."""
        self.votes_granted.clear()
        self.next_index = dict.fromkeys(self.peers, next_index)
        self.match_index = dict.fromkeys(self.peers, 0)
        self._flows = {peer: Flow(self.config) for peer in self.peers}
        self._due.clear()
        self._heard_from.clear()
        self._quorum_heard_at = self._ticks
        self._reads.resign()
        self.transferring_to = None
        self._has_handed_over = False

    def _restart_election_timer(self) -> None:
        self._elapsed_ticks = 0
        self._timeout_ticks = self._draw_timeout_ticks()
        least = max(1, self.config.election_ticks)
        if self._timeout_ticks < least:
            raise ValueError(f"a timeout of {self._timeout_ticks} ticks was drawn, where the least is {least}")

    def _follow_membership(self) -> None:
        """Set `peers` to the members of the last committed membership and of all later ones."""
        in_force = self.log.memberships_after(self.commit_index)
        if in_force == self._followed:
            return
        self._followed = in_force
        members = frozenset[str]().union(*(one.members for one in in_force)) - {self.node_id}
        if members == frozenset(self.peers):
            return
        known = tuple(peer for peer in self.peers if peer in members)
        new = tuple(sorted(members.difference(known)))
        self.peers = known + new
        is_leader = self.role is Role.LEADER
        for account, start in ((self.next_index, self.log.last_index + 1 if is_leader else 1), (self.match_index, 0)):
            kept = {peer: account.get(peer, start) for peer in self.peers}
            account.clear()
            account.update(kept)
        self._flows = {peer: self._flows.get(peer) or Flow(self.config) for peer in self.peers}

    def _restored_log(self, durable: DurableState, membership: Membership | None) -> Log:
        if durable.snapshot is not None:
            snapshot: MachineSnapshot = durable.snapshot
            return Log(durable.entries, snapshot.index, snapshot.term, snapshot.membership)
        if membership is None:
            membership = Membership(frozenset((self.node_id, *self.peers)))
        return Log(durable.entries, membership=membership)


def entries_of(log: Log, first: int, config: Config) -> tuple[tuple[Entry, ...], int]:
    """Return the entries from `first` on that fit into one message, at least one if any exists, and their size."""
    entries = log.slice(first, first + config.max_entries_per_message - 1)
    size = 0
    for count, entry in enumerate(entries):
        size += entry.size
        if size > config.max_bytes_per_message and count > 0:
            return entries[:count], size - entry.size
    return entries, size
