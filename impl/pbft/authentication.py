"""Selects the PBFT messages that may carry MACs instead of signatures. The rest is in `comitia.impl.signing`."""

from __future__ import annotations

from .. import signing
from ..signing import TAG_BYTES, Keyring, Scheme, SymmetricKeyring, mac
from .messages import Commit, FetchBatch, FetchState, Reply, Status

__all__ = ["NEVER_SHOWN", "TAG_BYTES", "Authentication", "Keyring", "Scheme", "SymmetricKeyring", "mac"]

NEVER_SHOWN: frozenset[type] = frozenset({Commit, Reply, Status, FetchBatch, FetchState})
"""The messages that never go into a certificate. Their receiver need not convince a third party, so a MAC suffices."""


class Authentication(signing.Authentication):
    """Authenticates the messages that one member of a PBFT cluster sends and receives."""

    never_shown = NEVER_SHOWN
