"""Where modules are found: beside the root module, then in the library folders, then among those that come along.

The community modules, and others that specifications count on, are texts of this package (`standard`). As in TLC, a
file that the user has of the same name is taken instead, whatever it holds. The operators that TLC implements in Java
are the engine's business: it may implement a definition of its own accord, of these texts and of such a file.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from ..files import is_file
from ..semantics.operators import BUILT_IN_MODULES, EXPORTS, STANDARD_VARIABLES

SUFFIX = ".tla"
STANDARD_FOLDER = Path(__file__).parent / "standard"
"""The texts that come along."""
_DEFINITION = re.compile(r"^([A-Za-z]\w*)(?:\[[^\]]*\]|\([^=]*\))? ==", re.MULTILINE)


class Library:
    """The folders in which the modules of one specification are looked for."""

    def __init__(self, root: Path, folders: Sequence[Path] = ()) -> None:
        self.root = root
        self.folders = [root.parent, *folders]

    def find(self, name: str) -> Path | None:
        """The file of a module, or None."""
        for folder in self.folders:
            path = folder / f"{name}{SUFFIX}"
            if is_file(path):
                return path
        return None

    def names(self) -> Iterable[str]:
        """The names of all modules that have a file."""
        folders = [*self.folders, STANDARD_FOLDER]
        return [path.stem for folder in folders if folder.is_dir() for path in folder.glob(f"*{SUFFIX}")]


def standard_text(name: str) -> Path | None:
    """The text of a module that comes along, or None."""
    path = STANDARD_FOLDER / f"{name}{SUFFIX}"
    return path if path.is_file() else None


class LibraryModule(NamedTuple):
    """The facts about TLC's version of a library module on which its orders of strings and of variables depend."""

    extends: Sequence[str]
    instances: Sequence[str]
    exports: Sequence[str]
    """The names that it adds to those of the modules it extends."""
    variables: Sequence[str]
    words: Sequence[str]
    """Its identifiers, keywords and numbers in the order of their first occurrence."""
    strings: Sequence[str]
    """Its string literals that are single words or symbols."""


@cache
def _library_names() -> dict[str, dict[str, Any]]:
    return json.loads(Path(__file__).with_name("library_names.json").read_text(encoding="utf-8"))


@cache
def library_module(name: str) -> LibraryModule:
    """Describe a built-in or bundled module. One that TLC does not ship is described by its public names alone."""
    facts = _library_names().get(name)
    if facts is None:
        text = standard_text(name)
        defined = _DEFINITION.findall(text.read_text(encoding="utf-8")) if text else []
        exports = [*defined, *(row.name for row in BUILT_IN_MODULES.get(name, ()))]
        return LibraryModule([other for other in EXPORTS.get(name, ()) if other != name], (), exports, (), exports, ())
    extends, instances, exports, words = (
        facts.get(key, "").split() for key in ("extends", "instances", "exports", "words")
    )
    return LibraryModule(extends, instances, exports, STANDARD_VARIABLES.get(name, ()), words, facts.get("strings", ()))


@cache
def _homes() -> dict[str, str]:
    """Operator → the module that comes along and defines it, the one with the shortest name first."""
    homes: dict[str, str] = {}
    for path in sorted(STANDARD_FOLDER.glob(f"*{SUFFIX}"), key=lambda path: (len(path.stem), path.stem)):
        for match in _DEFINITION.finditer(path.read_text(encoding="utf-8")):
            homes.setdefault(match[1], path.stem)
    return homes


def home_of(name: str) -> str | None:
    """The module among those that come along that defines an operator."""
    return _homes().get(name)
