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
    "(VAR' = 0 => []({}))",
    "(\\E VAR \\in {{}} : {})",
    "(\\E Init \\in {{}} : \\E Nat \\in {{}} : {})",
    "(\\E TRUE \\in {{}} : {})",
    "[<<>> EXCEPT ![1] = lab :: {}]",
    "<<lab :: 0, lab :: {}>>",
    "(LET z1 == 0 z1 == 1 IN {})",
    "(LET z1(z2) == LET z2 == 0 IN 1 IN {})",
    "(LET z1 == INSTANCE Naturals z1 == INSTANCE Naturals IN {})",
    "(LET z1 == INSTANCE Naturals IN SelectSeq({}, z1))",
    "(LET z1[z2, z3 \\in {{}}] == 0 IN z1[{}, 1, 2])",
    "(LET RECURSIVE z1(_) z2 == LET z1(z3) == 0 IN 0 IN {})",
    "(LET z1(z2(_)) == 0 IN SelectSeq({}, z1))",
    "SelectSeq({}, VAR)",
    "0x1F + {}",
    "WF({})",
    "Next",
    "Cardinallity({})",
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
    (r"\nInit ==", "\nRECURSIVE Never(_)\nASSUME TRUE\nNever(z1) == 0\nInit =="),
    (r"\nInit ==", "\nPart == 1\nWhole == Part!1\nInit =="),
    (r"\nInit ==", "\nPart == <<1>>\nWhole == Part!3\nInit =="),
    (r"\nInit ==", "\nPart == <<1>>\nWhole == Part!(1)\nInit =="),
    (r"\nInit ==", "\nPart == <<1>>\nWhole == Part!lab\nInit =="),
    (r"\nInit ==", r"\nPart == \\A z1 \\in {} : z1\nWhole == Part!(1, 2)\nInit =="),
    (r"\nInit ==", "\nASSUME lab :: TRUE\nInit =="),
    (r"\nInit ==", "\nCONSTANT Len\nInit =="),
    (r"\nInit ==", "\nTwice == INSTANCE Naturals\nTwice == INSTANCE Naturals\nInit =="),
    (r"\nInit ==", "\n---- MODULE In ----\n====\n---- MODULE In ----\n====\nInit =="),
    (r"\nInit ==", "\n---- MODULE In ----\nCONSTANT z1\n====\nINSTANCE In\nInit =="),
    (r"\nNext ==", "\nINSTANCE Main\nNext =="),
    (r"\nNext ==", "\nRECURSIVE Init\nNext =="),
    (r"\nNext ==", "\nTHEOREM Init == TRUE\nNext =="),
    (r"\n(CONSTANT \w+)\n", r"\n\1\n\1\n"),
    (r"\n(\w+) == INSTANCE (.*)", r"\n\1 == INSTANCE \2\nWhole == \1"),
    (r" /\\ \[\]\[Next\]_vars", ""),
    (r"( /\\ \[\]\[Next\]_vars)", r"\1\1"),
    (r"\[\]\[Next\]_vars", r"[][Next]_vars /\\ []Init"),
    (r"\[\]\[Next\]_vars", r"[][Next]_vars /\\ \\EE z1 : [](z1 = Init)"),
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
UNCHECKED = (
    "\\EE z1 : [](z1 = VAR)",
    "\\E z1 : [](z1 = VAR)",
    "\\A z1 \\in {VAR} : <>(z1 # VAR)",
    "[](VAR = VAR) -+-> [](VAR = VAR)",
    "<>(CASE VAR = VAR -> [](VAR = VAR))",
    "[Next]_VAR",
)
"""Properties that are well-formed, but that TLC does not check."""


def mutate(files: dict[str, str], variable: str, random: Random) -> dict[str, str]:
    """Change one place of the root module or of the configuration."""
    text, form = files["Main.tla"], random.random()
    if form < 0.08:
        return files | {"Main.cfg": f"{files['Main.cfg']}{random.choice(CONFIG_EDITS)}\n"}
    if form < 0.14:
        definition = f"Unchecked == {random.choice(UNCHECKED).replace('VAR', variable)}"
        module = text.removesuffix("====\n") + f"{definition}\n====\n"
        return files | {"Main.tla": module, "Main.cfg": f"{files['Main.cfg']}PROPERTY Unchecked\n"}
    if form < 0.5:
        pattern, replacement = random.choice([edit for edit in EDITS if re.search(edit[0], text)])
        return files | {"Main.tla": re.sub(pattern, replacement, text, count=1)}
    place = random.choice(subexpressions(text))
    wrapped = random.choice(WRAPPERS).replace("VAR", variable).format(text[place.start : place.end])
    return files | {"Main.tla": text[: place.start] + wrapped + text[place.end :]}
