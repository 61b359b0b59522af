"""Folds a flat sequence of operands and operators into a tree, using the precedence ranges in `symbols`.

The rules are those of SANY's operator stack. Of two adjacent operators, the one whose range is entirely above the
other's binds tighter. A left-associative operator may follow itself. Any other combination is an error and needs
parentheses. For example, `a + b * c` needs none, because 130 is above 100. `a + b % c` needs them, because the range of
`%`, 100 to 110, overlaps that of `+`.

An expression that these rules reject is read with the older precedences of SUBSET, UNION and DOMAIN, if they accept it.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ..diagnostics import ParseError
from ..source import Span
from . import tree
from .lexer import Token
from .symbols import FOREIGN_OPERATORS, INFIX, OLDER_PREFIX, POSTFIX, PREFIX, Fixity

JUNCTIONS = ("/\\", "\\/")
POSTFIX_PRECEDENCE = POSTFIX["'"].low


class Operand:
    """Wraps an expression that is parenthesised or ends in a postfix operator, for the precedence check.

    `span` includes the parentheses. `postfix` is the first postfix operator outside parentheses. It is recorded because
    its precedence may conflict with that of a prefix operator before the expression.
    """

    __slots__ = ("node", "postfix", "span")

    def __init__(self, node: tree.Expr, span: Span, postfix: Token | None = None) -> None:
        self.node = node
        self.span = span
        self.postfix = postfix


Item = Token | Operand | tree.Expr


def unwrap(child: Any) -> Any:
    """Return the node inside an `Operand`, or any other child unchanged."""
    return child.node if isinstance(child, Operand) else child


class _Folder:
    r"""Builds an expression tree with the shunting-yard algorithm.

    Each operand on the stack records the n-ary operator, if any, that built it. This lets a second `/\` extend the node
    of the first, so that `a /\ b /\ c` becomes one node.
    """

    def __init__(self, prefixes: dict[str, Fixity]) -> None:
        self.prefixes = prefixes
        self.operands: list[tuple[tree.Expr, Span, str | None]] = []
        """Each operand with its span, which includes its parentheses, and with the n-ary operator that built it."""
        self.operators: list[tuple[Token, Fixity, bool]] = []
        """Each operator with its precedence, and with True if it is a prefix operator."""

    def push_prefix(self, token: Token) -> None:
        symbol = _prefix_symbol(token)
        fixity = self.prefixes[symbol]
        # A minus sign must not follow an operator that binds more tightly, as in `2 ^ -1`.
        if symbol == "-." and self.operators:
            before, left, _ = self.operators[-1]
            if left.low > fixity.high:
                raise conflict(before, token, f"write `{before.text} (-…)`")
        self.operators.append((token, fixity, True))

    def push_operand(self, operand: Operand | tree.Expr) -> None:
        if isinstance(operand, Operand):
            # A prefix and a postfix operator may compete for this operand, as in `UNCHANGED x'`.
            if operand.postfix is not None and self.operators:
                token, fixity, is_prefix = self.operators[-1]
                if is_prefix and fixity.high >= POSTFIX_PRECEDENCE:
                    mark = operand.postfix.text
                    raise conflict(
                        token, operand.postfix, f"write `({token.text} …){mark}` or `{token.text} (…{mark})`"
                    )
            self.operands.append((operand.node, operand.span, None))
        else:
            self.operands.append((operand, operand.span, None))

    def push_infix(self, token: Token) -> None:
        fixity = INFIX[token.value]
        operators = self.operators
        while operators:
            before, left, is_prefix = operators[-1]
            associates = before.value == token.value and left.is_left_associative and not is_prefix
            if left.low > fixity.high or associates:
                self.reduce(lacks_parentheses=is_prefix and PREFIX[_prefix_symbol(before)].low <= fixity.high)
            elif left.high < fixity.low:
                break
            else:
                first = before.text
                second = token.text
                start = f"{first} " if is_prefix else f"… {first} "
                raise conflict(before, token, f"write `({start}…) {second} …` or `{start}(… {second} …)`")
        operators.append((token, fixity, False))

    def reduce(self, *, lacks_parentheses: bool = False) -> None:
        """Pop the operator on top of the stack and apply it to its operands."""
        token, _, is_prefix = self.operators.pop()
        right, right_span, _ = self.operands.pop()
        symbol = token.value
        if is_prefix:
            name = tree.Name(token.span, (), _prefix_symbol(token))
            span = token.span.to(right_span)
            self.operands.append((tree.Apply(span, name, (right,), lacks_parentheses), span, None))
            return

        left, left_span, open_list = self.operands.pop()
        span = left_span.to(right_span)
        if symbol in JUNCTIONS:
            items = (*left.items, right) if isinstance(left, tree.Junction) and open_list == symbol else (left, right)
            self.operands.append((tree.Junction(span, symbol, items), span, symbol))
        elif symbol == "\\X":
            factors = (*left.factors, right) if isinstance(left, tree.Times) and open_list else (left, right)
            self.operands.append((tree.Times(span, factors), span, symbol))
        else:
            name = tree.Name(token.span, (), symbol)
            self.operands.append((tree.Apply(span, name, (left, right)), span, None))


def _prefix_symbol(token: Token) -> str:
    return "-." if token.type == "MINUS" else token.value


def conflict(first: Token, second: Token, hint: str) -> ParseError:
    """Build the error for two operators whose precedence ranges overlap."""
    if first.value == second.value:
        message = f"`{first.text}` does not associate: it may not follow itself without parentheses"
    else:
        message = f"neither of `{first.text}` and `{second.text}` takes precedence over the other"
    return ParseError(
        message,
        second.span,
        expected="parentheses that show how to group them",
        got=f"`{second.text}` after `{first.text}`",
        hint=hint,
        notes=[(f"`{first.text}` is here", first.span)],
    )


def fold(items: list[Item]) -> Operand | tree.Expr:
    """Build one expression tree from a flat list of operators and operands, which the grammar has already checked."""
    if len(items) == 1:
        only = items[0]
        assert not isinstance(only, Token)
        return only
    try:
        return _fold(items, PREFIX)
    except ParseError as error:
        with suppress(ParseError):
            return _fold(items, OLDER_PREFIX)
        symbols = [item.value for item in items if isinstance(item, Token)]
        error.hint = next((FOREIGN_OPERATORS[symbol] for symbol in symbols if symbol in FOREIGN_OPERATORS), error.hint)
        raise


def _fold(items: list[Item], prefixes: dict[str, Fixity]) -> tree.Expr:
    folder = _Folder(prefixes)
    expects_operand = True
    for item in items:
        if not isinstance(item, Token):
            folder.push_operand(item)
            expects_operand = False
        elif expects_operand:
            folder.push_prefix(item)
        else:
            folder.push_infix(item)
            expects_operand = True
    while folder.operators:
        folder.reduce()
    ((node, _, _),) = folder.operands
    return node
