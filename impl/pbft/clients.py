"""A replica's record of its clients: the last reply and the pending request of each.

Only one request and one reply are stored per client, so no client can make the record grow.
"""

from __future__ import annotations

from collections.abc import Iterable

from .effects import Refusal
from .encoding import digest_of
from .messages import ClientRecord, Request, Signed


class Clients:
    """The last-reply cache of section 4.1, and the requests that have arrived but are not yet executed."""

    def __init__(self) -> None:
        self._last: dict[str, ClientRecord] = {}
        # The pending request of each client, in order of arrival.
        self.pending: dict[str, Signed[Request]] = {}

    @property
    def records(self) -> tuple[ClientRecord, ...]:
        """The cached replies, sorted by client so that replicas with the same history have the same tuple."""
        return tuple(self._last[client] for client in sorted(self._last))

    @property
    def oldest(self) -> Signed[Request] | None:
        """The pending request that has waited longest."""
        return next(iter(self.pending.values()), None)

    def last(self, client: str) -> ClientRecord | None:
        return self._last.get(client)

    def objection(self, request: Request) -> Refusal | None:
        """Return the reason to refuse `request`, or None if it is new, pending or the last one executed."""
        record = self._last.get(request.client)
        if record is not None and request.timestamp <= record.timestamp:
            if request.timestamp < record.timestamp:
                return Refusal.STALE_TIMESTAMP
            return None if record.request == digest_of(request) else Refusal.REUSED_TIMESTAMP
        waiting = self.pending.get(request.client)
        if waiting is None or request.timestamp > waiting.content.timestamp:
            return None
        if request.timestamp < waiting.content.timestamp:
            return Refusal.STALE_TIMESTAMP
        return None if waiting.content == request else Refusal.REUSED_TIMESTAMP

    def wait_for(self, request: Signed[Request]) -> None:
        """Put `request` at the end of the queue, replacing its client's earlier request. A repeat keeps its place."""
        if self.pending.get(request.content.client) != request:
            self.pending.pop(request.content.client, None)
            self.pending[request.content.client] = request

    def executed(self, request: Request, result: bytes) -> None:
        """Cache the result as the client's last reply, and remove the request from the queue."""
        self._last[request.client] = ClientRecord(request.client, request.timestamp, digest_of(request), result)
        self._forget_pending(request.client, request.timestamp)

    def restore(self, records: Iterable[ClientRecord]) -> None:
        """Replace the cache with that of a stable checkpoint."""
        self._last = {record.client: record for record in records}
        for record in self._last.values():
            self._forget_pending(record.client, record.timestamp)

    def _forget_pending(self, client: str, timestamp: int) -> None:
        waiting = self.pending.get(client)
        if waiting is not None and waiting.content.timestamp <= timestamp:
            del self.pending[client]
