"""The examples in README.md and the pages that continue it work exactly as printed."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.pinned
ROOT = Path(__file__).parents[1]


def blocks(page: str, language: str) -> list[str]:
    """Return a page's fenced code blocks in the given language."""
    text = (ROOT / page).read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.DOTALL | re.MULTILINE)


def paste(word: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run the README's one shell block that contains `word`, until a command fails."""
    (script,) = [text for text in blocks("README.md", "sh") if word in text]
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    return subprocess.run(
        ["sh", "-ec", script], cwd=folder, env=environment, check=False, capture_output=True, text=True
    )


def test_the_check(tmp_path: Path) -> None:
    run = paste("comitia new", tmp_path)
    assert run.returncode == 0 and "no error found" in run.stdout, run.stderr


def test_the_recorded_run(tmp_path: Path) -> None:
    run = paste("comitia validate", tmp_path)
    assert run.returncode == 0 and "raft.ndjson: conforms" in run.stdout, run.stderr


def test_the_import(tmp_path: Path) -> None:
    run = paste("import Cluster", tmp_path)
    assert run.returncode == 0, run.stderr


def test_the_search_of_python() -> None:
    run = paste("comitia verify", ROOT)
    assert run.returncode == 12 and "crashes before a save" in run.stdout, run.stderr
