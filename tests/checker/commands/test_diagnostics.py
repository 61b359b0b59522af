"""Golden tests of error messages. Each file in tests/testdata/diagnostics is one case (see `archive`).

A case holds a faulty model, the command, Comitia's exit code and standard error (`expected`), and TLC's exit code
(`tlc`). `--regenerate` rewrites `expected`, and runs TLC if `tlc` is missing. If the two exit codes differ, the heading
of the case must say why.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main
from comitia.model.diagnostics import NOTATION_HINT
from comitia.model.syntax import lalr

from ...archive import Archive, read_archive
from ...differential.tlc_exit_codes import tlc_exit_code

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parents[2] / "testdata" / "diagnostics"
CASES = sorted(FOLDER.rglob("*.txt"))
MIN_CASES = 150
MAX_LINES, MAX_COLUMNS = 24, 260
EXPECTED, TLC = "expected", "tlc"
CONFIG_ERROR, GENERAL_ERROR = "exit code 151", "exit code 255"
"""TLC's exit codes for a bad `.cfg` file: 151 if it does not match the module, 255 if it has a syntax error."""
DIFFERS = "TLC differs: "
"""The prefix of a line in a test case's description. The line explains why Comitia's and TLC's exit codes differ."""

every_case = pytest.mark.parametrize(
    "path", CASES, ids=[str(path.relative_to(FOLDER).with_suffix("")) for path in CASES]
)


def said(case: Archive, folder: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Run a test case, and return its exit code and standard error as text.

    If standard error is empty, use standard output without its last line, which holds the statistics.
    """
    case.unpack(folder, [name for name in case.files if name not in (EXPECTED, TLC)])
    monkeypatch.chdir(folder)
    result = CliRunner().invoke(main, case.command, catch_exceptions=False)
    text = result.stderr or "\n".join(result.stdout.splitlines()[:-1])
    assert str(folder) not in text, "a file is shown as it was given"
    return f"exit code {result.exit_code}\n{without_pointer(text).rstrip()}\n"


def without_pointer(text: str) -> str:
    """Check that a mistake in TLA+ has a hint, and remove the general one, which hundreds of cases would repeat."""
    first_error = text.partition("\n\n")[0]
    if re.match(r".* (syntax|semantic|evaluation) error: ", first_error):
        assert "\n  hint: " in first_error
    return text.replace(f"\n  hint:     {NOTATION_HINT}", "")


@every_case
def test_the_message(path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, regenerate: bool) -> None:
    case = read_archive(path)
    actual = said(case, tmp_path, monkeypatch)
    if regenerate:
        code = case.files.pop(TLC, None) or tlc_exit_code(case)
        case.files[EXPECTED] = actual
        if code is not None:
            case.files[TLC] = code
        case.write(path)
    assert actual == case.files[EXPECTED], "run pytest --regenerate if the change is meant"


def check_exit_code(path: Path) -> None:
    case = read_archive(path)
    if TLC not in case.files:
        assert "Spec.tla" not in case.files or "Spec.cfg" not in case.files or case.command != ["check", "Spec.tla"]
        return
    ours, theirs = case.files[EXPECTED].partition("\n")[0], case.files[TLC].strip()
    if ours == CONFIG_ERROR and theirs == GENERAL_ERROR:
        return
    assert (ours != theirs) is (DIFFERS in case.heading)


def check_readability(path: Path) -> None:
    """Check that an error message fits on a screen, has a location, and shows none of the parser's internal token
    names.
    """
    lines = read_archive(path).files[EXPECTED].splitlines()
    assert len(lines) <= MAX_LINES and max(map(len, lines)) <= MAX_COLUMNS
    if "error: " in lines[1] and not lines[1].startswith("input error: "):
        assert re.match(r"(\w+\.(tla|cfg)|--\w+):\d+:\d+: \w+ error: ", lines[1]), "an error has a place"
        assert any(set(line.strip(" |")) == {"^"} for line in lines), "the place is marked"
    unquoted = {word.strip("`,.:;()") for line in lines[1:] if " | " not in line for word in line.split()}
    terminals = {name for row in lalr.parser().tables.actions for name in row if name.isupper() and "_" in name}
    assert not (terminals | {"IDENT", "DEFEQ", "RPAREN", "INFIX"}) & unquoted


@pytest.mark.parametrize("check", [check_exit_code, check_readability])
def test_the_recorded_messages_follow_the_rules(check) -> None:
    for path in CASES:
        try:
            check(path)
        except AssertionError as error:
            error.add_note(f"in {path}")
            raise


def test_the_corpus_is_large_enough() -> None:
    assert len(CASES) >= MIN_CASES
    assert len({read_archive(path).heading for path in CASES}) > 0.9 * len(CASES), (
        "cases are told apart by what they say"
    )
