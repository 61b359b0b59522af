"""Tests the campaign command."""

from __future__ import annotations

from pathlib import Path

import pytest

from ..tools.runner import read_log
from . import protocols as campaign

pytestmark = pytest.mark.full


def test_a_campaign_resumes_and_reports_earlier_failures(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    out = tmp_path / "results.ndjson"
    words = ["zab", "--no-validate", "--out", str(out)]
    assert campaign.main([*words, "--count", "1"]) == 0
    out.write_text(out.read_text().replace('"failure": null', '"failure": "agreement"'))
    assert campaign.main([*words, "--count", "2"]) == 1
    assert "failed seeds: [0]" in capsys.readouterr().out
    assert [result["failure"] for result in read_log(out)[1].values()] == ["agreement", None]
