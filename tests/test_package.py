"""The package exposes its version and type marker, and `impl` imports without the checker."""

from __future__ import annotations

import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

import comitia


def test_the_version_and_the_py_typed_marker():
    assert comitia.__version__ == version("comitia")
    assert comitia.__file__ is not None
    assert (Path(comitia.__file__).parent / "py.typed").exists()


def test_impl_does_not_import_the_checker():
    program = "import sys, comitia.impl.raft, comitia.impl.runtime; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout.split()
    assert not {"lark", "numpy", "scipy", "z3", "rich", "click", "comitia.model", "comitia.checker"}.intersection(
        loaded
    )
