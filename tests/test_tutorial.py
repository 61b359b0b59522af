"""Runs the commands of docs/tutorial.md, and compares their output with the page."""

import re
import runpy
import shlex
from pathlib import Path

from click.testing import CliRunner
from comitia.checker.commands.cli import main

TUTORIAL = Path(__file__).parents[1] / "docs" / "tutorial.md"
BLOCK = re.compile(r"(?:`([\w.]+)`:\n\n)?```(\w+)\n(.*?)```", re.DOTALL)


def run(command: str) -> tuple[int, str]:
    program, *arguments = shlex.split(command)
    if program == "python":
        runpy.run_path(arguments[0])
        return 0, ""
    result = CliRunner().invoke(main, arguments)
    return result.exit_code, result.output


def test_the_commands_print_what_the_tutorial_shows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    codes = []
    for name, language, text in BLOCK.findall(TUTORIAL.read_text(encoding="utf-8")):
        if language == "console":
            for session in text.split("$ ")[1:]:
                command, _, shown = session.partition("\n")
                code, output = run(command)
                assert re.match(".*".join(map(re.escape, shown.split("…"))), output + "\n", re.DOTALL), output
                codes.append(code)
        elif Path(name).exists():  # the block replaces one definition
            old = Path(name).read_text()
            start = old.index(text.partition("==")[0])
            Path(name).write_text(old[:start] + text + old[old.index("\n\n", start) :])
        else:
            Path(name).write_text(text)
    assert codes == [0, 0, 12, 1, 0, 0, 1]
