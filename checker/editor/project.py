"""Decides how to load an open file: with which library folders, and for a configuration with which module."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from difflib import SequenceMatcher
from pathlib import Path

from ...model.config import read_config
from ...model.config.statements import KEYWORDS
from ...model.diagnostics import SpecError
from ...model.files import is_file, read_source
from ..targets.catalog import MODELS, SUFFIX, CatalogModel, CatalogProof, Settings, Suite, Target
from .navigation import Navigator

CONFIG_SUFFIX = ".cfg"
STATEMENT = re.compile(rf"(?m)^\s*(?:{'|'.join(KEYWORDS)})\b")
"""Tells a model's configuration from other files with its suffix, such as `setup.cfg`."""


def is_config(path: Path) -> bool:
    is_named = path.suffix == CONFIG_SUFFIX
    return is_named and (is_file(path.with_suffix(SUFFIX)) or bool(STATEMENT.search(read_source(path).text)))


def _entries(path: Path) -> list[CatalogModel | CatalogProof]:
    """List the models and proofs of the nearest `models.toml`. Its errors are for `comitia test` to report."""
    folder = next((one for one in path.parents if os.path.isfile(one / MODELS)), None)
    try:
        suite = folder and Suite(folder.name, folder.parent)
    except SpecError:
        return []
    return [*suite.models, *suite.proofs] if suite else []


def _is_same(path: Path, other: Path) -> bool:
    return os.path.realpath(path) == os.path.realpath(other)


def library_of(module: Path, given: Sequence[Path]) -> tuple[Path, ...]:
    """Return the `given` folders, then those of the suite's entries, beginning with the entries of this module."""
    entries = sorted(_entries(module), key=lambda one: not _is_same(one.root / one.module, module))
    return tuple(dict.fromkeys([*given, *(folder for entry in entries for folder in entry.library)]))


def targets_of(config: Path, given: Sequence[Path]) -> list[Target]:
    """List the models that a configuration may belong to, the likeliest first.

    They are those of `models.toml`, or else the module of the same name, or else the modules of its folder that
    declare most of the names that it uses.
    """
    entries = [one for one in _entries(config) if _is_same(one.root / one.config, config)]
    if listed := [one.target() for one in sorted(entries, key=lambda one: len(one.constants))]:
        # An entry's own properties would replace those of the file, and so hide their mistakes.
        target = listed[0]
        library, settings = (*given, *target.library), Settings(target.settings.constants)
        return [Target(target.name, target.module, config, library=library, settings=settings)]
    namesake = config.with_suffix(SUFFIX)
    modules = [namesake] if is_file(namesake) else _nearby_modules(config, given)
    return [Target(one.stem, one, config, library=library_of(one, given)) for one in modules]


def _nearby_modules(config: Path, given: Sequence[Path]) -> list[Path]:
    try:
        parsed = read_config(read_source(config))
        names = {one.name for one in (*parsed.names(), *parsed.assignments, *parsed.replacements)}
        names |= {one.definition for one in parsed.replacements}
    except SpecError:  # navigation must go on in a configuration that is being typed
        names = set(re.findall(r"\w+", read_source(config).text))
    library, scores = library_of(config, given), dict[Path, int]()
    for path in filter(is_file, sorted(config.parent.glob(f"*{SUFFIX}"))):
        navigator = Navigator(path, library)
        scores[path] = sum(navigator.exported(navigator.root, name.partition("!")[0]) is not None for name in names)
    best = [path for path, score in scores.items() if score == max(scores.values()) > 0]
    return sorted(best, key=lambda path: -SequenceMatcher(None, path.stem, config.stem).ratio())
