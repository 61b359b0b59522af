"""Tests the campaign command."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from ..tools.campaigns import protocols as campaign


def test_a_campaign_resumes_and_reports_earlier_failures(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    out = tmp_path / "results.ndjson"
    out.write_text('{"protocol": "zab", "seed": 0, "failure": "agreement"}\n{"protocol": "zab", "se')
    assert campaign.main(["zab", "--runs", "2", "--no-validate", "--out", str(out)]) == 1
    assert "failed seeds: [0]" in capsys.readouterr().out
    results = [json.loads(line) for line in out.read_text().splitlines()]
    assert [(result["seed"], result["failure"]) for result in results] == [(0, "agreement"), (1, None)]
