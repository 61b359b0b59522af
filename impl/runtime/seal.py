"""Seals a cluster, so that its final state can move to a successor without the loss of an acknowledged write.

This is reconfiguration with a stop sign, which works for protocols with fixed members. An administrator's client seals
a quorum. A sealed member acknowledges nothing to any other client, and exchanges no message with the members outside
that quorum, which therefore cannot decide or learn anything new. The administrator's export passes through the log
after all that was acknowledged, so it has the final state.

The seal is a note in the member's folder, and lasts until it is cancelled.

With a Byzantine protocol, no client or other member may be able to stop a member. So a request needs the certificate of
a named administrator, or a signature by the member's own key. That covers a challenge, which prevents a replay.
"""

from __future__ import annotations

import secrets
from typing import NamedTuple

import msgspec  # pyright: ignore[reportMissingImports]

from ..signing import Authentication
from .errors import StorageDamaged
from .network.requests import Answer, Kind, Status
from .network.transport import Incoming
from .storage.interface import SEALED, Notebook

_HARMLESS = frozenset({Kind.STATUS, Kind.SEAL})


class SealRequest(NamedTuple):
    """A request to seal a member together with `members`, or to remove the seal if there are none.

    Only the client that has set a seal can remove it, unless the request `is_forced`.
    """

    members: tuple[str, ...]
    is_forced: bool = False
    signature: bytes = b""

    def signed_part(self, challenge: bytes) -> bytes:
        """Return the content to sign, with a prefix that no signed message of a protocol begins with."""
        return b"seal:" + msgspec.msgpack.encode((challenge, self.members, self.is_forced))


class Seal:
    """The seal of one member."""

    def __init__(self) -> None:
        self.is_set = False
        self._members: tuple[str, ...] = ()
        self._sealer: str | None = None
        self._notebook: Notebook | None = None
        self._signer: Authentication | None = None

    def restore(self, notebook: Notebook | None, signer: Authentication | None) -> None:
        """Read the stored seal of the member with the keys `signer`. Raises ServiceError."""
        self._notebook, self._signer = notebook, signer
        if notebook is not None and (note := notebook.read_note(SEALED)) is not None:
            try:
                self._members = msgspec.json.decode(note, type=tuple[str, ...])
            except ValueError as error:
                raise StorageDamaged(notebook.path_of_note(SEALED), 0, str(error)) from error
            self.is_set = bool(self._members)

    def excludes(self, member: str) -> bool:
        """Return True if no message may pass to or from `member`."""
        return self.is_set and member not in self._members

    def withholds(self, client: str, kind: Kind, status: Status) -> bool:
        """Return True if `client` must not get an answer with `status` to a request of `kind`."""
        is_result = status in (Status.DONE, Status.FAILED)
        return self.is_set and is_result and client != self._sealer and kind not in _HARMLESS

    def request_received(self, connection: Incoming, body: bytes, answer: Answer, is_administrator: bool) -> None:
        """Handle a request of the kind SEAL. Raises ValueError if it is malformed, and StorageFailed."""
        if not body:
            connection.challenge = secrets.token_bytes(16)
            answer(Status.DONE, connection.challenge)
            return
        request = msgspec.msgpack.decode(body, type=SealRequest)
        challenge, connection.challenge = connection.challenge, b""
        if not (is_administrator or self._is_authentic(request, challenge)):
            answer(Status.REFUSED, b"this needs the member's private key in keys/, or an administrator's certificate")
        elif self._notebook is None:
            answer(Status.REFUSED, b"its storage cannot keep a seal")
        elif self.is_set and connection.sender != self._sealer and not request.is_forced:
            answer(Status.REFUSED, b"another replacement has sealed it; finish that, or run `comitia replace --cancel`")
        else:
            self._notebook.write_note(SEALED, msgspec.json.encode(request.members) + b"\n")
            self._members, self._sealer, self.is_set = request.members, connection.sender, bool(request.members)
            answer(Status.DONE, b"")

    def _is_authentic(self, request: SealRequest, challenge: bytes) -> bool:
        if self._signer is None:
            return True
        keyring = self._signer.keyring
        return bool(challenge) and keyring.verifies(keyring.member, request.signed_part(challenge), request.signature)
