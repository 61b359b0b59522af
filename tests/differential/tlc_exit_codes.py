"""Runs TLC on a case of tests/testdata/diagnostics to get its exit code."""

from __future__ import annotations

import subprocess
import tempfile
from pathlib import Path

from comitia.checker.commands import tlc_runner as tlc
from comitia.model.diagnostics import InputError

from ..archive import Archive

COMMAND = ["check", "Spec.tla"]
TLC_SECONDS = 60


def tlc_exit_code(case: Archive) -> str | None:
    """Return `exit code N`, or None if the case does not apply to TLC or TLC is not installed."""
    if "Spec.tla" not in case.files or "Spec.cfg" not in case.files or case.command != COMMAND:
        return None
    try:
        installed = tlc.installation()
    except InputError:
        return None
    with tempfile.TemporaryDirectory(prefix="comitia-case-") as scratch:
        folder = Path(scratch)
        case.unpack(folder, [name for name in case.files if name.endswith((".tla", ".cfg"))])
        done = subprocess.run(
            installed.command_in(folder, "-workers", "1", "-config", "Spec.cfg", "-metadir", "meta", "Spec"),
            cwd=folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=TLC_SECONDS,
            check=False,
        )
    return f"exit code {done.returncode}\n"
