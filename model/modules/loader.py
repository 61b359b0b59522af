"""`load_module`: a file of TLA+ and all it depends on, resolved."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ..diagnostics import SemanticError
from ..pluscal.staleness import UNTRANSLATED, is_untranslated, staleness_warnings
from ..semantics.ir import ResolvedModule
from ..semantics.resolve import resolve
from .closure import load_closure
from .interning import strings_of
from .library import Library, home_of
from .symbol_tables import SymbolTables


def load_module(path: Path, library: Sequence[Path] = ()) -> ResolvedModule:
    """Reads, parses and resolves the module at `path`.

    Modules that it extends or instances are looked for beside it, then in the folders of `library`, then among those
    that come along; the name of a standard module (Naturals, Sequences, TLC …) always means the built-in one.

    Raises:
        InputError: a file cannot be read.
        ParseError: a text is not a TLA+ module.
        SemanticError, UnsupportedError: a module has no meaning, or none that can be given.
    """
    closure = load_closure(path, Library(path, library))
    try:
        module = resolve(closure.root, closure.modules, home_of, closure.companions())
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
    # One file may hold several modules.
    module.warnings += dict.fromkeys(doubt for source in module.sources for doubt in staleness_warnings(source))
    return module
