"""Mechanical mutations that make most specs ill-formed. Comitia must refuse those that TLC refuses."""

from __future__ import annotations

import re
from random import Random

from .marks import subexpressions

WRAPPERS = (
    "Undefined",
    "Undefined!Op({})",
    "(({})')'",
    "((x0 :: {})')'",
    "Cardinality({}, 1)",
    "Cardinality",
    "Cardinality(LAMBDA z1 : {})",
    "SelectSeq(<<>>, {})",
    "SelectSeq(<<>>, LAMBDA z1, z2 : {})",
    "SelectSeq(<<>>, Append)",
    "(LAMBDA z1 : {})",
    "(\\E z1 \\in {{}} : \\E z1 \\in {{}} : {})",
    "(\\E z1 \\in {{}} : z1({}))",
    "(\\E z1 \\in {{}} : z1!2)",
    "(\\E z1 \\in {{}} : lab :: {})",
    "<<lab(z1) :: {}>>",
    "(LET Len == 1 IN {})",
    "(LET z1(z2, z2) == 1 IN {})",
    "(LET z1 == z1 IN {})",
    "(LET RECURSIVE z1(_) z2 == 1 IN {})",
    "(LET RECURSIVE z1(_) z1(z2, z3) == 1 IN {})",
    "(LET RECURSIVE z1(_) z1(z2) == z2' IN {})",
    "(LET z1(z2) == z2' IN z1(VAR') = {})",
    "(LET z1(z2(_)) == z2(VAR') IN z1(LAMBDA z3 : z3') = {})",
    "(LET z1 == <<{}>> IN z1!3)",
    "(LET z1 == <<{}>> IN z1!lab)",
    "(LET z1 == <<{}>> IN z1!(1))",
    "(LET z1 == <<{}>> IN z1!>>)",
    "(LET z1 == \\A z2 \\in {{}} : {} IN z1!(1, 2))",
    "(LET z1 == INSTANCE Missing IN {})",
    "(LET z1 == INSTANCE Naturals WITH z2 <- 1 IN {})",
    "(LET z1 == INSTANCE Naturals IN z1!Missing)",
    "(LET z1 == INSTANCE Naturals IN z1)",
    "[a |-> 1, a |-> {}]",
    "(@ = {})",
    "(ENABLED [](VAR = {}))",
    "(UNCHANGED (VAR' = {}))",
    "([](VAR' = {}))",
    "(<>(VAR' = {}))",
    "(VAR' = {} ~> VAR)",
    "[[]VAR]_({})",
    "[{}]_(VAR')",
    "WF_(VAR')({})",
    "(\\A z1 \\in {{VAR'}} : [](VAR = {}))",
    "(VAR' /\\ []({}))",
)
EDITS = (
    (r" WITH \w+ <- ", " WITH missing <- "),
    (r" WITH (\w+) <- ", r" WITH \1 <- 0, \1 <- "),
    (r"( WITH \w+ <- \w+)", r"\1'"),
    (r" WITH .*", ""),
    (r"\nVARIABLES ", "\nCONSTANTS "),
    (r"\nVARIABLES (\w+)", r"\nVARIABLES \1, \1"),
    (r"\nVARIABLES (\w+)(.*)", r"\nVARIABLES \1\2\nASSUME \1 = \1"),
    (r"\nInit ==", "\nRECURSIVE Never(_)\nInit =="),
    (r"\nEXTENDS ", "\nEXTENDS Missing, "),
    (r"\(_\)", "(_, _)"),
    (r"(\n\w+ == .*)", r"\1\1"),
    (r"\n\w+\(.*\) == .*", ""),
)
CONFIG_EDITS = (
    "INVARIANT Missing",
    "INVARIANT Next",
    "CONSTANT Init <- Missing",
    "CONSTANT Len <- Init",
    "PROPERTY Next",
    "CONSTRAINT Missing",
)


def mutate(files: dict[str, str], variable: str, random: Random) -> dict[str, str]:
    """Change one place of the root module or of the configuration."""
    text, form = files["Main.tla"], random.random()
    if form < 0.08:
        return files | {"Main.cfg": f"{files['Main.cfg']}{random.choice(CONFIG_EDITS)}\n"}
    if form < 0.35:
        pattern, replacement = random.choice([edit for edit in EDITS if re.search(edit[0], text)])
        return files | {"Main.tla": re.sub(pattern, replacement, text, count=1)}
    place = random.choice(subexpressions(text))
    wrapped = random.choice(WRAPPERS).replace("VAR", variable).format(text[place.start : place.end])
    return files | {"Main.tla": text[: place.start] + wrapped + text[place.end :]}
