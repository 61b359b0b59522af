"""Parses a module through the cache. The translator is imported only if there is an algorithm to translate."""

from __future__ import annotations

from pathlib import Path

from ..source import Source
from ..syntax.tree_cache import cached_tree, module_of
from .algorithm import Translated, find_algorithm


def read_module(source: Source, name: str, *, prefers_algorithm: bool = False) -> Translated:
    """Parse module `name` of a file, with the translation of its algorithm if it has one. See `modules`."""
    if find_algorithm(source) is None:
        return Translated(module_of(source, name))

    def parse(text: Source) -> Translated:
        from .modules import parse_with_algorithm

        return parse_with_algorithm(text, prefers_algorithm=prefers_algorithm)

    return cached_tree(source, f"{name}!{prefers_algorithm}", parse, Path(__file__).parent)
