"""Catch-up in EPaxos*: a server that is behind fetches committed commands, or a snapshot, from a peer.

When commands commute, a peer's snapshot may lack commands that this server has already executed. The server then
installs the snapshot and executes those commands again, so it must still have their entries. If two servers had each
dropped an entry that the other's snapshot lacks, neither could ever catch up. So servers regularly commit a barrier, a
command that interferes with all others, and drop only entries on which an executed barrier depends. A peer that has
dropped an entry which this server has not executed is past a later barrier, so its snapshot covers all that is gone
here.
"""

from __future__ import annotations

from collections.abc import Iterator

from .interference import BARRIER, Index
from .messages import Commit, Fetch, Id, Known, Snapshot, Vector
from .recovery import RecoveringReplica
from .replica import committed_entry

MAX_FETCHED = 512
"""The maximum number of commands in the answer to one `Fetch`."""


class CatchingUpReplica(RecoveringReplica):
    """Fetches what this server lacks, and answers the same requests from its peers."""

    def _on_known(self, answer: Known) -> None:
        self._mention(answer.heard)
        if answer.round:
            self._reads.answered(answer.round, answer.source, answer.heard)
        if not any(number <= answer.executed[owner] for owner, number in self.execution.missing):
            return
        is_due = self._timers.now >= self._fetch_at
        if is_due or (answer.source == self._fetched_from and self._fetch_position() != self._fetched_after):
            self._fetch(answer.source)

    def _fetch(self, peer: str) -> None:
        self._fetch_at = self._timers.now + self._draw_timeout_ticks()
        self._fetched_from, self._fetched_after = peer, self._fetch_position()
        self._outbox.append(Fetch(self.node_id, peer, self._fetched_after))

    def _fetch_position(self) -> Vector:
        """Return, for each owner, the number before the first command that this server still has to fetch."""
        position = list(self.executed)
        for owner in range(len(position)):
            while self._is_committed((owner, position[owner] + 1)):
                position[owner] += 1
        return tuple(position)

    def _on_fetch(self, request: Fetch) -> None:
        """Send the commands that the peer lacks, or a snapshot if some of them have been compacted away."""
        if any(number < gone for number, gone in zip(request.executed, self.log.floor, strict=True)):
            self._send_snapshot(request.source)
            return
        lacking = sorted(_between(request.executed, self.executed), key=lambda id: id[1])
        limit = min(MAX_FETCHED, self._window)
        for id in lacking[:limit]:
            self._tell(request.source, id)
        if len(lacking) > limit:
            self._outbox.append(Known(self.node_id, request.source, 0, self.heard, self.executed))

    def _compact(self, data: bytes) -> None:
        needed = self._transfers.positions(self._timers.now)
        if not self._is_ordered:
            needed.append(self._stable)
            is_waiting = any(command == BARRIER for command, _ in (*self._held, *self._contexts.values()))
            if not is_waiting and sum(self.executed) - sum(self._stable) > self._barrier_commands:
                self._held.append((BARRIER, None))
        self.log.compact(self.executed, self.applied, self._done.up_to(self.executed), data, needed)

    def _send_snapshot(self, peer: str) -> None:
        log = self.log
        if log.snapshot is None or not self._transfers.begin(peer, log.base, len(log.snapshot), self._timers.now):
            return
        floor = log.base if self._is_ordered else log.floor
        entries = ((id, log.get(id)) for id in _between(floor, log.base))
        commits = tuple(Commit(self.node_id, peer, id, entry.value, entry.deps) for id, entry in entries)
        indexes = log.heard_at_base, log.done_at_base
        self._outbox.append(Snapshot(self.node_id, peer, log.base, log.applied, *indexes, log.snapshot, floor, commits))

    def _on_snapshot(self, snapshot: Snapshot) -> None:
        """Install a snapshot that has commands which this server lacks, unless that would lose a command."""
        lacking = list(_between(self.executed, snapshot.executed))
        if not lacking:
            return
        if not self._is_ordered:
            self._install_commuting(snapshot)
        elif snapshot.applied <= self.applied:
            # Only no-ops are missing. They have no place in the order, so the local state stays.
            for id in lacking:
                self._learn(id, None, self._noop_deps(id))
        else:
            cut = tuple(map(max, snapshot.executed, self.executed))
            self._install(snapshot, cut, cut)

    def _install_commuting(self, snapshot: Snapshot) -> None:
        """Install a snapshot that covers all dropped entries, and keep the entries that came with it."""
        if any(_between(snapshot.executed, self.log.floor)):
            return
        floor = tuple(map(max, self.log.floor, snapshot.floor or snapshot.executed))
        entries = {one.id: committed_entry(one.command, one.deps) for one in snapshot.commits}
        kept = list(_between(floor, snapshot.executed))
        if all(id in entries for id in kept):
            for id in kept:
                self.log.write(id, entries[id])
            self._stable = floor
            self._install(snapshot, snapshot.executed, floor)

    def _install(self, snapshot: Snapshot, cut: Vector, floor: Vector) -> None:
        """Replace the state by that of `snapshot`, which stands for all commands up to `cut`."""
        self.log.install(cut, floor, snapshot)
        self.execution.jump(cut)
        self.applied = snapshot.applied
        self._done = Index(len(self.members), snapshot.done)
        self._restore = snapshot.state
        self._mention(self.heard)
        for id in [id for id in self._timers if id[1] <= cut[id[0]]]:
            self._forget(id)
        for id in [id for id in self._contexts if id[1] <= cut[id[0]]]:
            command, context = self._contexts.pop(id)
            if not self._is_barrier(command):
                self._undecided.append(context)
        for id in self._waiting:
            self._attempts.pop(id, None)
        self.steps.append(("Install", None, cut))


def _between(low: Vector, high: Vector) -> Iterator[Id]:
    """Yield the commands that `high` covers and `low` does not."""
    return ((owner, number) for owner, last in enumerate(high) for number in range(low[owner] + 1, last + 1))
