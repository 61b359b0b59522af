"""Checks that the servers of the *healed quorum*, which has no more faults, do not resend large messages too often."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Any

from .load import MAX_COPIES, Workload
from .network import Envelope
from .resources import message_bytes
from .violations import Finding, over_budget

BULK_BYTES = 2048
"""`TrafficMeter` counts the messages of at least this size."""


class TrafficMeter:
    """Counts the bytes of large messages on each link within the healed quorum."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._quorum: Collection[str] = ()
        self._bytes: Counter[tuple[str, str]] = Counter()
        self._restores: Counter[str] = Counter()

    def watch(self, quorum: Collection[str]) -> None:
        """Begin to count. Nothing is counted unless commands or snapshots are padded."""
        if self._workload.is_padded:
            self._quorum = quorum

    def sent(self, envelope: Envelope[Any]) -> None:
        if envelope.source in self._quorum and envelope.dest in self._quorum:
            size = message_bytes(envelope.payload)
            if size >= BULK_BYTES:
                self._bytes[envelope.source, envelope.dest] += size

    def restored(self, server: str) -> None:
        if server in self._quorum:
            self._restores[server] += 1

    def check(self, commands: int) -> Finding | None:
        """Return a finding if a link has carried more than `MAX_COPIES` of what its receiver needed.

        That is at most `commands` commands, and the snapshots that the receiver has restored, or else one snapshot.
        """
        workload = self._workload
        for server, count in self._restores.items():
            if workload.max_restores is not None and count > workload.max_restores:
                return over_budget("traffic", f"{server} has needed {count} snapshots to catch up")
        for (source, dest), size in self._bytes.items():
            needed = commands * workload.command_bytes + max(1, self._restores[dest]) * workload.snapshot_bytes
            if size > MAX_COPIES * needed:
                return over_budget("traffic", f"{source} has sent {dest} {size} bytes for {needed} bytes of state")
        return None
