"""Mutual TLS. Both sides show a certificate from the cluster's authority, and a member's certificate has its name."""

from __future__ import annotations

import ssl
from dataclasses import dataclass
from pathlib import Path

from ..errors import ServiceError


@dataclass(frozen=True, slots=True)
class Tls:
    """The PEM files that authenticate one member or client.

    `certificate` is signed by `authority`, which the whole cluster shares. A member's certificate has its name as a DNS
    subject alternative name; a client's may have any other. `key` has no passphrase.
    """

    certificate: str | Path
    key: str | Path
    authority: str | Path

    def accepting(self) -> ssl.SSLContext:
        """Return the context for incoming connections. Raises ServiceError if a file is invalid."""
        context = self._load(ssl.PROTOCOL_TLS_SERVER)
        context.verify_mode = ssl.CERT_REQUIRED
        return context

    def connecting(self) -> ssl.SSLContext:
        """Return the context for outgoing connections. Pass the member's name as `server_hostname`."""
        return self._load(ssl.PROTOCOL_TLS_CLIENT)

    def _load(self, side: int) -> ssl.SSLContext:
        context = ssl.SSLContext(side)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        try:
            context.load_cert_chain(self.certificate, self.key, password=_no_passphrase)
            context.load_verify_locations(self.authority)
        except (OSError, ValueError) as error:
            files = f"{self.certificate}, {self.key}, {self.authority}"
            raise ServiceError(f"no certificate, key and authority in {files}: {error}") from error
        return context


def names_in(certificate: object) -> frozenset[str]:
    """Return the DNS names in a result of `SSLObject.getpeercert`."""
    found = certificate.get("subjectAltName", ()) if isinstance(certificate, dict) else ()
    return frozenset(value for kind, value in found if kind == "DNS")


def _no_passphrase() -> str:
    """Refuse an encrypted key, because a prompt on the terminal would block an unattended member."""
    raise ValueError("the key has a passphrase")
