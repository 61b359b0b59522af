"""Generated code that nests deeper than Python's parser reads, though its compiler takes it.

The parser allows 200 open brackets, 100 levels of indentation and 20 loops within each other. Long expressions are
therefore written as several statements (`has_many_brackets`), and blocks beyond the levels are parsed on their own and
put in their places in the tree (`compiled`).
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from types import CodeType

from .writer import INDENT, Line

MAX_BRACKETS = 60
"""Opening brackets after which an expression becomes a statement of its own: wherever it is used, more are added."""
MAX_LEVELS = 90
"""Levels of indentation that are parsed at once."""
PLACE = "BLOCK"
"""The name that stands where a block belongs that is parsed on its own."""


def has_many_brackets(text: str) -> bool:
    """Whether an expression may be close to what the parser reads."""
    return len(text) > 2 * MAX_BRACKETS and text.count("(") + text.count("[") > MAX_BRACKETS


def compiled(lines: Sequence[Line], text: str, file: str) -> CodeType:
    """The code of what has been written, whose `text` is known. Raises what `compile` raises."""
    if max(line.indent for line in lines) <= MAX_LEVELS:
        return compile(text, file, "exec")
    module = ast.Module([], [])
    waiting: list[tuple[list[ast.stmt], int, int]] = [(module.body, 0, len(lines))]
    while waiting:
        place, start, end = waiting.pop()
        tree, deeper = _parsed(lines, start, end, file)
        place[:] = tree.body
        waiting.extend(_places(tree, deeper))
    return compile(module, file, "exec")


def _parsed(lines: Sequence[Line], start: int, end: int, file: str) -> tuple[ast.Module, dict[int, int]]:
    """The tree of some lines without the blocks that lie too deep in them: first line → the line behind it."""
    first = lines[start].indent
    texts: list[str] = [""] * start  # so that the tree has the numbers of the lines
    deeper: dict[int, int] = {}
    opened = None
    for number in range(start, end):
        level = lines[number].indent - first
        if level <= MAX_LEVELS:
            opened = None
            texts.append(INDENT * level + lines[number].text)
        elif opened is None:
            opened = number
            texts.append(INDENT * level + PLACE)
        else:
            texts.append("")
        if opened is not None:
            deeper[opened] = number + 1
    return ast.parse("\n".join(texts), file), deeper


def _places(tree: ast.Module, deeper: dict[int, int]) -> list[tuple[list[ast.stmt], int, int]]:
    """The bodies that hold a name in place of their block, with the lines of that."""
    found: list[tuple[list[ast.stmt], int, int]] = []
    for node in ast.walk(tree) if deeper else ():
        for field in ("body", "orelse"):
            body: list[ast.stmt] | None = getattr(node, field, None)
            match body:
                case [ast.Expr(ast.Name(id=name), lineno=line)] if body and name == PLACE:
                    found.append((body, line - 1, deeper[line - 1]))
    return found
