"""The benchmark of deep bugs has even halves, and keeps its failures in the table."""

from collections import Counter

from ..tools.benchmarks.checkers import TIMEOUT, Run
from ..tools.benchmarks.deep_bugs import CANDIDATES, Row, Time, half_of_candidate, report


def test_each_half_has_public_and_bundled_candidates():
    counts = Counter((half_of_candidate(name), "+" in name) for name in CANDIDATES)
    assert len(counts) == 4 and min(counts.values()) >= 8


def test_a_run_without_a_violation_counts_with_its_limit():
    times = [Time.of(Run(verdict, 2.0), 60) for verdict in (TIMEOUT, "invariant", "error")]
    assert "| m | 60.0 (timeout) | 2.0 | 60.0 (error) |" in report([Row("m", *times)])
