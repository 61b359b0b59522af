"""Each row of docs/reference/tla.md is true, the page is complete, and the package has a copy of it.

A row beside Python is evaluated in both languages. Any other row has a case in `MEANINGS`: a module that contains the
row's code, and the results that its checks must have.
"""

import re
import textwrap
from itertools import combinations
from pathlib import Path
from string import Template

import comitia
import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main
from comitia.checker.commands.help import NOTATION
from comitia.model.diagnostics import NOTATION_HINT
from comitia.model.semantics.operators import all_operators
from comitia.model.source import Source
from comitia.model.syntax.lexer import Lexer

from .notation_cases import MEANINGS, OTHER_MODULE, SAMPLES, module

ROOT = Path(__file__).resolve().parents[1]
PAGE = (ROOT / "docs/reference/tla.md").read_text(encoding="utf-8")
TABLE = re.compile(r"(?m)^(?:\|.*\n)+")
WIDTH = 80
TERM_WIDTH = 34


def cells(table):
    """Return the heading and the rows of a table."""
    lines = [re.split(r"(?<!\\)\|", line)[1:-1] for line in table.splitlines()]
    heading, _, *rows = [[cell.strip().replace(r"\|", "|") for cell in line] for line in lines]
    return heading, rows


def code_in(text):
    return re.findall(r"`([^`]+)`", text)


def leading_code(cell):
    """Return the code with which a cell begins, without that of the remark that follows."""
    return code_in(re.match(r"`[^`]+`(, `[^`]+`)*", cell)[0])


TABLES = [cells(table) for table in TABLE.findall(PAGE)]
BESIDE_PYTHON = [row for heading, rows in TABLES if heading[1] == "Python" for row in rows]
IN_WORDS = [row for heading, rows in TABLES if heading[1] != "Python" for row in rows]


def normalised(value):
    """Make a Python value comparable with what Comitia returns, and tell a Boolean from a number."""
    if isinstance(value, dict) and set(value) == set(range(1, len(value) + 1)):
        value = tuple(value[index] for index in sorted(value))
    if isinstance(value, dict):
        return "function", frozenset((key, normalised(entry)) for key, entry in value.items())
    if isinstance(value, set | frozenset):
        return "set", frozenset(map(normalised, value))
    if isinstance(value, tuple):
        return "sequence", tuple(map(normalised, value))
    return type(value), value


@pytest.mark.slow
@pytest.mark.parametrize("row", BESIDE_PYTHON, ids=lambda row: leading_code(row[0])[0])
def test_both_sides_of_a_row_have_the_same_value(row, tmp_path):
    modules = ", ".join(["Integers", "Sequences", *re.findall(r"`EXTENDS (\w+)`", row[0])])
    declarations = f"VARIABLES {', '.join(SAMPLES[0])}"
    text = module(declarations, "P(x) == x > 2", "F(x) == x * x", "Init == FALSE", "Next == FALSE", extends=modules)
    (tmp_path / "M.tla").write_text(text)
    model = comitia.load(tmp_path / "M.tla")
    for sample in SAMPLES:
        names = {**sample, "P": lambda x: x > 2, "F": lambda x: x * x, "combinations": combinations}
        for tla, python in zip(leading_code(row[0]), leading_code(row[1]), strict=True):
            assert normalised(model.evaluate(tla, sample)) == normalised(eval(python, names)), (tla, sample)


def test_each_row_in_words_has_a_case():
    assert [row[0] for row in IN_WORDS] == list(MEANINGS)


@pytest.mark.slow
@pytest.mark.parametrize("row", IN_WORDS, ids=lambda row: row[0])
def test_a_row_means_what_it_says(row, tmp_path):
    case = MEANINGS[row[0]]
    code = {f"c{number}": text for number, text in enumerate(code_in(" ".join(row)), 1)}
    (tmp_path / "Other.tla").write_text(OTHER_MODULE.format(code["c1"] if code["c1"].startswith("LOCAL") else ""))
    (tmp_path / "M.tla").write_text(Template(case.module).substitute(code))
    for config, expected in case.results.items():
        (tmp_path / "M.cfg").write_text(Template(config).substitute(code))
        result = comitia.check(tmp_path / "M.tla", engine="interpreted", deadlock=False)
        is_error_free = result.verdict in ("pass", "inconclusive")  # most of these models check no formula
        assert (result.distinct if is_error_free else result.violated or result.verdict) == expected, result.report


def symbols_in(text):
    """Return the keywords, symbols and standard operators of a module or an expression, in their canonical spelling."""
    lexer = Lexer(Source("text", text))
    if "MODULE" in text:
        lexer.module()
    else:
        lexer.scan(0)
    standard = {operator.name for operator in all_operators()}
    others = ("IDENT", "NUMBER", "STRING", "SEPARATOR", "BEGIN_MODULE", "END_MODULE")
    return {token.value for token in lexer.tokens if token.type not in others or token.value in standard}


def test_the_tables_have_every_symbol_of_the_bundled_specifications():
    listed = set().union(*(symbols_in(code) for row in BESIDE_PYTHON + IN_WORDS for code in tla_code(row)))
    files = list(ROOT.glob("specs/**/*.tla"))
    used = set().union(*(symbols_in(file.read_text(encoding="utf-8")) for file in files))
    assert r"\div" in used
    assert used - listed == set()


def tla_code(row):
    return code_in(row[0] if row in BESIDE_PYTHON else " ".join(row))


def wrapped(text, indent=0):
    """Wrap Markdown as plain text. A line ends within a piece of code only if that piece is too long for any line."""
    text = re.sub(r"\[([\w `-]+)\]\([\w./#-]+\)|\*\*(\w[\w ]+)\*\*", lambda found: found[1] or found[2], text)
    text = re.sub(
        r"`[^`]+`", lambda code: code[0].replace(" ", "\0") if len(code[0]) < WIDTH - indent else code[0], text
    )
    margin = " " * indent
    options = {"initial_indent": margin, "subsequent_indent": margin, "break_on_hyphens": False}
    return textwrap.fill(text, WIDTH, break_long_words=False, **options).replace("\0", " ")


def row_text(heading, row):
    """Put a row on one line if it fits, and otherwise its other cells below the first."""
    term = wrapped(row[0], 2)
    if len(row) > 2:
        details = (wrapped(f"{title}: {cell}", 6) for title, cell in zip(heading[1:], row[1:], strict=True))
        return "\n".join([term, *details])
    beside = wrapped(row[1], TERM_WIDTH + 2)
    if len(term) <= TERM_WIDTH and "\n" not in beside:
        return term + beside[len(term) :]
    return f"{term}\n{wrapped(row[1], 6)}"


def plain_text():
    """Return the page as plain text, without the introduction that points to the help."""
    parts = ["TLA+ beside Python:"]
    for paragraph in PAGE.rpartition("```\n\n")[2].split("\n\n"):
        if paragraph.startswith("|"):
            heading, rows = cells(paragraph)
            parts.append("\n".join(row_text(heading, row) for row in rows))
        elif paragraph.startswith("## "):
            parts.append(f"{paragraph.removeprefix('## ')}:")
        else:
            parts.append(wrapped(" ".join(paragraph.split()), 2))
    return "\n\n".join(parts) + "\n"


def test_the_command_that_errors_name_prints_the_page(regenerate):
    if regenerate:
        NOTATION.write_text(plain_text(), encoding="utf-8")
    error = CliRunner().invoke(main, ["eval", r"{x : x \in 1..3, x > 1}"]).stderr
    assert error.endswith(f"{NOTATION_HINT}\n")
    (command,) = code_in(NOTATION_HINT)
    shown = CliRunner().invoke(main, command.split()[1:]).stdout
    assert shown.endswith(plain_text()), "run pytest tests/test_notation.py --regenerate"
