"""Detects PlusCal algorithms that are untranslated or have changed since they were translated.

The checksum that the PlusCal translator stores for an algorithm is computed from its syntax tree after translation, so
only the translator can recompute it. This check compares words instead. Every word of an algorithm also appears in its
translation, except keywords, labels, macros and the algorithm's name. This detects most changes and raises no false
alarms.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from zlib import crc32

from ..source import Source, Span
from .algorithm import ALGORITHM, BEGIN

END = re.compile(r"^[^\n]*\\\*+[ \t]*END[ \t]+TRANSLATION\b", re.MULTILINE)
CHECKSUM = re.compile(r'ch(?:ec)?ksum\((p(?:lus)?cal|tla\+?)\)\s*=\s*"([0-9a-f]+)"', re.IGNORECASE)
TOKEN = re.compile(r'(?P<string>"(?:[^"\\\n]|\\.)*")|(?P<comment>\\\*[^\n]*)|(?P<word>\w+)|\(\*|\*\)|\\\w+|:=|\S')
KEYWORDS = re.compile(
    "algorithm|assert|await|begin|call|define|do|either|else|elsif|end|fair|goto|if|macro|or|print|procedure|process"
    "|return|skip|then|variables?|when|while|with|TRUE|FALSE"
)


def staleness_warnings(source: Source) -> Iterator[str]:
    """Yield one warning if the algorithm or its translation has changed since the translator ran.

    As in TLC, an algorithm or translation that has no checksum is not checked: authors delete the checksum to mark a
    change as intended.
    """
    algorithm = ALGORITHM.search(source.text)
    begin = re.search(BEGIN, source.text)
    end = END.search(source.text, begin.end()) if begin else None
    if algorithm is None or begin is None or end is None:
        return
    translation = source.text[begin.end() : end.start()]
    checksums = {name[0].lower(): int(digits, 16) for name, digits in CHECKSUM.findall(begin[1])}
    missing = _missing(source, algorithm.end(), translation) if "p" in checksums else None
    if missing is not None:
        yield (
            f"{missing.place}: the PlusCal algorithm has changed since it was translated: "
            f"the translation has no `{missing.text}`"
        )
    elif checksums.get("t", made := crc32(translation.replace("\n", "").encode())) != made:
        yield f"{source.place(begin.start()).place}: the translation of the PlusCal algorithm has been changed by hand"


def _missing(source: Source, start: int, translation: str) -> Span | None:
    """Return the span of the first word or string of the algorithm that the translation lacks, or None."""
    known = set(re.findall(r"\w+", translation))
    # The translator disambiguates clashing names with a suffix: `x_`, `x_P`.
    renamed = {name[:at] for name in known for at, character in enumerate(name) if character == "_"}
    for match in _words(source.text, start):
        word = match[0]
        found = word in translation if match["string"] else word in known or word in renamed
        if not found:
            first = source.place(match.start())
            return Span(source, first.line, first.column, first.line, first.column + len(word) - 1)
    return None


def _words(text: str, start: int) -> Iterator[re.Match[str]]:
    """Yield the words and strings of the algorithm at `start`, except keywords, labels, comments and macros."""
    tokens = list(_tokens(text, start))
    macros = {after[0] for token, after in pairwise(tokens) if token[0] == "macro"}
    at = 0
    while at < len(tokens):
        token = tokens[at]
        if token[0] == "macro":
            at = _end_of_macro(tokens, at)
        elif token[0] in macros:
            at = _closing(tokens, at + 1, "(", ")")
        elif (token["word"] or token["string"]) and not (KEYWORDS.fullmatch(token[0]) or _is_label(tokens, at)):
            yield token
        at += 1


def _is_label(tokens: list[re.Match[str]], at: int) -> bool:
    """Test whether `tokens[at]` is a PlusCal label.

    A label may be missing from the TLA+ translation: if a process has only one label, the translator omits it.
    """
    return at + 1 < len(tokens) and tokens[at + 1][0] == ":"


def _tokens(text: str, start: int) -> Iterator[re.Match[str]]:
    """Yield the algorithm's tokens, up to its closing brace, `end algorithm` or the end of the enclosing comment."""
    comments, braces, before = 0, 0, ""
    is_in_braces: bool | None = None
    for match in TOKEN.finditer(text, start):
        symbol = match[0]
        if symbol in ("(*", "*)"):
            comments += 1 if symbol == "(*" else -1
            if comments < 0:
                return
        elif not comments and not match["comment"]:
            if is_in_braces is None:
                is_in_braces = symbol == "{"
            braces += (symbol == "{") - (symbol == "}")
            if (is_in_braces and braces == 0) or (before == "end" and symbol == "algorithm"):
                return
            before = symbol
            yield match


def _closing(tokens: list[re.Match[str]], at: int, opening: str, closing: str) -> int:
    """Return the index of the bracket that closes `tokens[at]`. If `tokens[at]` opens no bracket, return `at - 1`."""
    depth = 0
    for index in range(at, len(tokens)):
        depth += (tokens[index][0] == opening) - (tokens[index][0] == closing)
        if depth == 0:
            return index if index > at else at - 1
    return len(tokens)


def _end_of_macro(tokens: list[re.Match[str]], at: int) -> int:
    """Return the index of the last token of a macro definition: its closing brace, or `end macro`."""
    body = _closing(tokens, at + 2, "(", ")") + 1
    if body < len(tokens) and tokens[body][0] == "{":
        return _closing(tokens, body, "{", "}")
    for index in range(body, len(tokens) - 1):
        if (tokens[index][0], tokens[index + 1][0]) == ("end", "macro"):
            return index + 1
    return len(tokens)
