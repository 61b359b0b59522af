"""Takes the invariants and the properties from the module's `.cfg` file, for a mapping that names none of its own."""

from __future__ import annotations

from dataclasses import replace

from ....model.config import read_config
from ....model.files import read_source
from ....model.semantics.resolved import ResolvedModule
from ..mapping import CHECKS, Mapping
from .constants import config_path


def with_configured_checks(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Add the configuration's formulas of each kind for which the mapping has no key. Raises SpecError."""
    kinds = [kind for kind in CHECKS if kind not in mapping.named_checks]
    path = config_path(module, mapping) if kinds else None
    if path is None:
        return mapping
    config = read_config(read_source(path))
    for kind in kinds:
        names = tuple(dict.fromkeys(formula.name for formula in getattr(config, kind)))
        # `constants_from` may name the configuration of a model that extends the module. The account lists the others.
        defined = [name for name in names if name in module.definitions]
        checked = tuple(dict.fromkeys([*getattr(mapping, kind), *defined]))
        mapping = replace(mapping, configured=(*mapping.configured, *names), **{kind: checked})
    return mapping
