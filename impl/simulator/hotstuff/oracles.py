"""The HotStuff-specific part of the checks in `comitia.impl.simulator.agreement`.

The base class describes each method. The proof of a decision is a `Commitment`; see
`comitia.impl.hotstuff.accountability`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, ClassVar

from ...agreement.evidence import Statement
from ...hotstuff import Block, HotStuffCore
from ...hotstuff.accountability import Commitment, Proof, evidence_of, is_certified_chain, is_committed, is_convincing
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
        match message:
            case Proposal():
                parts = [message.header]
            case NewView():
                parts = [message.timeout, message.vote]
            case Signed(_, Vote()):
                parts = [message]
            case _:
                return []
        return [part.content for part in parts if isinstance(part, Signed) and part.sender == node]

    def is_proven(self, core: HotStuffCore, decided: Block) -> bool:
        return self.can_prove(core, decided.height)

    def excess(self, core: HotStuffCore) -> str | None:
        """Allow `BRANCHES` undecided blocks, and one more for each view since the last decided block."""
        views = core.position.view - core.last_view
        return f"{core.blocks_stored} blocks of {views} views" if core.blocks_stored > BRANCHES + views else None

    def proof_of(self, core: HotStuffCore, decided: Block) -> Any:
        return core.commitment(decided.height)

    def evidence(self, first: Commitment, second: Commitment, cores: Iterable[HotStuffCore]) -> Sequence[Proof]:
        return evidence_of(self.config, first, second)

    def is_convincing(self, proof: Proof) -> bool:
        return is_convincing(self.authentication, proof, is_basic=self.is_basic)

    def can_prove(self, core: HotStuffCore, height: int) -> bool:
        commitment = core.commitment(height)
        if "commit" in self.edited_rules:
            is_proof = is_certified_chain(self.authentication, self.electorate, commitment)
        else:
            is_proof = is_committed(self.authentication, self.electorate, commitment, is_basic=self.is_basic)
        return is_proof and commitment.blocks[0].height == height


class BasicOracles(Oracles):
    """Checks replicas of basic HotStuff, where one certificate commits a block."""

    is_basic = True
