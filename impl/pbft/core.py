"""The pure core of a PBFT replica: it takes a tick, a message or an execution result and returns one frozen `Effects`.

Of n replicas, f = (n - 1) // 3 may be faulty, in arbitrary ways. The core is deterministic: it does no I/O, reads no
clock and draws no random numbers. Its driver calls `tick()` at regular intervals, `step(message)` for each message from
a replica or client, and `executed_batch(outcome)` when the service has executed `Effects.apply`. It carries out the
effects of each call before the next; see `effects.py`.

The protocol follows Castro and Liskov, "Practical Byzantine Fault Tolerance" (OSDI 1999). Section numbers refer to that
paper; "TOCS'02" is their "Practical Byzantine Fault Tolerance and Proactive Recovery". The replica has three layers:
`guards.py` holds the state and the rules that tests override, `agreement.py` the normal case, and this file view
changes and retransmission.

  request     A client's request waits in `clients` until it is executed. The primary assigns sequence numbers to
              batches of requests.
  agreement   Pre-prepare, prepare and commit, with one `Slot` per sequence number between the water marks. A replica
              votes once per sequence number and view, and sends a COMMIT when it has prepared.
  execution   Batches run one at a time in order of sequence numbers, and each request runs at most once.
  checkpoint  One is taken every K sequence numbers, and 2f + 1 matching votes make it stable. The low water mark then
              rises, older slots are discarded, and lagging replicas fetch the state with that digest.
  view        When requests wait too long, a replica sends a VIEW-CHANGE and stops voting until the NEW-VIEW. The new
              primary computes that from 2f + 1 view changes, and the backups repeat the computation.
  status      Each replica reports its progress periodically, and the others resend what it has missed.

The *water marks* bound the sequence numbers in use: `low` is the last stable checkpoint, and the high one is
`config.window` above it. A replica `is_active` within a view, and not during a view change.

An input is either refused before it changes anything, and counted in `refusals`, or a handler updates the state and
queues messages. `_effects` then collects what to persist.

A faulty member cannot fill the memory. A replica stores one vote of each kind per replica and sequence number between
the water marks, one view change per replica, two requests and one reply per client, and one batch per sequence
number and view until that number is committed. Faulty members alone cannot make more than f views fail in a row.
"""

from __future__ import annotations

from typing import cast

from ..common.contracts import ContractError
from ..common.printing import describe_core
from .agreement import NormalCase
from .authentication import Authentication
from .config import Config
from .effects import Effects, Execution, Outcome, Persist, Refusal
from .log import Ballot
from .messages import (
    BatchBody,
    Checkpoint,
    Commit,
    FetchBatch,
    NewView,
    Prepare,
    Proposal,
    ReplicaContent,
    ReplicaState,
    Reply,
    Request,
    Signature,
    Signed,
    StableCheckpoint,
    StateBody,
    Status,
    ViewChange,
    fault_of,
)
from .state import DurableState, Snapshot
from .view_change import Plan, make_pre_prepares, senders_of


class PbftCore(NormalCase):
    """One PBFT replica.

    `authentication` holds the keys of `replica_id`. `durable` is the state persisted before the last crash; omit it on
    the first start. The driver must load `durable.state`, if there is one, into the service.

    Raises ValueError if `replica_id` is not in the configuration.
    """

    def __init__(
        self, replica_id: str, config: Config, authentication: Authentication, durable: DurableState | None = None
    ) -> None:
        super().__init__(replica_id, config, authentication, durable or DurableState())
        # The values last persisted, which `_effects` compares with the current ones.
        self._persisted = self._durable_fields()
        # The view for which `abandon_view` was last called, or -1.
        self._abandoned_view = -1
        self._vote_again(None if durable is None else durable.view_change)
        # True until the first tick, if the log has batches to execute again. Messages are refused meanwhile.
        self._is_recovering = self.executed < self._last_checkpoint or any(slot.is_committed for slot in self.log)

    def __repr__(self) -> str:
        view_label = "view" if self.is_active else "changing to view"
        status = {view_label: self.view, "executed": self.executed, "stable": self.low}
        return describe_core(self, self.replica_id, status)

    # Inputs ----------------------------------------------------------------------------------------------------------

    def tick(self, slow_peers: frozenset[str] = frozenset()) -> Effects:
        """Advance logical time by one tick.

        `slow_peers` are the replicas to or from which a large message is on its way, and making progress. They can
        lengthen a timeout by at most a factor of 6, and only if they include the primary or a correct replica.
        """
        self._require_no_execution()
        is_waiting = self.primary in slow_peers or len(slow_peers) >= self.config.witness
        if not self._is_recovering and self._hold.skips(is_waiting):
            return Effects()

        self._ticks += 1
        if self._is_recovering:
            self._is_recovering = False
            self._execute_next()
            return self._effects()

        if self._is_timer_running():
            self._elapsed_ticks += 1
        else:
            self._elapsed_ticks = 0
        if self._elapsed_ticks >= self.timeout_ticks or self._abandoned_view == self.view:
            # The primary has had its time, so try the next one (section 4.4).
            self._start_view_change(self.view + 1)
        elif self._ticks % self.config.status_ticks == 0:
            self._send_status()
        return self._effects()

    def abandon_view(self) -> None:
        """Let the timer of the current view expire at the next tick, because its primary is known to be stopping."""
        self._abandoned_view = self.view

    def step(self, message: object) -> Effects:
        """Handle a received message. An invalid message never raises an exception; it sets `Effects.refused`."""
        self._require_no_execution()
        if self._is_recovering:
            # A NEW-VIEW could discard the batches that the first tick has to execute again.
            return self._refuse(Refusal.RECOVERING)
        fault = fault_of(message, self.config)
        if fault is not None:
            return self._refuse(Refusal.MALFORMED if fault == "malformed" else Refusal.OVERSIZED)

        match message:
            case Signed():
                refusal = self._on_signed(message)
            case Proposal():
                refusal = self._on_proposal(message)
            case BatchBody():
                refusal = self._on_batch_body(message)
            case StableCheckpoint(certificate):
                refusal = self._on_stable_checkpoint(certificate)
            case _:
                refusal = self._on_state_body(cast(StateBody, message))
        return self._effects() if refusal is None else self._refuse(refusal)

    def executed_batch(self, outcome: Outcome) -> Effects:
        """Take the results of executing the batch in the last `Effects.apply`.

        Raises ContractError if they do not fit that batch, or exceed `max_result_bytes`. Call it again with others.
        """
        execution = self._execution_for(outcome)
        self._executing = None
        self.executed = execution.sequence
        oldest = self.clients.oldest
        for request, result in zip(execution.requests, outcome.results, strict=True):
            self.clients.executed(request, result)
            self._reply(request.client, request.timestamp, result)
        if self._restarts_timer(oldest):
            self._elapsed_ticks = self._attempts = 0
        if execution.is_checkpoint and outcome.state is not None:
            self._take_checkpoint(ReplicaState(self.executed, outcome.state, self.clients.records))
        self._propose()
        self._execute_next()
        return self._effects()

    def _require_no_execution(self) -> None:
        if self._executing is not None:
            raise ContractError("after Effects.apply, the next call must be executed_batch(outcome)")

    def _execution_for(self, outcome: Outcome) -> Execution:
        """Return the pending execution. Raises ContractError unless `outcome` fits it."""
        execution = self._executing
        limit = self.config.result_limit
        if execution is None:
            raise ContractError("executed_batch must follow an Effects.apply, and only once")
        if len(outcome.results) != len(execution.requests):
            raise ContractError(
                f"the outcome has {len(outcome.results)} results for {len(execution.requests)} requests"
            )
        for result in outcome.results:
            if type(result) is not bytes:
                raise ContractError(f"a result is bytes, not {type(result).__name__}")
            if len(result) > limit:
                raise ContractError(f"a result has {len(result)} bytes, and Config.max_result_bytes allows {limit}")
        if execution.is_checkpoint and type(outcome.state) is not bytes:
            raise ContractError(f"at a checkpoint, Outcome.state is bytes, not {type(outcome.state).__name__}")
        return execution

    def would_install(self, message: StateBody) -> bool:
        """Return True if `step` would install the state in this message. Nothing changes."""
        return fault_of(message, self.config) is None and self._objection_to_state(message) is None

    @property
    def held_states(self) -> list[ReplicaState]:
        """The states that this replica may yet store or send."""
        return self._checkpoints.states()

    def snapshot(self) -> Snapshot:
        """Return a frozen copy of the state, for tracing and tests."""
        return Snapshot(
            view=self.view,
            is_active=self.is_active,
            low=self.low,
            executed=self.executed,
            slots={slot.sequence: slot.picture() for slot in self.log},
            checkpoints=self._checkpoints.votes(),
            view_changes=self._view_changes.views(),
            timestamps={record.client: record.timestamp for record in self.clients.records},
            waiting={client: request.content.timestamp for client, request in self.clients.pending.items()},
            is_missing_state=self._checkpoints.wanted is not None,
            last_checkpoint=self._last_checkpoint,
        )

    def _on_signed(self, message: Signed[Request | Reply | ReplicaContent]) -> Refusal | None:
        content = message.content
        if isinstance(content, Request):
            return self._on_request(Signed(message.sender, content, message.proof))
        if isinstance(content, Reply):
            return Refusal.MALFORMED
        if message.sender not in self.others:
            return Refusal.UNKNOWN_REPLICA
        if not self._is_authentic(message):
            return Refusal.BAD_SIGNATURE if isinstance(message.proof, Signature) else Refusal.BAD_MAC
        match content:
            case Prepare():
                return self._on_prepare(message, content)
            case Commit():
                return self._on_commit(message, content)
            case Checkpoint():
                return self._on_checkpoint(Signed(message.sender, content, message.proof))
            case ViewChange():
                return self._on_view_change(Signed(message.sender, content, message.proof))
            case NewView():
                return self._on_new_view(Signed(message.sender, content, message.proof))
            case Status():
                return self._on_status(message.sender, content)
            case FetchBatch():
                return self._on_fetch_batch(message.sender, content)
            case _:
                return self._on_fetch_state(message.sender, content)

    # View changes (section 4.4) --------------------------------------------------------------------------------------

    def _start_view_change(self, view: int) -> None:
        """Stop voting in the current view, and ask all replicas for `view` (section 4.4)."""
        assert view > self.view
        self.view = view
        self.is_active = False
        self._elapsed_ticks = 0
        self._attempts += 1
        message = self._own_view_change()
        self._view_changes.forget_before(view)
        self._view_changes.add(message)
        self._send(message, *self.others)
        self._try_to_lead()

    def _own_view_change(self) -> Signed[ViewChange]:
        return self.authentication.sign(ViewChange(self.view, self._checkpoints.stable, self.log.prepared()))

    def _on_view_change(self, message: Signed[ViewChange]) -> Refusal | None:
        content = message.content
        previous = self._view_changes.latest(message.sender)
        is_superseded = previous is not None and content.view < previous.content.view
        if self._is_over(content.view) or is_superseded:
            return Refusal.STALE_VIEW
        if previous is not None and content.view == previous.content.view:
            return Refusal.DUPLICATE if previous.content == content else Refusal.CONFLICTING
        if not self._is_proven(content):
            return Refusal.BAD_PREPARED_SET
        self._view_changes.add(message)
        self._join()
        self._try_to_lead()
        return None

    def _join(self) -> None:
        """Join a view change that a correct replica must have started.

        Among f + 1 replicas that ask for later views, one is correct. The lowest of these views is then safe to ask for
        without waiting for the timer (section 4.5.2).
        """
        later = [view for view in self._view_changes.views().values() if view > self.view]
        if len(later) >= self._view_changes_to_join():
            self._start_view_change(min(later))

    def _try_to_lead(self) -> None:
        """Send the NEW-VIEW if this replica is the new primary, and has 2f + 1 view changes (section 4.4)."""
        view_changes = self._view_changes.of(self.view)
        if self.is_active or not self.is_primary or len(view_changes) < self._view_changes_needed():
            return
        own = [message for message in view_changes if message.sender == self.replica_id]
        others = [message for message in view_changes if message.sender != self.replica_id]
        chosen = tuple((own + others)[: self._view_changes_needed()])
        plan = self._plan(message.content for message in chosen)
        pre_prepares = make_pre_prepares(self.authentication, self.view, plan.digests)
        new_view = self.authentication.sign(NewView(self.view, chosen, pre_prepares))
        self._send(new_view, *self.others)
        self._enter(new_view, plan)

    def _on_new_view(self, message: Signed[NewView]) -> Refusal | None:
        """Verify a NEW-VIEW and enter its view.

        The primary may be faulty. So a backup verifies each view change in the message, and derives from them the
        pre-prepares that the message must have (section 4.4).
        """
        content = message.content
        if message.sender != self.config.primary(content.view):
            return Refusal.NOT_PRIMARY
        if self._is_over(content.view):
            return Refusal.STALE_VIEW

        senders = senders_of(content.view_changes)
        if not senders <= set(self.config.replicas) or not self._has_quorum_of_view_changes(content):
            return Refusal.BAD_NEW_VIEW
        for view_change in content.view_changes:
            if view_change.content.view != content.view or not self._is_proven(view_change.content):
                return Refusal.BAD_NEW_VIEW
            if not self._is_authentic(view_change):
                return Refusal.BAD_SIGNATURE

        plan = self._plan(view_change.content for view_change in content.view_changes)
        if not self._has_proposed(message, plan):
            return Refusal.BAD_NEW_VIEW
        self._enter(message, plan)
        return None

    def _enter(self, new_view: Signed[NewView], plan: Plan) -> None:
        """Enter a new view and vote for its pre-prepares (section 4.4). Higher sequence numbers are free again."""
        content = new_view.content
        self.view = content.view
        self.is_active = True
        self._new_view = new_view
        self._elapsed_ticks = 0
        self._view_changes.forget_before(content.view + 1)
        self.log.enter_view()
        self._proposed = {}

        last = max([plan.stable.sequence, self.low, *(message.content.sequence for message in content.pre_prepares)])
        self._next = last + 1
        if plan.stable.sequence > self.low:
            self._make_stable(plan.stable)
            self._fetch_state()

        for message in content.pre_prepares:
            if message.content.sequence > self.low:
                slot = self.log.slot(message.content.sequence)
                slot.pre_prepare = message
                self.log.has_changed(slot)
                self._note_proposed(slot.body or ())
                self._vote_to_prepare(slot)
        for slot in self.log:
            self._try_to_prepare(slot)
        self._relay_pending()
        self._propose()

    # Retransmission (TOCS'02, section 5.2) ---------------------------------------------------------------------------

    def _send_status(self) -> None:
        self._seal_and_send(Status(self.view, self.is_active, self.low, self._settled()), *self.others)
        self._fetch_state()
        slot = self.log.get(self.executed + 1)
        if slot is not None and slot.is_committed and slot.digest is not None and slot.body is None:
            self._fetch_batch(slot.sequence, slot.digest)
        self._relay_pending()

    def _settled(self) -> int:
        """Return the sequence number up to which this replica needs no more votes.

        A new view repeats batches that it has executed. It must prepare them again, because a lagging replica may need
        its COMMIT, and their PREPAREs may have been lost or have arrived before the NEW-VIEW.
        """
        unprepared = (slot.sequence - 1 for slot in self.log if slot.digest is not None and not slot.is_prepared)
        return min([self.executed, *unprepared])

    def _relay_pending(self) -> None:
        if self.is_active and not self.is_primary:
            for request in self.clients.pending.values():
                self._send(request, self.primary)

    def _on_status(self, sender: str, received: Status) -> Refusal | None:
        """Resend what the sender of a status lacks, at a limited rate.

        The pairs (view, is_active) are ordered in time: a replica first asks for a view, and then enters it. If this
        replica is active, it sends the NEW-VIEW to a peer that is behind, and its votes to one in the same view.
        Otherwise it sends its VIEW-CHANGE to a peer that has not entered the view either.
        """
        status = self._status_to_answer(sender, received)
        if status is None:
            return Refusal.TOO_OFTEN
        # The voters of a wanted checkpoint may not know that it is stable, and hand out its state only once they do.
        stable = self._checkpoints.wanted or self._checkpoints.stable
        if status.stable < stable.sequence:
            self._send(StableCheckpoint(stable), sender)
        for checkpoint in self._checkpoints.own():
            if status.stable < checkpoint.sequence <= status.stable + self.config.window:
                self._seal_and_send(checkpoint, sender)

        is_behind = (status.view, status.is_active) < (self.view, self.is_active)
        has_entered_view = (status.view, status.is_active) >= (self.view, True)
        if is_behind and self.is_active and self._new_view is not None:
            self._send(self._new_view, sender)
        elif not self.is_active and not has_entered_view:
            own = self._view_changes.latest(self.replica_id)
            assert own is not None
            self._send(own, sender)
        elif self.is_active and (status.view, status.is_active) == (self.view, True):
            self._send_votes_again(sender, status.executed)
        return None

    def _send_votes_again(self, peer: str, executed: int) -> None:
        for slot in self.log:
            if slot.sequence <= executed or slot.pre_prepare is None or slot.digest is None:
                continue
            if self.is_primary and slot.body:
                self._send(Proposal(slot.pre_prepare, slot.body), peer)
            elif not self.is_primary:
                self._seal_and_send(Prepare(self.view, slot.sequence, slot.digest), peer)
            if slot.is_prepared:
                self._seal_and_send(Commit(self.view, slot.sequence, slot.digest), peer)

    # Timers, restarts and effects ------------------------------------------------------------------------------------

    @property
    def timeout_ticks(self) -> int:
        """The current timeout, which doubles with each further view change that executes nothing (section 4.5.2)."""
        return self.config.backoff_ticks(self.config.request_timeout_ticks, self._doublings(self._attempts))

    def _is_timer_running(self) -> bool:
        """Return True if the view-change timer should advance.

        Within a view, it runs while a request waits (section 4.4). Between views, it runs only once a quorum has asked
        for the change, so that a lone replica does not race through the views (section 4.5.2).
        """
        if self.executed < self.low:
            # A view change would not help: nothing can be executed until the checkpoint's state arrives.
            return False
        if not self.is_active:
            # A VIEW-CHANGE for a later view counts too, because it has replaced its sender's message for this view.
            return sum(view >= self.view for view in self._view_changes.views().values()) >= self._view_changes_needed()
        has_accepted = any(slot.sequence > self.executed and slot.digest is not None for slot in self.log)
        return has_accepted or bool(self.clients.pending)

    def _vote_again(self, view_change: Signed[ViewChange] | None) -> None:
        """Rebuild this replica's own votes after a restart. They are resent only in answer to a status."""
        for slot in self.log:
            if slot.digest is not None:
                if not self.is_primary:
                    self._vote_to_prepare(slot)
                certificate = slot.certificate
                slot.is_prepared = certificate is not None and certificate.view == self.view and self.is_active
                if slot.is_prepared:
                    slot.commits[self.replica_id] = Ballot(slot.digest, b"")
                    # In a cluster of one, no further vote will arrive to complete the quorum.
                    slot.is_committed = self._commits_needed() == 1
        if not self.is_active:
            # Earlier releases did not store the message.
            self._view_changes.add(view_change or self._own_view_change())
        self._outbox.clear()

    def _refuse(self, reason: Refusal) -> Effects:
        self.refusals[reason] += 1
        return Effects(refused=reason)

    def _durable_fields(self) -> tuple[object, ...]:
        checkpoints = self._checkpoints
        return self.view, self.is_active, checkpoints.stable, checkpoints.state, self._new_view, self._last_checkpoint

    def _effects(self) -> Effects:
        """Return the effects of the current input, including the durable state that it changed."""
        slots = self.log.take_changes()
        stable = self._checkpoints.stable
        state = self._checkpoints.state
        now = self._durable_fields()
        persist = None
        if slots or now != self._persisted:
            old_view, _, old_stable, old_state, old_new_view, _ = self._persisted
            is_same_stable = stable == old_stable
            persist = Persist(
                view=self.view,
                is_active=self.is_active,
                slots=slots,
                stable=None if is_same_stable else stable,
                state=None if is_same_stable and state is old_state else state,
                new_view=None if self._new_view is old_new_view else self._new_view,
                last_checkpoint=self._last_checkpoint,
                view_change=None if self.view == old_view else self._view_changes.latest(self.replica_id),
            )
        effects = Effects(persist, tuple(self._outbox), self._restore, self._apply)
        self._persisted = now
        self._outbox.clear()
        self._restore = self._apply = None
        return effects
