"""Variants of the HotStuff core that each lack one rule, to check that a missing rule is detected.

Each is paired with a simulator attack that exposes it within a few seeds.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from comitia.impl.hotstuff import BasicHotStuffCore, Block, DurableState, HotStuffCore, Position, Signed
from comitia.impl.hotstuff.messages import (
    GENESIS,
    GENESIS_CERTIFICATE,
    PRE_COMMIT,
    QuorumCertificate,
    ViewCertificate,
    Vote,
)

from ..seeded import SeededBug


class WithoutVoteQuorum(HotStuffCore):
    """Takes the votes of f + 1 replicas for a certificate"""

    def _is_enough(self, voters: Collection[str]) -> bool:
        return self.config.has_correct(voters)


class WithoutTimeoutQuorum(HotStuffCore):
    """Leaves a view because f + 1 replicas have given it up"""

    def _is_given_up(self, voters: Collection[str]) -> bool:
        return self.config.has_correct(voters)


class WithoutLock(HotStuffCore):
    """Votes against its lock"""

    def _lock_allows(self, justify: QuorumCertificate) -> bool:
        return True


class WithoutLockOnParent(HotStuffCore):
    """Is locked on a block when the third after it is proposed, not the second"""

    def _locked_by(self, block: Block) -> QuorumCertificate:
        parent = self._tree.get(block.header.parent)
        return GENESIS_CERTIFICATE if parent is None else parent.justify


class WithoutConsecutiveViews(HotStuffCore):
    """Commits a block with two certified ones after it, whatever their views"""

    def _is_committed_by(self, grandchild: Block, child: Block) -> bool:
        return True


class WithoutKeepTimeout(HotStuffCore):
    """Votes in a view that it has given up"""

    def _may_vote(self, view: int) -> bool:
        last = self.position.vote
        return view == self.position.view and (last is None or last.content.view < view)


class WithoutPersistVotes(HotStuffCore):
    """Remembers after a crash what was decided, and nothing else"""

    def __init__(self, replica_id: str, config: Any, authentication: Any, application: Any, durable: Any) -> None:
        known, decisions = durable.position, durable.decisions
        digest = decisions[-1].digest if decisions else GENESIS
        position = Position(view=known.view, entry=known.entry, committed=digest, committed_height=len(decisions))
        super().__init__(replica_id, config, authentication, application, DurableState(position, decisions))


class WithoutCheckCertificates(HotStuffCore):
    """Takes any certificate for one of a quorum"""

    def _is_certified(self, certificate: ViewCertificate) -> bool:
        return True


class WithoutCheckEntry(HotStuffCore):
    """Follows others into a view without proof that the one before has ended"""

    def _proves_entry(self, view: int, certified: QuorumCertificate, entry: ViewCertificate | None) -> bool:
        return True


class WithoutCheckSignatures(HotStuffCore):
    """Counts votes whoever has signed them"""

    def _is_authentic(self, message: Signed[object]) -> bool:
        return True


class WithoutCheckLeader(HotStuffCore):
    """Votes for proposals of replicas whose turn it is not"""

    def _may_propose(self, sender: str, view: int) -> bool:
        return sender != self.replica_id or super()._may_propose(sender, view)


class WithoutCheckValue(HotStuffCore):
    """Votes for what its application refuses"""

    def _is_valid(self, block: Block) -> bool:
        return True


class WithoutBasicLock(BasicHotStuffCore):
    """In basic HotStuff, is locked on nothing"""

    def _is_locked_by(self, vote: Vote) -> bool:
        return False


class WithoutLastPhase(BasicHotStuffCore):
    """In basic HotStuff, commits a block one phase too early"""

    def _is_final(self, vote: Vote) -> bool:
        return vote.phase >= PRE_COMMIT


class WithoutKeepBasicTimeout(BasicHotStuffCore):
    """In basic HotStuff, confirms a block in a view that it has given up"""

    def _may_confirm(self, vote: Vote) -> bool:
        last = self.position.vote
        return vote.view == self.position.view and (last is None or last.content.place < vote.place)


SEEDED_BUGS: dict[str, SeededBug] = {
    bug.guard: bug
    for bug in (
        SeededBug("VoteQuorum", WithoutVoteQuorum, "equivocation"),
        SeededBug("TimeoutQuorum", WithoutTimeoutQuorum, "forgery"),
        SeededBug("Lock", WithoutLock, "bad-proofs", has_round_faults=True),
        SeededBug("LockOnParent", WithoutLockOnParent, "bad-proofs"),
        SeededBug("ConsecutiveViews", WithoutConsecutiveViews, "silence"),
        SeededBug("KeepTimeout", WithoutKeepTimeout, "delay"),
        SeededBug("PersistVotes", WithoutPersistVotes, "twins"),
        SeededBug("CheckCertificates", WithoutCheckCertificates, "forgery"),
        SeededBug("CheckEntry", WithoutCheckEntry, "forgery"),
        SeededBug("CheckSignatures", WithoutCheckSignatures, "forgery"),
        SeededBug("CheckLeader", WithoutCheckLeader, "forgery"),
        SeededBug("CheckValue", WithoutCheckValue, "forgery"),
        SeededBug("BasicLock", WithoutBasicLock, "withholding"),
        SeededBug("LastPhase", WithoutLastPhase, "withholding"),
        SeededBug("KeepBasicTimeout", WithoutKeepBasicTimeout, "delay"),
    )
}
