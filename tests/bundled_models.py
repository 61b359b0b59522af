"""Selects the bundled models on which a property of the engines is tested."""

import pytest


def one_for_each_module(models, preferred=()):
    """Return one case for each root module, since its models differ only in constants and checked properties.

    The models named by `preferred` stand for their modules. Any other module gets its largest model without a seeded
    bug, if it has one.
    """
    by_preference = sorted(models, key=lambda model: (model.name in preferred, not model.bug, model.generated or 0))
    chosen = {model.module: model for model in by_preference}
    assert set(preferred) <= {model.name for model in chosen.values()}, "`preferred` needs models of different modules"
    return [pytest.param(model, id=model.name) for _, model in sorted(chosen.items())]
