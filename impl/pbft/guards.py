"""The state of a PBFT replica and its guards, the conditions that `agreement.py` and `core.py` check.

Each guard is a method, so that a test can override it and check that the bug is detected (tests/impl/pbft/seeded.py).
"""

from __future__ import annotations

from collections.abc import Iterable

from ..common.transfers import BYZANTINE_STRETCH, Hold
from .authentication import Authentication
from .checkpoints import Checkpoints
from .clients import Clients
from .config import Config, QuorumSizes
from .effects import Execution, Refusal, Send
from .encoding import Digest, digest_of
from .log import Ballot, Log
from .messages import (
    Batch,
    CheckpointCertificate,
    Commit,
    Message,
    NewView,
    Prepare,
    PrePrepare,
    ReplicaContent,
    ReplicaState,
    Reply,
    Request,
    Signed,
    Status,
    ViewChange,
)
from .state import DurableState
from .view_change import Plan, ViewChanges, has_proposed, make_plan, senders_of


class Guards:
    """The base class of a replica: its state, and the guards that depend only on that state.

    These attributes may be read at any time: `replica_id`, `others`, `view`, `is_active` (False between a VIEW-CHANGE
    and the NEW-VIEW), `executed` (the last sequence number executed), `low` (the low water mark), `log`, `clients`,
    `refusals` (a count for each reason), `primary` and `is_primary`.
    """

    def __init__(self, replica_id: str, config: Config, authentication: Authentication, durable: DurableState) -> None:
        if replica_id not in config.replicas:
            raise ValueError(f"{replica_id!r} is none of the replicas {list(config.replicas)}")
        self.replica_id = replica_id
        self.config = config
        self.authentication = authentication
        self.others = tuple(replica for replica in config.replicas if replica != replica_id)
        self.refusals = dict.fromkeys(Refusal, 0)

        self.view = durable.view
        self.is_active = durable.is_active
        self.log = Log(durable.slots)
        # While the state at the stable checkpoint is missing, nothing above it can be executed.
        self.executed = 0 if durable.state is None else durable.state.sequence
        self.clients = Clients()
        if durable.state is not None:
            self.clients.restore(durable.state.clients)
        self._checkpoints = Checkpoints(config, durable.stable, durable.state)
        self._view_changes = ViewChanges(config, authentication)
        self._new_view = durable.new_view
        self._last_checkpoint = durable.last_checkpoint

        # The batch that the service is executing.
        self._executing: Execution | None = None
        # Used by the primary: the next sequence number to assign, and the latest timestamp proposed for each client.
        self._next = max([self.executed, *(slot.sequence for slot in self.log if slot.digest is not None)]) + 1
        self._proposed: dict[str, int] = {}

        # The ticks since the start and since the timer started; the tick at which each kind of request was last
        # answered; and the number of view changes since the last execution.
        self._ticks = 0
        self._elapsed_ticks = 0
        self._hold = Hold(BYZANTINE_STRETCH)
        self._answered: dict[str, int] = {}
        self._attempts = 0

        # For each peer: the status to answer once the rate limit allows it, the highest sequence number that it has
        # reported as executed, and the tick at which it was last sent a state with the doublings of the wait since.
        self._deferred: dict[str, Status] = {}
        self._reported: dict[str, int] = {}
        self._state_sent: dict[str, tuple[int, int]] = {}

        # The effects collected so far for the current input.
        self._outbox: list[Send] = []
        self._restore: bytes | None = None
        self._apply: Execution | None = None

    @property
    def low(self) -> int:
        """The low water mark h. Everything up to it is covered by a stable checkpoint (section 4.3)."""
        return self._checkpoints.stable.sequence

    @property
    def stable(self) -> CheckpointCertificate:
        """The certificate of the last stable checkpoint."""
        return self._checkpoints.stable

    @property
    def state(self) -> ReplicaState | None:
        """The state at the last stable checkpoint, or None while it is being fetched."""
        return self._checkpoints.state

    @property
    def primary(self) -> str:
        return self.config.primary(self.view)

    @property
    def is_primary(self) -> bool:
        return self.primary == self.replica_id

    def _seal_and_send(self, content: Reply | ReplicaContent, *dests: str) -> None:
        self._send(self.authentication.seal(content, dests), *dests)

    def _send(self, message: Message, *dests: str) -> None:
        if dests:
            self._outbox.append(Send(message, dests))

    def _may_answer(self, question: str) -> bool:
        """Return True, and note the time, if the rate limit allows an answer.

        `question` names the peer and its request.
        """
        last = self._answered.get(question)
        if last is not None and self._ticks - last < max(1, self.config.status_ticks // 2):
            return False
        self._answered[question] = self._ticks
        return True

    def _may_send_state(self, peer: str, sequence: int) -> bool:
        """Return True, and note the time, if the state that `peer` asks for may be sent now.

        A peer keeps asking until the state arrives. The wait doubles with each copy, so that copies do not pile up on a
        slow link, and starts again after a quiet period. A request for a state that the peer has reported to have is
        probably a replay, and gets the longest wait.
        """
        doublings = 0
        if peer in self._state_sent:
            sent_at, doublings = self._state_sent[peer]
            if sequence <= self._reported.get(peer, 0):
                doublings = self.config.max_timeout_doublings
            wait = self.config.backoff_ticks(self.config.status_ticks, doublings)
            if self._ticks < sent_at + wait:
                return False
            doublings = doublings + 1 if self._ticks < sent_at + 3 * wait else 0
        self._state_sent[peer] = self._ticks, doublings
        return True

    def _status_to_answer(self, peer: str, status: Status) -> Status | None:
        """Return the most recent of the peer's unanswered statuses, or None if the rate limit allows no answer now.

        A faulty replica can replay old statuses to use up the answers, but the answers still serve the peer. A restart
        can lower `executed`, so the lower value counts.
        """
        self._reported[peer] = max(self._reported.get(peer, 0), status.executed)
        statuses = (status, self._deferred.pop(peer, status))
        status = max(statuses, key=lambda report: (report.view, report.is_active, report.stable, -report.executed))
        if self._may_answer(peer):
            return status
        self._deferred[peer] = status
        return None

    # Authentication --------------------------------------------------------------------------------------------------

    def _is_authentic(self, message: Signed[object]) -> bool:
        return self.authentication.is_authentic(message)

    def _is_genuine(self, request: Signed[Request]) -> bool:
        """Return True if a known client has signed the request, so that a primary cannot invent requests."""
        return (
            request.sender == request.content.client
            and request.sender in self.config.clients
            and self.authentication.is_authentic(request)
        )

    def _may_propose(self, sender: str) -> bool:
        return sender == self.primary

    def _may_prepare(self, sender: str) -> bool:
        """Return True for a backup. A PREPARE of the primary would be its second vote, after the pre-prepare."""
        return sender != self.primary

    def _is_body_of(self, batch: Batch, digest: Digest) -> bool:
        """Return True if `digest` is the digest of `batch` (section 4.2)."""
        return digest_of(batch) == digest

    # Views and water marks -------------------------------------------------------------------------------------------

    def _place_objection(self, content: PrePrepare | Prepare | Commit) -> Refusal | None:
        """Return the reason to refuse a vote because of its view or sequence number, or None."""
        objection = self._view_objection(content.view)
        if objection is not None:
            return objection
        return None if self._is_in_window(content.sequence) else Refusal.OUTSIDE_WATER_MARKS

    def _view_objection(self, view: int) -> Refusal | None:
        """Return the reason to refuse a vote of `view`, or None. Votes count only in the current view, while active."""
        if view < self.view:
            return Refusal.STALE_VIEW
        if view > self.view:
            return Refusal.FUTURE_VIEW
        return None if self.is_active else Refusal.VIEW_CHANGING

    def _is_in_window(self, sequence: int) -> bool:
        """Return True if `sequence` is between the water marks: h < n <= H, where H = h + L (section 4.3)."""
        return self._is_above_low(sequence) and self._is_below_high(sequence)

    def _is_above_low(self, sequence: int) -> bool:
        return sequence > self.low

    def _is_below_high(self, sequence: int) -> bool:
        """Check the high water mark, which stops a faulty primary from using up sequence numbers (section 4.3)."""
        return sequence <= self.low + self.config.window

    def _is_over(self, view: int) -> bool:
        """Return True if a VIEW-CHANGE or NEW-VIEW for `view` comes too late."""
        return view < self.view or (view == self.view and self.is_active)

    # Quorums ---------------------------------------------------------------------------------------------------------

    def _count(self, votes: dict[str, Ballot], sender: str, digest: Digest, signature: bytes) -> Refusal | None:
        """Store a vote in `votes`, or refuse it if its sender has already voted."""
        earlier = votes.get(sender)
        if earlier is not None:
            return Refusal.DUPLICATE if earlier.digest == digest else Refusal.CONFLICTING
        votes[sender] = Ballot(digest, signature)
        return None

    def _matching(self, votes: dict[str, Ballot], digest: Digest) -> dict[str, Ballot]:
        """Return the votes for `digest`."""
        return {replica: ballot for replica, ballot in votes.items() if ballot.digest == digest}

    def _prepares_needed(self) -> int:
        """Return the number of PREPAREs that make a prepare quorum, together with the primary's pre-prepare."""
        return self.config.quorum - 1

    def _commits_needed(self) -> int:
        """Return the size of a commit quorum, which must share a correct replica with each view-change quorum."""
        return self.config.quorum

    def _checkpoints_needed(self) -> int:
        return self.config.quorum

    def _view_changes_needed(self) -> int:
        return self.config.quorum

    @property
    def quorum_sizes(self) -> QuorumSizes:
        """The sizes that this replica's rule methods give to the quorums of the three phases."""
        return QuorumSizes(self._prepares_needed() + 1, self._commits_needed(), self._view_changes_needed())

    def _view_changes_to_join(self) -> int:
        return self.config.witness

    def _restarts_timer(self, oldest: Signed[Request] | None) -> bool:
        """Return True if an execution or a fetched state restarts the timer. `oldest` was first in the queue before.

        The timer belongs to the request that has waited longest. If any execution restarted it, as in section 4.4, a
        faulty primary could ignore one client for ever by serving the others.
        """
        return oldest is None or self.clients.oldest is not oldest

    def _doublings(self, attempts: int) -> int:
        """Return how often the timeout doubles after `attempts` consecutive view changes. The first does not count."""
        return max(0, attempts - 1)

    # Validation ------------------------------------------------------------------------------------------------------

    def _may_accept_another(self) -> bool:
        """Return False: a backup never accepts two different pre-prepares for one view and sequence number."""
        return False

    def _is_certified(self, state: ReplicaState, certificate: CheckpointCertificate) -> bool:
        """Return True if `state` is the one that the certificate is for. If so, it may come from any sender."""
        return state.sequence == certificate.sequence and digest_of(state) == certificate.digest

    def _not_yet_executed(self, batch: Batch) -> tuple[Request, ...]:
        """Return the batch's requests with new timestamps, so that each is executed exactly once (section 4.1)."""
        latest = {record.client: record.timestamp for record in self.clients.records}
        chosen: list[Request] = []
        for message in batch:
            request = message.content
            if request.timestamp > latest.get(request.client, 0):
                latest[request.client] = request.timestamp
                chosen.append(request)
        return tuple(chosen)

    def _is_proven(self, content: ViewChange) -> bool:
        """Return True if the view change has valid certificates for its checkpoint and its prepared batches."""
        return self._view_changes.is_valid(content, self._checkpoints_needed(), self._prepares_needed())

    def _has_quorum_of_view_changes(self, content: NewView) -> bool:
        """Return True if a NEW-VIEW has view changes from 2f + 1 distinct senders, and only one from each."""
        senders = senders_of(content.view_changes)
        return len(senders) == len(content.view_changes) >= self._view_changes_needed()

    def _plan(self, view_changes: Iterable[ViewChange]) -> Plan:
        """Return what the new view must propose: the digests of the highest views, and null requests in the gaps."""
        return make_plan(view_changes)

    def _has_proposed(self, new_view: Signed[NewView], plan: Plan) -> bool:
        """Return True if the pre-prepares of a NEW-VIEW match the plan that this backup has computed itself."""
        return has_proposed(new_view, plan, self.authentication)
