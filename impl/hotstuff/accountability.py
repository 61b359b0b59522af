"""Identifies the faulty replicas after correct HotStuff replicas have decided differently.

Two conflicting blocks can be committed only if more than a third of the replicas break one of two rules:

  equivocation  A replica votes for two blocks in one view.
  amnesia       A replica votes against its lock. One vote shows that it was locked on a block X: its vote for the
                grandchild of X in chained HotStuff, or its commit vote for X in basic HotStuff. A later vote is for a
                block whose parent is older than X.

Blocks contain the digests of their parents and votes contain the digests of blocks, so the votes in two commitments
suffice to prove either offence. The two variants lock differently: pass `is_basic=True` for basic HotStuff.

A commitment stays valid for ever, but a replica can produce one only for a height that it has not pruned.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import TypeAlias

from ..agreement.certificates import Electorate, is_certified, votes_in_both
from ..agreement.evidence import Evidence, contradict, has_signed_both
from ..common.encoding import digest_of
from ..signing import Authentication, Signed
from .config import Config
from .messages import COMMIT, GENESIS, PREPARE, Block, Header, QuorumCertificate, Vote


@dataclass(frozen=True, slots=True)
class Commitment:
    """Proof that the first of `blocks` is committed.

    Each block is certified by the next, and the last by `certificate`, which triggers the commit. `before` is the
    header of the first block's parent, or None if that is the genesis block.
    """

    before: Header | None
    blocks: tuple[Block, ...]
    certificate: QuorumCertificate

    def certificates(self) -> Iterator[tuple[Block, QuorumCertificate]]:
        """Return pairs of a block and its certificate."""
        from_children = [block.justify for block in self.blocks[1:]]
        return zip(self.blocks, [*from_children, self.certificate], strict=True)


@dataclass(frozen=True, slots=True)
class Amnesia:
    """Two votes of one replica, the second of which violates the lock that the first implies.

    `first` is for the last block of `locking`, and locks the replica on the first block of `locking`. `second` is for
    the block `conflicting`, whose parent is `parent`.
    """

    first: Signed[Vote]
    second: Signed[Vote]
    locking: tuple[Header, ...]
    conflicting: Header
    parent: Header | None

    @property
    def culprit(self) -> str:
        return self.first.sender


Proof: TypeAlias = Evidence | Amnesia


def is_committed(
    authentication: Authentication, config: Electorate, commitment: Commitment, *, is_basic: bool = False
) -> bool:
    """Return True if the commitment's blocks form a chain, satisfy the commit rule and are all certified."""
    return _meets_commit_rule(commitment, is_basic) and is_certified_chain(authentication, config, commitment)


def is_certified_chain(authentication: Authentication, config: Electorate, commitment: Commitment) -> bool:
    """Return True if the commitment's blocks form a chain and are all certified, whatever the commit rule is."""
    blocks = commitment.blocks
    if not blocks or blocks[0].header.parent != _digest(commitment.before):
        return False
    if any(child.header.parent != parent.digest for parent, child in pairwise(blocks)):
        return False
    return all(
        certificate.vote.block == block.digest and is_certified(authentication, config, certificate)
        for block, certificate in commitment.certificates()
    )


def _meets_commit_rule(commitment: Commitment, is_basic: bool) -> bool:
    blocks = commitment.blocks
    if is_basic:
        return bool(blocks) and commitment.certificate.vote.phase == COMMIT
    if len(blocks) < 3:
        return False
    block, child, grandchild = blocks[-3:]
    return grandchild.header.view == child.header.view + 1 == block.header.view + 2


def evidence_of(config: Config, one: Commitment, other: Commitment) -> tuple[Proof, ...]:
    """Return evidence against the replicas that caused two conflicting commitments; none if they do not conflict."""
    if one.before != other.before or one.blocks[0].digest == other.blocks[0].digest:
        return ()
    # The chains fork at their first blocks. So if both have a block of one view, the common signers equivocated.
    votes = {block.header.view: certificate for block, certificate in one.certificates()}
    for block, certificate in other.certificates():
        if block.header.view in votes:
            return tuple(Evidence(*both) for both in votes_in_both(config, votes[block.header.view], certificate))
    first, second = sorted((one, other), key=lambda commitment: commitment.blocks[-1].header.view)
    return tuple(_amnesia(config, first, second))


def _amnesia(config: Config, first: Commitment, second: Commitment) -> Iterator[Amnesia]:
    """Yield evidence from the earliest certificate in `second` that is later than the lock of `first`."""
    length = 1 if first.certificate.vote.phase == COMMIT else 3
    locking = tuple(block.header for block in first.blocks[-length:])
    parent = second.before
    for block, certificate in second.certificates():
        if block.header.view > locking[-1].view:
            for locked, against in votes_in_both(config, first.certificate, certificate):
                yield Amnesia(locked, against, locking, block.header, parent)
            return
        parent = block.header


def is_convincing(authentication: Authentication, proof: Proof, *, is_basic: bool = False) -> bool:
    """Return True if `proof` shows that its culprit broke a rule. This needs no state of any replica."""
    first = proof.first.content
    second = proof.second.content
    if isinstance(proof, Amnesia):
        is_forbidden = _breaks_lock(proof, is_basic)
    elif isinstance(first, Vote) and isinstance(second, Vote):
        is_forbidden = first.view == second.view and first.block != second.block
    else:
        is_forbidden = contradict(first, second)
    return is_forbidden and has_signed_both(authentication, proof.first, proof.second)


def _breaks_lock(proof: Amnesia, is_basic: bool) -> bool:
    """Return True if the headers in `proof` belong to its votes, and the second vote violates the first one's lock.

    It does if it is for a later view, but for a block whose parent is older than the locked block, `locking[0]`.
    """
    first = proof.first.content
    second = proof.second.content
    locking = proof.locking
    locking_length, locking_phase = (1, COMMIT) if is_basic else (3, PREPARE)
    fits_votes = (
        len(locking) == locking_length
        and first.phase == locking_phase
        and first.block == digest_of(locking[-1])
        and second.block == digest_of(proof.conflicting)
        and all(child.parent == digest_of(parent) for parent, child in pairwise(locking))
        and proof.conflicting.parent == _digest(proof.parent)
    )
    if not fits_votes:
        return False
    parent_view = 0 if proof.parent is None else proof.parent.view
    return proof.conflicting.view > locking[-1].view and parent_view < locking[0].view


def _digest(header: Header | None) -> bytes:
    return GENESIS if header is None else digest_of(header)
