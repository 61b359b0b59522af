"""The service that simulated PBFT replicas run. Its state depends on the order of all executed operations."""

from __future__ import annotations

import hashlib


class ChainService:
    """Answers each operation with the count and a digest of all operations so far, so a wrong order shows."""

    def __init__(self, state: bytes = b"0:") -> None:
        self.state = state

    def execute(self, operation: bytes) -> bytes:
        digest = hashlib.sha256(self.state + operation).hexdigest()[:16]
        self.state = b"%d:%b" % (entries_of(self.state) + 1, digest.encode())
        return self.state


def entries_of(result: bytes) -> int:
    """Return the operation count in a result, or 0 if it is not a result of this service."""
    count = result.partition(b":")[0]
    return int(count) if count.isdigit() and len(count) < 10 else 0
