"""Smoke test of the service benchmark: one short round with Comitia's store."""

from __future__ import annotations

import json

import pytest
from click.testing import CliRunner

from . import services

pytestmark = pytest.mark.full


def test_a_short_round(tmp_path):
    options = ["--folder", str(tmp_path), "--clients", "1,8", "--seconds", "0.3", "--repeats", "1", "--alone"]
    outcome = CliRunner().invoke(services.main, [*options, "--json", str(tmp_path / "out.json")])
    assert outcome.exit_code == 0, outcome.output
    figures = json.loads((tmp_path / "out.json").read_text())
    assert list(figures) == ["Comitia, 1", "Comitia, 8"]
    assert all(one["writes_per_second"][0] > 0 for one in figures.values())
    assert list(tmp_path.iterdir()) == [tmp_path / "out.json"]
