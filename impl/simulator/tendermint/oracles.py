"""The Tendermint-specific part of the checks in `comitia.impl.simulator.agreement`.

The base class describes each method. A *polka* is a quorum of prevotes for one value in one round. *Amnesia* is a
prevote against the replica's own lock, without a polka that would release it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, cast

from ...agreement.certificates import is_certified
from ...agreement.evidence import Evidence, Statement, has_signed_both, is_convincing
from ...signing import Signed, Votes
from ...tendermint import TendermintCore, investigate
from ...tendermint.accountability import Amnesia
from ...tendermint.messages import MAX_MISSED_ROUNDS, Certified, Precommit, Prevote, Proposal
from .. import agreement
from ..violations import Finding


class Oracles(agreement.Oracles):
    """Checks Tendermint replicas."""

    def signed_by(self, node: str, message: Any) -> Iterable[Statement]:
        signed = message.propose if isinstance(message, Proposal) else message
        if not isinstance(signed, Signed) or signed.sender != node:
            return ()
        is_binding = isinstance(message, Proposal) or isinstance(signed.content, Prevote | Precommit)
        return [signed.content] if is_binding else ()

    def is_proven(self, core: Any, decided: Certified) -> bool:
        return is_certified(self.authentication, self.electorate, decided.certificate)

    def evidence(self, first: Certified, second: Certified, cores: Iterable[TendermintCore]) -> Sequence[Any]:
        polkas = [polka for core in cores for polka in core.polkas(first.height)]
        return investigate(self.authentication, self.config, first.certificate, second.certificate, polkas)

    def is_convincing(self, proof: Evidence | Amnesia) -> bool:
        """Amnesia rests on the absence of a polka, so a third party can verify only its two votes."""
        if isinstance(proof, Evidence):
            return is_convincing(self.authentication, proof)
        first = proof.first.content
        second = proof.second.content
        return (
            isinstance(first, Precommit)
            and isinstance(second, Prevote)
            and first.place < second.place
            and first.digest != second.digest
            and has_signed_both(self.authentication, proof.first, proof.second)
        )

    def can_prove(self, core: TendermintCore, height: int) -> bool:
        """Require valid polkas of that height, among them one for each value that the replica has precommitted."""
        polkas = core.polkas(height)
        shown = {(polka.vote.place, polka.vote.digest) for polka in polkas}
        precommits = [
            cast(Precommit, vote)
            for (node, kind, place), vote in self._signed.items()
            if node == core.replica_id and kind is Precommit and place[0] == height
        ]
        for polka in polkas:
            if polka.vote.height != height or not is_certified(self.authentication, self.electorate, polka):
                return False
        if "lock" in self.edited_rules:
            return True
        return all(vote.digest is None or (vote.place, vote.digest) in shown for vote in precommits)

    def check_blame(self, cores: Sequence[Any]) -> Finding | None:
        """Also check that incomplete input accuses no correct replica: it must be refused, or suffice."""
        if self.forks and not self.edited_rules:
            first, second = self.forks[0]
            unsigned = replace(second.certificate, votes=Votes(0, ()))
            polkas = [polka for core in cores for polka in core.polkas(first.height)]
            later = [polka for polka in polkas if polka.vote.digest == second.certificate.vote.digest]
            # Try no polkas, only those for the second value, and a second decision without signatures.
            for commit, shown in ((second.certificate, []), (second.certificate, later), (unsigned, polkas)):
                with suppress(ValueError):
                    proofs = investigate(self.authentication, self.config, first.certificate, commit, shown)
                    if commit is unsigned or not {proof.culprit for proof in proofs} <= self._faulty:
                        return Finding("blame", f"incomplete evidence leads to {proofs}")
        return super().check_blame(cores)

    def excess(self, core: TendermintCore) -> str | None:
        """Allow a prevote and a precommit of each replica in each of `MAX_MISSED_ROUNDS` rounds."""
        votes = core.votes_stored
        return f"{votes} votes" if votes > 2 * MAX_MISSED_ROUNDS * len(self.config.replicas) else None
