"""The examples in README.md work exactly as printed."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main
from comitia.impl.runtime.processes import free_addresses

README = (Path(__file__).parent.parent / "README.md").read_text(encoding="utf-8")


def blocks(language: str) -> list[str]:
    """Return the README's fenced code blocks in the given language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", README, re.DOTALL | re.MULTILINE)


def test_the_counterexample(tmp_path: Path) -> None:
    (module,), (config,), (shown,) = blocks("tla"), blocks("cfg"), blocks("text")
    (tmp_path / "Light.tla").write_text(module)
    (tmp_path / "Light.cfg").write_text(config)
    outcome = CliRunner().invoke(main, ["check", str(tmp_path / "Light.tla")])
    assert outcome.exit_code == 12
    assert shown in outcome.output.replace(f"{tmp_path}/", "")


def test_the_recorded_runs(tmp_path: Path) -> None:
    (module,), (program,), (shown,) = blocks("tla"), [text for text in blocks("sh") if "END" in text], blocks("console")
    (tmp_path / "Light.tla").write_text(module)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path}
    run = subprocess.run(
        ["sh"], input=program, cwd=tmp_path, env=environment, check=False, capture_output=True, text=True
    )
    assert run.returncode == 1
    for line in shown.splitlines():
        assert line in run.stdout


def test_the_program() -> None:
    program, _ = blocks("python")
    output = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout
    applied = [(name, value, index) for index, value in ((1, None), (2, b"set x 1")) for name in "abc"]
    assert output.splitlines() == [f"{name} applies {value!r} at {index}" for name, value, index in applied]


@pytest.mark.slow
def test_the_service(tmp_path: Path) -> None:
    _, program = blocks("python")
    for number, address in enumerate(free_addresses(3), 1):
        program = program.replace(f"127.0.0.1:700{number}", address)
    (tmp_path / "counter.py").write_text(program)
    for first in (0, 15):
        lines = [[sys.executable, "counter.py", name] for name in ("n1", "n2", "n3")]
        replicas = [subprocess.Popen(line, cwd=tmp_path, stdout=subprocess.PIPE, text=True) for line in lines]
        try:
            shown = [replica.stdout.readline().split() for replica in replicas]
        finally:
            for replica in replicas:
                replica.kill()
                replica.communicate()
        assert [name for name, _ in shown] == ["n1", "n2", "n3"]
        assert sorted(int(total) for _, total in shown) == [first + 5, first + 10, first + 15]
