"""Keeps a lock from getting a second holder after a restore, recovery or export, even if lost writes have granted it.

The new cluster grants no lock until `coordination.GRACE_LEASE` has ended. The replicated time to live of that lease
comes from the backup, which cannot know of later locks. So each member also keeps a *record*: the longest time to live
under which it has seen a lock. That note stays in the folder when the cluster is replaced, and reports pass it on.

Only the member that has answered a holder is sure to have seen its lock. So a member lets the lease end only once it
has the records of all old members, and has run for the longest time in them. Otherwise nobody knows how long a lock
may last, and the operator must end the lease. That holds for the record in a copy of a folder too, since the original
may have seen later locks. A claimed key counts as a lock; see `coordination`.
"""

from __future__ import annotations

import math
import time
from collections.abc import Collection

import msgspec  # pyright: ignore[reportMissingImports]

from .keyvalue import KeyValueStore
from .storage.disk import DiskStorage
from .storage.interface import LOCKS, Notebook
from .storage.metadata import read_json_note
from .timers import MAX_RATE_RATIO

FORMAT = 2
"""A record of format 1 leaves out claimed keys, so it cannot tell when all have ended."""
RESUME_LOCKS = "stop every client that may hold a lock of the old cluster, and run `comitia client resume-locks`"


class Record(msgspec.Struct, frozen=True):
    """The longest time to live of a lock that a member knows of."""

    lock_seconds: float = 0.0
    members: frozenset[str] = frozenset()
    """Those of the last cluster in which the folder has seen locks granted. Any other has only heard of that time."""
    format: int = FORMAT


class _Note(Record, frozen=True):
    """A record with the `inode` of the folder in which it was written."""

    inode: int = 0


class Grace:
    """The `record` of the member `name`, which has `store` and is one of `founders`. Raises ServiceError.

    The store has begun its grace, if it has one, once it has reached `first_revision`.
    """

    def __init__(
        self,
        name: str,
        founders: Collection[str],
        store: KeyValueStore | None,
        notebook: Notebook | None,
        first_revision: int,
    ) -> None:
        self._inode = notebook.inode if isinstance(notebook, DiskStorage) else 0
        self.record = _read_record(notebook, self._inode)
        self._name = name
        self._store = store
        self._notebook = notebook
        self._first_revision = first_revision
        self._started_at = time.monotonic()
        self._others = {founder: Record() for founder in founders if founder != name}
        self._prolong()

    @property
    def is_running(self) -> bool:
        """True while the store grants no lock."""
        return self._store is not None and self._store.coordination is not None and self._store.coordination.is_in_grace

    @property
    def seconds(self) -> float | None:
        """The time for which a lock of the old cluster may last, or None if an old or new member cannot tell."""
        records = {**self._others, self._name: self.record}
        is_known = all(record.members and record.members <= records.keys() for record in records.values())
        return self.record.lock_seconds if is_known else None

    def status(self, least_seconds: float) -> dict[str, object]:
        """Return the fields of a member's status. The grace lasts for `least_seconds`, whatever the records say."""
        seconds = self.record.lock_seconds
        if not self.is_running:
            return {"lock_seconds": seconds} if seconds else {}
        until = "resume-locks" if self.seconds is None else "lock_seconds"
        return {"lock_seconds": max(seconds, least_seconds), "withholds_locks_until": until}

    def hear(self, peer: str, record: Record, liars: int) -> None:
        """Take over the time that more members report than may lie. Raises StorageFailed."""
        if peer in self._others:
            self._others[peer] = record
        claims = sorted((record.lock_seconds for record in self._others.values()), reverse=True)
        self._note(max(claims[liars:], default=0.0), self.record.members)
        self._prolong()

    def follow_store(self, members: frozenset[str]) -> None:
        """Note the locks that the store has granted since the last call, and its `members`. Raises StorageFailed."""
        if self._store is None or self.is_running:  # Those who queue during the grace must not prolong it.
            return
        coordination = self._store.coordination
        revision, lock_seconds = (
            (0, 0.0) if coordination is None else (coordination.revision, coordination.lock_seconds)
        )
        if revision >= self._first_revision:
            self._note(lock_seconds, members)

    def _note(self, lock_seconds: float, members: frozenset[str]) -> None:
        if lock_seconds > self.record.lock_seconds or members != self.record.members:
            self.record = Record(max(lock_seconds, self.record.lock_seconds), members)
            self._prolong()
            if self._notebook is not None:
                note = _Note(self.record.lock_seconds, members, inode=self._inode)
                self._notebook.write_note(LOCKS, msgspec.json.encode(note, order="deterministic") + b"\n")

    def _prolong(self) -> None:
        if self._store is not None:
            seconds = self.seconds
            self._store.grace_ends_at = math.inf if seconds is None else self._started_at + MAX_RATE_RATIO * seconds


def _read_record(notebook: Notebook | None, inode: int) -> Record:
    note = None if notebook is None else read_json_note(notebook, LOCKS, _Note, FORMAT, oldest_format=1)
    if note is None:
        return Record()
    is_complete = note.format == FORMAT and note.inode == inode
    return Record(note.lock_seconds, note.members if is_complete else frozenset())
