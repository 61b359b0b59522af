"""The worker benchmark: how it computes speed-ups, and how it runs independent searches concurrently."""

from __future__ import annotations

import threading
from pathlib import Path

import click
import pytest

from . import workers
from .corpus import Model
from .workers import Times, measure, row

pytestmark = pytest.mark.slow

MODEL = Model("M", Path("M.tla"), Path("M.cfg"))


def test_speed_ups_cover_all_rounds() -> None:
    times = Times([4.0, 3.0, 5.0], [2.0, 2.5, 1.5], [5.0, 5.0, 4.0, 6.0, 4.5, 5.5])
    assert (times.gain, times.gain_of_machine) == (2.0, 1.6)
    assert row("M", 1000, times).split() == ["M", "1,000", "4.00", "2.00", "2.00", "1.60"]


def test_independent_searches_run_concurrently(monkeypatch: pytest.MonkeyPatch) -> None:
    together = threading.Barrier(3)

    def search(_model: Model, count: int) -> tuple[float, int]:
        if threading.current_thread() is not threading.main_thread():
            together.wait(timeout=60)
            return 7.0, 10
        return 10.0 / count, 10

    monkeypatch.setattr(workers, "search", search)
    distinct, times = measure(MODEL, 3, 2)
    assert (distinct, times) == (10, Times([10.0] * 2, [10 / 3] * 2, [7.0] * 6))


def test_a_different_state_count_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(workers, "search", lambda _model, count: (1.0, count))
    with pytest.raises(click.ClickException, match="M: 1 states with 1 workers, 2 before"):
        measure(MODEL, 2, 1)
