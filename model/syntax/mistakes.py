"""Turns an unexpected token into a syntax error that says what was expected and names the likely mistake.

`explain` is the entry point. In a `Place`, `near(0)` is the unexpected token, `near(-1)` is the one before it, and
`accepts` has the types of token that the parser could have taken instead.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from ..diagnostics import ErrorTag, ParseError, did_you_mean, tagged
from ..source import Span
from .hints import HINTS
from .layout import ENDS_OPERAND, Layout
from .lexer import SYMBOLS, Lexer, Token, kinds
from .place import PAIRS, WORDING, Place, adjacent, bracket, is_a

GROUPS: tuple[tuple[str, str, str], ...] = (
    (
        "NUMBER",
        "an expression",
        "AT CASE CHOOSE FAIRNESS IDENT IF LANGLE LBRACE LBRACE_FILTER LBRACE_MAP LET LIST_BEGIN LPAREN LSQUARE "
        "LSQUARE_FIELDS LSQUARE_FUNCTION LSQUARE_RECORD MINUS NEGATIVE OPERATOR PREFIX QUANTIFIER STRING "
        "STEP_NAME TEMPORAL_QUANTIFIER LAMBDA ASSUME SELECTOR",
    ),
    ("SELECTOR", "a name or subexpression selector", "IDENT LPAREN"),
    ("DEFEQ", "`==`", "INFIX MINUS POSTFIX LPAREN LSQUARE"),
    (
        "INFIX",
        "an operator",
        "MINUS EQUALS MEMBER POSTFIX LSQUARE LPAREN DOT BANG COLONCOLON",
    ),
    (
        "THEOREM",
        "a declaration or definition",
        "CONSTANT VARIABLE RECURSIVE LOCAL ASSUME ASSUMPTION USE HIDE BEGIN_MODULE SEPARATOR IDENT NEGATIVE PREFIX "
        "INSTANCE EXTENDS BY OBVIOUS OMITTED PROOF STEP",
    ),
    ("RECURSIVE", "a definition", "LOCAL IDENT NEGATIVE PREFIX"),
    ("STEP", "a proof or the next proof step", "BY OBVIOUS OMITTED PROOF"),
    ("SYMBOL_LEVEL", "NEW and a declaration", "CONSTANT VARIABLE NEW"),
)
"""Shortens the list of expected tokens in a syntax error. Each row is (indicator, description, token types).

If the indicator token is among those expected, the message gives the description, such as "an expression", instead of
listing the row's token types.
"""

FOREIGN_COMMENT = re.compile(r"//|/\*|#\s|--\s")
UNLISTED = kinds("LIST_BEGIN LIST_END LIST_ITEM NEGATIVE PREFIX SELECTOR")
"""The token types that a message never lists as expected."""


def expectation(accepts: Iterable[str]) -> str | None:
    """Describe a set of expected terminals in words, such as "an expression, `)` or `,`"."""
    remaining = set(accepts)
    words: list[str] = []
    for indicator, wording, members in GROUPS:
        if indicator in remaining:
            words.append(wording)
            remaining -= {indicator, *members.split()}
    words += sorted(WORDING[kind] for kind in remaining - UNLISTED if kind in WORDING)
    if not words:
        return None
    return words[0] if len(words) == 1 else f"{', '.join(words[:-1])} or {words[-1]}"


def explain(unexpected: object, accepts: frozenset[str], lexer: Lexer, layout: Layout) -> ParseError:
    """Build the ParseError for an unexpected token, where the grammar expected one of `accepts`."""
    place = Place(unexpected, accepts, lexer, layout)
    special = unknown_operator(place) or foreign_comment(place)
    if special is not None:
        return special

    hints = (find_hint(place) for find_hint in HINTS)
    hint = next(filter(None, hints), None)
    stray = stray_token(place)
    if stray is not None:
        expected, got = stray_expectation(place, stray)
        return ParseError(f"unexpected `{stray.text}`", stray.span, expected=expected, got=got, hint=hint)

    got = f"`{place.token.text}`" if place.token else "the end of the text"
    opened = place.open_bracket()
    notes: list[tuple[str, Span | None]] = []
    if opened is not None and PAIRS[bracket(opened)] in accepts:
        notes.append((f"`{opened.text}` opens here", opened.span))
    message = f"unexpected {got}" if place.token else "the text ends too early"
    error = ParseError(message, place.span, expected=expectation(accepts), got=got, hint=hint, notes=notes)
    if place.token:
        return tagged(error, ErrorTag.UNEXPECTED_TOKEN, place.token.text)
    return tagged(error, ErrorTag.END_OF_TEXT)


def unknown_operator(place: Place) -> ParseError | None:
    """Detect an unknown operator such as `\\foo`, which the lexer splits into a shorter operator and a name."""
    for offset in (0, -1, -2, -3):
        slash = place.near(offset)
        name = place.near(offset + 1)
        if slash is None or name is None or not adjacent(slash, name) or not is_a(name, "IDENT"):
            continue
        if slash.text[0] == "\\" and slash.text != "\\/" and not is_a(slash, "QUANTIFIER", "NUMBER"):
            word = slash.text + name.text
            similar = [symbol for symbol in SYMBOLS if symbol[:2] == word[:2]]
            return ParseError(
                f"there is no operator `{word}`",
                slash.span.to(name.span),
                got=f"`{word}`",
                hint=did_you_mean(word, similar),
            )
    return None


def foreign_comment(place: Place) -> ParseError | None:
    """Detect a comment in the style of another language, earlier in the line of the error or at the error itself."""
    last = stray_token(place) or place.token
    if last is None:
        return None
    line = [token for token in place.tokens[: place.index + 1] if token.span.line == last.span.line]
    for index, token in enumerate(line):
        rest = place.source.line(token.span.line)[token.span.column - 1 :]
        # These marks are also TLA+ operators. `#` and `--` count as comments only in column 1. `//` counts if it starts
        # the line, or if the error is at a name, as in `x // two words`.
        if FOREIGN_COMMENT.match(rest) and (token.span.column == 1 or token.text not in ("#", "--")):
            is_division = token.text == "//" and index > 0 and not is_a(last, "IDENT")
            if not is_division:
                mark = "/*" if token.text == "/" else token.text
                hint = r"comments are `\* to the end of the line` and `(* … *)`"
                return ParseError(f"`{mark}` does not begin a comment", token.span, hint=hint)
    return None


def stray_token(place: Place) -> Token | None:
    """Return the earlier token that probably caused a syntax error, or None.

    A stray name after a complete expression is parsed as the start of a new definition, so the parser fails only at the
    next token. In `A == 1 x 2`, it fails at the 2, and the stray token is x. Likewise, a prefix operator is parsed as
    the start of a definition `~ x == …`. The parser then fails one token later in `A == 1 ~ 2`, and two tokens later in
    `A == 1 ~ x + 2`.
    """
    if place.accepts == {"DEFEQ"} and is_a(place.near(-2), "PREFIX", "NEGATIVE"):
        start = place.near(-2)
        before = place.near(-3)
    else:
        start = place.near(-1)
        before = place.near(-2)
        is_name = {"DEFEQ", "INFIX"} <= place.accepts and is_a(start, "IDENT")
        is_prefix = place.accepts == {"IDENT"} and is_a(start, "PREFIX", "NEGATIVE")
        if not is_name and not is_prefix:
            return None
    if start is None or before is None or start.span.line != before.span.line:
        return None
    return start if before.type in ENDS_OPERAND else None


def stray_expectation(place: Place, stray: Token) -> tuple[str, str]:
    """Return the "expected" and "got" texts of a syntax error about a stray token after a complete expression."""
    if stray is place.near(-1) and place.declaration() is not None:
        return f"`,` before `{stray.text}`", f"`{stray.text}` after a name"
    if is_a(stray, "IDENT"):
        expected = f"an operator before `{stray.text}`, or `==` after it to define it"
    else:
        expected = f"an infix operator before `{stray.text}`"
    return expected, f"`{stray.text}` after a complete expression"
