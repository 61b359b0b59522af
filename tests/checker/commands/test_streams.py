"""A closed standard output loses nothing but the output."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

MODULE = "---- MODULE M ----\nVARIABLE x\nInit == x = 0\nNext == x' = 1\nZero == x = 0\n====\n"


@pytest.mark.full(but=["descriptor"])
@pytest.mark.parametrize("redirection", ["", ">&-"], ids=["pipe", "descriptor"])
def test_a_closed_output_keeps_the_report_and_the_exit_code(tmp_path, redirection):
    (tmp_path / "M.tla").write_text(MODULE)
    (tmp_path / "M.cfg").write_text("INIT Init NEXT Next INVARIANT Zero")
    line = ["sh", "-c", f'exec "$@" {redirection}', "sh", sys.executable, "-m", "comitia", "check", "M.tla"]
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        ended = subprocess.run(
            [*line, "--json", "r.json"], cwd=tmp_path, stdout=pipe, stderr=subprocess.PIPE, text=True, check=False
        )
    assert (ended.returncode, ended.stderr) == (12, "")
    assert json.loads((tmp_path / "r.json").read_text())["violated"] == "Zero"
