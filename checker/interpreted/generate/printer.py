"""The statements that only Python has, and the printer for all statements."""

from __future__ import annotations

from collections.abc import Sequence

from ....model.semantics import ir
from ....model.source import Span
from ...codegen.tree import Block, Do, Expr, Func, If, Let, Loop, Return, Set, Statement, printed

INDENT = " "
MAX_BRACKETS = 60
"""An expression with more opening brackets than this gets its own statement, because each use would add more."""


Place = tuple[Span | None, Sequence[ir.Call]]
"""The span in the specification that a statement comes from, and the inlined calls that enclose it."""
Line = tuple[int, str, Place]
"""The level of indentation, the text and the place. Plain tuples are much faster to create than named ones."""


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
    """Print statements. A `Let` without a value prints nothing, because Python has no declarations."""
    lines: list[Line] = []
    stack = [iter(statements)]  # a long conjunction nests one block for each conjunct, too deep for recursion
    while stack:
        indent = len(stack) - 1
        for statement in stack[-1]:
            if isinstance(statement, Block):
                lines.append((indent, _header(statement), statement.place))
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


_KEYWORDS: dict[type[Block], str] = {Block: "", If: "if ", Loop: "for ", Func: "def "}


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
