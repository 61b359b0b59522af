"""TLA+'s reserved words, and the limit on digits in a number.

They have their own module so that the configuration reader need not import the lexer, which is slow to import.
"""

KEYWORDS: dict[str, str] = {
    word: kind
    for kind, words in {
        "ASSUME": "ASSUME",
        "ASSUMPTION": "ASSUMPTION AXIOM",
        "BY": "BY",
        "CASE": "CASE",
        "CHOOSE": "CHOOSE",
        "CONSTANT": "CONSTANT CONSTANTS",
        "DEF": "DEF DEFS",
        "DEFINE": "DEFINE",
        "ELSE": "ELSE",
        "EXCEPT": "EXCEPT",
        "EXTENDS": "EXTENDS",
        "HAVE": "HAVE",
        "HIDE": "HIDE",
        "IF": "IF",
        "INSTANCE": "INSTANCE",
        "LAMBDA": "LAMBDA",
        "LET": "LET",
        "LET_IN": "IN",
        "LOCAL": "LOCAL",
        "MODULE": "MODULE",
        "NEW": "NEW",
        "OBVIOUS": "OBVIOUS",
        "OMITTED": "OMITTED",
        "ONLY": "ONLY",
        "OTHER": "OTHER",
        "PICK": "PICK",
        "PREFIX": "ENABLED UNCHANGED SUBSET UNION DOMAIN",
        "PROOF": "PROOF",
        "PROVE": "PROVE",
        "QED": "QED",
        "RECURSIVE": "RECURSIVE",
        "SUFFICES": "SUFFICES",
        "SYMBOL_LEVEL": "STATE ACTION ACTIONS TEMPORAL TEMPORALS",
        "TAKE": "TAKE",
        "THEN": "THEN",
        "THEOREM": "THEOREM LEMMA PROPOSITION COROLLARY",
        "USE": "USE",
        "VARIABLE": "VARIABLE VARIABLES",
        "WITH": "WITH",
        "WITNESS": "WITNESS",
    }.items()
    for word in words.split()
}
"""Maps each reserved word to its token type."""

MAX_DIGITS = 4000
"""The maximum number of digits in a number. Python refuses to convert more than 4,300."""
