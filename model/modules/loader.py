"""`load_module`: reads a TLA+ file and its dependencies and resolves them to core IR."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ..diagnostics import SemanticError
from ..pluscal.algorithm import UNTRANSLATED, has_algorithm, is_untranslated
from ..semantics.resolve import resolve
from ..semantics.resolved import ResolvedModule
from .closure import load_closure
from .interning import strings_of
from .library import Library, home_of
from .symbol_tables import SymbolTables


def load_module(path: Path, library: Sequence[Path] = ()) -> ResolvedModule:
    """Read, parse and resolve the module at `path`.

    Its dependencies are searched for next to it, then in the `library` folders, then among the bundled modules. The
    name of a standard module (Naturals, Sequences, TLC, ...) always means the built-in one.

    Raises:
        InputError: a file cannot be read.
        ParseError: a module has a syntax error.
        SemanticError, UnsupportedError: a module is not well formed, or uses an unsupported construct.
    """
    closure = load_closure(path, Library(path, library))
    try:
        module = resolve(closure.root, closure.modules, home_of, closure.bundled_names())
    except SemanticError as error:
        if error.span is not None and is_untranslated(error.span.source):
            error.notes.append((UNTRANSLATED, None))
        raise
    module.module_names = closure.names
    module.sources = [read.span.source for read in closure.modules.values()]
    module.strings = strings_of(closure)
    tables = SymbolTables(closure)
    places = {name: place for place, name in enumerate(tables.variables())}
    module.comparison_order = [one.index for one in sorted(module.variables, key=lambda one: places[one.name])]
    module.startup_values = tables.startup_values()
    if algorithms := [source for source in module.sources if has_algorithm(source)]:
        from ..pluscal.staleness import staleness_warnings

        # Remove duplicates, which arise when one file holds several modules.
        module.warnings += dict.fromkeys(warning for source in algorithms for warning in staleness_warnings(source))
    return module
