"""Runs the commands and programs of docs/proofs.md, and compares their output with the page."""

import re
import shlex
from pathlib import Path

from click.testing import CliRunner
from comitia.checker.commands.cli import main

PAGE = Path(__file__).parents[2] / "docs" / "proofs.md"
BLOCK = re.compile(r"(?:`([\w.]+)`:\n\n)?```(\w+)\n(.*?)```", re.DOTALL)


def test_the_examples_do_what_the_page_shows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    codes = []
    for name, language, text in BLOCK.findall(PAGE.read_text(encoding="utf-8")):
        if language == "console":
            command, _, shown = text.partition("\n")
            result = CliRunner().invoke(main, shlex.split(command)[2:])
            # The solver is free to choose another counterexample.
            shown = re.sub(r"(?s)\n {5}.*?\nwhy", "…why", shown)
            assert re.match(".*".join(map(re.escape, shown.split("…"))), result.output, re.DOTALL), result.output
            codes.append(result.exit_code)
        elif language == "python":
            exec(text, {})
        elif language in ("tla", "cfg"):
            Path(name).write_text(text, encoding="utf-8")
    assert codes[:3] == [3, 1, 0]
