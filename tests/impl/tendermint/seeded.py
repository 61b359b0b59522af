"""Variants of the Tendermint core that each lack one rule, to check that a missing rule is detected.

Each is paired with a simulator attack that exposes it within a few seeds.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from comitia.impl.common.encoding import Digest
from comitia.impl.tendermint import DurableState, Signed, TendermintCore
from comitia.impl.tendermint.effects import Choice
from comitia.impl.tendermint.messages import Certificate, Prevote, Proposal

from ..seeded import SeededBug


class WithoutPrevoteQuorum(TendermintCore):
    """Precommits what a correct replica has prevoted"""

    def _is_polka(self, voters: Collection[str]) -> bool:
        return self.config.has_correct(voters)


class WithoutPrecommitQuorum(TendermintCore):
    """Decides on what a correct replica has precommitted"""

    def _is_commit(self, voters: Collection[str]) -> bool:
        return self.config.has_correct(voters)


class WithoutLock(TendermintCore):
    """Votes for other values than it is locked on"""

    def _lock_allows(self, digest: Digest, proof_round: int) -> bool:
        return True


class WithoutKeepLock(TendermintCore):
    """Gives up its lock when a quorum prevotes nil"""

    def _locked_after(self, round_: int) -> Choice | None:
        has_nil_polka = self._is_polka(self._ballots.votes_for(Prevote, round_, None))
        return None if has_nil_polka else self.position.locked


class WithoutPersistVotes(TendermintCore):
    """Remembers after a crash what was decided, and nothing else"""

    def __init__(self, replica_id: str, config: Any, authentication: Any, application: Any, durable: Any) -> None:
        kept = DurableState(type(durable.position)(durable.position.height), durable.decisions)
        super().__init__(replica_id, config, authentication, application, kept)


class WithoutCheckProof(TendermintCore):
    """Believes any proposer that a quorum has prevoted what it proposes"""

    def _is_proven(self, proposal: Proposal) -> bool:
        return True


class WithoutCheckCertificates(TendermintCore):
    """Takes any certificate for one of a quorum"""

    def _is_certified(self, certificate: Certificate) -> bool:
        return True


class WithoutCheckSignatures(TendermintCore):
    """Counts votes whoever has signed them"""

    def _is_authentic(self, message: Signed[object]) -> bool:
        return True


class WithoutCheckProposer(TendermintCore):
    """Votes for proposals of replicas whose turn it is not"""

    def _may_propose(self, sender: str, height: int, round_: int) -> bool:
        return sender != self.replica_id or super()._may_propose(sender, height, round_)


class WithoutCheckValue(TendermintCore):
    """Votes for what its application refuses"""

    def _is_valid(self, value: bytes) -> bool:
        return True


class WithoutJumpWithCorrect(TendermintCore):
    """Goes on to a round because a single replica is there"""

    def _may_jump(self, heard: Collection[str]) -> bool:
        return True


SEEDED_BUGS: dict[str, SeededBug] = {
    bug.guard: bug
    for bug in (
        SeededBug("PrevoteQuorum", WithoutPrevoteQuorum, "equivocation"),
        SeededBug("PrecommitQuorum", WithoutPrecommitQuorum, "equivocation"),
        SeededBug("Lock", WithoutLock, "equivocation", has_round_faults=True),
        SeededBug("KeepLock", WithoutKeepLock, "twins", has_round_faults=True),
        SeededBug("PersistVotes", WithoutPersistVotes, "twins"),
        SeededBug("CheckProof", WithoutCheckProof, "bad-proofs", has_round_faults=True),
        SeededBug("CheckCertificates", WithoutCheckCertificates, "forgery"),
        SeededBug("CheckSignatures", WithoutCheckSignatures, "forgery"),
        SeededBug("CheckProposer", WithoutCheckProposer, "forgery"),
        SeededBug("CheckValue", WithoutCheckValue, "forgery"),
        SeededBug("JumpWithCorrect", WithoutJumpWithCorrect, "forgery"),
    )
}
