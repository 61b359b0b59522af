"""The normal case of PBFT: requests, agreement, execution, checkpoints and state transfer (sections 4.1 to 4.3).

Sections are those of Castro and Liskov 1999. `core` has an overview, and `guards` the attributes that are used here.
The *water marks* bound the sequence numbers in use: above `low`, the last stable checkpoint, and up to `low + window`.
A *body* is the batch of requests that a digest stands for.
"""

from __future__ import annotations

from .certificates import is_stable, lowest, make_votes, signers_of
from .effects import Execution, Refusal
from .encoding import Digest, digest_of
from .guards import Guards
from .log import Ballot, Slot
from .messages import (
    BatchBody,
    Checkpoint,
    CheckpointCertificate,
    Commit,
    FetchBatch,
    FetchState,
    Prepare,
    PreparedCertificate,
    PrePrepare,
    Proposal,
    ReplicaState,
    Reply,
    Request,
    Signature,
    Signed,
    StateBody,
)


class NormalCase(Guards):
    """The part of a replica that works within a view. Message handlers return a `Refusal`, or None on acceptance."""

    # Requests (section 4.1) ------------------------------------------------------------------------------------------

    def _on_request(self, message: Signed[Request]) -> Refusal | None:
        request = message.content
        if message.sender != request.client or request.client not in self.config.clients:
            return Refusal.UNKNOWN_CLIENT
        if not self._is_authentic(message):
            return Refusal.BAD_SIGNATURE
        objection = self.clients.objection(request)
        if objection is not None:
            return objection
        record = self.clients.last(request.client)
        if record is not None and record.timestamp == request.timestamp:
            # The client has missed the reply. Its request must not be executed twice.
            self._reply(record.client, record.timestamp, record.result)
            return None
        is_new = self.clients.pending.get(request.client) != message
        self.clients.wait_for(message)
        if self.is_primary:
            self._propose()
        elif is_new:
            # The client may not know the primary, or may be ignored by it.
            self._send(message, self.primary)
        return None

    def _reply(self, client: str, timestamp: int, result: bytes) -> None:
        self._seal_and_send(Reply(self.view, timestamp, client, result), client)

    def _propose(self) -> None:
        """Assign sequence numbers to batches of pending requests, within the water marks and `max_in_flight`."""
        while self.is_primary and self.is_active and self.executed >= self.low:
            is_full = self._next > self.executed + self.config.max_in_flight
            unproposed = [
                request
                for client, request in self.clients.pending.items()
                if request.content.timestamp > self._proposed.get(client, 0)
            ]
            batch = tuple(unproposed[: self.config.max_batch])
            if is_full or not self._is_in_window(self._next) or not batch:
                return

            digest = digest_of(batch)
            slot = self.log.slot(self._next)
            slot.pre_prepare = self.authentication.sign(PrePrepare(self.view, self._next, digest))
            slot.keep_body(digest, batch)
            self.log.has_changed(slot)
            self._note_proposed(batch)
            self._next += 1
            self._send(Proposal(slot.pre_prepare, batch), *self.others)
            self._try_to_prepare(slot)

    def _note_proposed(self, batch: tuple[Signed[Request], ...]) -> None:
        for request in batch:
            client = request.content.client
            self._proposed[client] = max(self._proposed.get(client, 0), request.content.timestamp)

    # Agreement (section 4.2) -----------------------------------------------------------------------------------------

    def _on_proposal(self, proposal: Proposal) -> Refusal | None:
        """Verify and accept a pre-prepare with its batch.

        It must be authentic, of the current view, and between the water marks. Its batch must have its digest, and its
        slot no other one (section 4.2).
        """
        message = proposal.pre_prepare
        batch = proposal.batch
        content = message.content
        if message.sender not in self.others:
            return Refusal.UNKNOWN_REPLICA
        if not self._is_authentic(message):
            return Refusal.BAD_SIGNATURE
        objection = self._place_objection(content) or self._proposal_objection(message, batch)
        if objection is not None:
            return objection

        slot = self.log.slot(content.sequence)
        self.log.has_changed(slot)
        is_new = slot.digest != content.digest
        slot.pre_prepare = message
        slot.keep_body(content.digest, batch)
        if is_new:
            self._vote_to_prepare(slot)
            self._try_to_prepare(slot)
        self._execute_next()
        return None

    def _proposal_objection(self, message: Signed[PrePrepare], batch: tuple[Signed[Request], ...]) -> Refusal | None:
        """Return the reason to refuse a pre-prepare's sender or batch, or None.

        A known pre-prepare is accepted again if its batch is missing, as it may be after a NEW-VIEW, which has only
        digests.
        """
        if not self._may_propose(message.sender):
            return Refusal.NOT_PRIMARY
        if not self._is_body_of(batch, message.content.digest):
            return Refusal.WRONG_BATCH
        slot = self.log.get(message.content.sequence)
        if slot is not None and slot.digest is not None:
            if slot.digest == message.content.digest:
                return None if slot.body is None else Refusal.DUPLICATE
            if not self._may_accept_another():
                return Refusal.CONFLICTING
        if not batch:
            return Refusal.WRONG_BATCH
        return None if all(map(self._is_genuine, batch)) else Refusal.BAD_REQUEST

    def _vote_to_prepare(self, slot: Slot) -> None:
        """Send a backup's PREPARE (section 4.2). The primary sends none, because its pre-prepare is its vote."""
        if self.is_primary or slot.digest is None:
            return
        vote = self.authentication.sign(Prepare(self.view, slot.sequence, slot.digest))
        assert isinstance(vote.proof, Signature)
        slot.prepares[self.replica_id] = Ballot(slot.digest, vote.proof.value)
        self._send(vote, *self.others)

    def _on_prepare(self, message: Signed[object], content: Prepare) -> Refusal | None:
        objection = self._place_objection(content)
        if objection is not None:
            return objection
        if not self._may_prepare(message.sender):
            return Refusal.PRIMARY_PREPARE
        assert isinstance(message.proof, Signature)
        slot = self.log.slot(content.sequence)
        objection = self._count(slot.prepares, message.sender, content.digest, message.proof.value)
        if objection is None:
            self._try_to_prepare(slot)
        return objection

    def _on_commit(self, message: Signed[object], content: Commit) -> Refusal | None:
        objection = self._place_objection(content)
        if objection is not None:
            return objection
        slot = self.log.slot(content.sequence)
        objection = self._count(slot.commits, message.sender, content.digest, b"")
        if objection is None:
            self._try_to_commit(slot)
        return objection

    def _try_to_prepare(self, slot: Slot) -> None:
        """Store a certificate and send a COMMIT if the slot has just become prepared.

        A slot is prepared once 2f backups have voted for the digest of its pre-prepare (section 4.2).
        """
        if slot.pre_prepare is None or slot.is_prepared:
            return
        place = slot.pre_prepare.content
        matching = self._matching(slot.prepares, place.digest)
        if len(matching) < self._prepares_needed():
            return

        assert isinstance(slot.pre_prepare.proof, Signature)
        slot.is_prepared = True
        signatures = {replica: ballot.signature for replica, ballot in matching.items()}
        slot.certificate = PreparedCertificate(
            place.view,
            place.sequence,
            place.digest,
            slot.pre_prepare.proof.value,
            make_votes(self.config, lowest(self.config, signatures, self._prepares_needed())),
        )
        self.log.has_changed(slot)
        slot.commits[self.replica_id] = Ballot(place.digest, b"")
        self._seal_and_send(Commit(place.view, place.sequence, place.digest), *self.others)
        self._try_to_commit(slot)

    def _try_to_commit(self, slot: Slot) -> None:
        """Mark a prepared slot as committed if it has 2f + 1 matching COMMITs, with its own (section 4.2)."""
        if slot.is_committed or not slot.is_prepared or slot.digest is None:
            return
        if len(self._matching(slot.commits, slot.digest)) >= self._commits_needed():
            slot.is_committed = True
            self._execute_next()

    def _execute_next(self) -> None:
        """Hand the next committed batch to the service, or fetch the batch if it is missing.

        Batches may commit in any order, but run in the order of their sequence numbers (section 4.2).

        After a restart, the batches up to the last checkpoint that this replica voted for are executed again without
        waiting for commits. Its vote promised that state to the others, who may have discarded their logs.
        """
        slot = self.log.get(self.executed + 1)
        if self._executing is not None or slot is None:
            return
        if slot.is_committed:
            digest = slot.digest
        elif slot.sequence <= self._last_checkpoint and slot.certificate is not None:
            # Once a batch is committed, every later certificate for its sequence number names it.
            digest = slot.certificate.digest
        else:
            return
        assert digest is not None
        body = slot.body_of(digest)
        if body is None:
            self._fetch_batch(slot.sequence, digest)
            return

        is_checkpoint = slot.sequence % self.config.checkpoint_interval == 0
        self._executing = self._apply = Execution(
            self.view, slot.sequence, digest, self._not_yet_executed(body), is_checkpoint
        )

    # Checkpoints and state transfer (section 4.3) --------------------------------------------------------------------

    def _take_checkpoint(self, state: ReplicaState) -> None:
        vote = self.authentication.sign(self._checkpoints.taken(state))
        self._checkpoints.count(vote)
        self._last_checkpoint = max(self._last_checkpoint, state.sequence)
        self._send(vote, *self.others)
        wanted = self._checkpoints.wanted
        if wanted is not None and wanted.sequence == state.sequence:
            self._reach(wanted)
        else:
            self._try_to_stabilise(vote.content.sequence, vote.content.digest)

    def _on_checkpoint(self, message: Signed[Checkpoint]) -> Refusal | None:
        content = message.content
        if not self._is_in_window(content.sequence):
            return Refusal.OUTSIDE_WATER_MARKS
        earlier_digest = self._checkpoints.vote_of(content.sequence, message.sender)
        if earlier_digest is not None:
            return Refusal.DUPLICATE if earlier_digest == content.digest else Refusal.CONFLICTING
        self._checkpoints.count(message)
        self._try_to_stabilise(content.sequence, content.digest)
        self._propose()
        return None

    def _try_to_stabilise(self, sequence: int, digest: Digest) -> None:
        """Act on a checkpoint if it is stable, which takes 2f + 1 votes for one digest (section 4.3)."""
        certificate = self._checkpoints.certificate(sequence, digest, self._checkpoints_needed())
        if certificate is not None:
            self._reach(certificate)

    def _reach(self, certificate: CheckpointCertificate) -> None:
        """Move the water marks to a stable checkpoint, or first fetch its state if this replica lacks it."""
        if self._checkpoints.own_digest(certificate.sequence) == certificate.digest:
            self._make_stable(certificate)
        elif certificate.sequence > self.executed:
            self._checkpoints.want(certificate)
            self._fetch_state()

    def _make_stable(self, certificate: CheckpointCertificate, state: ReplicaState | None = None) -> None:
        self._checkpoints.make_stable(certificate, state)
        self.log.collect_garbage(certificate.sequence)
        self._next = max(self._next, certificate.sequence + 1)

    def _on_stable_checkpoint(self, certificate: CheckpointCertificate) -> Refusal | None:
        wanted = self._checkpoints.wanted
        if certificate.sequence <= max(self.low, wanted.sequence if wanted is not None else 0):
            return Refusal.NOT_WANTED
        if not is_stable(self.authentication, self.config, certificate, self._checkpoints_needed()):
            return Refusal.BAD_CERTIFICATE
        self._reach(certificate)
        self._propose()
        return None

    def _fetch_state(self) -> None:
        """Request the wanted state from f + 1 replicas that voted for it. One of them is correct and has it."""
        wanted = self._checkpoints.wanted
        if wanted is not None:
            voters = signers_of(self.config, wanted.votes)
            others = [replica for replica in voters if replica != self.replica_id]
            self._seal_and_send(FetchState(wanted.sequence), *others[: self.config.witness])

    def _on_fetch_state(self, sender: str, content: FetchState) -> Refusal | None:
        state = self._checkpoints.state
        if state is None or state.sequence < content.sequence:
            return Refusal.NOT_WANTED
        if not self._may_send_state(sender, content.sequence):
            return Refusal.TOO_OFTEN
        self._send(StateBody(self._checkpoints.stable, state), sender)
        return None

    def _objection_to_state(self, message: StateBody) -> Refusal | None:
        certificate = message.certificate
        state = message.state
        # A state below the wanted one is progress too. On a slow link, every state may be overtaken in transit.
        if self._checkpoints.wanted is None or certificate.sequence < self.low or certificate.sequence <= self.executed:
            return Refusal.NOT_WANTED
        if not self._is_certified(state, certificate):
            return Refusal.WRONG_STATE
        if not is_stable(self.authentication, self.config, certificate, self._checkpoints_needed()):
            return Refusal.BAD_CERTIFICATE
        return None

    def _on_state_body(self, message: StateBody) -> Refusal | None:
        refusal = self._objection_to_state(message)
        if refusal is not None:
            return refusal
        certificate = message.certificate
        state = message.state
        self._make_stable(certificate, state)
        self.executed = certificate.sequence
        oldest = self.clients.oldest
        self.clients.restore(state.clients)
        self._restore = state.service
        if self._restarts_timer(oldest):
            self._elapsed_ticks = 0
        self._next = max(self._next, self.executed + 1)
        self._propose()
        self._execute_next()
        return None

    # Fetching missing batches ----------------------------------------------------------------------------------------

    def _fetch_batch(self, sequence: int, digest: Digest) -> None:
        self._seal_and_send(FetchBatch(sequence, digest), *self.others)

    def _on_fetch_batch(self, sender: str, content: FetchBatch) -> Refusal | None:
        """Send a stored batch. The rate limit is per peer and offset in the window, so its table stays bounded."""
        slot = self.log.get(content.sequence)
        if slot is None or content.digest not in slot.bodies:
            return Refusal.NOT_WANTED
        if not self._may_answer(f"{sender} batch {content.sequence - self.low}"):
            return Refusal.TOO_OFTEN
        self._send(BatchBody(content.sequence, slot.bodies[content.digest]), sender)
        return None

    def _on_batch_body(self, message: BatchBody) -> Refusal | None:
        slot = self.log.get(message.sequence)
        if slot is None or slot.digest is None or slot.body is not None:
            return Refusal.NOT_WANTED
        if not self._is_body_of(message.batch, slot.digest):
            return Refusal.WRONG_BATCH
        slot.keep_body(slot.digest, message.batch)
        self.log.has_changed(slot)
        self._execute_next()
        return None
