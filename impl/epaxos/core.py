"""The pure core of an EPaxos* server. `comitia.impl.replication` has the contract with its driver.

Every server accepts commands, and proposes each to the others with the dependencies that it knows. If enough of them
add no dependency, the command is committed after one round trip. The client gets its result only once the command is
executed here, so it can rely on the command's place in the order.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..replication import Compaction, Effects, Input, Proposal, Read, Receipt, Tick, wrong_input
from .catch_up import CatchingUpReplica
from .log import DurableState
from .messages import (
    ACCEPTED,
    HEARD,
    PREACCEPTED,
    Accept,
    Accepted,
    Ask,
    Commit,
    Entry,
    Fetch,
    Id,
    Joined,
    Known,
    PreAccept,
    PreAccepted,
    Recover,
    Refuse,
    Validate,
    Validated,
    Vector,
    Waiting,
    is_well_formed,
)
from .replica import Attempt, with_own

PACED_BYTES = 2**15
"""The size of the commands that a server keeps in flight while it paces itself."""


class EPaxosCore(CatchingUpReplica):
    """The EPaxos* server `node_id`. All servers of a cluster must be given the same members.

    `draw_timeout_ticks` returns how long a server waits for a command to be committed before it recovers it. Two
    commands interfere if `keys` gives them a common key; without `keys`, all commands interfere. Servers may apply
    commands that do not interfere in different orders, so with `keys` the number of an applied command only identifies
    it. A server keeps state for at most `window` unexecuted commands of each owner. With `keys`, a snapshot that
    covers more than `barrier_commands` commands since the last barrier triggers the next; see `catch_up`.

    Memory and snapshots keep an entry for every key that `keys` has ever returned: a recovery must know exactly whether
    any executed command interferes with its own. So `keys` should hash short-lived keys to a fixed number of buckets.

    A server proposes at most `max_in_flight` commands ahead of those that it has executed, and holds later ones back.
    If it fails or hears nobody, the others must recover all of them before they can execute an interfering command.
    """

    # For the driver --------------------------------------------------------------------------------------------------

    @property
    def leader(self) -> str | None:
        """This server, because every server accepts commands."""
        return self.node_id

    @property
    def has_more(self) -> bool:
        """True if there is a snapshot to restore or a command to apply."""
        return self._restore is not None or self.execution.is_ready

    def handle(self, inputs: Sequence[Input]) -> Effects:
        """Process a batch of inputs and return their effects."""
        self.steps = []
        for cause in inputs:
            match cause:
                case Receipt(message):
                    self._receive(message)
                case Proposal(command, context):
                    self._on_proposal(command, context)
                case Tick():
                    self._tick()
                case Read(context):
                    self._reads.ask(context)
                case Compaction(data):
                    if self._restore is None:  # else `data` predates the snapshot being restored
                        self._compact(data)
                case _:
                    raise wrong_input(cause)
        self._conclude_all()
        return self._effects()

    def durable_state(self) -> DurableState:
        """Return the state that is on disk once the last effects are carried out."""
        return self.log.durable_state()

    def status(self) -> dict[str, object]:
        """Return this server's role and progress, for operators and metrics."""
        return {
            "role": "REPLICA",
            "leader": self.node_id,
            "applied": self.applied,
            "executed": sum(self.executed),
            "uncommitted": len(self._timers),
        }

    def _effects(self) -> Effects:
        apply = self._execute()
        while self._held and not self._is_blocked():
            room = self._room()
            held, self._held = self._held[:room], self._held[room:]
            for command, context in held:
                self._submit(command, context)
            apply += self._execute()
        self._is_pacing = self._is_pacing and bool(self._held)
        number = self._reads.begin_round(self.heard, self._timers.now + self._draw_timeout_ticks())
        if number is not None:
            self.log.reserve_round(number)
            self.steps += [("AskRead", None, number), ("Report", None, (self.node_id, number, self.heard))]
            self._broadcast(lambda peer: Ask(self.node_id, peer, number))
        restore, self._restore = self._restore, None
        send, self._outbox = tuple(self._outbox), []
        undecided, self._undecided = tuple(self._undecided), []
        reads = self._reads.take(self.executed)
        return Effects(self.log.take_changes(), send, restore, tuple(apply), reads, (), undecided)

    def _receive(self, message: object) -> None:
        if not is_well_formed(message, len(self.members)):
            return
        if message.dest != self.node_id or message.source not in self.peers:
            return
        id = getattr(message, "id", None)
        if id is not None:
            if id[1] > self._window_end(id[0]):
                return
            # A deaf owner repeats its proposals for ever, which must not delay their recovery.
            if not isinstance(message, PreAccept) or self.log.get(id).phase == HEARD:
                self._timers.note_message()
        match message:
            case PreAccept():
                self._on_preaccept(message)
            case PreAccepted():
                self._on_preaccepted(message)
            case Accept():
                self._on_accept(message)
            case Accepted():
                self._on_accepted(message)
            case Commit():
                self._learn(message.id, message.command, message.deps)
            case Recover():
                self._on_recover(message)
            case Joined():
                self._on_joined(message)
            case Refuse():
                self._on_refuse(message)
            case Validate():
                self._on_validate(message)
            case Validated():
                self._on_validated(message)
            case Waiting():
                self._on_waiting(message)
            case Ask(source=source, round=number):
                self._outbox.append(Known(self.node_id, source, number, self.heard, self.executed))
                if number:
                    self.steps.append(("Report", None, (source, number, self.heard)))
            case Known():
                self._on_known(message)
            case Fetch():
                self._on_fetch(message)
            case _:
                self._on_snapshot(message)

    # The first round -------------------------------------------------------------------------------------------------

    def _on_proposal(self, command: bytes, context: object) -> None:
        if self._is_barrier(command):
            raise ValueError(f"the command {command!r} is reserved")
        if self._held or self._is_blocked():
            self._held.append((command, context))
        else:
            self._submit(command, context)

    def _room(self) -> int:
        """Return the number of further commands that this server may propose now.

        After a recovery has replaced one of its commands by a no-op, it limits the bytes in flight until none is held.
        On a slow link a burst would otherwise time out, and be proposed again as a burst, for ever.
        """
        limit = self._max_in_flight
        if self._is_pacing:
            limit = min(limit, 1 + PACED_BYTES // (1 + self._command_bytes))
        return limit - (self._mentioned[self.place] - self.execution.executed[self.place])

    def _is_blocked(self) -> bool:
        """Return True if new commands must be held back, because there is no room or an earlier one is stalled.

        They could not be executed before the earlier command anyway. If that is overdue, this server may hear nobody,
        and the others would have to recover every new command. If it is committed and waits for its dependencies,
        steady load would extend their chain for ever (Tollman et al., "EPaxos Revisited", NSDI 2021).
        """
        oldest = self.execution.executed[self.place] + 1
        return self._room() <= 0 or oldest <= self._overdue or self._is_committed((self.place, oldest))

    def _submit(self, command: bytes, context: object) -> None:
        """Propose a command under this server's next number, with all dependencies that are known here."""
        id = self.place, self._mentioned[self.place] + 1
        deps = with_own(self.log.heard.last(set(self._keys(command))), id, id[1] - 1)
        self._contexts[id] = command, context
        self._preaccept(id, command, deps, deps)
        self._timers.start(id, self._draw_timeout_ticks() // 3)
        self.steps.append(("Submit", id, self.log.get(id)))
        attempt = self._attempts[id] = Attempt(0)
        self._broadcast(lambda peer: PreAccept(self.node_id, peer, id, command, deps))
        self._settle(id, attempt)

    def _preaccept(self, id: Id, command: bytes, deps: Vector, offer: Vector) -> None:
        self.log.write(id, Entry(PREACCEPTED, command=command, deps=deps, offer=offer))
        self._hear(id, command)
        self._mention(with_own(deps, id, id[1]))

    def _on_preaccept(self, request: PreAccept) -> None:
        """Answer a proposal with its dependencies, extended by the interfering commands that this server knows."""
        id = request.id
        entry = self.log.get(id)
        if self._is_committed(id):
            self._tell(request.source, id)
            return
        if entry.ballot:
            self._refuse(request, 0)
            return
        if entry.phase == HEARD:
            deps = self._united(id, [request.deps, self.log.heard.last(set(self._keys(request.command)))])
            self._preaccept(id, request.command, deps, request.deps)
            self.steps.append(("PreAccept", id, self.log.get(id)))
        if self.log.get(id).phase == PREACCEPTED:
            self._outbox.append(PreAccepted(self.node_id, request.source, id, self.log.get(id).deps))

    def _united(self, id: Id, vectors: Sequence[Vector]) -> Vector:
        return with_own(tuple(map(max, *vectors)), id, id[1] - 1)

    def _on_preaccepted(self, answer: PreAccepted) -> None:
        attempt = self._attempts.get(answer.id)
        if attempt is not None and attempt.ballot == 0 and attempt.proposal is None:
            attempt.answers[answer.source] = answer.deps
            self._settle(answer.id, attempt)

    def _settle(self, id: Id, attempt: Attempt) -> None:
        """Commit on the fast path if enough servers added no dependency.

        Otherwise, once a quorum has answered and the fast path has failed or timed out, propose the union of their
        dependencies.
        """
        entry = self.log.get(id)
        agreeing = [deps for deps in attempt.answers.values() if self._adds_nothing(deps, entry.offer)]
        if len(agreeing) + 1 >= self.fast_quorum:
            self._learn(id, entry.command, entry.offer, "CommitFast")
            self._broadcast(lambda peer: Commit(self.node_id, peer, id, entry.command, entry.offer))
        elif len(attempt.answers) + 1 >= self.quorum and (attempt.is_late or len(agreeing) < len(attempt.answers)):
            deps = self._united(id, [entry.offer, *attempt.answers.values()])
            self.steps.append(("ProposeSlow", id, (0, entry.command, deps)))
            self._propose(id, attempt, entry.command, deps)

    def _adds_nothing(self, deps: Vector, offer: Vector) -> bool:
        return deps == offer

    # Time ------------------------------------------------------------------------------------------------------------

    def _tick(self) -> None:
        for count, id in enumerate(self._timers.tick()):
            if count >= self._recoveries_per_tick:
                self._timers.start(id, 1)
                continue
            if id[0] == self.place and id in self._restarts:
                self._overdue = max(self._overdue, id[1])
            if self._is_own(id):
                self._resend(id)
            else:
                self._recover(id)
        if number := self._reads.tick(self._timers.now, self._draw_timeout_ticks):
            self._broadcast(lambda peer: Ask(self.node_id, peer, number))
        if self.peers and self._timers.now >= self._ask_at:
            self._ask_at = self._timers.now + self._draw_timeout_ticks()
            self._mention(self.heard)
            self._asked_last = (self._asked_last + 1) % len(self.peers)
            self._outbox.append(Ask(self.node_id, self.peers[self._asked_last], 0))

    def _is_own(self, id: Id) -> bool:
        """Return True if this server owns the command and knows of no recovery ballot for it."""
        entry = self.log.get(id)
        return id[0] == self.place and entry.ballot == 0 and entry.phase != HEARD and id not in self._highest

    def _resend(self, id: Id) -> None:
        """Resend the owner's current request to the peers that have not answered it."""
        entry = self.log.get(id)
        attempt = self._attempts.setdefault(id, Attempt(0))
        self._restart_timer(id)
        if entry.phase == ACCEPTED:
            attempt.proposal = entry.value, entry.deps
            attempt.votes.add(self.node_id)
            self._outbox += [
                Accept(self.node_id, peer, id, 0, entry.value, entry.deps)
                for peer in self.peers
                if peer not in attempt.votes
            ]
        elif entry.command is not None:
            attempt.is_late = True
            self._outbox += [
                PreAccept(self.node_id, peer, id, entry.command, entry.offer)
                for peer in self.peers
                if peer not in attempt.answers
            ]
            self._settle(id, attempt)
