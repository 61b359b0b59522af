"""Compiles generated Python that is indented too deeply for Python's parser.

The parser allows 100 levels of indentation. Deeper blocks are parsed separately and spliced into the syntax tree.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from types import CodeType

from .printer import INDENT, Line

MAX_LEVELS = 90
"""The number of levels of indentation that are parsed together."""
PLACE = "BLOCK"
"""The placeholder for a block that is parsed separately."""


def compiled(lines: Sequence[Line], text: str, file: str) -> CodeType:
    """Compile `lines`, whose source is `text`. Raise the same errors as `compile`."""
    if max(indent for indent, _, _ in lines) <= MAX_LEVELS:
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
    """Parse the lines from `start` to `end`, with a placeholder for each block that is indented too deeply.

    Return the tree, and a map from the first line of each omitted block to its end.
    """
    first = lines[start][0]
    texts: list[str] = [""] * start  # keeps the line numbers right
    deeper: dict[int, int] = {}
    opened = None
    for number in range(start, end):
        indent, text, _ = lines[number]
        level = indent - first
        if level <= MAX_LEVELS:
            opened = None
            texts.append(INDENT * level + text)
        elif opened is None:
            opened = number
            texts.append(INDENT * level + PLACE)
        else:
            texts.append("")
        if opened is not None:
            deeper[opened] = number + 1
    return ast.parse("\n".join(texts), file), deeper


def _places(tree: ast.Module, deeper: dict[int, int]) -> list[tuple[list[ast.stmt], int, int]]:
    """Find the placeholders that stand for too deeply indented blocks in a Python syntax tree.

    For each, return the statement list that contains it, and the range of source lines of the omitted block.
    """
    found: list[tuple[list[ast.stmt], int, int]] = []
    for node in ast.walk(tree) if deeper else ():
        for field in ("body", "orelse"):
            body: list[ast.stmt] | None = getattr(node, field, None)
            match body:
                case [ast.Expr(ast.Name(id=name), lineno=line)] if body and name == PLACE:
                    found.append((body, line - 1, deeper[line - 1]))
    return found
