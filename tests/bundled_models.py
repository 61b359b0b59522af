"""Selects the bundled models on which a property of the engines is tested."""

import pytest


def one_for_each_module(models, in_gate=()):
    """Return one case for each root module, since its models differ only in constants and checked properties.

    The models named by `in_gate` stand for their modules. Any other module gets its largest model without a seeded bug,
    if it has one, in the full tier.
    """
    by_preference = sorted(models, key=lambda model: (model.name in in_gate, not model.bug, model.generated or 0))
    chosen = {model.module: model for model in by_preference}
    assert set(in_gate) <= {model.name for model in chosen.values()}, "`in_gate` must name models of different modules"
    return [
        pytest.param(model, id=model.name, marks=[] if model.name in in_gate else [pytest.mark.full])
        for _, model in sorted(chosen.items())
    ]
