"""Verifies the checkpoint certificates and prepared certificates of PBFT."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ..signing import are_votes_for, make_votes, signers_of
from .authentication import Authentication
from .config import Config
from .messages import (
    GENESIS,
    Checkpoint,
    CheckpointCertificate,
    Prepare,
    PreparedCertificate,
    PrePrepare,
)

__all__ = ["are_votes_for", "is_prepared", "is_stable", "lowest", "make_votes", "signers_of"]


def is_stable(
    authentication: Authentication, config: Config, certificate: CheckpointCertificate, needed: int | None = None
) -> bool:
    """Return True if `needed` replicas, by default a quorum, have signed the checkpoint. The initial one needs none."""
    if certificate.sequence == 0:
        return certificate == GENESIS
    needed = config.quorum if needed is None else needed
    statement = Checkpoint(certificate.sequence, certificate.digest)
    has_quorum = certificate.votes.signers.bit_count() >= needed
    return has_quorum and are_votes_for(authentication, config, certificate.votes, statement)


def is_prepared(
    authentication: Authentication, config: Config, certificate: PreparedCertificate, needed: int | None = None
) -> bool:
    """Return True if the view's primary has signed the pre-prepare and `needed` backups matching PREPAREs.

    By default these replicas must be a quorum.
    A VIEW-CHANGE needs such a certificate for each batch that it reports (section 4.4).
    """
    needed = config.quorum - 1 if needed is None else needed
    place = (certificate.view, certificate.sequence, certificate.digest)
    primary = config.primary(certificate.view)
    votes = certificate.prepares
    return (
        votes.signers.bit_count() >= needed
        and primary not in signers_of(config, votes)
        and authentication.has_signed(primary, PrePrepare(*place), certificate.pre_prepare)
        and are_votes_for(authentication, config, votes, Prepare(*place))
    )


def lowest(config: Config, signatures: Mapping[str, bytes], count: int) -> dict[str, bytes]:
    """Return the first `count` signatures, in the order of the replicas in the configuration."""
    chosen: Iterable[str] = [replica for replica in config.replicas if replica in signatures][:count]
    return {replica: signatures[replica] for replica in chosen}
