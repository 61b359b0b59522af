"""Recovery in EPaxos*, after F. Ryabinin, A. Gotsman, P. Sutra, "Making Democracy Work: Fixing and Simplifying
Egalitarian Paxos" (2025), figure 5. A server that does not learn a command's outcome in time starts a ballot for it.

Each safety rule is a separate method, so that a test can remove it and check that the bug is detected.
"""

from __future__ import annotations

from dataclasses import replace

from .interference import interfere
from .messages import (
    ACCEPTED,
    COMMITTED,
    PREACCEPTED,
    Entry,
    Id,
    Joined,
    Recover,
    Refuse,
    Validate,
    Validated,
    Vector,
    Waiting,
)
from .replica import Attempt, Replica, with_own


class RecoveringReplica(Replica):
    """Runs recovery ballots, and takes part in those of other servers."""

    # Answering a recovery ---------------------------------------------------------------------------------------------

    def _on_recover(self, request: Recover) -> None:
        id, ballot = request.id, request.ballot
        if self._is_committed(id):
            self._tell(request.source, id)
        elif ballot > self.log.get(id).ballot:
            had = self._join(id, ballot)
            self._attempts.pop(id, None)
            self._outbox.append(Joined(self.node_id, request.source, id, ballot, had))
        else:
            self._refuse(request, ballot)

    def _join(self, id: Id, ballot: int) -> Entry:
        """Promise to take part in no ballot below `ballot`. Return the command's previous entry."""
        had = self.log.get(id)
        self.log.write(id, self._joined(had, ballot))
        self.steps.append(("Join", id, self.log.get(id)))
        self._mention(with_own((0,) * len(self.members), id, id[1]))
        self._restart_timer(id)
        self._checked.pop(id, None)
        return had

    def _joined(self, entry: Entry, ballot: int) -> Entry:
        """Return `entry` after joining `ballot`. Joining is not voting, so `voted` stays."""
        return replace(entry, ballot=ballot)

    def _on_validate(self, request: Validate) -> None:
        id, ballot = request.id, request.ballot
        if self._is_committed(id):
            self._tell(request.source, id)
        elif self.log.get(id).ballot != ballot:
            self._refuse(request, ballot)
        elif self._joined_before.get(id) != ballot:
            conflicts = self._check(id, request.command, request.deps)
            self._outbox.append(Validated(self.node_id, request.source, id, ballot, conflicts))

    def _check(self, id: Id, command: bytes, deps: Vector) -> dict[Id, bool]:
        """Return the conflicts with committing `command` with `deps`, and make later commands depend on it.

        The result is cached, so a repeated request gets the same answer.
        """
        conflicts = self._checked.get(id)
        if conflicts is None:
            conflicts = self._checked[id] = self._conflicts(id, command, deps)
            entry = self.log.get(id)
            if (entry.command, entry.offer) != (command, deps):
                self.log.write(id, replace(entry, command=command, offer=deps))
            self._hear(id, command)
            self.steps.append(("Check", id, (entry.ballot, conflicts)))
        return conflicts

    def _conflicts(self, id: Id, command: bytes, deps: Vector) -> dict[Id, bool]:
        """Return the interfering commands that could commit with no dependency to or from `id`.

        The value is True for those that are already committed.
        """
        keys = set(self._keys(command))
        # The command `id` is not executed here, so no executed command depends on it.
        done = self._done.last(keys)
        found = {(owner, last): True for owner, last in enumerate(done) if last > deps[owner]}
        for owner, last in enumerate(self.heard):
            for number in range(max(deps[owner], self.execution.executed[owner]) + 1, last + 1):
                other = owner, number
                entry = self.log.get(other)
                if other == id or entry.command is None or not interfere(keys, self._keys(entry.command)):
                    continue
                is_committed = entry.phase == COMMITTED
                known = entry.deps if is_committed else entry.offer
                if known and known[id[0]] < id[1]:
                    found[other] = is_committed
        return found

    # Leading a recovery -----------------------------------------------------------------------------------------------

    def _recover(self, id: Id) -> None:
        """Start a recovery ballot above all known ballots."""
        ballot = self._ballots.next(self.node_id, max(self.log.get(id).ballot, self._highest.pop(id, 0)))
        if ballot is None:
            return
        attempt = self._attempts[id] = Attempt(ballot)
        attempt.joined[self.node_id] = self._join(id, ballot)
        self._broadcast(lambda peer: Recover(self.node_id, peer, id, ballot))
        self._choose(id, attempt)

    def _on_refuse(self, refusal: Refuse) -> None:
        id = refusal.id
        attempt = self._attempts.get(id)
        if attempt is not None and attempt.ballot == refusal.ballot:
            self._highest[id] = max(refusal.joined, self._highest.get(id, 0))
            del self._attempts[id]
            self._restart_timer(id)

    def _on_joined(self, answer: Joined) -> None:
        attempt = self._attempts.get(answer.id)
        if attempt is None or attempt.ballot != answer.ballot or attempt.proposal is not None:
            return
        attempt.joined[answer.source] = answer.entry
        if not attempt.quorum:
            self._choose(answer.id, attempt)

    def _choose(self, id: Id, attempt: Attempt) -> None:
        """Choose a value once a quorum has joined: the last accepted one, if there is any.

        Otherwise only the fast path can have committed the command. That is ruled out too if the owner has joined, or
        if too few servers agree with the owner.
        """
        if len(attempt.joined) < self.quorum:
            return
        accepted = [entry for entry in attempt.joined.values() if entry.phase == ACCEPTED]
        agreeing = [entry for entry in attempt.joined.values() if self._agrees(entry)]
        attempt.agreeing = len(agreeing)
        if accepted:
            last = max(accepted, key=lambda entry: entry.voted)
            self._propose_recovered(id, attempt, "Recover", last.value, last.deps)
        elif self._cannot_be_committed(id, attempt):
            self._propose_noop(id, attempt, "Recover")
        else:
            self._validate(id, attempt, agreeing[0])

    def _agrees(self, entry: Entry) -> bool:
        """Return True if `entry` is pre-accepted with exactly the dependencies that the owner proposed."""
        return entry.phase == PREACCEPTED and entry.deps == entry.offer

    def _cannot_be_committed(self, id: Id, attempt: Attempt) -> bool:
        is_answered = self.members[id[0]] in attempt.joined
        return is_answered or attempt.agreeing < len(attempt.joined) - self.fast_faults

    def _validate(self, id: Id, attempt: Attempt, agreeing: Entry) -> None:
        """Ask the servers that joined whether the command can be committed as its owner proposed it."""
        command, deps = agreeing.command, agreeing.offer
        assert command is not None
        attempt.offer = command, deps
        attempt.quorum = frozenset(attempt.joined)
        attempt.missing = set(attempt.quorum)
        self.steps.append(("Validate", id, (attempt.ballot, attempt.quorum, attempt.agreeing)))
        self._outbox += [
            Validate(self.node_id, peer, id, attempt.ballot, command, deps)
            for peer in self.peers
            if peer in attempt.quorum
        ]
        self._found(id, attempt, self.node_id, self._check(id, command, deps))

    def _on_validated(self, answer: Validated) -> None:
        attempt = self._attempts.get(answer.id)
        if attempt is not None and attempt.ballot == answer.ballot and answer.source in attempt.missing:
            self._found(answer.id, attempt, answer.source, answer.conflicts)

    def _found(self, id: Id, attempt: Attempt, member: str, conflicts: dict[Id, bool]) -> None:
        attempt.missing.discard(member)
        for other, is_committed in conflicts.items():
            attempt.conflicts[other] = is_committed or attempt.conflicts.get(other, False)
        if attempt.missing:
            return
        if attempt.conflicts and not self._is_refuted(attempt):
            self._waiting.add(id)
            self._agreeing[id] = attempt.agreeing
            self._broadcast(lambda peer: Waiting(self.node_id, peer, id, attempt.agreeing))
        self._conclude(id, attempt)

    def _is_refuted(self, attempt: Attempt) -> bool:
        """Return True if the conflicts prove that the command was not committed.

        They do if a conflicting command is committed, or if its owner cannot be among the servers that agree.
        """
        return any(attempt.conflicts.values()) or (
            attempt.agreeing == len(attempt.quorum) - self.fast_faults
            and any(self.members[owner] not in attempt.quorum for owner, _ in attempt.conflicts)
        )

    def _on_waiting(self, message: Waiting) -> None:
        if not self._is_committed(message.id):
            self._agreeing[message.id] = max(message.agreeing, self._agreeing.get(message.id, 0))

    def _conclude(self, id: Id, attempt: Attempt) -> None:
        """Propose the command or a no-op, as soon as validation shows which is safe."""
        if not attempt.conflicts:
            self._propose_recovered(id, attempt, "Conclude", *attempt.offer)
        elif self._is_refuted(attempt):
            self._propose_noop(id, attempt, "Conclude")
        else:
            self._conclude_waiting(id, attempt)

    def _conclude_waiting(self, id: Id, attempt: Attempt) -> None:
        fates = [self._contradicts(other, id) for other in attempt.conflicts]
        late = [entry for member, entry in attempt.joined.items() if member not in attempt.quorum]
        accepted = [entry for entry in late if entry.phase == ACCEPTED]
        if not any(fate is not False for fate in fates):
            self._propose_recovered(id, attempt, "Conclude", *attempt.offer)
        elif accepted:
            self._propose_recovered(id, attempt, "Conclude", accepted[0].value, accepted[0].deps)
        elif True in fates or self._yields(attempt) or self.members[id[0]] in attempt.joined:
            self._propose_noop(id, attempt, "Conclude")

    def _conclude_all(self) -> None:
        """Re-examine the recoveries that wait for other commands."""
        for id in list(self._waiting):
            attempt = self._attempts.get(id)
            if attempt is None or attempt.proposal is not None or attempt.missing or not attempt.quorum:
                self._waiting.discard(id)
            else:
                self._conclude_waiting(id, attempt)

    def _propose_recovered(self, id: Id, attempt: Attempt, step: str, command: bytes | None, deps: Vector) -> None:
        self.steps.append((step, id, (attempt.ballot, command, deps)))
        self._propose(id, attempt, command, deps)

    def _propose_noop(self, id: Id, attempt: Attempt, step: str) -> None:
        """Propose a no-op in place of a command that cannot have been committed."""
        self._propose_recovered(id, attempt, step, None, self._noop_deps(id))

    def _contradicts(self, other: Id, id: Id) -> bool | None:
        """Return True if `other` is committed as a command that does not depend on `id`.

        Return None if its outcome is unknown here or has been compacted away; a later ballot then decides.
        """
        entry = self.log.get(other)
        return None if entry.phase != COMMITTED else not entry.is_noop and entry.deps[id[0]] < id[1]

    def _yields(self, attempt: Attempt) -> bool:
        """Return True if more servers agree on a conflicting, waiting command than could if this one were committed."""
        most = self.quorum - self.fast_faults
        return any(self._agreeing.get(other, 0) > most for other in attempt.conflicts)
