"""Runs a few seeds of the differential test. After a change to its generators, choose them again with the campaign."""

from __future__ import annotations

import subprocess
import sys

import pytest

from ....tools.runner import ROOT, read_log
from .comparison import RELEASES

pytestmark = pytest.mark.slow

REGRESSIONS = {
    0: "the code has changed (its files)",
    3: "cannot be downgraded",
    4: "was acknowledged as 100, and is now 93",
    9: "app.read(b'notes')",
    12: "gives other results",
    15: "would arrive as text",
    16: "the attribute users",
    42: "has diverged: the result",
    294: "result",
}
"""The findings of seeds in an upgrade from 0.4.0 to 0.5.0. The last seed returns sets with PBFT, in two versions."""
DOUBLED_ROWS = 32
"""The seed of a machine whose rows 0.6.0 doubles, in an upgrade from 0.5.0."""


def findings(tmp_path, release, seeds, *options):
    log = tmp_path / "log"
    line = [sys.executable, "-m", "tests.campaigns.upgrades", release, *map(str, seeds), *options, "--out", log]
    process = subprocess.run(line, cwd=ROOT, capture_output=True, text=True, check=False)
    if "the history of this repository lacks" in process.stderr:
        pytest.skip(f"the commit {RELEASES[release]} is not in this checkout")
    assert "compared observations" in process.stdout, process.stderr
    _, outcomes = read_log(log)
    # A release may fail at the last edit, but not before its states were compared.
    assert all(outcome["counts"]["states of the release"] for outcome in outcomes.values())
    return {int(seed): outcome["finding"] for seed, outcome in outcomes.items()}


@pytest.mark.full(but=["0.6.0", "0.8.0", "0.10.0"])
@pytest.mark.parametrize(
    ("release", "seeds"),
    [
        ("0.4.0", [*REGRESSIONS, 13, 29, 41, 53]),
        ("0.5.0", [7, 10, 28, DOUBLED_ROWS]),
        ("0.6.0", [2, 7]),
        ("0.7.0", [2, 7]),
        ("0.8.0", [2]),
        ("0.9.0", [2, 7]),
        ("0.10.0", [2, 7]),
        ("0.8.0", [7]),
    ],
    ids=[*RELEASES, "0.8.0-sets"],
)
def test_an_upgraded_cluster_serves_what_its_release_has_served(tmp_path, release, seeds):
    assert findings(tmp_path, release, seeds) == dict.fromkeys(seeds, "")


@pytest.mark.full
def test_these_seeds_show_the_regressions_of_a_release(tmp_path):
    for seed, finding in findings(tmp_path, "0.4.0", REGRESSIONS, "--candidate", "0.5.0").items():
        assert REGRESSIONS[seed] in finding


@pytest.mark.full
def test_a_seed_shows_the_doubled_rows_of_0_6_0(tmp_path):
    assert "notes of n1" in findings(tmp_path, "0.5.0", [DOUBLED_ROWS], "--candidate", "0.6.0")[DOUBLED_ROWS]
