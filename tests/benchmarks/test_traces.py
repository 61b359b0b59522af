"""Smoke test of the trace validation benchmark."""

from __future__ import annotations

import pytest

from .traces import RUNS, main

pytestmark = pytest.mark.full


def test_the_table_has_a_row_for_each_trace(capsys: pytest.CaptureFixture[str]) -> None:
    main(lengths=(60,))
    rows = capsys.readouterr().out.splitlines()[2:]
    assert [row.split(" | ")[:2] for row in rows] == [[f"| {protocol}", "60"] for protocol in RUNS]
