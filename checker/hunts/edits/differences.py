"""Recognises a copy of a bundled protocol, and lists the definitions in which it differs from the original.

Each protocol's folder has a file ORIGIN with a digest of its modules and configurations, which a copy takes along.
A copy with another digest or none stems from another release. Its differences are then not the user's edits.
"""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path

from ....model.config.tokens import tokens_of
from ....model.diagnostics import SpecError
from ....model.files import is_file, read_data, read_source
from ....model.pluscal.reading import read_module
from ....model.structs import names_of
from ....model.syntax import tree
from ...targets.protocol_folders import FOLLOWED_MODULES

ORIGIN = "origin.toml"
WHOLE_MODULE = "the whole module"
CONFIGURATION = "the configuration"
KEYWORDS: dict[type, str] = {
    tree.Constants: "CONSTANTS",
    tree.Variables: "VARIABLES",
    tree.Recursive: "RECURSIVE",
    tree.Instance: "INSTANCE",
    tree.Assumption: "ASSUME",
    tree.Theorem: "THEOREM",
}
"""The names under which the units of a module without a name of their own are listed."""


def copied_protocol(folder: Path) -> str | None:
    """Return the protocol of which a folder is a copy, if it has the modules of exactly one."""
    protocols = [protocol for protocol, module in FOLLOWED_MODULES.items() if is_file(folder / f"{module}.tla")]
    return protocols[0] if len(protocols) == 1 else None


def stems_from(copy: Path, original: Path) -> bool:
    # Git may have changed the ends of the lines.
    return is_file(copy / ORIGIN) and read_data(copy / ORIGIN).split() == read_data(original / ORIGIN).split()


def origin_text(folder: Path) -> str:
    """Return the text of the file ORIGIN for a bundled protocol."""
    files = {path.name: _units(path) for path in _files(folder)}
    digest = sha256(repr(files).encode()).hexdigest()[:16]
    return f'# `comitia check` compares a copy with the bundled modules that have this digest.\ndigest = "{digest}"\n'


def differences(copy: Path, original: Path) -> dict[str, tuple[str, ...]]:
    """Return the names that differ in each file of a copy. Comments and layout do not count."""
    by_file = {path.name: _differing_names(path, original / path.name) for path in _files(copy)}
    return {file: names for file, names in by_file.items() if names}


def config_words(path: Path) -> list[object]:
    """Return the tokens of a configuration, without its comments and layout."""
    return [token.text for token in tokens_of(read_source(path))]


def _files(folder: Path) -> list[Path]:
    """List the modules and configurations. Editors and macOS leave hidden files with the same suffixes."""
    return [path for path in sorted(folder.glob("[!.]*")) if path.suffix in (".tla", ".cfg")]


def _differing_names(copy: Path, original: Path) -> tuple[str, ...]:
    whole = (CONFIGURATION if copy.suffix == ".cfg" else WHOLE_MODULE,)
    if not is_file(original):
        return whole
    try:
        if read_data(copy) == read_data(original):
            return ()
        edited = _units(copy)
    except SpecError:  # the check reports this if it needs the file
        return whole
    bundled = _units(original)
    return tuple(name for name in edited | bundled if edited.get(name) != bundled.get(name))


def _units(path: Path) -> dict[str, list[object]]:
    """Parse a module, and return the shapes of its units by their names. A configuration is one unit."""
    if path.suffix == ".cfg":
        return {CONFIGURATION: config_words(path)}
    module = read_module(read_source(path), path.stem).module
    units: dict[str, list[object]] = {"EXTENDS": [_shape(module.extends)]}
    for unit in module.units:
        name = getattr(unit, "name", None) or KEYWORDS[type(unit)]
        units.setdefault(name.name if isinstance(name, tree.Ident) else name, []).append(_shape(unit))
    return units


def _shape(value: object) -> object:
    """Return a syntax tree without its places."""
    if isinstance(value, tree.Junction) and len(value.items) == 1:  # a list with one bullet
        return _shape(value.items[0])
    if isinstance(value, tree.Node):
        return type(value).__name__, *(_shape(getattr(value, name)) for name in names_of(value) if name != "span")
    return tuple(map(_shape, value)) if isinstance(value, tuple) else value
