"""The pure core of a Multi-Paxos server, which is acceptor, leader and replica. `comitia.impl.replication` has the
contract with its driver.

A ballot is for all slots of the log at once. Its leader needs the first phase once, when it is elected; then a command
costs one round trip to a quorum, and several are on their way at a time. Quotations are from L. Lamport, "Paxos Made
Simple" (2001). A rule that a test must be able to take away, to prove that something notices, is a method of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum
from typing import Any, TypeAlias

from ..ballots import Ballots
from ..quorum import distinct_peers, index_held_by_majority, majority
from ..reads import Reads
from ..replication import Compaction, Decided, Effects, Input, Proposal, Read, Receipt, Tick
from ..transfers import SnapshotTransfers
from .log import DurableState, Log
from .messages import (
    Accept,
    Accepted,
    Alive,
    Commit,
    Entries,
    Fetch,
    Message,
    Prepare,
    Promise,
    Refuse,
    Snapshot,
    Vote,
    is_well_formed,
)

Step: TypeAlias = tuple[str, int, Any]
"""What a server did, for the tracer: an action of the specification, a number, and what else belongs to it.

    Promise  ballot  up to where a snapshot goes and all is chosen, and the votes behind
    Elect    start   ballot and commands
    Install, Trim    slot, None
    Propose, Accept, Learn, Fetch: slot and vote
"""


class Role(Enum):
    """What a server does for the log."""

    FOLLOWER = "FOLLOWER"
    CANDIDATE = "CANDIDATE"
    LEADER = "LEADER"


class MultiPaxosCore:
    """One of the servers `node_id` and `peers`, all of them with the same set.

    `draw_timeout_ticks` gives how long a server waits for a leader, or a leader for a quorum. A heartbeat is sent
    every `heartbeat_ticks`. A message carries about `max_message_bytes` of commands, but at least one. One `handle`
    applies at most `max_applied` commands. `retained_slots` are kept in memory although a snapshot covers them.
    """

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState | None = None,
        *,
        heartbeat_ticks: int = 2,
        max_message_bytes: int = 2**20,
        max_applied: int = 4096,
        retained_slots: int = 1024,
    ) -> None:
        self.node_id = node_id
        self.peers = distinct_peers(node_id, peers)
        self.role = Role.FOLLOWER
        self.leader: str | None = None
        self.log = Log(durable or DurableState(), retained_slots)
        self.applied = self.log.base
        self.steps: list[Step] = []
        self._draw_timeout_ticks = draw_timeout_ticks
        self._heartbeat_ticks = heartbeat_ticks
        self._max_message_bytes = max_message_bytes
        self._max_applied = max_applied
        self._ballots = Ballots([node_id, *peers])
        self._quorum = majority(len(peers) + 1)
        self._highest = self.log.promised
        self._ticks = 0
        self._patience = draw_timeout_ticks()
        self._fetch_at = 0
        self._transfers = SnapshotTransfers[int](draw_timeout_ticks)
        # When a leader was last heard, and the candidates that this server has waited for since then.
        self._leader_heard_at = 0
        self._awaited: set[str] = set()
        # Of a follower: the ballot of the leader, and up to where the votes that it waits for are cast.
        self._followed = 0
        self._held = 0
        # Of a candidate.
        self._promises: dict[str, Promise] = {}
        # Of a leader: the last slot that has been proposed and that has been sent; what the others have; what has been
        # told of `chosen`; the last slot in which an earlier leader's command may have been chosen.
        self.ballot = 0
        self.start = 0
        self._last = 0
        self._sent = 0
        self._peer_held: dict[str, int] = {}
        self._recovered = 0
        self._told = 0
        self._heard: set[str] = set()
        self._last_beat: dict[str, int] = {}
        self._sent_at_beat = 0
        self._reads = Reads()
        self._contexts: dict[int, object] = {}
        self._outbox: list[Message] = []
        self._restore = self.log.snapshot
        self._refused: list[object] = []
        self._undecided: list[object] = []

    # For the driver --------------------------------------------------------------------------------------------------

    @property
    def has_more(self) -> bool:
        """Whether there is something to restore or to apply."""
        return self._restore is not None or self.applied < self.log.chosen

    def handle(self, inputs: Sequence[Input]) -> Effects:
        """Take all that has arrived."""
        self.steps = []
        for cause in inputs:
            match cause:
                case Receipt(message):
                    self._receive(message)
                case Proposal(command, context):
                    self._propose(command, context)
                case Tick():
                    self._tick()
                case Read(context):
                    self._read(context)
                case Compaction(data):
                    self._compact(data)
        if self.role is Role.LEADER:
            self._lead()
        return self._effects()

    def durable_state(self) -> DurableState:
        """All that is durable once the effects of the last inputs are."""
        return self.log.durable_state()

    def status(self) -> dict[str, object]:
        """Where this server is."""
        return {
            "role": self.role.value,
            "leader": self.leader,
            "ballot": self.log.promised,
            "chosen": self.log.chosen,
            "applied": self.applied,
            "snapshot": self.log.base,
        }

    def _effects(self) -> Effects:
        restore, self._restore = self._restore, None
        apply = self._apply()
        reads, failed = self._reads.take(self.applied)
        send, self._outbox = tuple(self._outbox), []
        refused, self._refused = (*self._refused, *failed), []
        undecided, self._undecided = tuple(self._undecided), []
        return Effects(self.log.take_changes(), send, restore, apply, reads, refused, undecided)

    def _apply(self) -> tuple[Decided, ...]:
        last = min(self.log.chosen, self.applied + self._max_applied)
        decided: list[Decided] = []
        for slot in range(self.applied + 1, last + 1):
            vote = self.log.vote(slot)
            assert vote is not None
            if vote.command is not None:
                decided.append(Decided(slot, vote.command, self._contexts.pop(slot, None)))
        self.applied = last
        return tuple(decided)

    # Clients and time ------------------------------------------------------------------------------------------------

    def _propose(self, command: bytes, context: object) -> None:
        if self.role is not Role.LEADER:
            self._refused.append(context)
            return
        if context is not None:
            self._contexts[self._last + 1] = context
        self._cast(command)

    def _read(self, context: object) -> None:
        """A read waits for a quorum that still follows, and for all that may have been acknowledged before."""
        if self.role is Role.LEADER:
            self._reads.ask(max(self.log.chosen, self._recovered), context)
        else:
            self._refused.append(context)

    def _tick(self) -> None:
        self._ticks += 1
        self._patience -= 1
        if self.role is Role.LEADER:
            if self._patience <= 0:
                if len(self._heard) + 1 < self._quorum:
                    self._rest()
                    return
                self._heard = set()
                self._wait()
            if self._ticks % self._heartbeat_ticks == 0:
                self._beat()
                self._resend()
        elif self._patience <= 0:
            self._start_ballot()

    def _compact(self, data: bytes) -> None:
        if self.applied > self.log.base:
            self.log.compact(self.applied, data, self._transfers.positions(self._ticks))
            self.steps.append(("Trim", self.applied, None))

    def _wait(self) -> None:
        """A ballot makes progress: do not disturb it for a while."""
        self._patience = self._draw_timeout_ticks()

    # Messages --------------------------------------------------------------------------------------------------------

    def _receive(self, message: object) -> None:
        if not is_well_formed(message) or message.dest != self.node_id or message.source not in self.peers:  # type: ignore[attr-defined]
            return
        if isinstance(message, Prepare | Accept | Commit) and self._ballots.owner(message.ballot) != message.source:
            return
        match message:
            case Accept():
                self._on_accept(message)
            case Accepted():
                self._on_accepted(message)
            case Commit():
                self._on_commit(message)
            case Alive(source=source, round=number):
                if self.role is Role.LEADER and self._belongs(message) and number <= self._reads.round:
                    self._heard.add(source)
                    self._reads.answered(source, number)
            case Prepare():
                self._on_prepare(message)
            case Promise():
                self._on_promise(message)
            case Refuse():
                self._on_refuse(message)
            case Fetch():
                self._on_fetch(message)
            case Entries():
                self._on_entries(message)
            case Snapshot():
                self._on_snapshot(message)

    # Acceptor --------------------------------------------------------------------------------------------------------

    def _on_prepare(self, request: Prepare) -> None:
        """Phase 1 (b): "If an acceptor receives a prepare request with number n greater than that of any prepare
        request to which it has already responded, then it responds to the request with a promise not to accept any more
        proposals numbered less than n and with the highest-numbered proposal (if any) that it has accepted."
        """
        if request.ballot < self.log.promised:
            self._refuse(request.source, request.ballot)
        elif request.ballot > self.log.promised and not self._has_other_leader(request.source):
            patience = self._patience
            self._promise(request.ballot)
            self._outbox.append(self._report(request.source, request.ballot))
            # Each candidate restarts the election timer only once. Otherwise one that never receives its promises
            # could keep the other servers from ever starting a ballot.
            if request.source in self._awaited:
                self._patience = patience
            self._awaited.add(request.source)

    def _has_other_leader(self, candidate: str) -> bool:
        """Return True if this server leads, or has just heard from a leader other than `candidate`.

        Such a server ignores the candidate, which would otherwise depose a working leader whenever it cannot hear it.
        """
        if self.role is Role.LEADER:
            return True
        is_recent = self._ticks - self._leader_heard_at <= 2 * self._heartbeat_ticks
        return is_recent and self.leader not in (None, candidate)

    def _promise(self, ballot: int) -> None:
        """Take part in no ballot below this one, not even as a leader."""
        if ballot <= self.log.promised:
            return
        self._rest()
        self.log.promised = ballot
        self._highest = max(self._highest, ballot)
        self.steps.append(("Promise", ballot, (self.log.base, self.log.chosen, self.log.open_votes())))

    def _report(self, dest: str, ballot: int) -> Promise:
        """What is known to be chosen need not be told in full: the leader can fetch it."""
        return Promise(self.node_id, dest, ballot, self.log.chosen, self.log.open_votes())

    def _refuse(self, source: str, ballot: int) -> None:
        promised = self.log.promised
        is_led = promised == (self.ballot if self.role is Role.LEADER else self._followed)
        self._outbox.append(Refuse(self.node_id, source, ballot, promised, is_led))

    def _obeys(self, request: Accept | Commit) -> bool:
        """Whether the source leads, as far as this server knows. If so, follow it."""
        if not self._may_take_part(request.ballot):
            self._refuse(request.source, request.ballot)
            return False
        self._join(request.ballot)
        if request.ballot != self._followed:
            self._followed, self._held = request.ballot, 0
        self.leader = request.source
        self._leader_heard_at = self._ticks
        self._awaited.clear()
        self._held = max(self._held, request.chosen)
        self._wait()
        return True

    def _may_take_part(self, ballot: int) -> bool:
        """Phase 2 (b): an acceptor "accepts the proposal unless it has already responded to a prepare request having a
        number greater than n."
        """
        return ballot >= self.log.promised

    def _join(self, ballot: int) -> None:
        """To take part in a ballot is a promise too: this server takes part in no earlier one."""
        self._promise(ballot)

    def _on_accept(self, request: Accept) -> None:
        if not self._obeys(request):
            return
        ballot = request.ballot
        for slot, command in enumerate(request.commands, request.first):
            vote = self.log.vote(slot)
            if vote is None or vote.ballot != ballot:
                self._accept(slot, Vote(ballot, command))
        last = request.first + len(request.commands) - 1
        if request.first <= self._held + 1:
            self._held = max(self._held, last)
        while (vote := self.log.vote(self._held + 1)) is not None and vote.ballot == ballot:
            self._held += 1
        self._outbox.append(Accepted(self.node_id, request.source, ballot, self._held))
        self._learn(ballot, request.chosen)

    def _accept(self, slot: int, vote: Vote) -> None:
        self.log.accept(slot, vote)
        self.steps.append(("Accept", slot, vote))

    # Replica ---------------------------------------------------------------------------------------------------------

    def _on_commit(self, message: Commit) -> None:
        if not self._obeys(message):
            return
        self._learn(message.ballot, message.chosen)
        if message.round:
            self._outbox.append(Alive(self.node_id, message.source, message.ballot, message.round))
            if self.log.chosen < message.chosen and self._ticks >= self._fetch_at:
                self._fetch(message.source)

    def _learn(self, ballot: int, chosen: int) -> None:
        """The leader of `ballot` says that everything up to `chosen` is chosen."""
        log = self.log
        while log.chosen < chosen and (vote := log.vote(log.chosen + 1)) is not None and self._is_of(vote, ballot):
            log.chosen += 1
            self.steps.append(("Learn", log.chosen, vote))

    def _is_of(self, vote: Vote, ballot: int) -> bool:
        """Whether a vote is for what the leader of `ballot` has proposed, which alone it speaks of."""
        return vote.ballot == ballot

    def _fetch(self, source: str) -> None:
        """Ask for what is missing; not again before an answer, or a while."""
        self._fetch_at = self._ticks + self._draw_timeout_ticks()
        self._outbox.append(Fetch(self.node_id, source, self.log.chosen))

    def _on_fetch(self, request: Fetch) -> None:
        log = self.log
        if log.chosen <= request.chosen:
            return
        votes = log.chosen_from(request.chosen + 1, self._max_message_bytes)
        if votes is not None:
            self._outbox.append(Entries(self.node_id, request.source, request.chosen + 1, votes, log.chosen))
        elif log.snapshot is not None and self._transfers.begin(
            request.source, log.base, len(log.snapshot), self._ticks
        ):
            self._outbox.append(
                Snapshot(self.node_id, request.source, log.promised, log.base, log.snapshot, log.chosen)
            )

    def _on_entries(self, answer: Entries) -> None:
        log = self.log
        if answer.first > log.chosen + 1:
            return
        for slot, vote in enumerate(answer.votes, answer.first):
            if slot <= log.chosen:
                continue
            own = log.vote(slot)
            if own is None or own.ballot < vote.ballot:
                self._join(vote.ballot)
                log.accept(slot, vote)
                self.steps.append(("Fetch", slot, vote))
            else:
                self.steps.append(("Learn", slot, own))
            log.chosen = slot
        self._go_on_from(answer)

    def _on_snapshot(self, answer: Snapshot) -> None:
        if answer.last > self.log.chosen:
            self._join(answer.ballot)
            self.log.install(answer.last, answer.state)
            self.applied = answer.last
            self._restore = answer.state
            self.steps.append(("Install", answer.last, None))
        self._go_on_from(answer)

    def _go_on_from(self, answer: Entries | Snapshot) -> None:
        self._fetch_at = self._ticks
        if self.log.chosen < answer.chosen:
            self._fetch(answer.source)
        if self.role is Role.CANDIDATE:
            self._lead_if_promised()

    # Candidate -------------------------------------------------------------------------------------------------------

    def _start_ballot(self) -> None:
        """Begin a ballot of one's own above all that are known. The promise to take part in it, which is durable before
        anybody hears of it, keeps this server from using it again."""
        self._fetch_at = self._ticks
        self._wait()
        ballot = self._ballots.next(self.node_id, self._highest)
        if ballot is None:
            return
        self.ballot = ballot
        self._promise(ballot)
        self.role = Role.CANDIDATE
        self._promises = {self.node_id: self._report(self.node_id, ballot)}
        self._outbox += [Prepare(self.node_id, peer, ballot) for peer in self.peers]
        self._lead_if_promised()

    def _belongs(self, answer: Promise | Accepted | Alive) -> bool:
        """Whether an answer is one to the present ballot."""
        return answer.ballot == self.ballot

    def _on_promise(self, promise: Promise) -> None:
        if self.role is Role.CANDIDATE and self._belongs(promise):
            self._promises[promise.source] = promise
            self._lead_if_promised()

    def _lead_if_promised(self) -> None:
        if len(self._promises) < self._quorum:
            return
        latest = max(self._promises.values(), key=lambda promise: promise.chosen)
        if latest.chosen > self.log.chosen:
            if self._ticks >= self._fetch_at:
                self._fetch(latest.source)
            return
        self.role = Role.LEADER
        self.leader = self.node_id
        self.start = self._last = self._sent = self._told = latest.chosen
        self._peer_held = dict.fromkeys(self.peers, self.start)
        self._last_beat = {}
        self._awaited.clear()
        self._heard = set()
        self._wait()
        commands = self._recover()
        self._recovered = self.start + len(commands)
        self.steps.append(("Elect", self.start, (self.ballot, commands)))
        for command in commands:
            self._cast(command)
        self._beat()

    def _recover(self) -> list[bytes | None]:
        """What to propose for the slots behind `start` in which something may have been chosen: "the value of the
        highest-numbered proposal among the responses", and a no-op in the gaps between."""
        latest: dict[int, Vote] = {}
        for promise in self._promises.values():
            for slot, vote in promise.votes.items():
                if slot > self.start and (slot not in latest or self._is_later(vote, latest[slot])):
                    latest[slot] = vote
        last = max(latest, default=self.start)
        return [latest[slot].command if slot in latest else None for slot in range(self.start + 1, last + 1)]

    def _is_later(self, vote: Vote, other: Vote) -> bool:
        return vote.ballot > other.ballot

    def _on_refuse(self, answer: Refuse) -> None:
        """Give up, and try again after a while. But a leader that is refused because somebody has tried in vain to take
        its place, as a server does that was out of touch, leads on with a new ballot."""
        self._highest = max(self._highest, answer.promised)
        if answer.ballot != self.ballot or self.role is Role.FOLLOWER:
            return
        if self.role is Role.LEADER and not answer.is_led:
            self._start_ballot()
        else:
            self._rest()

    # Leader ----------------------------------------------------------------------------------------------------------

    def _cast(self, command: bytes | None) -> None:
        """Propose for the next slot, and vote for it."""
        self._last += 1
        vote = Vote(self.ballot, command)
        if self._last > self._recovered:
            self.steps.append(("Propose", self._last, vote))
        self._accept(self._last, vote)

    def _beat(self) -> None:
        """Ask who still follows."""
        number = self._reads.begin_round(self._ticks)
        self._outbox += [Commit(self.node_id, peer, self.ballot, self.log.chosen, number) for peer in self.peers]

    def _resend(self) -> None:
        """Propose again to those that have voted for nothing since the last heartbeat, though they had to."""
        for peer, held in self._peer_held.items():
            if self._last_beat.get(peer) == held and held < self._sent_at_beat:
                self._send([peer], held + 1)
        self._last_beat = dict(self._peer_held)
        self._sent_at_beat = self._sent

    def _on_accepted(self, answer: Accepted) -> None:
        if self.role is Role.LEADER and self._belongs(answer) and answer.last <= self._last:
            self._heard.add(answer.source)
            self._peer_held[answer.source] = max(self._peer_held[answer.source], answer.last)

    def _lead(self) -> None:
        """See what a quorum has voted for, and tell the others: with new proposals, if there are any."""
        self._learn(self.ballot, self._held_by_quorum())
        if self._reads.needs_round:
            self._beat()
        if self._sent < self._last:
            self._send(self.peers, self._sent + 1)
            self._sent = self._last
        elif self._told < self.log.chosen:
            self._outbox += [Commit(self.node_id, peer, self.ballot, self.log.chosen, 0) for peer in self.peers]
        self._told = self.log.chosen
        self._reads.settle(self.node_id, self._round_answered)

    def _held_by_quorum(self) -> int:
        """The last slot up to which a quorum has voted for everything that was not known to be chosen."""
        return index_held_by_majority([self._last, *self._peer_held.values()])

    def _send(self, peers: Iterable[str], first: int) -> None:
        """Propose what has to be voted for from slot `first` on. What is chosen is not: it can be fetched."""
        log = self.log
        first = max(first, log.chosen + 1)
        while first <= self._last:
            commands = tuple(vote.command for vote in log.votes_from(first, self._max_message_bytes))
            self._outbox += [Accept(self.node_id, peer, self.ballot, first, commands, log.chosen) for peer in peers]
            first += len(commands)

    def _round_answered(self, answers: Mapping[str, int]) -> int:
        """The last round of heartbeats that a quorum has answered."""
        return index_held_by_majority(answers.get(member, 0) for member in (self.node_id, *self.peers))

    def _rest(self) -> None:
        """Lead no more, nor try to, and wait for a leader."""
        if self.role is Role.LEADER:
            self._reads.resign()
            for slot in [slot for slot in self._contexts if slot > self.log.chosen]:
                self._undecided.append(self._contexts.pop(slot))
        self.role = Role.FOLLOWER
        self.leader = None
        self._wait()
