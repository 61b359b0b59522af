"""`load_module`: reads a TLA+ file and its dependencies and resolves them to core IR."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ..semantics.resolve import resolve
from ..semantics.resolved import ResolvedModule
from ..warning_kinds import Notice, WarningKind
from .closure import load_closure
from .interning import strings_of
from .library import Library, home_of
from .symbol_tables import SymbolTables


def load_module(
    path: Path, library: Sequence[Path] = (), *, prefers_algorithm: bool | None = None, extends: Sequence[str] = ()
) -> ResolvedModule:
    """Read, parse and resolve the module at `path`.

    Its dependencies are searched for next to it, then in the `library` folders, then among the bundled modules. The
    name of a standard module (Naturals, Sequences, TLC, ...) always means the built-in one. A PlusCal algorithm is
    translated if its file has no translation, or an outdated one. `prefers_algorithm` is True to ignore any
    translation, and False to keep even an outdated one. `extends` adds to the module's EXTENDS.

    Raises:
        InputError: a file cannot be read.
        ParseError: a module has a syntax error.
        SemanticError, UnsupportedError: a module is not well formed, or uses an unsupported construct.
    """
    module = _load(path, library, bool(prefers_algorithm), extends)
    module.is_retranslated = bool(prefers_algorithm)
    stale = [warning for warning in module.warnings if warning.kind is WarningKind.STALE_TRANSLATION]
    # Translating again would also discard a translation that was edited by hand, in another module.
    has_edited = any(warning.kind is WarningKind.UNCHECKED_ALGORITHM for warning in module.warnings)
    if prefers_algorithm is not None or not stale or has_edited:
        return module
    module = load_module(path, library, prefers_algorithm=True, extends=extends)
    module.warnings += map(_settled, stale)
    return module


def _settled(stale: Notice) -> Notice:
    """Return the advice that replaces the doubt about an outdated translation, at the same place."""
    assert stale.place is not None
    text = "the translation is outdated, so the PlusCal algorithm is checked instead; `comitia translate` updates it"
    advice = Notice(WarningKind.LINT, stale.text.replace(stale.place.message, text), stale.subject)
    return advice.changed(place=stale.place._replace(message=text))


def _load(path: Path, library: Sequence[Path], prefers_algorithm: bool, extends: Sequence[str]) -> ResolvedModule:
    closure = load_closure(path, Library(path, library), prefers_algorithm=prefers_algorithm, extends=extends)
    module = resolve(closure.root, closure.modules, home_of, closure.bundled_names())
    module.module_names = closure.names
    module.sources = [parsed.span.source for parsed in closure.modules.values()]
    module.translated = closure.texts
    module.strings = strings_of(closure)

    tables = SymbolTables(closure)
    ranks = {name: rank for rank, name in enumerate(tables.variables())}
    variables = sorted(module.variables, key=lambda variable: ranks[variable.name])
    module.comparison_order = [variable.index for variable in variables]
    module.startup_values = tables.startup_values()
    module.parameterised = frozenset(tables.parameterised)
    module.warnings += closure.warnings
    module.algorithms = closure.algorithms
    return module
