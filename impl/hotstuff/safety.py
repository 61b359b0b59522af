"""The safety rules of HotStuff: what a replica may accept, sign, lock on and commit.

No rule depends on time. Blocks, votes and timeouts are signed only here. A replica votes at most once per view, never
after it has timed out of the view, and never against its lock. Each rule is a method, so that a test can override it
and check that the bug is detected.

Numbers refer to the algorithms in Yin et al., "HotStuff: BFT consensus with linearity and responsiveness" (2019).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ..agreement import Application
from ..agreement.certificates import is_certified
from ..agreement.checkpointing import CheckpointingReplica
from ..common.encoding import digest_of
from ..signing import Authentication, Signed
from .config import Config
from .effects import DurableState, Position, Step
from .messages import (
    GENESIS_CERTIFICATE,
    PREPARE,
    Block,
    Header,
    Message,
    QuorumCertificate,
    Timeout,
    ViewCertificate,
    Vote,
)
from .tree import BlockTree


class SafetyRules(CheckpointingReplica[Position, Message, Block]):
    """The part of a replica that enforces the safety rules on its `position`."""

    def __init__(
        self,
        replica_id: str,
        config: Config,
        authentication: Authentication,
        application: Application,
        durable: DurableState,
    ) -> None:
        super().__init__(replica_id, config, authentication, application, durable)
        self.config = config
        base = None if durable.snapshot is None else durable.snapshot.offer.anchor.header
        self._tree = BlockTree(durable.decisions, durable.position.blocks, base)

    # Authentication --------------------------------------------------------------------------------------------------

    def _is_authentic(self, message: Signed[object]) -> bool:
        return self.authentication.is_authentic(message)

    def _may_propose(self, sender: str, view: int) -> bool:
        return sender == self.config.leader(view)

    def _is_enough(self, voters: Collection[str]) -> bool:
        return self.config.is_quorum(voters)

    def _is_certified(self, certificate: ViewCertificate) -> bool:
        """Return True if a quorum has signed the certificate. Those in the position are not verified again."""
        known = (GENESIS_CERTIFICATE, self.position.high, self.position.locked, self.position.entry)
        return certificate in known or is_certified(self.authentication, self.config, certificate)

    # Locks and commits (algorithm 5) ---------------------------------------------------------------------------------

    def _lock_allows(self, justify: QuorumCertificate) -> bool:
        """Return True if `justify` certifies the locked block, or a block of a later view."""
        parent, locked = justify.vote, self.position.locked.vote
        return parent.block == locked.block or parent.view > locked.view

    def _locked_by(self, block: Block) -> QuorumCertificate:
        """Return the lock that follows when `block` is certified: its parent's certificate, which a quorum has seen."""
        return block.justify

    def _is_committed_by(self, grandchild: Block, child: Block) -> bool:
        """Return True if certifying `grandchild` commits the parent of `child`: the three views are consecutive."""
        return grandchild.header.view == child.header.view + 1 == child.justify.vote.view + 2

    def _learn(self, certificate: QuorumCertificate) -> None:
        """Update the highest certificate, the lock and the commit from a certificate for a stored block."""
        block = self._tree.get(certificate.vote.block)
        if block is None:
            return
        before = self.position
        if certificate.vote.view > before.high.vote.view:
            self.position = replace(self.position, high=certificate)
        locked = self._locked_by(block)
        if locked.vote.view > before.locked.vote.view:
            self.position = replace(self.position, locked=locked)
        if self.position != before:
            self._record_step("Learn", block)
        child = self._tree.get(block.header.parent)
        if child is not None and self._is_committed_by(block, child):
            self._commit(self._tree.get(child.header.parent), certificate)

    def _commit(self, block: Block | None, proof: QuorumCertificate) -> None:
        """Commit `block` if it is stored and descends from the last committed block.

        A block on another branch is ignored. That happens only if more replicas are faulty than tolerated.
        """
        if block is None:
            return
        known = (self._tree.root, *(one.digest for one in self._tree.branch(block.digest)))
        if self.position.committed in known[:-1]:
            height = block.height
            self.position = replace(self.position, committed=block.digest, committed_height=height, proof=proof)
            self._record_step("Commit", block)

    def _record_step(self, action: str, block: Block | None = None) -> None:
        self._steps.append(Step(action, self.position, block))

    # Signing ---------------------------------------------------------------------------------------------------------

    def _may_vote(self, view: int) -> bool:
        """Return True if `view` is the current view and the replica has neither voted nor timed out in it."""
        return self.position.voted < view == self.position.view

    def _sign_block(self, value: bytes) -> tuple[Signed[Header], Block]:
        """Create and sign a child of the highest certified block (algorithm 4)."""
        high = self.position.high
        height = self._tree.height_of(high.vote.block) + 1
        header = self.authentication.sign(Header(self.position.view, height, high.vote.block, digest_of(value)))
        block = Block(header.content, value, high)
        self._record_step("Propose", block)
        return header, block

    def _sign_vote(self, vote: Vote) -> Signed[Vote]:
        signed = self.authentication.sign(vote)
        self.position = replace(self.position, voted=vote.view, vote=signed)
        self._record_step("SendVote" if vote.phase == PREPARE else "Confirm", self._tree.get(vote.block))
        return signed

    def _sign_timeout(self) -> Signed[Timeout]:
        view = self.position.view
        if self.position.given_up < view:
            self.position = replace(self.position, voted=view, given_up=view)
            self._record_step("SendTimeout")
        return self.authentication.sign(Timeout(view))
