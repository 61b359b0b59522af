"""Prints generated statements as Python source, and defines the statements that the C++ generator does not have."""

from __future__ import annotations

from collections.abc import Sequence

from ....model.semantics import ir
from ....model.source import Span
from ...codegen.tree import Block, Do, Expr, Func, If, Let, Loop, Return, Set, Statement, printed

INDENT = " "
STEP = "if next(DUE): poll()"
"""The first line of each loop and function, which counts a step (see `model.values.steps`)."""
MAX_BRACKETS = 60
"""An expression with more opening brackets than this is assigned to a variable.

Nesting it in further expressions could exceed the limit of Python's parser.
"""


Place = tuple[Span | None, Sequence[ir.Call]]
"""The span in the specification that a statement comes from, and the inlined calls that enclose it."""
Line = tuple[int, str, Place]
"""A line of generated code: its level of indentation, its text, and its origin in the specification.

This is a plain tuple because that is much faster to create than a named one.
"""


class Once(Loop):
    """A loop of one round, which `continue` can leave. It is no step, because it cannot make an evaluation long."""

    __slots__ = ()


class When(Statement):
    """An `if` with one short statement, printed on one line."""

    __slots__ = ("condition", "statement")

    def __init__(self, condition: Expr, statement: Statement) -> None:
        self.condition = condition
        self.statement = statement

    @property
    def reads(self) -> Sequence[Expr]:
        return (self.condition,)

    @property
    def body(self) -> Sequence[Statement]:
        return (self.statement,)


def has_many_brackets(expression: Expr) -> bool:
    """Test whether an expression, when printed, may come close to the nesting limit of Python's parser."""
    text = printed(expression)
    return len(text) > 2 * MAX_BRACKETS and text.count("(") + text.count("[") > MAX_BRACKETS


def lines_of(statements: Sequence[Statement]) -> list[Line]:
    """Return the source lines of statements. A declaration without a value (`Let`) needs no line in Python."""
    lines: list[Line] = []
    # Use a stack and not recursion, because a long conjunction nests one block for each conjunct.
    stack = [iter(statements)]
    while stack:
        indent = len(stack) - 1
        for statement in stack[-1]:
            if isinstance(statement, Block):
                lines.append((indent, _header(statement), statement.place))
                if type(statement) in (Loop, Func):
                    lines.append((indent + 1, STEP, statement.place))
                if statement.statements:
                    stack.append(iter(statement.statements))
                    break
                lines.append((indent + 1, "pass", statement.place))
            elif text := _line(statement):
                lines.append((indent, text, statement.place))
        else:
            stack.pop()
    return lines


def source_of(lines: Sequence[Line]) -> str:
    return "\n".join([INDENT * indent + text for indent, text, _ in lines]) + "\n"


_KEYWORDS: dict[type[Block], str] = {Block: "", If: "if ", Loop: "for ", Once: "for ", Func: "def "}


def _header(block: Block) -> str:
    assert block.header is not None
    return f"{_KEYWORDS[type(block)]}{printed(block.header)}:"


def _line(statement: Statement) -> str:
    if type(statement) is Let:
        return "" if statement.value is None else f"{printed(statement.name)} = {printed(statement.value)}"
    if type(statement) is Do:
        return printed(statement.effect)
    if type(statement) is Set:
        return f"{printed(statement.target)} = {printed(statement.value)}"
    if type(statement) is Return:
        return "return" if statement.value is None else f"return {printed(statement.value)}"
    assert type(statement) is When, f"Python has no statement {type(statement).__name__}"
    return f"if {printed(statement.condition)}: {_line(statement.statement)}"
