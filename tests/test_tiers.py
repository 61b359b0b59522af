"""Tests the `tiers` plugin: every test is either quick or slow, and sampling leaves no test case out for ever."""

import subprocess
import sys

import pytest

from .imports import ROOT

TESTS = """
import pytest

def test_plain(): pass

@pytest.mark.slow
def test_slow(): pass

@pytest.mark.slow(quick=1)
@pytest.mark.sampled(2)
@pytest.mark.parametrize("case", range(6))
def test_sampled(case): pass
"""


@pytest.mark.slow
def test_tiers_and_rotation(tmp_path):
    (tmp_path / "test_cases.py").write_text(TESTS)

    def selected(tier, rotation):
        options = ["-p", "tests.tiers", "--collect-only", "-q", "--tier", tier, "--rotation", str(rotation)]
        run = subprocess.run(
            [sys.executable, "-m", "pytest", *options, tmp_path], cwd=ROOT, capture_output=True, text=True, check=True
        )
        return {line.partition("::test_")[2] for line in run.stdout.splitlines() if line.count("::") == 1}

    assert selected("quick", 0) == {"plain", "sampled[0]"}
    assert selected("slow", 0) == {"slow", "sampled[2]", "sampled[4]"}
    assert selected("all", 1) == {"plain", "slow", "sampled[1]", "sampled[3]", "sampled[5]"}
