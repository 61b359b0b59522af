"""Tests the campaign command, and that the scenario `random` finds the known bugs."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from . import campaign
from .known_bugs import BUGS


def test_a_campaign_resumes_and_reports_earlier_failures(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    out = tmp_path / "results.ndjson"
    out.write_text('{"protocol": "zab", "seed": 0, "failure": "agreement"}\n{"protocol": "zab", "se')
    assert campaign.main(["zab", "--runs", "2", "--no-validate", "--out", str(out)]) == 1
    assert "failed seeds: [0]" in capsys.readouterr().out
    results = [json.loads(line) for line in out.read_text().splitlines()]
    assert [(result["seed"], result["failure"]) for result in results] == [(0, "agreement"), (1, None)]


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", [name for name, bug in BUGS.items() if bug.seed is not None])
def test_the_recorded_seed_finds_the_bug(name: str) -> None:
    bug = BUGS[name]
    assert bug.seed is not None
    found = bug.search([bug.seed])
    assert found is not None and found.failure == bug.failure
