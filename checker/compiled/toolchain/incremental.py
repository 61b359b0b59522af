"""Reuses the object files of earlier versions of a model, so that only changed functions are compiled.

The linker's symbol for a function is a hash of its source, and of all functions and tables that it can reach. So a
symbol means the same code in every object file, and a mistake here can only make the link fail.
"""

from __future__ import annotations

import marshal
import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from ....model import caching
from .cache import digest_of, find_in, move_in
from .translation import OPENING, Definition, Translation, shares

OBJECT = ".o"
MOST_OBJECTS = 64
"""With so many object files, mostly of outdated functions, the next build starts afresh."""
IDENTIFIER = re.compile(r"/\*.*?\*/|\.?[A-Za-z_]\w*")
"""Matches each identifier. Members and comments are matched with their punctuation, so they equal no global name."""


class IncrementalBuild:
    """Divides a program into the object files `reused`, which are in `folder`, and the `sources` to compile.

    `tools` identifies the compiler, its flags and the runtime's headers.
    """

    def __init__(self, translation: Translation, folder: Path, tools: str, most_parts: int) -> None:
        self._translation, self._folder = translation, folder
        self._externs = [array.declaration for array in translation.arrays]
        self._key = digest_of(tools, OPENING, *self._externs)
        self._index = folder / caching.entry_name("objects", f"{translation.lineage} {tools}")
        self._functions = {one.name: one for one in translation.functions}
        self._texts = {**translation.tables, **{one.name: one.text for one in translation.functions}}
        self._uses = {name: self._names_in(text) for name, text in self._texts.items()}
        ending = [*(array.definition for array in translation.arrays), translation.tail]
        roots = self._names_in("\n".join(ending))
        hashes = {name: digest_of(text) for name, text in self._texts.items()}
        self._symbols = {
            name: f"{name}_{digest_of(*(hashes[one] for one in self._reachable([name])))}"
            for name in self._reachable(roots)
            if name in self._functions
        }
        self._contents, self.reused = self._earlier()
        compiled = {symbol for symbols in self._contents.values() for symbol in symbols}
        missing = [self._functions[name] for name, symbol in self._symbols.items() if symbol not in compiled]
        self._shares = shares(missing, most_parts if translation.may_split else 1, 0) if missing else []
        self.sources = [*map(self._source_of, self._shares), self._source(roots, ending)]

    def _names_in(self, text: str) -> set[str]:
        return self._texts.keys() & IDENTIFIER.findall(text)

    def _reachable(self, names: Iterable[str]) -> list[str]:
        found, new = set[str](), set(names)
        while new:
            found |= new
            new = {used for name in new for used in self._uses[name]} - found
        return sorted(found)

    def _earlier(self) -> tuple[dict[str, list[str]], list[Path]]:
        """Return the symbols of earlier object files by key, and the files. They call each other, so it takes all."""
        stored = caching.read_entry(self._index, self._key.encode())
        contents: dict[str, list[str]] = marshal.loads(stored) if stored else {}
        files = [found for key in contents if (found := find_in(self._folder, key, OBJECT))]
        return (contents, files) if len(files) == len(contents) < MOST_OBJECTS else ({}, [])

    def _source_of(self, functions: Sequence[Definition]) -> str:
        used = {name for one in functions for name in self._uses[one.name]}
        return self._source(used, [*(one.text for one in functions), "}\n"])

    def _source(self, used: Iterable[str], lines: Iterable[str]) -> str:
        """Return a translation unit of `lines`, which declares only the tables and functions `used`."""
        declared = [
            self._translation.tables.get(name) or f'{self._functions[name].prototype} asm("_{self._symbols[name]}");'
            for name in sorted(used)
        ]
        return "\n".join([OPENING, *self._externs, *declared, *lines])

    def keep(self, objects: Sequence[Path]) -> None:
        """Move the object files of `sources` into the cache, except for the last, which has this version's data."""
        for functions, made in zip(self._shares, objects[:-1], strict=True):
            symbols = [self._symbols[one.name] for one in functions]
            key = digest_of(self._key, *symbols)
            move_in(self._folder, key, OBJECT, made)
            self._contents[key] = symbols
        caching.write_entry(self._index, self._key.encode(), marshal.dumps(self._contents))
