"""The signs of harm that steer the hunts of an edited specification; see `compiled/runtime/hunt/suspicion.hpp`."""

from __future__ import annotations

from ...model.structs import Struct, replace


class Signs(Struct, eq=True):
    """The signs of harm that the walks of a hunt have met."""

    states: tuple[str, ...] = ()
    """The serialised states before and after the shallowest new step. A new initial state stands alone."""
    level: int = 0
    """The level of the last of these states, or 0 if there are none."""
    names: tuple[str, ...] = ()
    """The strings to which they refer by rank."""
    failure: str = ""
    """The first error in an evaluation of the original."""
    has_broken_lemma: bool = False
    met_probes: frozenset[int] = frozenset()
    """The positions, among all probes, of those that were FALSE on a new step."""

    def combined_with(self, later: Signs) -> Signs:
        is_shallower = later.level and not 0 < self.level <= later.level
        failure = self.failure or later.failure
        has_broken_lemma = self.has_broken_lemma or later.has_broken_lemma
        shallowest = later if is_shallower else self
        met_probes = self.met_probes | later.met_probes
        return replace(shallowest, failure=failure, has_broken_lemma=has_broken_lemma, met_probes=met_probes)
