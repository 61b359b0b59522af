"""Compares Comitia's LALR parser with that of the lark library.

On a syntax error, both parsers must stop at the same token and list the same tokens as expected there.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from functools import cache
from typing import Any

import lark
import pytest
from comitia.model.files import read_source
from comitia.model.modules.library import STANDARD_FOLDER
from comitia.model.syntax import lalr
from comitia.model.syntax.layout import Layout
from comitia.model.syntax.lexer import Lexer, Token
from lark.exceptions import UnexpectedToken
from lark.lexer import Lexer as LarkLexer

MODULES = ("BagsExt", "Functions", "Graphs", "FiniteSetsExtTheorems")
MUTANTS = 12
"""The number of random mutations tried on each module."""


class Tokens(LarkLexer):
    """A lark lexer that passes on an existing list of tokens."""

    def __init__(self, lexer_conf: Any) -> None:
        pass

    def lex(self, data: Any) -> Iterator[Any]:  # type: ignore[override]
        return iter(data)


@cache
def reference() -> lark.Lark:
    grammar = lalr.GRAMMAR.read_text("utf-8")
    return lark.Lark(grammar, parser="lalr", lexer=Tokens, start=list(lalr.STARTS), maybe_placeholders=False)


def tokens_of(name: str) -> list[Token]:
    lexer = Lexer(read_source(STANDARD_FOLDER / f"{name}.tla"))
    lexer.module()
    layout = Layout(lexer.tokens)
    layout.run()
    assert lexer.failure is layout.failure is None
    return layout.output


def fed(tokens: list[Token]) -> Any:
    """Return lark's interactive parser after it has consumed these tokens."""
    state = reference().parse_interactive(start="module")
    for token in tokens:
        state.feed_token(lark.Token(token.type, token.value))
    return state


def refusal(tokens: list[Token]) -> tuple[int, frozenset[str]] | None:
    """Return the index of the token that lark rejects and the terminals it expected, or None if it accepts."""
    state = fed([])
    for index, token in enumerate(tokens):
        try:
            state.feed_token(lark.Token(token.type, token.value))
        except UnexpectedToken:
            # lark may have applied grammar reductions before it rejected the token, and that changes the set of tokens
            # it expects. So parse again, stopping just before the rejected token.
            return index, frozenset(fed(tokens[:index]).accepts())
    accepts = frozenset(state.accepts())
    return None if "$END" in accepts else (len(tokens), accepts)


@pytest.mark.parametrize("name", MODULES)
def test_a_module_is_accepted(name: str) -> None:
    assert lalr.parser().parse(tokens_of(name), "module").name.name == name


@pytest.mark.slow
@pytest.mark.parametrize("name", MODULES)
def test_mutants_are_rejected_as_by_lark(name: str) -> None:
    rng = random.Random(name)
    tokens = tokens_of(name)[:400]
    refused = 0
    for _ in range(MUTANTS):
        mutant = list(tokens)
        place, other = rng.randrange(len(mutant)), rng.randrange(len(mutant))
        mutant[place : place + 1] = rng.choice(([], [mutant[other]], [mutant[place], mutant[other]]))
        expected = refusal(mutant)
        if expected is None:
            continue
        refused += 1
        with pytest.raises(lalr.UnexpectedToken) as caught:
            lalr.parser().parse(mutant, "module")
        index, accepts = expected
        assert caught.value.token is (mutant[index] if index < len(mutant) else None)
        assert caught.value.accepts == accepts
    assert refused > MUTANTS // 3


def test_prebuilt_tables_are_used_until_the_grammar_changes(tmp_path, monkeypatch) -> None:
    grammar, cache_folder = tmp_path / "tiny.lark", tmp_path / "cache"
    monkeypatch.setenv("COMITIA_CACHE", str(cache_folder))
    grammar.write_text('start: "a"')
    lalr.prebuild_tables(grammar, ["start"])
    assert lalr.tables_of(grammar, ("start",)).rules == [("start", 1, "start")]
    assert not cache_folder.exists()
    grammar.write_text('start: "a" "b"')
    assert lalr.tables_of(grammar, ("start",)).rules == [("start", 2, "start")]
