"""The Tendermint-specific part of the checks in `comitia.impl.simulator.agreement`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ...certificates import is_certified
from ...evidence import Statement
from ...signing import Signed
from ...tendermint import TendermintCore, investigate
from ...tendermint.messages import MAX_MISSED_ROUNDS, Certified, Precommit, Prevote, Proposal
from .. import agreement


class Oracles(agreement.Oracles):
    """Checks Tendermint replicas."""

    def signed_by(self, node: str, message: Any) -> Iterable[Statement]:
        signed = message.propose if isinstance(message, Proposal) else message
        if not isinstance(signed, Signed) or signed.sender != node:
            return ()
        return [signed.content] if signed is not message or isinstance(signed.content, Prevote | Precommit) else ()

    def is_proven(self, core: Any, decided: Certified) -> bool:
        return is_certified(self.authentication, self.config, decided.certificate)

    def culprits(self, one: Certified, other: Certified, cores: Iterable[TendermintCore]) -> frozenset[str]:
        polkas = [polka for core in cores for polka in core.polkas(one.height)]
        proofs = investigate(self.authentication, self.config, one.certificate, other.certificate, polkas)
        return frozenset(proof.culprit for proof in proofs)

    def excess(self, core: TendermintCore) -> str | None:
        votes = core.votes_stored
        return f"{votes} votes" if votes > 2 * MAX_MISSED_ROUNDS * len(self.config.replicas) else None
