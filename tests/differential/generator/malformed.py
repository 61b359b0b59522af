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
    "2x + {}",
    "Json!ToJson({})",
    "ToJson({})",
    "(LET z1 == INSTANCE Sequences IN z1!Head!Tail({}))",
    "(LET z1(z2(_)) == 0 IN z1(<<{}>>))",
    "(LET z1(z2(_)) == 0 IN z1(Len({})))",
    "(LET z1(z2(_)) == z2(VAR') z3(z4) == z4' IN z1(z3) = {})",
    "(LET z1(z2(_), z3) == z2(z3)' IN z1(Len, VAR') = {})",
    "(\\E z1 \\in {{}} : LET z1 == 0 IN {})",
    "(LET z1 == INSTANCE Naturals IN \\E z1 \\in {{}} : {})",
    "(\\E BOOLEAN \\in {{}} : {})",
    "(LET STRING == 0 IN {})",
    "(([]VAR) \\cdot ({}))",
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
    (r"\nEXTENDS ", "\nEXTENDS Missing, "),
    (r"\(_\)", "(_, _)"),
    (r"(\n\w+ == .*)", r"\1\1"),
    (r"\n\w+\(.*\) == .*", ""),
)
UNITS = (
    "VARIABLE NAME",
    "CONSTANT NAME",
    "CONSTANT NAME(_)",
    "NAME == 0",
    "NAME(z1) == 0",
    "NAME[z1 \\in {}] == 0",
    "NAME == INSTANCE Naturals",
    "THEOREM NAME == TRUE",
    "RECURSIVE NAME(_) NAME(z1) == 0",
    "Outer(NAME) == 0",
)
"""Templates for each way to declare or define NAME. Putting any two of them into one module causes a name clash."""
MODULE_UNITS = ("EXTENDS One, Two", "EXTENDS One\nINSTANCE Two", "INSTANCE One\nINSTANCE Two", "INSTANCE One\nUNIT")
"""Module bodies that cause a name clash by importing One and Two, two modules that introduce the same name.

The last body imports only One. Its placeholder UNIT is replaced with a clashing declaration or definition.
"""
WHOLES = (
    "1",
    "<<1, 2>>",
    "{1} \\X {2}",
    "<<1>>[1]",
    "[a |-> 1].a",
    "[<<1>> EXCEPT ![1] = 2]",
    "[TRUE]_VAR",
    "WF_VAR(TRUE)",
    "\\A z1 \\in {} : z1",
    "{z1 \\in {} : TRUE}",
    "LET z1(z2) == z2 IN 1",
    "lab :: other :: <<1>>",
)
PATHS = ("!1", "!2", "!3", "!<<", "!(1)", "!(1, 2)", "!lab", "!other", "!z1(1)", "!z1", "!:", "!1!1", "!@")
CONFIG_EDITS = (
    "INVARIANT Missing",
    "INVARIANT Next",
    "CONSTANT Init <- Missing",
    "CONSTANT Len <- Init",
    "PROPERTY Next",
    "CONSTRAINT Missing",
)
SPECIFICATIONS = (
    "Init",
    "[][Next]_VAR",
    "Init /\\ [][Next]_VAR /\\ [][Next]_VAR",
    "Init /\\ [][Next]_VAR /\\ []Init",
    "Init /\\ [][Next]_VAR /\\ \\EE z1 : [](z1 = Init)",
    "Init /\\ [][Next]_VAR /\\ [](VAR' = VAR)",
    "Next",
    "TRUE /\\ Init /\\ [][Next]_<<>>",
    "LET z1(z2) == Init /\\ [][Next]_z2 IN z1(VAR)",
)
"""Formulas for SPECIFICATION, most of which lack the form that TLC requires."""
UNCHECKED = (
    "\\EE z1 : [](z1 = VAR)",
    "\\E z1 : [](z1 = VAR)",
    "\\A z1 \\in {VAR} : <>(z1 # VAR)",
    "[](VAR = VAR) -+-> [](VAR = VAR)",
    "<>(CASE VAR = VAR -> [](VAR = VAR))",
    "[Next]_VAR",
    "VAR' = VAR",
    "LET RECURSIVE z1(_) z1(z2) == IF z2 = 0 THEN <>(VAR = VAR) ELSE z1(0) IN z1(1)",
    "\\AA z1 : <>(z1 = VAR)",
    "<>(\\E z1 \\in {VAR} : [](z1 = VAR))",
    "<>(\\A z1 : [](z1 = VAR))",
    "(CHOOSE z1 \\in {} : [](VAR = VAR))",
    "<<[](VAR = VAR)>>[1]",
)
"""Formulas for PROPERTY that are valid TLA+, but have a form that TLC cannot check."""


def _appended(module: str, units: str) -> str:
    return module.removesuffix("====\n") + f"{units}\n====\n"


def _with_units(files: dict[str, str], variable: str, random: Random) -> dict[str, str]:
    """Add lines to the spec that are likely to make it ill-formed.

    The lines either introduce one name twice, or use a subexpression name such as `Op!3` that may select nothing.
    """
    first, second = (random.choice(UNITS).replace("NAME", "Twice") for _ in range(2))
    form = random.random()
    if form < 0.3:
        units = f"{first}\n{second}"
    elif form < 0.65:
        joined = random.choice(MODULE_UNITS).replace("UNIT", second)
        modules = {"One": first, "Two": second, "Both": joined}
        files = files | {f"{name}.tla": f"---- MODULE {name} ----\n{body}\n====\n" for name, body in modules.items()}
        return files | {"Main.tla": files["Main.tla"].replace("\nEXTENDS ", "\nEXTENDS Both, ", 1)}
    else:
        units = f"Whole == {random.choice(WHOLES).replace('VAR', variable)}\nPart == Whole{random.choice(PATHS)}"
    return files | {"Main.tla": _appended(files["Main.tla"], units)}


def mutate(files: dict[str, str], variable: str, random: Random) -> dict[str, str]:
    """Change one place of the root module or of the configuration."""
    text, form = files["Main.tla"], random.random()
    if form < 0.25:
        return _with_units(files, variable, random)
    form = random.random()
    if form < 0.05:
        return files | {"Main.cfg": f"{files['Main.cfg']}{random.choice(CONFIG_EDITS)}\n"}
    if form < 0.16:
        definition = f"Other == {random.choice(SPECIFICATIONS).replace('VAR', variable)}"
        config = re.sub(r"(?m)^(INIT|NEXT|SPECIFICATION) .*\n", "", files["Main.cfg"])
        return files | {"Main.tla": _appended(text, definition), "Main.cfg": f"{config}SPECIFICATION Other\n"}
    if form < 0.32:
        definition = f"Unchecked == {random.choice(UNCHECKED).replace('VAR', variable)}"
        module = _appended(text, definition)
        return files | {"Main.tla": module, "Main.cfg": f"{files['Main.cfg']}PROPERTY Unchecked\n"}
    if form < 0.56 or not subexpressions(text):
        pattern, replacement = random.choice([edit for edit in EDITS if re.search(edit[0], text)])
        return files | {"Main.tla": re.sub(pattern, replacement, text, count=1)}
    place = random.choice(subexpressions(text))
    wrapped = random.choice(WRAPPERS).replace("VAR", variable).format(text[place.start : place.end])
    return files | {"Main.tla": text[: place.start] + wrapped + text[place.end :]}
