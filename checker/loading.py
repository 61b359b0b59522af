"""Loads the TLA+ module and the configuration of the model to check, and combines them into a `Problem`."""

from __future__ import annotations

from ..model.build import build_problem
from ..model.config import read_config
from ..model.files import is_file, read_source
from ..model.gc_pause import gc_paused
from ..model.modules.loader import load_module
from ..model.problem import Problem
from ..model.semantics.resolved import ResolvedModule
from ..model.source import Source
from .catalog import NO_SETTINGS, Target, find_target


def load_problem(target: Target) -> Problem:
    """Read the module and the configuration of a target. Raise SpecError if either is invalid."""
    with gc_paused():
        module = load_module(target.module, target.library)
        text = configuration(target, module)
        config = read_config(text)
        problem = build_problem(module, config)
        problem.sources = [*module.sources, text]
        if target.settings != NO_SETTINGS:
            from .settings import add_checks

            add_checks(problem, target.settings)
    if target.model is not None and target == find_target(target.model.name):
        problem.bundled = (target.model.name, target.model.generated)
    if not target.check_deadlock:
        problem.check_deadlock = False
    return problem


def configuration(target: Target, module: ResolvedModule) -> Source:
    """Return the text of the model's configuration, with changes such as `--constant` applied."""
    if target.settings == NO_SETTINGS:
        return read_source(target.config)
    from .settings import configured, default_configuration

    exists = is_file(target.config)
    text = read_source(target.config) if exists else default_configuration(str(target.config), module)
    return configured(text, target.settings, module)
