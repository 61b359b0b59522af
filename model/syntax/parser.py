"""Parses a module or an expression: text → `lexer` → `layout` → LALR(1) → `tree`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..source import Source
from . import tree
from .lalr import UnexpectedToken, parser
from .layout import Layout
from .lexer import Lexer, Token
from .mistakes import explain
from .precedence import unwrap


def parse_module(source: Source) -> tree.Module:
    """Parse the first module of a text, including its inner modules. Text before and after it is ignored.

    Raises ParseError.
    """
    lexer = Lexer(source)
    lexer.module()
    return _parse(lexer, "module")


def parse_expression(source: Source, start: int = 0, end: int | None = None) -> tree.Expr:
    """Parse the text between offsets `start` and `end` as an expression. Raises ParseError."""
    lexer = Lexer(source, end)
    lexer.scan(start)
    return unwrap(_parse(lexer, "expr"))


def parse_units(source: Source) -> tuple[tree.Unit, ...]:
    """Parse a text as the declarations and definitions of a module, without its frame. Raises ParseError."""
    lexer = Lexer(source)
    lexer.scan(0)
    return tuple(_parse(lexer, "units"))


def _parse(lexer: Lexer, start: str) -> Any:
    layout = Layout(lexer.tokens)
    layout.run()
    try:
        return parser().parse(_until_failure(lexer, layout), start)
    except UnexpectedToken as error:
        raise explain(error.token, error.accepts, lexer, layout) from None


def _until_failure(lexer: Lexer, layout: Layout) -> Iterator[Token]:
    """Yield the tokens, then raise any error that cut them short. An earlier parser error is thus reported first."""
    yield from layout.output
    failure = layout.failure or lexer.failure
    if failure is not None:
        raise failure
