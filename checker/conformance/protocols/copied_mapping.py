"""Keeps copies of the mapping of RaftExtended working, as the releases up to 0.5.0 bundled it.

They name `Spec`, which then had two steps that are now only in `SpecByName`. One of these can elect two leaders, so a
copy also gets the invariant that the bundled mapping has gained for that reason.
"""

from __future__ import annotations

from dataclasses import replace

from ....model.semantics.resolved import ResolvedModule
from ..mapping import Mapping


def migrate_copied_mapping(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Return `mapping` with the steps that it meant, if it is such a copy. Later copies have situations."""
    has_moved_steps = module.name == "RaftExtended" and "SpecByName" in module.definitions
    is_earlier_copy = mapping.specification == "Spec" and not mapping.situations
    if not (has_moved_steps and is_earlier_copy):
        return mapping
    invariants = tuple(dict.fromkeys(["ElectionSafety", *mapping.invariants]))
    return replace(mapping, specification="SpecByName", invariants=invariants)
