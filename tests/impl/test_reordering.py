"""Tests that every core makes progress under reordering, with as many members down as it tolerates."""

from __future__ import annotations

import pytest
from comitia.impl.pbft import PbftCore

from ..campaigns import reordering

pytestmark = pytest.mark.slow


@pytest.mark.full(after=3)
@pytest.mark.parametrize("protocol", reordering.DRIVERS)
def test_reordering_stalls_no_core(protocol: str) -> None:
    assert max(reordering.ticks_needed(protocol, seed) for seed in range(4)) < reordering.MAX_TICKS


@pytest.mark.full
def test_early_votes_that_are_never_resent_are_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PbftCore, "_settled", lambda core: core.executed)
    seed = next(seed for seed in range(100) if reordering.ticks_needed("pbft", seed) == reordering.MAX_TICKS)
    monkeypatch.undo()
    assert reordering.ticks_needed("pbft", seed) < reordering.MAX_TICKS
