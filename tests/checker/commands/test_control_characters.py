"""No command lets a specification's control characters act on the terminal, or drops them from a value."""

from __future__ import annotations

from pathlib import Path

import comitia
import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main

pytestmark = pytest.mark.slow

RED = "\x1b[31m\x07\x9b"
MODULE = f"""---- MODULE M ----
EXTENDS TLC, TLCExt
VARIABLE x
Red == "{RED}"
Init == x = ""
Next == x' = Red
Inv == x = ""
Asserted == Assert(x = "", "{RED}")
Compared == AssertEq(x, "")
Printed == PrintT(x)
====
"""


@pytest.mark.parametrize(
    "line",
    [
        "check M.tla --invariant Inv --engine interpreted",
        "check M.tla --invariant Inv --engine interpreted --full --github",
        "check M.tla --invariant Asserted --engine interpreted",
        "check M.tla --invariant Printed --engine interpreted",
        "eval Red --spec M.tla",
        "eval Red[1][2] --spec M.tla",
    ],
)
def test_control_characters_are_escaped(line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("M.tla").write_text(MODULE, encoding="utf-8")
    Path("M.cfg").write_text("INIT Init NEXT Next")
    result = CliRunner().invoke(main, line.split(), color=True)
    output = result.stdout + result.stderr
    assert r"\x1b[31m\x07\x9b" in output
    assert not set("\x1b\x07\x9b") & set(output)


@pytest.mark.usefixtures("compiler")
def test_the_compiled_assert_eq_escapes_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("M.tla").write_text(MODULE, encoding="utf-8")
    Path("M.cfg").write_text("INIT Init NEXT Next INVARIANT Compared")
    comitia.check("M.tla", engine="compiled")
    errors = capfd.readouterr().err
    assert r'AssertEq: "\x1b[31m\x07\x9b"' in errors
    assert not set("\x1b\x07\x9b") & set(errors)
