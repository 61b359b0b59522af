"""The replicated state behind the store's leases, locks, watches and transactions.

These commands need the agreed time and one order on all replicas, so the store accepts them only with a `Context`.
Revisions and the history of changes begin with the first of them: until then, members may have started from snapshots
of release 2dbf04e, which count nothing.

Time passes only with commands. Clients send `Advance` when they depend on a lease that may have expired.
"""

from __future__ import annotations

import heapq
from collections import deque
from itertools import islice
from typing import Annotated, NamedTuple, TypeAlias

import msgspec  # pyright: ignore[reportMissingImports]

from .clock import MICROSECONDS

MIN_TTL_SECONDS, MAX_TTL_SECONDS = 0.5, 10**8
MAX_HISTORY_CHANGES = 10_000
MAX_HISTORY_BYTES = 16 * 2**20
PAGE_BYTES = 30_000
"""A page ends at this size, and larger values are fetched singly, so that each fits into a signed reply."""
REVISION_GAP = 2**40
"""Tokens follow the old cluster's clock in microseconds, so this gap allows for a clock that was 12 days ahead."""
_CHANGE_BYTES = 24
_KEY_BYTES = 5


class _Request(msgspec.Struct, frozen=True, array_like=True):
    """A command or query. Its tag follows the numbers of `keyvalue.Operation`."""


class Advance(_Request, frozen=True, tag=16):
    """Let the time pass. The result is the revision."""


class Grant(_Request, frozen=True, tag=17):
    """Begin a lease. The result is its number."""

    ttl: Annotated[float, msgspec.Meta(ge=MIN_TTL_SECONDS, le=MAX_TTL_SECONDS)]


class Renew(_Request, frozen=True, tag=18):
    """Restart a lease's time to live. The result is False if it has ended."""

    lease: int


class Revoke(_Request, frozen=True, tag=19):
    """End a lease. The result is False if it had ended already."""

    lease: int


class Acquire(_Request, frozen=True, tag=20):
    """Queue a lease for a lock. The result is the token if it holds the lock, 0 if it waits, None if it has ended."""

    lock: str
    lease: int


class Transaction(_Request, frozen=True, tag=21):
    """Read `get`, then delete and put if all conditions hold. The result is a `Settled`, or None if `lease` ended."""

    expect: dict[str, bytes | None]
    put: dict[str, bytes]
    delete: list[str]
    get: list[str]
    fence: tuple[str, int] | None
    lease: int | None


class Changes(_Request, frozen=True, tag=22):
    """A query for the changes after a revision. The result is a `Page`, or None if they are not in the history."""

    prefix: str
    after: int


class ValueAt(_Request, frozen=True, tag=23):
    """A query for the value of one change. The result is None if it is not in the history."""

    revision: int


class Keys(_Request, frozen=True, tag=24):
    """A query for the keys that begin with `prefix` and follow the key `after`. The result is a `KeyPage`."""

    prefix: str
    after: str | None


Request: TypeAlias = Advance | Grant | Renew | Revoke | Acquire | Transaction | Changes | ValueAt | Keys
decode_request = msgspec.msgpack.Decoder(Request).decode


class Settled(NamedTuple):
    """The result of a `Transaction`."""

    succeeded: bool
    values: list[bytes | None]
    revision: int


class Page(NamedTuple):
    """The changes up to the revision `reached`. A value is None for a deletion, and True if it needs `ValueAt`."""

    changes: list[tuple[int, str, bytes | bool | None]]
    reached: int
    has_more: bool
    has_leases: bool


class KeyPage(NamedTuple):
    """The next keys, in order."""

    keys: list[str]
    has_more: bool


class _Lease(msgspec.Struct, array_like=True):
    ttl: float
    ends: float
    # Dictionaries serve as sets here, because their order is the same on all replicas.
    keys: dict[str, None] = {}
    locks: dict[str, None] = {}


class _Lock(msgspec.Struct, array_like=True):
    token: int
    queue: list[int]
    """The holder's lease, then the waiting ones."""


class Saved(msgspec.Struct, array_like=True):
    """The saved form of `Coordination`."""

    revision: int = 0
    last_number: int = 0
    has_gap: bool = False
    leases: dict[int, _Lease] = {}
    locks: dict[str, _Lock] = {}
    history: list[tuple[str, bytes | None]] = []


class Coordination:
    """The leases, locks and history of a store whose keys are in `values`. `owners` has each leased key's lease."""

    def __init__(self, values: dict[str, bytes], saved: Saved) -> None:
        self._values = values
        self._revision, self._last_number, self._has_gap = saved.revision, saved.last_number, saved.has_gap
        self._leases, self._locks, self._history = saved.leases, saved.locks, deque(saved.history)
        self._history_bytes = sum(map(_size_of, self._history))
        self.owners = {key: number for number, lease in self._leases.items() for key in lease.keys}
        self._now = 0.0
        self._index_deadlines()

    def count_leases(self) -> int:
        """Return the number of leases that no command has ended yet."""
        return len(self._leases)

    def saved(self) -> Saved:
        """Return the state, to be encoded at once."""
        return Saved(self._revision, self._last_number, self._has_gap, self._leases, self._locks, list(self._history))

    def begin(self, now: float | None) -> None:
        """Prepare for a command at the agreed time `now`, and end the leases that are due.

        A restored cluster may apply commands before it has a time, and in different orders. They interrupt the history.
        """
        if now is None:
            self._has_gap = True
            return
        if self._has_gap:
            self._history.clear()
            self._revision, self._history_bytes, self._has_gap = self._revision + 1, 0, False
        self._now = now
        while self._deadlines and self._deadlines[0][0] <= now:
            ends, number = heapq.heappop(self._deadlines)
            if number in self._leases and self._leases[number].ends == ends:
                self._revoke(number)

    def skip_to(self, first_revision: int) -> None:
        """Continue after a loss of writes, with revisions, leases and tokens from `first_revision` on.

        The lost writes may have released any lock, so all locks end, with the leases that hold or await them. A state
        that has reached `first_revision` is from after the loss, and stays as it is.
        """
        if self._revision >= first_revision:
            return
        for number in sorted(number for number, lease in self._leases.items() if lease.locks):
            self._revoke(number)
        self._history.clear()
        self._revision, self._history_bytes = first_revision, 0
        self._last_number = max(self._last_number, first_revision)

    def skip_ahead(self) -> None:
        """Continue as after a loss of writes, far beyond the revisions and tokens in this state."""
        self.skip_to(max(self._revision, self._last_number) + REVISION_GAP)

    def record(self, key: str, value: bytes | None) -> None:
        """Note that `key` has been set or deleted, which detaches it from its lease."""
        if key in self.owners:
            del self._leases[self.owners.pop(key)].keys[key]
        if self._has_gap:
            return
        self._revision += 1
        self._history.append((key, value))
        self._history_bytes += _size_of((key, value))
        while len(self._history) > MAX_HISTORY_CHANGES or self._history_bytes > MAX_HISTORY_BYTES:
            self._history_bytes -= _size_of(self._history.popleft())

    def apply(self, request: Request) -> object:
        """Execute a command, and return its result."""
        match request:
            case Advance():
                return self._revision
            case Grant(ttl):
                number = self._next_number()
                self._leases[number] = _Lease(ttl, 0.0)
                self._renew(number)
                return number
            case Renew(number):
                return number in self._leases and self._renew(number)
            case Revoke(number):
                return number in self._leases and self._revoke(number)
            case Acquire(name, number):
                return self._acquire(name, number) if number in self._leases else None
            case Transaction():
                return self._transact(request) if request.lease is None or request.lease in self._leases else None
        return self.read(request)

    def read(self, request: Request) -> object:
        """Return the answer to a query."""
        first = self._revision - len(self._history)
        match request:
            case Changes(prefix, after):
                return self._page(prefix, after) if first <= after <= self._revision and not self._has_gap else None
            case ValueAt(revision):
                return self._history[revision - first - 1][1] if first < revision <= self._revision else None
            case Keys(prefix, last):
                return self._key_page(prefix, last)
        raise ValueError("a command that changes the store is no query")

    def _key_page(self, prefix: str, after: str | None) -> KeyPage:
        found = [key for key in self._values if key.startswith(prefix) and (after is None or key > after)]
        heapq.heapify(found)
        keys: list[str] = []
        size = 0
        while found:
            size += len(found[0].encode()) + _KEY_BYTES
            if keys and size > PAGE_BYTES:
                break
            keys.append(heapq.heappop(found))
        return KeyPage(keys, bool(found))

    def _page(self, prefix: str, after: int) -> Page:
        changes: list[tuple[int, str, bytes | bool | None]] = []
        reached, size = after, 0
        for key, value in reversed(list(islice(reversed(self._history), self._revision - after))):
            if key.startswith(prefix):
                is_large = len(value or b"") > PAGE_BYTES
                size += len(key.encode()) + _CHANGE_BYTES + (0 if is_large else len(value or b""))
                if changes and size > PAGE_BYTES:
                    break
                changes.append((reached + 1, key, True if is_large else value))
            reached += 1
        return Page(changes, reached, reached < self._revision, bool(self.owners))

    def _next_number(self) -> int:
        """Return a new lease number or token. It follows the time, so it also grows across a move to a new cluster."""
        self._last_number = max(self._last_number + 1, int(self._now * MICROSECONDS))
        return self._last_number

    def _index_deadlines(self) -> None:
        self._deadlines = sorted((lease.ends, number) for number, lease in self._leases.items())

    def _renew(self, number: int) -> bool:
        lease = self._leases[number]
        lease.ends = max(lease.ends, self._now + lease.ttl)
        heapq.heappush(self._deadlines, (lease.ends, number))
        # Renewals and revocations leave outdated deadlines behind.
        if len(self._deadlines) > 2 * len(self._leases) + 64:
            self._index_deadlines()
        return True

    def _revoke(self, number: int) -> bool:
        for key in sorted(self._leases[number].keys):
            self._delete(key)
        for name in self._leases.pop(number).locks:
            lock = self._locks[name]
            if lock.queue[0] == number:
                lock.token = self._next_number()
            lock.queue.remove(number)
            if not lock.queue:
                del self._locks[name]
        return True

    def _acquire(self, name: str, number: int) -> int:
        if name not in self._locks:
            self._locks[name] = _Lock(self._next_number(), [])
        lock, lease = self._locks[name], self._leases[number]
        if name not in lease.locks:
            lease.locks[name] = None
            lock.queue.append(number)
        return lock.token if lock.queue[0] == number else 0

    def _delete(self, key: str) -> None:
        if self._values.pop(key, None) is not None:
            self.record(key, None)

    def _transact(self, wanted: Transaction) -> Settled:
        values = [self._values.get(key) for key in wanted.get]
        succeeds = all(self._values.get(key) == value for key, value in wanted.expect.items())
        if wanted.fence is not None:
            name, token = wanted.fence
            succeeds &= name in self._locks and self._locks[name].token == token
        if succeeds:
            for key in wanted.delete:
                self._delete(key)
            for key, value in wanted.put.items():
                self._values[key] = value
                self.record(key, value)
                if wanted.lease is not None:
                    self.owners[key] = wanted.lease
                    self._leases[wanted.lease].keys[key] = None
        return Settled(succeeds, values, self._revision)


def _size_of(change: tuple[str, bytes | None]) -> int:
    return len(change[0]) + len(change[1] or b"")
