"""Parses the CONSTANT section of a configuration: replacements (`<-`) and assignments of values or expressions.

The right side of an assignment is one of three kinds:

    N = {a, 1}      a plain value, which TLC accepts too; each name is a model value
    N = <<a, -1>>   a value in Comitia's extended syntax; each name is still a model value
    N = M + 1       an expression, whose names are later resolved in the module

An expression ends at the next configuration keyword, or at a name that directly follows an operand, like `M` in
`N = 1 + 2 M = 3`. That name cannot continue the expression, so it starts the next assignment.
"""

from __future__ import annotations

from ..diagnostics import ConfigError, ErrorTag, ParseError, did_you_mean
from ..semantics.operators import CANONICAL_SYMBOLS
from ..syntax.words import KEYWORDS as RESERVED_WORDS
from ..warning_kinds import Doubt, Notice, WarningKind
from .literals import LiteralParser
from .statements import KEYWORDS, Assignment, ConfigName, Expression, ModelConfig, Replacement
from .tokens import NO_COMMAS, Cursor

OPENING = ("(", "[", "{", "<<", "LET")
CLOSING = (")", "]", "}", ">>", "IN")
ENDS_OPERAND = (")", "]", "}", ">>", "@", "'", "^+", "^*", "^#")
NOT_REPLACED = ("=", "<-", "[", "]", "{", "}", "(", ")", ",", "<<", ">>", "!")
"""Punctuation tokens, which cannot name an operator in a line of the CONSTANT section of a configuration."""


class Constants:
    """A recursive-descent parser for assignments and replacements."""

    def __init__(self, cursor: Cursor, config: ModelConfig) -> None:
        self._cursor = cursor
        self._config = config
        self._literals = LiteralParser(cursor)

    def read(self) -> None:
        """Parse assignments and replacements up to the next keyword."""
        while not self._cursor.at_keyword():
            self._parse_line()
        self._config.identifiers = list(self._literals.seen)
        self._config.model_values = list(self._literals.model_values)

    def _parse_line(self) -> None:
        """Parse `id = value`, `id(values) = value` or `id <- definition`, each with an optional `[module]`."""
        cursor = self._cursor
        left = self._parse_name()
        if cursor.accept("<-"):
            self._parse_replacement(left)
            return

        self._literals.is_plain = True
        opening = cursor.token
        first = cursor.at
        arguments = tuple(self._literals.parse_elements(opening, ")")) if cursor.accept("(") else ()
        self._warn_of_backslashes(first)
        if opening.text == "(" and not arguments:
            raise ConfigError(f"`{left.name}()` has no arguments", opening.span, expected="a value", got="`)`")
        if cursor.accept("="):
            self._parse_assignment(left, arguments)
            return

        instead = {"==": "`=`", ":=": "`=`", "->": "`<-`", ":": "`=`"}.get(cursor.token.text)
        hint = f"write {instead}" if instead else did_you_mean(left.name.upper(), KEYWORDS)
        is_on_same_line = not cursor.at_end() and cursor.token.span.line == left.span.line
        span = cursor.token.span if is_on_same_line else left.span
        expected = "`=`" if arguments else "`=` or `<-`"
        message = f"`{left.name}` is given neither a value nor a definition"
        raise ConfigError(message, span, expected=expected, got=str(cursor.token), hint=hint)

    def _parse_replacement(self, left: ConfigName) -> None:
        """Parse the right side of `id <- definition`."""
        cursor = self._cursor
        module = self._parse_module()
        if cursor.at_keyword():
            raise ConfigError(
                f"`{left.name} <-` names no definition", left.span, expected="a name after it", got=str(cursor.token)
            )
        if cursor.token.kind in ("number", "string") or cursor.token.text in OPENING:
            raise ConfigError(
                f"{cursor.token} is not a name",
                cursor.token.span,
                expected="the name of a definition",
                got=str(cursor.token),
                hint=f"assign a value with `=`: `{left.name} = …`",
            )
        right = self._parse_name()
        span = left.span.to(right.span)
        self._config.replacements.append(Replacement(left.name, right.name, span, module, right.span))

    def _parse_assignment(self, left: ConfigName, arguments: tuple[object, ...]) -> None:
        """Parse the right side of `id = value`: a literal value if possible, otherwise an expression."""
        cursor = self._cursor
        # `[M]` names a module; any other `[` begins a function or record.
        module = self._parse_module() if cursor.near(2).text == "]" else None
        first = cursor.at
        if cursor.at_keyword():
            raise ConfigError(
                f"`{left.name} =` is given no value", left.span, expected="a value after it", got=str(cursor.token)
            )

        value = self._parse_right_side(left)

        value_span = cursor.tokens[first].span.to(cursor.tokens[cursor.at - 1].span)
        span = left.span.to(value_span)
        assignment = Assignment(left.name, value, span, module, value_span, self._literals.is_plain, arguments)
        self._config.assignments.append(assignment)

    def _parse_right_side(self, left: ConfigName) -> object:
        literals = self._literals
        first = self._cursor.at
        seen_before = dict(literals.seen)
        model_values_before = dict(literals.model_values)
        value = literals.try_parse_value()
        if value is not None and self._at_end_of_value():
            self._warn_of_backslashes(first)
            if literals.is_plain:
                return value
            self._record_words(first, is_expression=False)
        else:  # Backtrack: the names in an expression are no model values.
            self._cursor.at = first
            literals.is_plain = False
            literals.model_values = model_values_before
            value = self._parse_expression(left)
            self._record_words(first, is_expression=True)

        # The strings of a value that is not plain come later in the order (see `ModelConfig.expression_strings`).
        literals.seen = {**seen_before, **literals.model_values}
        return value

    def _record_words(self, first: int, *, is_expression: bool) -> None:
        """Record the names and strings in an assigned value that uses Comitia's extended syntax, such as `N = M + 1`.

        String values sort by first appearance, so every appearance must be recorded. The value consists of the tokens
        from index `first` to the cursor.
        """
        from ..syntax.build import unescape

        for token in self._cursor.tokens[first : self._cursor.at]:
            if token.kind == "string":
                text = unescape(token.text) if is_expression else token.text[1:-1]
                self._config.expression_strings.append(text)
            elif token.kind == "name":
                self._config.expression_names.append(token.text)

    def _warn_of_backslashes(self, first: int) -> None:
        """Warn about backslashes in strings: they start an escape in a module, but not in a configuration."""
        for token in self._cursor.tokens[first : self._cursor.at]:
            if token.kind == "string" and "\\" in token.text:
                self._config.warnings.append(
                    Notice(
                        WarningKind.CONFIGURATION,
                        "in a configuration a backslash is an ordinary character: "
                        f"this string has {len(token.text) - 2} characters",
                    )
                    .located(token.span)
                    .as_doubt(Doubt.SLIP, "define the string in a module", token.text[1:-1])
                )

    def _parse_name(self) -> ConfigName:
        """Parse a name or an operator symbol. A symbol is converted to its canonical spelling."""
        token = self._cursor.token
        if token.kind == "symbol" and token.text not in NOT_REPLACED:
            self._cursor.advance()
            return ConfigName(CANONICAL_SYMBOLS.get(token.text, token.text), token.span)
        return self._cursor.name("the name of a constant or definition")

    def _parse_module(self) -> str | None:
        if not self._cursor.accept("["):
            return None
        module = self._cursor.name("the name of a module").name
        self._cursor.expect("]", f"`[{module}` is not closed")
        return module

    # --- expressions -------------------------------------------------------------------------------------------------

    def _at_left_side(self) -> bool:
        """Test whether the current token, which follows an operand, starts the next assignment or replacement."""
        if self._cursor.token.kind == "symbol":
            return self._cursor.near(1).text == "<-"
        return self._cursor.token.kind == "name"

    def _at_end_of_value(self) -> bool:
        """Test whether the literal just parsed is the whole right side, and not the start of an expression."""
        if self._cursor.token.text == ",":
            raise ConfigError("a value ends before this `,`", self._cursor.token.span, hint=NO_COMMAS)
        return self._cursor.at_keyword() or self._at_left_side()

    def _parse_expression(self, left: ConfigName) -> Expression:
        """Find the end of the expression that starts at the cursor, and parse it as TLA+."""
        first = self._cursor.token
        depth = 0
        operand_ended = False
        while not self._cursor.at_keyword():
            is_word = self._cursor.token.text in RESERVED_WORDS
            if depth == 0 and operand_ended and not is_word and self._at_left_side():
                break
            token = self._cursor.advance()
            if token.text in OPENING:
                depth += 1
            elif token.text in CLOSING and depth > 0:
                depth -= 1
            operand_ended = (token.kind != "symbol" and not is_word) or token.text in ENDS_OPERAND

        last = self._cursor.tokens[self._cursor.at - 1]
        try:
            from ..syntax.parser import parse_expression

            node = parse_expression(self._cursor.source, first.start, last.start + len(last.text))
        except ParseError as error:
            raise self._convert_error(error, left) from None
        return Expression(node, first.span.to(last.span))

    def _convert_error(self, error: ParseError, left: ConfigName) -> ConfigError:
        """Convert a syntax error in a constant's expression into a ConfigError."""
        message = error.message
        got = error.got
        hint = error.hint
        notes = [*error.notes, (f"it is in the value of `{left.name}`", left.span)]
        if error.tag is ErrorTag.END_OF_TEXT:
            message = f"the value of `{left.name}` ends too early"
            got = str(self._cursor.token)
            notes = error.notes
        elif error.tag is ErrorTag.UNEXPECTED_TOKEN and "<-" in error.subjects:
            hint = f"the value of `{left.name}` is incomplete before the next replacement"
        return ConfigError(message, error.span, expected=error.expected, got=got, hint=hint, notes=notes)
