"""Tests that a simulated service on each protocol passes the simulator's checks and conforms to its specification."""

from __future__ import annotations

import pytest
from comitia.impl.protocols import REGISTERED, find_protocol
from comitia.impl.simulator.entry import RANDOM
from comitia.impl.simulator.replication import SCENARIOS

from .services import assert_campaign_passes

pytestmark = pytest.mark.slow


@pytest.mark.full
@pytest.mark.parametrize("name", REGISTERED)
def test_runs_pass_the_oracles_and_conform(name: str, request: pytest.FixtureRequest) -> None:
    runs = 50 if request.config.getoption("--all-cases") else 10
    assert_campaign_passes(find_protocol(name), runs, [*SCENARIOS, *[RANDOM] * len(SCENARIOS)])
