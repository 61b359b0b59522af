"""The base of an EPaxos* server: voting, learning and executing commands, whichever server proposed them."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, TypeAlias

from ..common.ballots import Ballots
from ..common.transfers import SnapshotTransfers, backoff_factor
from ..quorum import distinct_peers, majority
from ..replication import Decided
from .execution import Execution
from .interference import BARRIER, EVERYTHING, Index
from .log import DurableState, Log
from .messages import (
    ACCEPTED,
    COMMITTED,
    HEARD,
    Accept,
    Accepted,
    Commit,
    Entry,
    Id,
    Known,
    Message,
    PreAccept,
    Recover,
    Refuse,
    Validate,
    Vector,
)
from .reads import Reads
from .timers import Timers

RECOVERY_TICKS = 16
"""Retries and recoveries are paced so that those for all commands that one server has in flight take this long."""

Step: TypeAlias = tuple[str, Any, Any]
"""One step for the tracer: the name of an action of the specification, a command's id, and the action's details."""


@dataclass(slots=True)
class Attempt:
    """This server's attempt to commit one command: in ballot 0 as its owner, or in a later ballot as a recovery."""

    ballot: int
    # The owner's first round: the answers so far, and whether it has timed out.
    answers: dict[str, Vector] = field(default_factory=dict)
    is_late: bool = False
    # Recovery: the servers that joined. Validation asks `quorum`, of which `missing` have not answered.
    joined: dict[str, Entry] = field(default_factory=dict)
    quorum: frozenset[str] = frozenset()
    missing: set[str] = field(default_factory=set)
    offer: tuple[bytes, Vector] = b"", ()
    agreeing: int = 0
    conflicts: dict[Id, bool] = field(default_factory=dict)
    # The proposed value and dependencies, and the servers that have voted for them.
    proposal: tuple[bytes | None, Vector] | None = None
    votes: set[str] = field(default_factory=set)


def _tolerated_crashes(servers: int) -> tuple[int, int]:
    """Return the crashes f that the protocol tolerates, and e for the fast path, with n >= max(2e + f - 1, 2f + 1)."""
    faults = (servers - 1) // 2
    return faults, min(faults, (servers + 1 - faults) // 2)


class Replica:
    """The state of one server, and the operations that all parts of the protocol share."""

    def __init__(
        self,
        node_id: str,
        peers: Sequence[str],
        draw_timeout_ticks: Callable[[], int],
        durable: DurableState | None = None,
        *,
        keys: Callable[[bytes], Collection[bytes]] | None = None,
        window: int = 2**16,
        barrier_commands: int = 1024,
        max_in_flight: int = 1024,
    ) -> None:
        if max_in_flight < 1:
            raise ValueError(f"max_in_flight must be at least 1, not {max_in_flight}")
        self.node_id = node_id
        self.peers = distinct_peers(node_id, peers)
        self.members = tuple(sorted([node_id, *peers]))
        self.place = self.members.index(node_id)
        servers = len(self.members)
        self.faults, self.fast_faults = _tolerated_crashes(servers)
        self.quorum = servers - self.faults
        self.fast_quorum = servers - self.fast_faults
        self.steps: list[Step] = []
        self.log = Log(durable or DurableState(), servers, keys is not None)
        self.applied = self.log.applied
        self.execution = Execution(self.log.base, self._committed_deps)
        self._done = Index(servers, self.log.done_at_base)
        self._restore = self.log.snapshot
        self._keys_of = keys
        self._is_ordered = keys is None
        self._draw_timeout_ticks = draw_timeout_ticks
        self._ballots = Ballots(self.members)
        self._window = window
        self._barrier_commands = barrier_commands
        self._max_in_flight = min(max_in_flight, window)
        self._recoveries_per_tick = math.ceil(max_in_flight / RECOVERY_TICKS)
        self._timers = Timers()
        # How often each command's timer was restarted, and the size of the last command that this server heard of.
        self._restarts: dict[Id, int] = {}
        self._command_bytes = 0
        self._reads = Reads(node_id, majority(servers), self.log.last_round, self._record_answer)
        self._attempts: dict[Id, Attempt] = {}
        # Recovery state per command, in this order: the highest ballot that others have joined; cached validation
        # results; the ballot joined before the last restart; this server's waiting recoveries; and the number of
        # agreeing servers that waiting recoveries have announced.
        self._highest: dict[Id, int] = {}
        self._checked: dict[Id, dict[Id, bool]] = {}
        self._joined_before: dict[Id, int] = {id: entry.ballot for id, entry in self.log.items() if entry.ballot}
        self._waiting: set[Id] = set()
        self._agreeing: dict[Id, int] = {}
        self._contexts: dict[Id, tuple[bytes, object]] = {}
        # The commands, with their contexts, that are not proposed until execution has caught up.
        self._held: list[tuple[bytes, object]] = []
        self._is_pacing = False
        # The number of this server's last command that was still uncommitted after a whole timeout.
        self._overdue = 0
        self._undecided: list[object] = []
        self._outbox: list[Message] = []
        # Catch-up: when to poll the next peer, and when, from whom and after which commands this server fetches.
        self._ask_at = draw_timeout_ticks()
        self._asked_last = 0
        self._fetch_at = 0
        self._fetched_from = ""
        self._fetched_after: Vector = ()
        self._transfers = SnapshotTransfers[Vector](draw_timeout_ticks)
        # The commands that every server executes before the last barrier that this one has executed.
        self._stable = self.log.floor
        # Each server's last command that this server knows to exist, and the last that has been given a timer.
        self._mentioned, self._timed = list(self.log.base), list(self.log.base)
        self._reload_commands()

    def _reload_commands(self) -> None:
        """Rebuild the interference index and the timers from the durable entries."""
        for id, entry in self.log.items():
            if entry.phase != HEARD or entry.offer:
                self._hear(id, entry.value)
            # A dependency may be known only from here, and must still be recovered if its owner is gone.
            self._mention(with_own(entry.deps or self.log.base, id, id[1]))
        self._mention(self.heard)

    def _record_answer(self, read_round: int) -> None:
        self.steps.append(("AnswerRead", None, read_round))

    # Known commands ---------------------------------------------------------------------------------------------------

    @property
    def heard(self) -> Vector:
        """The last command of each server that this one has heard of."""
        return self.log.heard.last((EVERYTHING,))

    @property
    def executed(self) -> Vector:
        """The last command of each server that this one has executed."""
        return tuple(self.execution.executed)

    def _keys(self, command: bytes) -> Collection[bytes]:
        return (EVERYTHING,) if self._keys_of is None or command == BARRIER else self._keys_of(command)

    def _is_barrier(self, command: bytes) -> bool:
        return command == BARRIER and not self._is_ordered

    def _committed_deps(self, id: Id) -> Vector | None:
        entry = self.log.get(id)
        return entry.deps if entry.phase == COMMITTED else None

    def _is_committed(self, id: Id) -> bool:
        return id[1] <= self.execution.executed[id[0]] or self.log.get(id).phase == COMMITTED

    def _owns(self, member: str, id: Id) -> bool:
        return self.members[id[0]] == member

    def _noop_deps(self, id: Id) -> Vector:
        """Return the dependencies of a no-op, which are only the earlier commands of its owner."""
        return with_own((0,) * len(self.members), id, id[1] - 1)

    def _hear(self, id: Id, command: bytes | None) -> None:
        """Make later interfering commands depend on `id`. A no-op counts as interfering with every command."""
        self.log.heard.add(id, (EVERYTHING,) if command is None else self._keys(command))
        if command is not None:
            self._command_bytes = len(command)

    def _restart_timer(self, id: Id) -> None:
        """Restart a command's timer, with a backoff that allows for the size of all uncommitted commands."""
        restarts = self._restarts[id] = self._restarts.get(id, 0) + 1
        factor = backoff_factor(restarts, len(self._restarts) * self._command_bytes)
        self._timers.start(id, self._draw_timeout_ticks() * factor)

    def _window_end(self, owner: int) -> int:
        """Return the last command of `owner` that this server keeps any state for, until it has executed more."""
        return self.execution.executed[owner] + self._window

    def _mention(self, vector: Vector) -> None:
        """Note that the commands up to `vector` exist, and start a timer for each uncommitted one in the window."""
        for owner, last in enumerate(vector):
            self._mentioned[owner] = max(self._mentioned[owner], last)
            while self._timed[owner] < self._mentioned[owner] and self._timed[owner] < self._window_end(owner):
                self._timed[owner] += 1
                if not self._is_committed((owner, self._timed[owner])):
                    self._timers.start((owner, self._timed[owner]), self._draw_timeout_ticks())

    # Votes -----------------------------------------------------------------------------------------------------------

    def _broadcast(self, make: Callable[[str], Message]) -> None:
        self._outbox += [make(peer) for peer in self.peers]

    def _tell(self, member: str, id: Id) -> None:
        """Send `member` a committed command, or this server's progress if the command has been compacted away."""
        if self.log.is_gone(id):
            self._outbox.append(Known(self.node_id, member, 0, self.heard, self.executed))
        else:
            entry = self.log.get(id)
            self._outbox.append(Commit(self.node_id, member, id, entry.value, entry.deps))

    def _refuse(self, request: PreAccept | Accept | Recover | Validate, ballot: int) -> None:
        joined = self.log.get(request.id).ballot
        if joined > ballot:
            self._outbox.append(Refuse(self.node_id, request.source, request.id, ballot, joined))

    def _may_vote(self, id: Id, ballot: int) -> bool:
        """Return True unless this server has joined a later ballot for the command."""
        return ballot >= self.log.get(id).ballot

    def _on_accept(self, request: Accept) -> None:
        id, ballot = request.id, request.ballot
        if self._is_committed(id):
            self._tell(request.source, id)
        elif self._may_vote(id, ballot):
            if id in self._attempts and self._attempts[id].ballot < ballot:
                del self._attempts[id]
            if self._vote(id, ballot, request.command, request.deps):
                self.steps.append(("Accept", id, self.log.get(id)))
            self._outbox.append(Accepted(self.node_id, request.source, id, ballot))
        else:
            self._refuse(request, ballot)

    def _vote(self, id: Id, ballot: int, command: bytes | None, deps: Vector) -> bool:
        """Vote for a proposal. Return False if this server has already voted in that ballot."""
        entry = self.log.get(id)
        if entry.phase == ACCEPTED and entry.voted == ballot:
            return False
        if command is None:
            voted = replace(entry, phase=ACCEPTED, ballot=ballot, voted=ballot, is_noop=True, deps=deps)
        else:
            voted = Entry(ACCEPTED, ballot, ballot, False, command, deps, entry.offer)
        self.log.write(id, voted)
        self._hear(id, command)
        self._mention(with_own(deps, id, id[1]))
        self._restart_timer(id)
        return True

    def _propose(self, id: Id, attempt: Attempt, command: bytes | None, deps: Vector) -> None:
        """Ask all peers to vote, and vote here too unless this server has joined a later ballot."""
        attempt.proposal = command, deps
        self._broadcast(lambda peer: Accept(self.node_id, peer, id, attempt.ballot, command, deps))
        if self._may_vote(id, attempt.ballot):
            self._vote(id, attempt.ballot, command, deps)
            if attempt.ballot:
                self.steps.append(("Accept", id, self.log.get(id)))
            self._count(id, attempt, self.node_id)

    def _on_accepted(self, vote: Accepted) -> None:
        attempt = self._attempts.get(vote.id)
        if attempt is not None and attempt.proposal is not None and attempt.ballot == vote.ballot:
            self._count(vote.id, attempt, vote.source)

    def _count(self, id: Id, attempt: Attempt, voter: str) -> None:
        attempt.votes.add(voter)
        if len(attempt.votes) >= self.quorum and attempt.proposal is not None:
            self._commit(id, attempt, *attempt.proposal)

    def _commit(self, id: Id, attempt: Attempt, command: bytes | None, deps: Vector) -> None:
        if attempt.ballot:
            self._timers.note_recovery()
            self.steps.append(("Count", id, (attempt.ballot, sorted(attempt.votes))))
        self._learn(id, command, deps)
        self._broadcast(lambda peer: Commit(self.node_id, peer, id, command, deps))

    # Committed commands -----------------------------------------------------------------------------------------------

    def _learn(self, id: Id, command: bytes | None, deps: Vector, step: str = "Learn") -> None:
        if self._is_committed(id):
            return
        entry = committed_entry(command, deps)
        self.log.write(id, entry)
        self.steps.append((step, id, entry))
        self._hear(id, command)
        self._mention(with_own(deps, id, id[1]))
        self._forget(id)
        self.execution.committed(id)
        if command is None and id in self._contexts:
            # A no-op took the command's place, so propose it again under a new number.
            self._held.append(self._contexts.pop(id))
            self._is_pacing = True

    def _forget(self, id: Id) -> None:
        """Drop the timer and the recovery state of a command that is committed."""
        self._timers.stop(id)
        for kept in (self._attempts, self._highest, self._checked, self._joined_before, self._agreeing, self._restarts):
            kept.pop(id, None)

    def _execute(self) -> list[Decided]:
        """Execute all commands that are ready, and return them in order."""
        decided: list[Decided] = []
        for component in self.execution.components():
            for id in component:
                command = self.log.get(id).command
                if command is None:
                    continue
                self._done.add(id, self._keys(command))
                _, context = self._contexts.pop(id, (command, None))
                if self._is_barrier(command):
                    self._stable = tuple(map(max, self._stable, self.log.get(id).deps))
                    continue
                self.applied += 1
                number = self.applied if self._is_ordered else (id[1] - 1) * len(self.members) + id[0] + 1
                decided.append(Decided(number, command, context))
            self.steps.append(("Execute", component[0], self.executed))
        return decided


def committed_entry(command: bytes | None, deps: Vector) -> Entry:
    """Return the log entry of a committed command, or of a no-op if `command` is None."""
    return Entry(COMMITTED, is_noop=command is None, command=command, deps=deps)


def with_own(deps: Vector, id: Id, number: int) -> Vector:
    """Return `deps` with the component of the owner of `id` set to `number`."""
    return (*deps[: id[0]], number, *deps[id[0] + 1 :])
