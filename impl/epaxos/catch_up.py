"""Catch-up in EPaxos*: a server that is behind fetches committed commands, or a snapshot, from a peer.

When commands commute, a peer's snapshot may lack commands that this server has already executed. The server then
installs the snapshot and executes those commands again. If it has compacted their entries away, it first fetches them
from the same peer.
"""

from __future__ import annotations

from collections.abc import Iterator

from .interference import Index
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
        if self._pending is not None and self._pending.source != peer:
            self._pending = None
            self._refetched.clear()
        self._fetch_at = self._timers.now + self._draw_timeout_ticks()
        self._fetched_from, self._fetched_after = peer, self._fetch_position()
        self._outbox.append(Fetch(self.node_id, peer, self._fetched_after))

    def _fetch_position(self) -> Vector:
        """Return, for each owner, the number before the first command that this server still has to fetch."""
        position = list(self.executed if self._pending is None else self._pending.executed)
        for owner in range(len(position)):
            while self._has_committed_entry((owner, position[owner] + 1)):
                position[owner] += 1
        return tuple(position)

    def _has_committed_entry(self, id: Id) -> bool:
        return id in self._refetched if self.log.is_gone(id) else self._is_committed(id)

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

    def _send_snapshot(self, peer: str) -> None:
        log = self.log
        if log.snapshot is not None and self._transfers.begin(peer, log.base, len(log.snapshot), self._timers.now):
            self._outbox.append(
                Snapshot(self.node_id, peer, log.base, log.applied, log.heard_at_base, log.done_at_base, log.snapshot)
            )

    def _on_commit(self, commit: Commit) -> None:
        if self._pending is not None and self.log.is_gone(commit.id):
            self._refetched[commit.id] = committed_entry(commit.command, commit.deps)
        else:
            self._learn(commit.id, commit.command, commit.deps)

    def _on_snapshot(self, snapshot: Snapshot) -> None:
        """Install a snapshot that has commands which this server lacks, now or as soon as that loses nothing."""
        if not self._is_ordered:
            self._pending = snapshot
            self._install_pending()
            if self._pending is not None:
                self._fetch(snapshot.source)
            return
        lacking = list(_between(self.executed, snapshot.executed))
        if snapshot.applied <= self.applied:
            # Only no-ops are missing. They have no place in the order, so the local state stays.
            for id in lacking:
                self._learn(id, None, self._noop_deps(id))
        elif lacking:
            self._install(snapshot, tuple(map(max, snapshot.executed, self.executed)))

    def _install_pending(self) -> None:
        """Install the pending snapshot once this server has the entry of every command that it must execute again."""
        snapshot = self._pending
        if snapshot is not None and any(_between(self.executed, snapshot.executed)):
            if not all(id in self._refetched for id in _between(snapshot.executed, self.log.floor)):
                return
            self.log.reopen(snapshot.executed, self._refetched)
            self._install(snapshot, snapshot.executed)
        self._pending = None
        self._refetched.clear()

    def _install(self, snapshot: Snapshot, cut: Vector) -> None:
        """Replace the state by that of `snapshot`, which stands for all commands up to `cut`."""
        self.log.install(cut, snapshot.applied, snapshot.heard, snapshot.done, snapshot.state)
        self.execution.jump(cut)
        self.applied = snapshot.applied
        self._done = Index(len(self.members), snapshot.done)
        self._restore = snapshot.state
        self._mention(self.heard)
        for id in [id for id in self._timers if id[1] <= cut[id[0]]]:
            self._forget(id)
        for id in [id for id in self._contexts if id[1] <= cut[id[0]]]:
            self._undecided.append(self._contexts.pop(id)[1])
        for id in self._waiting:
            self._attempts.pop(id, None)
        self.steps.append(("Install", None, cut))


def _between(low: Vector, high: Vector) -> Iterator[Id]:
    """Yield the commands that `high` covers and `low` does not."""
    return ((owner, number) for owner, last in enumerate(high) for number in range(low[owner] + 1, last + 1))
