"""Finds the system that a user names: `module:name`, `file.py:name`, or a bundled model."""

from __future__ import annotations

import importlib
import os
import sys
from pathlib import Path
from types import ModuleType

from ...model.diagnostics import InputError, did_you_mean
from ..targets.code_models import code_models
from .errors import called
from .system import System


def find_system(target: str) -> tuple[str, System]:
    """Return the full name of a target, and its system. Raise SpecError if there is none."""
    place, colon, name = target.rpartition(":")
    if not colon:
        for model in code_models():
            if target == model.name or (model.default and target == model.protocol):
                from .cores import system_of

                return model.name, system_of(model)
        known = [name for model in code_models() for name in (model.name, model.protocol)]
        expected = "MODULE:NAME, FILE.py:NAME, or a model of the code that `comitia list` shows"
        raise InputError(f"unknown target: {target}", expected=expected, hint=did_you_mean(target, known))
    variables = vars(called(f"importing {place}", _imported, place))
    if not isinstance(variables.get(name), System):
        systems = [key for key, value in variables.items() if isinstance(value, System)]
        raise InputError(f"{place} has no comitia.System named `{name}`", expected=", ".join(systems) or None)
    return target, variables[name]


def _imported(place: str) -> ModuleType:
    is_file, path = place.endswith(".py"), Path(place)
    folder, name = (str(path.resolve().parent), path.stem) if is_file else (os.getcwd(), place)
    if is_file and not path.is_file():
        raise InputError(f"no such file: {place}")
    if folder not in sys.path:
        sys.path.insert(0, folder)
    try:
        module = importlib.import_module(name)
    except ModuleNotFoundError as error:
        if not f"{name}.".startswith(f"{error.name}."):
            raise
        raise InputError(f"no such module: {name}") from None
    if is_file and Path(getattr(module, "__file__", "")).resolve() != path.resolve():
        raise InputError(f"another module is named {name}", hint=f"rename {place}")
    return module
