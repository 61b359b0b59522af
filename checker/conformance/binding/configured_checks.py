"""Takes the formulas, invariants and properties that a mapping does not name from the module's `.cfg` file."""

from __future__ import annotations

from dataclasses import replace

from ....model.config import read_config
from ....model.files import read_source
from ....model.semantics import ir
from ....model.semantics.resolved import ResolvedModule
from ..account import left_out
from ..mapping import CHECKS, FORMULAS, Mapping
from .constants import config_path, model_config


def with_configured_formulas(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Take each of INIT, NEXT and SPECIFICATION that the mapping does not replace, or else add a doubt."""
    named = set(FORMULAS).intersection(mapping.named_formulas)
    if "specification" in named or len(named) == 2:
        return mapping
    file, config = model_config(module, mapping)
    for key in FORMULAS:
        formula = getattr(config, key)
        if formula is None or key in named:
            continue
        definition = module.definitions.get(formula.name)
        if definition is None:
            reason = "the module lacks it"
        elif key == "specification" and named:
            default = mapping.next if "init" in named else mapping.init
            if _calls(definition.body, default):
                continue
            reason = "the mapping replaces only a part of it"
        else:
            mapping = replace(mapping, **{key: formula.name})
            continue
        text = f"{key.upper()} {formula.name} of {file} was not used, since {reason}"
        cure = "Name `init` and `next`, or `specification`, at the top of the mapping."
        mapping = replace(mapping, unapplied=(*mapping.unapplied, left_out(f"formula {formula.name}", text, cure)))
    return mapping


def _calls(node: ir.Node, name: str) -> bool:
    """Test whether a formula itself uses the definition `name`."""
    is_call = isinstance(node, ir.Call) and node.target.name == name
    return is_call or any(_calls(child, name) for child in ir.children(node))


def with_configured_checks(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Add the configuration's formulas of each kind for which the mapping has no key. Raises SpecError."""
    kinds = [kind for kind in CHECKS if kind not in mapping.named_formulas]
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
