"""The records of `comitia measure`, the expected cost of PBFT, and a keyring that counts signatures and MACs."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from ..signing import Scheme, SymmetricKeyring

AUTHENTICATORS = ("signatures made", "signatures checked", "codes made", "codes checked")


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of one decision. Only the signatures and MACs (`codes`) of servers are counted, not those of clients."""

    messages: float
    client_messages: float
    signatures_made: float
    signatures_checked: float
    codes_made: float
    codes_checked: float
    delays: float


@dataclass(frozen=True, slots=True)
class Measurement:
    """The result for a cluster of `servers` that tolerates `faults`. `kinds` counts the messages by type."""

    protocol: str
    servers: int
    faults: int
    cost: Cost
    expected: Cost
    kinds: dict[str, float]


def expected_pbft(servers: int, scheme: Scheme) -> Cost:
    """Return the expected cost of a PBFT decision.

    n - 1 pre-prepares, (n - 1)^2 prepares and n(n - 1) commits are 2n(n - 1) messages. The client adds a request and n
    replies, and waits 5 delays. Servers sign a pre-prepare, n - 1 prepares, n commits and n replies. With
    authenticators, commits and replies carry a MAC per receiver instead. Each server verifies the request and every
    message that it receives.
    """
    n = servers
    messages = 2 * n * (n - 1)
    if scheme is Scheme.SIGNATURES:
        return Cost(messages, 1 + n, 1 + (n - 1) + n + n, messages + n, 0, 0, 5)
    commits = n * (n - 1)
    return Cost(messages, 1 + n, 1 + (n - 1), messages - commits + n, commits + n, commits, 5)


class CountingKeyring(SymmetricKeyring):
    """A keyring that counts its operations in `counts`, under the names in `AUTHENTICATORS`."""

    def __init__(self, member: str, secrets: dict[str, bytes], counts: Counter[str]) -> None:
        super().__init__(member, secrets)
        self._counts = counts

    def sign(self, content: bytes) -> bytes:
        self._counts["signatures made"] += 1
        return super().sign(content)

    def verifies(self, signer: str, content: bytes, signature: bytes) -> bool:
        self._counts["signatures checked"] += 1
        return super().verifies(signer, content, signature)

    def tag(self, receiver: str, content: bytes) -> bytes:
        self._counts["codes made"] += 1
        return super().tag(receiver, content)

    def has_tag(self, sender: str, content: bytes, tag: bytes) -> bool:
        self._counts["codes checked"] += 1
        return super().has_tag(sender, content, tag)
