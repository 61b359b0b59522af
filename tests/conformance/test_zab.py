"""Tests that Zab runs serve their clients and conform to Zab.tla, and that the seeded bugs are detected."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest
from comitia.impl.zab import PROTOCOL, ZabCore

from ..impl.zab.seeded import SEEDED
from .services import assert_campaign_passes, find_failure

LIMITS = {"retained": 1, "max_message_bytes": 60, "max_unanswered": 2, "max_applied": 3}
"""Limits low enough that snapshots and histories are sent in several parts."""


@pytest.mark.slow
@pytest.mark.parametrize("limits", [{}, LIMITS], ids=["default", "low"])
def test_runs_serve_clients_and_conform(limits: dict[str, int]) -> None:
    assert_campaign_passes(replace(PROTOCOL, make_core=partial(ZabCore, **limits)), 25)


@pytest.mark.slow(quick=1)
@pytest.mark.parametrize("bug", SEEDED)
def test_a_missing_rule_is_noticed(bug: str) -> None:
    assert find_failure(PROTOCOL, SEEDED[bug]) is not None
