"""The HotStuff-specific part of the checks in `comitia.impl.simulator.agreement`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, ClassVar

from ...evidence import Statement
from ...hotstuff import Block, HotStuffCore
from ...hotstuff.accountability import Commitment, evidence_of, is_committed, is_convincing
from ...hotstuff.core import VOTES_KEPT
from ...hotstuff.messages import NewView, Proposal, Vote
from ...signing import Signed
from .. import agreement

BRANCHES = 4 + VOTES_KEPT
"""The most branches that a replica keeps: see `HotStuffCore._prune`."""


class Oracles(agreement.Oracles):
    """Checks replicas of chained HotStuff."""

    is_basic: ClassVar[bool] = False

    def signed_by(self, node: str, message: Any) -> Iterable[Statement]:
        signed = [message.header] if isinstance(message, Proposal) else [message]
        if isinstance(message, NewView):
            signed = [message.timeout, message.vote]
        return [
            one.content
            for one in signed
            if isinstance(one, Signed) and one.sender == node and (one is not message or isinstance(one.content, Vote))
        ]

    def is_proven(self, core: HotStuffCore, decided: Block) -> bool:
        return is_committed(self.authentication, self.config, core.commitment(decided.height), is_basic=self.is_basic)

    def excess(self, core: HotStuffCore) -> str | None:
        views = core.position.view - core.last_view
        return f"{core.blocks_stored} blocks of {views} views" if core.blocks_stored > BRANCHES + views else None

    def proof_of(self, core: HotStuffCore, decided: Block) -> Any:
        return core.commitment(decided.height)

    def culprits(self, one: Commitment, other: Commitment, cores: Iterable[HotStuffCore]) -> frozenset[str]:
        proofs = evidence_of(self.config, one, other)
        return frozenset(
            proof.culprit for proof in proofs if is_convincing(self.authentication, proof, is_basic=self.is_basic)
        )


class BasicOracles(Oracles):
    """Checks replicas of basic HotStuff, where one certificate commits a block."""

    is_basic = True
