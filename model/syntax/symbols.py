"""The operator symbols of TLA+, with their spellings, fixity, precedence and associativity.

The precedences come from tables 5, 6 and 8 of Specifying Systems, multiplied by ten as in `tla2sany.parser.Operators`.
A precedence is a range. Two operators with overlapping ranges cannot be adjacent without parentheses, except that a
left-associative operator may follow itself.
"""

from __future__ import annotations

from typing import NamedTuple


class Fixity(NamedTuple):
    """The precedence range of an operator. Higher values bind more tightly."""

    low: int
    high: int
    is_left_associative: bool = False


def _table(rows: str) -> dict[str, Fixity]:
    """Parse a table of operator precedences, whose rows have the form `low-high associativity: symbols`."""
    table: dict[str, Fixity] = {}
    for row in rows.strip().splitlines():
        properties, symbols = row.split(": ", 1)
        precedence, associativity = properties.split()
        low, high = precedence.split("-")
        for symbol in symbols.split():
            table[symbol] = Fixity(int(low), int(high), associativity == "left")
    return table


INFIX = _table(r"""
10-10 none: =>
20-20 none: ~> \equiv -+->
30-30 left: /\ \/
50-50 none: = # \subseteq \in \notin < \leq > \geq |- |= -| =| := ::= \prec \succ \preceq \succeq \sim \simeq \ll \gg
50-50 none: \asymp \subset \supset \supseteq \approx \cong \sqsubset \sqsubseteq \sqsupset \sqsupseteq \doteq \propto
50-140 left: \cdot
60-60 left: @@
70-70 none: <: :>
80-80 none: \
80-80 left: \cap \cup
90-90 none: .. ...
90-130 none: !!
90-130 left: $$ $ ?? ## \uplus \sqcap \sqcup
90-140 none: \wr
100-100 left: + ++ (+)
100-110 left: | || %%
100-110 none: %
100-130 left: \X
110-110 left: - -- (-)
130-130 none: / // (/) \div
130-130 left: * ** && & (.) (\X) \star \o \bigcirc \bullet
140-140 none: ^ ^^
""")

PREFIX = _table(r"""
40-40 left: \lnot
40-150 none: [] <> ENABLED UNCHANGED
80-80 none: SUBSET UNION
90-90 none: DOMAIN
120-120 none: -.
""")

OLDER_PREFIX = PREFIX | _table("100-130 none: SUBSET UNION DOMAIN")
"""The precedences of TLC until November 2026, on which many published modules rely."""

POSTFIX = _table(r"""
150-150 none: ' ^+ ^* ^#
""")

SPELLINGS: dict[str, str] = {
    spelling: canonical
    for canonical, spellings in {
        "/\\": r"\land ∧",
        "\\/": r"\lor ∨",
        r"\lnot": r"~ \neg ¬",
        "[]": "□",
        "<>": "◇",
        "'": "′",
        "^+": "⁺",
        "=>": "⇒",
        "~>": "↝",
        "-+->": "⇸",
        r"\equiv": "<=> ≡ ⇔",
        "#": "/= ≠",
        r"\in": "∈",
        r"\notin": "∉",
        r"\leq": "<= =< ≤",
        r"\geq": ">= ≥",
        r"\X": r"\times ×",
        r"\cap": r"\intersect ∩",
        r"\cup": r"\union ∪",
        "..": "‥",
        "...": "…",
        r"\o": r"\circ ∘",
        r"\div": "÷",
        "(+)": r"\oplus ⊕",
        "(-)": r"\ominus ⊖",
        "(.)": r"\odot ⊙",
        "(/)": r"\oslash ⊘",
        r"(\X)": r"\otimes ⊗",
        "|-": "⊢",
        "-|": "⊣",
        "|=": "⊨",
        "=|": "⫤",
        ":=": "≔",
        "::=": "⩴",
        "||": "‖",
        "!!": "‼",
        "??": "⁇",
        r"\approx": "≈",
        r"\asymp": "≍",
        r"\bigcirc": "◯",
        r"\bullet": "●",
        r"\cdot": "⋅",
        r"\cong": "≅",
        r"\doteq": "≐",
        r"\gg": "≫",
        r"\ll": "≪",
        r"\prec": "≺",
        r"\preceq": "⪯",
        r"\propto": "∝",
        r"\sim": "∼",
        r"\simeq": "≃",
        r"\sqcap": "⊓",
        r"\sqcup": "⊔",
        r"\sqsubset": "⊏",
        r"\sqsubseteq": "⊑",
        r"\sqsupset": "⊐",
        r"\sqsupseteq": "⊒",
        r"\star": "⋆",
        r"\subset": "⊂",
        r"\subseteq": "⊆",
        r"\succ": "≻",
        r"\succeq": "⪰",
        r"\supset": "⊃",
        r"\supseteq": "⊇",
        r"\uplus": "⊎",
        r"\wr": "≀",
    }.items()
    for spelling in spellings.split()
}
"""Maps each alternative ASCII or Unicode (tlaplus/rfcs#5) spelling of an operator to the canonical one."""


def canonical(symbol: str) -> str:
    """Return the canonical spelling of an operator symbol."""
    return SPELLINGS.get(symbol, symbol)


FOREIGN_OPERATORS = {
    "&&": r"conjunction is written `/\`",
    "||": r"disjunction is written `\/`",
    "//": r"a comment begins with `\*`; integer division is `\div`",
    "|": r"`|` is an operator; `{x \in S : P}` and `\E x \in S : P` have a `:`",
}
"""Hints for symbols that TLA+ leaves to the user to define, and that have a meaning in other notations."""
