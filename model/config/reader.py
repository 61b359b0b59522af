"""Parses TLC's configuration files (tlc2/tool/impl/ModelConfig.java) without reference to their module.

The differences from TLC are:

- Text that TLC's scanner cannot read is an error in Comitia; TLC silently ignores the rest of the file.
- More values are accepted: negative numbers, ranges (`1..3`), tuples (`<<a, 1>>`) and any constant expression. Names of
  definitions may contain `!`.
- _PERIODIC and _RL_REWARD are ignored with a warning.

A value that TLC accepts keeps TLC's meaning: each identifier is a model value, and a backslash in a string is an
ordinary character. The same holds in negative numbers, ranges and tuples. Anything else, which TLC would reject, is an
expression; `model.build` resolves its names in the module.
"""

from __future__ import annotations

import re

from ..diagnostics import ConfigError, did_you_mean
from ..source import Source, Span
from ..warning_kinds import Notice, WarningKind
from .constants import Constants
from .statements import (
    CHECKS,
    CONSTANT_STATEMENTS,
    IGNORED_STATEMENTS,
    KEYWORDS,
    LIST_STATEMENTS,
    SINGLE_STATEMENTS,
    ConfigName,
    ModelConfig,
)
from .tokens import STRAY_SYMBOLS, Cursor, Token

MODULE_SUFFIX = ".tla"
SECTION = re.compile(r"^-{4,}[ \t]*CONFIG[ \t]+(.+?)[ \t]*-{4,}[ \t]*$", re.MULTILINE)
"""Matches the header line of a configuration that is embedded in a .tla file."""
SECTION_END = re.compile(r"^====.*$", re.MULTILINE)


def read_config(source: Source) -> ModelConfig:
    """Parse a .cfg file, or the configuration embedded in a .tla file. Raises ConfigError if it is malformed."""
    if source.name.endswith(MODULE_SUFFIX):
        source = _extract_section(source)
    return _Reader(source).read()


def read_constants(source: Source) -> ModelConfig:
    """Parse a text as if it followed the keyword CONSTANT. Raises ConfigError if it is malformed."""
    return _Reader(source).read(begins_with_constants=True)


def holds_config(source: Source) -> bool:
    """Test whether a .tla file has an embedded configuration with the file's name."""
    return _file_stem(source) in _find_headers(source)


def _file_stem(source: Source) -> str:
    return re.split(r"[/\\]", source.name)[-1].removesuffix(MODULE_SUFFIX)


def _find_headers(source: Source) -> dict[str, re.Match[str]]:
    """Map the name of each embedded configuration to its header line. Of two with one name, the first counts."""
    return {match[1]: match for match in reversed(list(SECTION.finditer(source.text)))}


def _extract_section(source: Source) -> Source:
    """Extract the embedded configuration, from `---- CONFIG Name ----` to `====`, preserving line numbers."""
    name = _file_stem(source)
    headers = _find_headers(source)
    if name not in headers:
        hint = f"it has a configuration named {', '.join(headers)}" if headers else None
        place = source.place(min((match.start() for match in headers.values()), default=0))
        expected = f"a line `---- CONFIG {name} ----`"
        raise ConfigError("this file has no embedded configuration named after it", place, expected=expected, hint=hint)

    start = headers[name].end()
    closing_line = SECTION_END.search(source.text, start)
    end = closing_line.start() if closing_line else len(source.text)
    blank = re.sub(r"[^\n]", " ", source.text[:start])
    return Source(source.name, blank + source.text[start:end], source.path)


class _Reader:
    """Parses the statements of a configuration. `Constants` parses the CONSTANT sections."""

    def __init__(self, source: Source) -> None:
        self._cursor = Cursor(source)
        self._config = ModelConfig()
        self._constants = Constants(self._cursor, self._config)
        self._single_keyword: str | None = None
        """The keyword of the statement that was just parsed, if that keyword takes exactly one name."""

    def read(self, *, begins_with_constants: bool = False) -> ModelConfig:
        if begins_with_constants:
            self._constants.read()
        while not self._cursor.at_end():
            self._parse_statement()
        self._config.end = self._cursor.token.span
        return self._config

    def _parse_statement(self) -> None:
        cursor = self._cursor
        keyword = cursor.advance()
        if keyword.text in KEYWORDS:
            self._single_keyword = None
        if keyword.text in CONSTANT_STATEMENTS:
            self._constants.read()
        elif keyword.text in LIST_STATEMENTS:
            self._parse_list(keyword, LIST_STATEMENTS[keyword.text])
        elif keyword.text in SINGLE_STATEMENTS:
            self._parse_single(keyword, SINGLE_STATEMENTS[keyword.text])
        elif keyword.text in IGNORED_STATEMENTS:
            name = self._parse_one_name(keyword)
            reason = IGNORED_STATEMENTS[keyword.text]
            warning = Notice(WarningKind.CONFIGURATION, f"{keyword.text} {name.name} is ignored: {reason}")
            self._config.warnings.append(warning.located(keyword.span))
        elif keyword.text == "CHECK_DEADLOCK":
            self._parse_check_deadlock(keyword)
        else:
            raise self._not_a_keyword(keyword, cursor.token)

    def _parse_list(self, keyword: Token, attribute: str) -> None:
        names: list[ConfigName] = getattr(self._config, attribute)
        end = keyword.span
        while not self._cursor.at_keyword():
            names.append(self._cursor.name(f"a name after {keyword.text}"))
            end = names[-1].span
        if attribute in CHECKS:
            self._config.checks.append(keyword.span.to(end))

    def _not_a_keyword(self, token: Token, next_token: Token) -> ConfigError:
        hint = STRAY_SYMBOLS.get(token.text) or did_you_mean(token.text.upper(), KEYWORDS)
        if hint is None and next_token.text in ("=", "<-"):
            hint = "assignments to constants must follow the keyword CONSTANTS"
        elif hint is None and self._single_keyword is not None and token.kind == "symbol":
            hint = f"define the formula in the module and give its name after {self._single_keyword}"
        elif hint is None and self._single_keyword is not None:
            hint = f"{self._single_keyword} takes one name"
        return ConfigError(
            f"{token} does not begin a statement",
            token.span,
            expected="a keyword, such as CONSTANT, INIT, NEXT, SPECIFICATION or INVARIANT",
            got=str(token),
            hint=hint,
        )

    def _parse_one_name(self, keyword: Token) -> ConfigName:
        """Parse the argument of a keyword that takes a single name."""
        if self._cursor.at_keyword():
            got = str(self._cursor.token)
            raise ConfigError(
                f"{keyword.text} is not followed by a name", keyword.span, expected="a name after it", got=got
            )
        self._single_keyword = keyword.text
        return self._cursor.name(f"a name after {keyword.text}")

    def _parse_single(self, keyword: Token, attribute: str) -> None:
        name = self._parse_one_name(keyword)
        previous: ConfigName | None = getattr(self._config, attribute)
        if previous is not None:
            raise self._duplicate_error(keyword, previous.span)
        setattr(self._config, attribute, name)

    @staticmethod
    def _duplicate_error(keyword: Token, previous: Span | None) -> ConfigError:
        notes = [("it was first given here", previous)] if previous else []
        return ConfigError(f"{keyword.text} is given more than once", keyword.span, notes=notes)

    def _parse_check_deadlock(self, keyword: Token) -> None:
        token = self._cursor.advance()
        if token.text not in ("TRUE", "FALSE"):
            raise ConfigError("CHECK_DEADLOCK takes a boolean", token.span, expected="TRUE or FALSE", got=str(token))
        if self._config.check_deadlock is not None:
            raise self._duplicate_error(keyword, None)
        self._config.check_deadlock = token.text == "TRUE"
        self._config.check_deadlock_span = token.span
