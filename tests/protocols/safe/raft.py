"""Safe changes of Raft's core."""

from comitia.impl.raft import AppendResponse, RaftCore, Role, VoteRequest
from comitia.impl.raft.messages import NOOP, Entry
from comitia.impl.raft.roles import Cause

from .change import SafeChange


class Halving(RaftCore):
    """Search for the end of the common log by halving, as openraft does.

    This is safe because a follower checks the previous entry of each request.
    """

    def _index_to_try(self, response):
        floor = self.match_index[response.source] + 1
        return max(floor, (floor + super()._index_to_try(response)) // 2)


class QuietHeartbeats(RaftCore):
    """Send no heartbeat to a follower that has been sent entries since the last one, as openraft can.

    This is safe because the network may lose any heartbeat.
    """

    _busy = frozenset()

    def _send_append(self, peer, flow):
        if peer not in self._due and self.next_index[peer] <= self.log.last_index:
            self._busy |= {peer}
        super()._send_append(peer, flow)

    def _send_heartbeats(self):
        due = set(self._due)
        super()._send_heartbeats()
        self._due -= self._busy - due
        self._busy = frozenset()


class BatchesUntilTick(RaftCore):
    """Hold entries until the next tick, and then send one acknowledgement for each leader, like an etcd `Ready`.

    This is safe because the network may delay or lose any message.
    """

    _is_due = False
    _acknowledgement = None

    def _on_tick(self, slow_peers):
        self._is_due = True
        self._release_acknowledgement()
        super()._on_tick(slow_peers)

    def _answer_append(self, *arguments):
        super()._answer_append(*arguments)
        answer = self._outbox[-1]
        if not answer.success:
            return
        held = self._acknowledgement
        self._outbox.pop()
        if held is None or (held.term, held.joined_at, held.index) <= (answer.term, answer.joined_at, answer.index):
            self._acknowledgement = answer

    def _release_acknowledgement(self):
        if self._acknowledgement is not None:
            self._outbox.append(self._acknowledgement)
        self._acknowledgement = None

    def _send_news(self):
        if self._is_due or self._due:
            super()._send_news()

    def _effects(self, *arguments, **options):
        effects = super()._effects(*arguments, **options)
        self._is_due = False
        return effects


class ResendsAfterSilence(RaftCore):
    """Go back to the last acknowledged entry of a silent follower, as etcd does for an unreachable one.

    This is safe because `next_index` only chooses what to send.
    """

    SILENT_TICKS = 5

    def __init__(self, *arguments, **options):
        self._answered_at = {}
        super().__init__(*arguments, **options)

    def _on_append_response(self, response: AppendResponse):
        self._answered_at[response.source] = self._ticks
        super()._on_append_response(response)

    def _send_heartbeats(self):
        for peer, flow in self._flows.items():
            if not flow.is_probing and self._ticks - self._answered_at.get(peer, 0) >= self.SILENT_TICKS:
                self.next_index[peer] = self.match_index[peer] + 1
                flow.probe()
        super()._send_heartbeats()


class GivesUpLostElections(RaftCore):
    """Repeat unanswered vote requests, as openraft does, and step down after too many refusals, as etcd does.

    This is safe because the network may duplicate any message, and because the server keeps its term and its vote.
    """

    RETRY_TICKS = 3
    _requests = ()
    _refusers = frozenset()
    _retry_at = 0

    def _start_election(self, is_transfer=False):
        first = len(self._outbox)
        super()._start_election(is_transfer)
        self._requests = tuple(message for message in self._outbox[first:] if isinstance(message, VoteRequest))
        self._refusers = frozenset()
        self._retry_at = self._ticks + self.RETRY_TICKS

    def _on_tick(self, slow_peers):
        super()._on_tick(slow_peers)
        if self.role is Role.CANDIDATE and self._ticks >= self._retry_at:
            self._retry_at = self._ticks + self.RETRY_TICKS
            answered = self.votes_granted | self._refusers
            self._outbox += [request for request in self._requests if request.dest not in answered]

    def _on_vote_response(self, response):
        super()._on_vote_response(response)
        if self.role is Role.CANDIDATE and response.term == self.current_term and not response.vote_granted:
            self._refusers |= {response.source}
            if not self.can_elect(self.membership.members - self._refusers):
                self._become(Cause.CURRENT_LEADER)


class ReadsAtLogEnd(RaftCore):
    """Let a read wait for the whole log, as it does behind a `Barrier` of HashiCorp's Raft.

    This is safe because a later state has all the writes of an earlier one.
    """

    def _index_to_read(self):
        return self.log.last_index


class ReadsThroughLog(RaftCore):
    """Answer a read when a no-op that was appended for it is applied, as rqlite's strong reads do.

    It is safe because the commit of that entry shows that no later leader had been elected before the read.
    """

    def _on_read(self, context):
        if self.role is not Role.LEADER or self.transferring_to is not None:
            return super()._on_read(context)
        self.log.append([Entry(self.current_term, NOOP)])
        self._act("ClientRequest", v=NOOP)
        self._reads.confirm_at_once(self.log.last_index, context)
        self._count_own_copy()
        return None


class NoVoteUnderLeader(RaftCore):
    """Grant no further vote in a term whose leader is known, as etcd does.

    This is safe because a refused vote is as good as a lost one.
    """

    def _may_vote_for(self, candidate):
        return self.voted_for == candidate or (self.voted_for is None and self.leader is None)


class CommitsToLogEnd(RaftCore):
    """Commit beyond the end of a request if the log ends in the leader's term, as CockroachDB's fork of etcd does.

    This is safe because such a log is a prefix of the leader's.
    """

    def _index_to_commit(self, request):
        if self.log.last_term == request.term:
            return max(self.commit_index, min(request.commit_index, self.log.last_index))
        return super()._index_to_commit(request)


class RejectsOldHeartbeats(RaftCore):
    """Answer the heartbeat of an earlier term by a rejection with the current term, as etcd does.

    This is safe because a rejection confirms no read.
    """

    def _on_heartbeat_request(self, request):
        if request.term >= self.current_term:
            return super()._on_heartbeat_request(request)
        names = self._response_incarnations(request)
        self._outbox.append(AppendResponse(self.node_id, request.source, self.current_term, False, 0, 0, 0, 0, names))
        self._act("HandleHeartbeatRequest", m=request)


class FlexibleQuorums(RaftCore):
    """Commit with two copies and elect with all votes but one, as openraft's and NuRaft's custom quorums allow.

    This is safe because each election quorum meets every quorum of both kinds.
    """

    def _is_commit_quorum(self, voters, servers):
        return super()._is_commit_quorum(voters, servers) or len(servers) >= 2

    def _is_election_quorum(self, voters, servers):
        return super()._is_election_quorum(voters, servers) and len(voters - servers) <= 1


_MAY_REFUSE_VOTE = (
    "Raft.tla",
    """  /\\ LET later   == m.mterm > currentTerm[i]
         vote    == IF later THEN Nil ELSE votedFor[i]
         granted == /\\ m.mterm >= currentTerm[i]
""",
    """  /\\ \\E willing \\in BOOLEAN :
     LET later   == m.mterm > currentTerm[i]
         vote    == IF later THEN Nil ELSE votedFor[i]
         granted == /\\ m.mterm >= currentTerm[i]
                    /\\ willing \\/ later \\/ vote # Nil
""",
)
_MAY_REFUSE_PRE_VOTE = (
    "RaftExtended.tla",
    "  /\\ LET granted == /\\ \\/ m.mterm > currentTerm[i]\n",
    """  /\\ \\E willing \\in BOOLEAN :
     LET granted == /\\ willing \\/ m.mterm # currentTerm[i] \\/ votedFor[i] # Nil
                    /\\ \\/ m.mterm > currentTerm[i]
""",
)
_COMMITS_TO_LOG_END = (
    "Raft.tla",
    'bound  == IF Dropped("CommitVerifiedOnly")',
    'bound  == IF Dropped("CommitVerifiedOnly") \\/ LastTerm(merged) = m.mterm',
)
_APPENDS_NO_OPS = ("RaftExtended.tla", "v \\in Value : ClientRequest(", "v \\in Value \\cup {NoOp} : ClientRequest(")
_REJECTS_OLD_HEARTBEATS = (
    ("RaftExtended.tla", '  /\\ m.mterm >= currentTerm[i] \\/ Without("IgnoreOldHeartbeat")\n', ""),
    (
        "RaftExtended.tla",
        '{[mtype   |-> "HeartbeatResponse",',
        """{IF m.mterm < currentTerm[i] THEN Core!AppendAnswer(i, m, FALSE, 0) ELSE
                [mtype   |-> "HeartbeatResponse",""",
    ),
)
_ELECTION_RULE = "ElectionQuorumRule(voters, Q, isMajority) == isMajority"
_COMMIT_RULE = "CommitQuorumRule(voters, Q, isMajority) == isMajority"
_FLEXIBLE_RULES = (
    ("Raft.tla", _ELECTION_RULE, _ELECTION_RULE + r" /\ Cardinality(voters \ Q) <= 1"),
    ("Raft.tla", _COMMIT_RULE, _COMMIT_RULE + r" \/ Cardinality(Q) >= 2"),
)

CHANGES = (
    SafeChange(Halving),
    SafeChange(QuietHeartbeats),
    SafeChange(BatchesUntilTick),
    SafeChange(ResendsAfterSilence),
    SafeChange(GivesUpLostElections),
    SafeChange(ReadsAtLogEnd),
    SafeChange(ReadsThroughLog, (_APPENDS_NO_OPS,)),
    SafeChange(NoVoteUnderLeader, (_MAY_REFUSE_VOTE, _MAY_REFUSE_PRE_VOTE)),
    SafeChange(CommitsToLogEnd, (_COMMITS_TO_LOG_END,)),
    SafeChange(RejectsOldHeartbeats, _REJECTS_OLD_HEARTBEATS),
    SafeChange(FlexibleQuorums, _FLEXIBLE_RULES, needs_more_servers=True),
)
