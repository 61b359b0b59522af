"""Finds likely mistakes in a module, without a configuration or a search. Where in doubt, it does not warn."""

from __future__ import annotations

from ...model.semantics.resolved import ResolvedModule
from ..interpreted.failures import prepared_interpreter
from .actions import unassigned_variables, uncalled_actions
from .outline import Outline
from .strings import unassigned_strings


def lint(module: ResolvedModule) -> list[str]:
    """Return the warnings about a module in source order. Each begins with its place."""
    with prepared_interpreter():
        outline = Outline(module)
        found = [*unassigned_variables(outline), *uncalled_actions(outline), *unassigned_strings(outline)]
    found.sort(key=lambda one: (one[0].source.name, one[0].line, one[0].column, one[1]))
    return list(dict.fromkeys(f"{span.place}: {text}" for span, text in found))
