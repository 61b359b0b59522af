"""What one acceptor holds: its promise, its votes, and what of them it knows to be chosen.

A snapshot covers the slots up to `base`. Those up to `chosen` are chosen, and their votes are here unless a snapshot
covers them. The votes behind are here as they came, with gaps. A few of those that the snapshot covers remain in
memory, for servers that are a little behind.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from .messages import Vote


@dataclass(frozen=True, slots=True)
class Persist:
    """What has changed and has to be made durable. A snapshot, if there is one, covers the slots up to `base`."""

    promised: int
    chosen: int
    votes: dict[int, Vote]
    base: int = 0
    snapshot: bytes | None = None


@dataclass(frozen=True, slots=True)
class DurableState:
    """What an acceptor must not forget. Of `chosen` it may know less than it did."""

    promised: int = 0
    chosen: int = 0
    votes: dict[int, Vote] = field(default_factory=dict)
    base: int = 0
    snapshot: bytes | None = None

    def after(self, *persists: Persist) -> DurableState:
        """The state once `persists` are durable too."""
        promised, chosen, base, snapshot = self.promised, self.chosen, self.base, self.snapshot
        votes = dict(self.votes)
        for persist in persists:
            promised, chosen = persist.promised, persist.chosen
            votes.update(persist.votes)
            if persist.snapshot is not None:
                base, snapshot = persist.base, persist.snapshot
        return DurableState(promised, chosen, {slot: votes[slot] for slot in votes if slot > base}, base, snapshot)


class Log:
    """The state of an acceptor, and what of it has yet to be made durable."""

    def __init__(self, durable: DurableState, retained: int) -> None:
        self.promised = durable.promised
        self.chosen = durable.chosen
        self.base = durable.base
        self.snapshot = durable.snapshot
        self.last = max(durable.votes, default=self.base)
        """The last slot with a vote, or that a snapshot covers."""
        self._votes = dict(durable.votes)
        self._first = self.base + 1
        self._retained = retained
        self._changed: dict[int, Vote] = {}
        self._durable_promise = self.promised
        self._has_new_snapshot = False

    def vote(self, slot: int) -> Vote | None:
        """The last vote in a slot, as far as it is here."""
        return self._votes.get(slot)

    def chosen_from(self, first: int, limit: int) -> tuple[Vote, ...] | None:
        """What is chosen from slot `first` on, but no more than about `limit` bytes; None if it is here no more."""
        return None if first < self._first else tuple(self._run(first, self.chosen, limit))

    def votes_from(self, first: int, limit: int) -> tuple[Vote, ...]:
        """The votes from slot `first` on, where there is no gap, but no more than about `limit` bytes."""
        return tuple(self._run(first, self.last, limit))

    def _run(self, first: int, last: int, limit: int) -> Iterator[Vote]:
        """At least one vote, and no more than fit into `limit` bytes."""
        for slot in range(first, last + 1):
            vote = self._votes[slot]
            limit -= len(vote.command or b"") + _OVERHEAD_BYTES
            if slot > first and limit < 0:
                return
            yield vote

    def open_votes(self) -> dict[int, Vote]:
        """The votes in slots that are not known to be chosen."""
        slots = range(self.chosen + 1, self.last + 1)
        return {slot: self._votes[slot] for slot in slots if slot in self._votes}

    def accept(self, slot: int, vote: Vote) -> None:
        """Vote, unless a snapshot has the slot."""
        if slot > self.base:
            self._votes[slot] = self._changed[slot] = vote
            self.last = max(self.last, slot)

    def compact(self, base: int, snapshot: bytes, needed: Iterable[int]) -> None:
        """Store `snapshot`, which covers the chosen slots up to `base`. Votes after any slot in `needed` are kept."""
        self.base, self.snapshot, self._has_new_snapshot = base, snapshot, True
        self._drop_before(min([base - self._retained, *needed]) + 1)

    def install(self, base: int, snapshot: bytes) -> None:
        """Another server's snapshot takes the place of what is here up to `base`."""
        self.base, self.snapshot, self._has_new_snapshot = base, snapshot, True
        self.chosen = max(self.chosen, base)
        self.last = max(self.last, base)
        self._drop_before(base + 1)

    def take_changes(self) -> Persist | None:
        """What has to be made durable since the last call."""
        if not (self._changed or self._has_new_snapshot or self.promised != self._durable_promise):
            return None
        changed, self._changed = self._changed, {}
        self._durable_promise = self.promised
        if not self._has_new_snapshot:
            return Persist(self.promised, self.chosen, changed)
        self._has_new_snapshot = False
        return Persist(self.promised, self.chosen, changed, self.base, self.snapshot)

    def durable_state(self) -> DurableState:
        """All of it."""
        votes = {slot: vote for slot, vote in self._votes.items() if slot > self.base}
        return DurableState(self.promised, self.chosen, votes, self.base, self.snapshot)

    def _drop_before(self, first: int) -> None:
        """Forget the votes before slot `first`."""
        if first - self._first > len(self._votes):
            self._votes = {slot: vote for slot, vote in self._votes.items() if slot >= first}
        else:
            for slot in range(self._first, first):
                self._votes.pop(slot, None)
        self._first = max(self._first, first)


_OVERHEAD_BYTES = 16
