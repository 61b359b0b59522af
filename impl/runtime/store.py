"""The client of the key-value store, with leases, locks, watches and transactions."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

import msgspec  # pyright: ignore[reportMissingImports]

from . import coordination as wire
from .errors import (
    ClusterReplaced,
    CommandFailed,
    HistoryGone,
    LeaseExpired,
    NotLeader,
    NotUpgraded,
    OutcomeUnknown,
    ServiceError,
)
from .keyvalue import KeyValueClient, Submitter
from .logs import LOGGER

FIRST_POLL_SECONDS, LAST_POLL_SECONDS = 0.01, 0.25
EXPIRY_POLL_SECONDS = 0.5
"""The interval at which a watch lets leases expire."""
UPGRADE_SECONDS = 3.0
"""The time that a call waits for the members of a new cluster to meet."""

_encode = msgspec.msgpack.Encoder().encode


@dataclass(frozen=True, slots=True)
class Change:
    """A key's new `value`, or None if it was deleted. Each change has its own `revision`."""

    key: str
    value: Any
    revision: int


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of a transaction, true if it `succeeded`. `values` are from before it, and `revision` from after."""

    succeeded: bool
    values: dict[str, Any]
    revision: int

    def __bool__(self) -> bool:
        return self.succeeded


@dataclass(slots=True)
class Tenure:
    """The time of `time.monotonic` `until` which a lease is known to last. `has_ended` is set once it is lost."""

    until: float = 0.0
    has_ended: bool = False

    @property
    def seconds_left(self) -> float:
        """The time for which the lease lasts without a further renewal."""
        return 0.0 if self.has_ended else self.until - time.monotonic()


class AsyncStore:
    """The calls of the key-value store, sent through `service`. They raise the errors of `Client`.

    Values are text or bytes. They are returned as text, or as bytes with `binary`.
    """

    def __init__(self, service: Submitter, *, binary: bool = False) -> None:
        self._service = service
        self._plain = KeyValueClient(service)
        self._is_binary = binary

    async def get(self, key: str) -> Any:
        """Return the value of `key`, or None if it does not exist."""
        return self.shown(await self._plain.get(_key(key)))

    async def keys(self, prefix: str = "", limit: int | None = None) -> list[str]:
        """Return the keys that begin with `prefix`, in order: all of them, or the first `limit`."""
        return await self._plain.keys(_key(prefix), limit)

    async def put(self, key: str, value: str | bytes, lease: int | None = None) -> None:
        """Set `key` to `value`. With `lease`, the key is deleted when that ends. Raises LeaseExpired."""
        if lease is None:
            await self._plain.put(_key(key), _bytes(value))
        else:
            await self.transaction(put={key: value}, lease=lease)

    async def delete(self, key: str) -> bool:
        """Delete `key`. Return False if it did not exist."""
        return await self._plain.delete(_key(key))

    async def compare_and_swap(self, key: str, old: str | bytes | None, new: str | bytes) -> bool:
        """Set `key` to `new` if its value is `old`, where None stands for no value. Return True if it was set."""
        return await self._plain.compare_and_swap(_key(key), None if old is None else _bytes(old), _bytes(new))

    async def transaction(
        self,
        *,
        expect: Mapping[str, str | bytes | None] | None = None,
        put: Mapping[str, str | bytes] | None = None,
        delete: Iterable[str] = (),
        get: Iterable[str] = (),
        fence: tuple[str, int] | None = None,
        lease: int | None = None,
    ) -> Outcome:
        """Read `get`, and if all conditions hold, `delete` and then `put`, all in one step.

        The keys in `expect` must have these values, where None stands for no value. `fence` is a lock's name and the
        token that it must be held with. The keys in `put` are attached to `lease`. Raises LeaseExpired.
        """
        if isinstance(delete, str) or isinstance(get, str):
            raise TypeError("`delete` and `get` are lists of keys, not single keys")
        expected = {key: None if value is None else _bytes(value) for key, value in (expect or {}).items()}
        values = {key: _bytes(value) for key, value in (put or {}).items()}
        request = wire.Transaction(expected, values, list(delete), list(get), fence, lease)
        settled = await self.send(request, wire.Settled | None)
        if settled is None:
            raise LeaseExpired(f"the lease {lease} has ended, so nothing was written")
        found = dict(zip(request.get, map(self.shown, settled.values), strict=True))
        return Outcome(settled.succeeded, found, settled.revision)

    async def revision(self) -> int:
        """Return the revision of the latest change."""
        return await self.send(wire.Advance(), int)

    def watch(self, prefix: str = "", *, after: int | None = None, timeout: float | None = None) -> Watch:
        """Return the changes to keys that begin with `prefix`, from now on or `after` a revision; see `Watch`."""
        return Watch(self, _key(prefix), after, timeout)

    async def grant(self, ttl: float) -> int:
        """Return a new lease, which ends `ttl` seconds after its last renewal."""
        return await self.send(wire.Grant(ttl), int)

    async def renew(self, lease: int) -> None:
        """Restart the time to live of `lease`. Raises LeaseExpired."""
        if not await self.send(wire.Renew(lease), bool):
            raise LeaseExpired(f"the lease {lease} has ended")

    async def revoke(self, lease: int) -> bool:
        """End `lease`, delete its keys and release its locks. Return False if it had ended already."""
        return await self.send(wire.Revoke(lease), bool)

    @asynccontextmanager
    async def lease(self, ttl: float = 10, *, tenure: Tenure | None = None) -> AsyncIterator[int]:
        """Hold a lease and renew it during a block. Raises LeaseExpired after the block if it ended too early.

        Each renewal updates `tenure`.
        """
        tenure, sent_at = tenure or Tenure(), time.monotonic()
        lease = await self.grant(ttl)
        tenure.until, tenure.has_ended = sent_at + ttl, False
        renewing = asyncio.create_task(self._keep_alive(lease, ttl, tenure))
        try:
            yield lease
        finally:
            renewing.cancel()
            loss = await self._release(lease)
        if loss:
            raise LeaseExpired(f"the lease {lease} {loss}")

    @asynccontextmanager
    async def lock(
        self, name: str, ttl: float = 10, timeout: float | None = None, *, tenure: Tenure | None = None
    ) -> AsyncIterator[int]:
        """Hold the lock `name` under a `lease` during a block. Its fencing token exceeds those of earlier holders.

        Waiting callers get the lock in order of arrival. Raises TimeoutError if it is still taken after `timeout`.
        """
        pauses = _Pauses(timeout, f"the lock {name!r} is held by another")
        async with self.lease(ttl, tenure=tenure) as lease:
            while (token := await self.send(wire.Acquire(name, lease), int | None)) == 0:
                await pauses.wait()
            if token is None:
                raise LeaseExpired(f"the lease ended during the wait for the lock {name!r}")
            yield token

    async def _keep_alive(self, lease: int, ttl: float, tenure: Tenure) -> None:
        while True:
            await asyncio.sleep(max(FIRST_POLL_SECONDS, tenure.seconds_left - ttl * 2 / 3))
            sent_at = time.monotonic()
            try:
                await self.renew(lease)
                tenure.until = sent_at + ttl
            except ServiceError as error:
                if isinstance(error, NotLeader | OutcomeUnknown) and not isinstance(error, ClusterReplaced):
                    continue
                tenure.has_ended = True
                LOGGER.warning("a lease has ended while it was in use", extra={"lease": lease})
                return

    async def _release(self, lease: int) -> str:
        """Revoke a lease. Return the reason if it may not have lasted until now."""
        try:
            return "" if await self.revoke(lease) else "ended before the block did, so its keys and locks were lost"
        except (NotLeader, OutcomeUnknown) as error:
            return f"could not be confirmed and revoked: {error}"

    # For watches -----------------------------------------------------------------------------------------------------

    def shown(self, value: bytes | None) -> Any:
        """Return a stored value as this store returns it. Bytes that are not UTF-8 survive the way back."""
        return value if value is None or self._is_binary else value.decode(errors="surrogateescape")

    async def send(self, request: wire.Request, result: Any, *, as_query: bool = False) -> Any:
        """Send a request of `coordination`, and return its result of the type `result`. Raises NotUpgraded."""
        encoded = _encode(request)
        try:
            wire.decode_request(encoded)
        except msgspec.ValidationError as error:
            raise ValueError(f"invalid argument for {type(request).__name__.lower()}: {error}") from None
        call: Callable[[bytes], Awaitable[bytes]] = self._service.read if as_query else self._service.submit
        deadline = time.monotonic() + UPGRADE_SECONDS
        while True:
            try:
                return msgspec.msgpack.decode(await call(encoded), type=result)
            except CommandFailed as error:
                # The request is valid, so the store does not know its kind yet, and has changed nothing.
                if error.kind != "ValidationError":
                    raise
                if time.monotonic() > deadline:
                    raise NotUpgraded(
                        "leases, locks, watches and transactions start once every member has run this version;"
                        " `comitia client status` lists the others as not_upgraded, and shows whether the machine is"
                        " the KeyValueStore"
                    ) from None
            await asyncio.sleep(LAST_POLL_SECONDS)


class Watch:
    """An asynchronous iterator of changes, in order and without gaps. It waits through failovers and outages.

    It starts when it is awaited or first iterated. `revision` is that of the last change that it returned. Iteration
    raises HistoryGone if it has fallen too far behind, and TimeoutError if no change comes within `timeout` seconds.
    It raises ClusterReplaced if it needs a new cluster file.
    """

    def __init__(self, store: AsyncStore, prefix: str, after: int | None, timeout: float | None) -> None:
        self.revision = after
        self._store, self._prefix, self._timeout = store, prefix, timeout
        self._reached: int | None = None
        self._changes: deque[tuple[int, str, bytes | bool | None]] = deque()
        self._advanced_at = 0.0

    def __await__(self) -> Generator[Any, None, Watch]:
        return self.start().__await__()

    async def start(self) -> Watch:
        """Fix the revision at which the watch begins."""
        if self._reached is None:
            latest = await self._store.revision()
            self.revision = self._reached = latest if self.revision is None else self.revision
        return self

    def __aiter__(self) -> Watch:
        return self

    async def __anext__(self) -> Change:
        await self.start()
        pauses = _Pauses(self._timeout, f"no key that begins with {self._prefix!r} has changed")
        while True:
            try:
                if self._changes:
                    return await self._take()
                if await self._fetch():
                    continue
            except ClusterReplaced:
                raise
            except (NotLeader, OutcomeUnknown) as error:
                LOGGER.warning("a watch waits for the cluster", extra={"reason": str(error)})
            await pauses.wait()

    async def _fetch(self) -> bool:
        """Fetch the next page, and return True if there is more to do at once."""
        assert self._reached is not None
        page = await self._store.send(wire.Changes(self._prefix, self._reached), wire.Page | None, as_query=True)
        if page is None:
            raise self._gone()
        self._changes.extend(page.changes)
        self._reached = page.reached
        if page.has_leases and not page.changes and time.monotonic() - self._advanced_at > EXPIRY_POLL_SECONDS:
            self._advanced_at = time.monotonic()
            await self._store.revision()
        return bool(page.changes) or page.has_more

    async def _take(self) -> Change:
        revision, key, value = self._changes[0]
        if isinstance(value, bool):
            value = await self._store.send(wire.ValueAt(revision), bytes | None, as_query=True)
            if value is None:
                raise self._gone()
        self._changes.popleft()
        self.revision = revision
        return Change(key, self._store.shown(value), revision)

    def _gone(self) -> HistoryGone:
        return HistoryGone(
            f"the store does not have the changes after revision {self.revision}; read the keys and watch again"
        )


class _Pauses:
    """Growing pauses between polls, which end in a TimeoutError with `reason` after `timeout` seconds."""

    def __init__(self, timeout: float | None, reason: str) -> None:
        self._deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        self._reason = reason
        self._seconds = FIRST_POLL_SECONDS

    async def wait(self) -> None:
        left = self._deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError(self._reason)
        await asyncio.sleep(min(self._seconds, left))
        self._seconds = min(2 * self._seconds, LAST_POLL_SECONDS)


def _key(key: str) -> str:
    if not isinstance(key, str):
        raise TypeError(f"a key is str, not {type(key).__name__}")
    return key


def _bytes(value: str | bytes) -> bytes:
    if not isinstance(value, str | bytes):
        raise TypeError(f"a value is str or bytes, not {type(value).__name__}")
    return value.encode(errors="surrogateescape") if isinstance(value, str) else value
