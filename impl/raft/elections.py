"""Elections (section 5.2 of the paper) and pre-votes (thesis, section 9.6)."""

from __future__ import annotations

from .joining import Joining
from .messages import (
    NOOP,
    Entry,
    PreVoteRequest,
    PreVoteResponse,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
)
from .roles import Cause, Role


class Elections(Joining):
    """Requests, grants and counts votes."""

    def _time_out(self) -> None:
        """Handle an election timeout: start a pre-vote or an election if this server may be a candidate."""
        self.leader = None
        if not self._may_campaign():
            self._restart_election_timer()
        elif self.config.pre_vote:
            self._ask_pre_votes()
        else:
            self._start_election()

    def _may_campaign(self) -> bool:
        """Thesis, section 4.2.2: "a server that is not part of its own latest configuration should still start new
        elections, as it might still be needed until the C_new entry is committed". It does not count its own vote."""
        in_force = self.log.memberships_after(self.commit_index)
        return not self.is_joining and any(membership.may_vote(self.node_id) for membership in in_force)

    def _ask_pre_votes(self) -> None:
        """Thesis, section 9.6: "a candidate only increments its term if it first learns from a majority of the cluster
        that they would be willing to grant the candidate their votes". Term and role stay what they are."""
        self._restart_election_timer()
        self.pre_votes = {self.node_id}
        last = self.log.last_index, self.log.last_term
        self._outbox += [
            PreVoteRequest(self.node_id, peer, self.current_term + 1, *last) for peer in self._electorate()
        ]
        self._act("AskPreVotes")
        self._count_pre_votes()

    def _on_pre_vote_request(self, request: PreVoteRequest) -> None:
        # A pre-vote request changes neither the vote, the term nor the timer.
        is_free = request.term > self.current_term or (
            request.term == self.current_term and self._may_vote_for(request.source)
        )
        granted = is_free and self._is_up_to_date(request.last_log_index, request.last_log_term)
        term = request.term if granted else self.current_term
        self._outbox.append(PreVoteResponse(self.node_id, request.source, term, granted))
        self._act("HandlePreVoteRequest", m=request)

    def _on_pre_vote_response(self, response: PreVoteResponse) -> None:
        if self.pre_votes and response.vote_granted and response.term == self.current_term + 1:
            self.pre_votes.add(response.source)
        self._act("HandlePreVoteResponse", m=response)
        self._count_pre_votes()

    def _count_pre_votes(self) -> None:
        if self.pre_votes and self.membership.is_quorum(self.pre_votes):
            self._start_election()

    def _on_timeout_now(self, request: TimeoutNow) -> None:
        """Thesis, section 3.10: the successor "starts a new election ... just as if its election timer had elapsed"."""
        self._act("HandleTimeoutNow", m=request)
        if request.term == self.current_term and self._may_campaign():
            self._start_election(is_transfer=True)

    def _start_election(self, is_transfer: bool = False) -> None:
        """Rules for candidates: "increment currentTerm, vote for self, reset election timer, send RequestVote RPCs to
        all other servers"."""
        self._become(Cause.ELECTION_TIMEOUT)
        self.current_term += 1
        self.voted_for = self.node_id
        self.votes_granted = {self.node_id}
        self.leader = None
        last = self.log.last_index, self.log.last_term
        self._outbox += [
            VoteRequest(self.node_id, peer, self.current_term, *last, is_transfer) for peer in self._electorate()
        ]
        self._act("Timeout")
        self._count_votes()

    def _electorate(self) -> list[str]:
        """Return the peers whose votes count."""
        return [peer for peer in self.peers if self.membership.may_vote(peer)]

    def _on_vote_request(self, request: VoteRequest) -> None:
        # RequestVote RPC, receiver 1: "Reply false if term < currentTerm".
        # 2: "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's log,
        # grant vote". Whether the receiver takes itself for a voter does not matter: its log may be behind.
        granted = (
            request.term == self.current_term
            and self._may_vote_for(request.source)
            and self._is_up_to_date(request.last_log_index, request.last_log_term)
        )
        if granted:
            self.voted_for = request.source
            # Rules for followers: the election timeout elapses "without receiving AppendEntries RPC from current leader
            # or granting vote to candidate".
            self._elapsed_ticks = 0
        self._outbox.append(VoteResponse(self.node_id, request.source, self.current_term, granted))
        self._act("HandleVoteRequest", m=request)

    def _on_vote_response(self, response: VoteResponse) -> None:
        counts = self.role is Role.CANDIDATE and self._is_vote_of_this_term(response) and response.vote_granted
        if counts:
            self.votes_granted.add(response.source)
        self._act("HandleVoteResponse", m=response)
        if counts:
            self._count_votes()

    def _count_votes(self) -> None:
        """Rules for candidates: "If votes received from majority of servers: become leader"."""
        if self.membership.is_quorum(self.votes_granted):
            self._become_leader()

    def _become_leader(self) -> None:
        """Figure 2 reinitialises nextIndex "to leader last log index + 1" and matchIndex "to 0"; section 8: a leader
        must "commit a blank no-op entry into the log at the start of its term"."""
        self._become(Cause.MAJORITY)
        self.leader = self.node_id
        self._reset_account(next_index=self.log.last_index + 1)
        self.log.append([Entry(self.current_term, NOOP)])
        self._act("BecomeLeader")
        self._advance_commit_index()
        # Rules for leaders: "Upon election: send initial empty AppendEntries RPCs (heartbeat) to each server"; here
        # they carry the no-op.
        self._due.update(self.peers)
