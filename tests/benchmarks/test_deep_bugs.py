"""The benchmark of deep bugs has even halves, and keeps its failures in the table."""

from collections import Counter

import pytest

from .checkers import TIMEOUT, Run
from .deep_bugs import CANDIDATES, Row, Time, half_of_candidate, median_of, table_of

pytestmark = pytest.mark.slow


def test_each_half_has_public_and_bundled_candidates():
    counts = Counter((half_of_candidate(name), "+" in name) for name in CANDIDATES)
    assert len(counts) == 4 and min(counts.values()) >= 8


def test_a_run_without_a_violation_counts_with_its_limit():
    times = [Time.of(run, 60) for run in (Run(TIMEOUT, 90), Run("invariant", 2), Run("error", 2))]
    _, row, _ = table_of([Row("m", *times)])
    assert list(map(str, row)) == ["m", "90.0 (timeout)", "2.0", "60.0 (error)"]


def test_a_median_is_a_lower_bound_if_a_timeout_could_raise_it():
    assert median_of([Time(1), Time(5), Time(9, TIMEOUT)]) == Time(5)
    assert median_of([Time(1, TIMEOUT), Time(5), Time(9)]) == Time(5, "lower bound")
