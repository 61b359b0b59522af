"""Modules that were parsed before: their trees are kept in the user's cache, one file for each path.

A tree is read back in a fifth of the time that its text takes to parse. It is that of this very text, and of this very
parser, or it is made anew.
"""

from __future__ import annotations

import io
import os
import pickle
import sys
import zlib
from functools import cache
from pathlib import Path
from typing import Any

from ..caching import cached
from ..source import Source
from . import tree

PARSER = Path(__file__).parent


def module_of(source: Source, name: str) -> tree.Module:
    """As `parse_module` of `parser`; `name` tells apart the modules of one file. Raises ParseError."""
    if source.path is None:
        return _parsed(source)
    place = f"{source.path.absolute()}!{name}".encode(errors="surrogateescape")
    origin = f"{_version()}\n{source.text}".encode(errors="surrogatepass")
    try:
        return _Reader(
            cached(f"tree-{zlib.crc32(place):08x}", origin, lambda: _written(_parsed(source))), source
        ).load()
    except RecursionError:  # too deep to be written
        return _parsed(source)


def _parsed(source: Source) -> tree.Module:
    from .parser import parse_module  # slow to import

    return parse_module(source)


@cache
def _version() -> str:
    """Tells parsers apart: by the files that they are, and the Python that reads them."""
    stats = [entry.stat() for folder in (PARSER, PARSER.parent) for entry in os.scandir(folder) if entry.is_file()]
    return f"{sys.version_info[:2]} {sorted((stat.st_mtime_ns, stat.st_size) for stat in stats)}"


class _Writer(pickle.Pickler):
    """Leaves the text out. A persistent id would do that too, but costs a call for each span that is read."""

    def reducer_override(self, obj: object) -> Any:
        return (Source, ()) if isinstance(obj, Source) else NotImplemented


class _Reader(pickle.Unpickler):
    def __init__(self, data: bytes, source: Source) -> None:
        super().__init__(io.BytesIO(data))
        self._source = source

    def find_class(self, module_name: str, global_name: str, /) -> Any:
        found = super().find_class(module_name, global_name)
        return (lambda: self._source) if found is Source else found


def _written(module: tree.Module) -> bytes:
    data = io.BytesIO()
    _Writer(data, pickle.HIGHEST_PROTOCOL).dump(module)
    return data.getvalue()
