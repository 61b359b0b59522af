"""Long paths of Init and Next as functions of their own, of the names that they read.

A function as long as Next takes a compiler more time than its parts do, and parts can be compiled side by side.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import lru_cache

from ....model.structs import Struct
from ...codegen.tree import Statement
from ..optimise.layouts import MAX_BIT_SET_WORDS
from .printer import lines_of
from .writer import DECLARED

SHORTEST_LINES = 25
"""What has fewer lines stays where it is."""
UNREAD = re.compile(r'/\*.*?\*/|"(?:[^"\\]|\\.)*"|(?:\.|->)\s*\w+')
"""Comments, strings and members: what is in them is no name."""
NAME = re.compile(r"([A-Za-z_]\w*)(\(?)")
LOCAL = re.compile(r"\w+_\d+")
"""What `Unit.fresh` makes: names of values and functions."""
PASSED = frozenset({"V", "i64", "u64", "u32", "bool", "const V*", "V*", "Op*", "Thunk*"}) | {
    f"Bits<{words}>" for words in range(2, MAX_BIT_SET_WORDS + 1)
}
"""Types of which a copy is as good: what is assigned to later is a slot of a value that may be evaluated again."""


class Outlined(Struct, eq=True):
    """The parameters of a function of its own, and the arguments it is called with."""

    parameters: str
    arguments: str


def outlined(statements: Sequence[Statement], known: dict[str, str]) -> Outlined | None:
    """How to write the lines as a function of their own; None where that is not worth it, or cannot be done.

    `known`: the types of the names that may be declared around them.
    """
    lines = lines_of(statements)
    if len(lines) < SHORTEST_LINES:
        return None
    read: dict[str, str] = {}
    declared: dict[str, int] = {}  # with the depth of the outermost block that declares each, innermost last
    for line in lines:
        indent = (len(line) - len(line.lstrip())) // 4
        while declared and next(reversed(declared.values())) > indent:
            declared.popitem()
        declarations, uses = _scanned(line)
        for name, is_inner in declarations:
            declared.setdefault(name, indent + is_inner)
        for name, is_local in uses:
            if name in declared:
                continue
            if name in known:
                read[name] = known[name]
            elif is_local:
                return None  # a name of unknown type
    if not PASSED.issuperset(read.values()):
        return None
    return Outlined(", ".join(f"{type_} {name}" for name, type_ in read.items()), ", ".join(read))


@lru_cache(maxsize=1 << 14)
def _scanned(line: str) -> tuple[list[tuple[str, bool]], list[tuple[str, bool]]]:
    """The names that a line declares, and those that it uses.

    A declaration is marked if it stands in parentheses: then it belongs to the block that the line opens, as
    parameters do. A use is marked if it must be a local value.
    """
    text = UNREAD.sub("", line)
    declarations = [
        (match[2], text.count("(", 0, match.start()) > text.count(")", 0, match.start()))
        for match in DECLARED.finditer(text)
    ]
    uses = [(name, not called and LOCAL.fullmatch(name) is not None) for name, called in NAME.findall(text)]
    return sorted(declarations, key=lambda found: found[1]), uses
