"""Services on every registered protocol keep their guarantees in the simulator, and conform to their specification."""

from __future__ import annotations

import pytest
from comitia.impl.protocols import REGISTERED, find_protocol

from .replication_campaign import CI_RUNS, assert_all_well


@pytest.mark.parametrize("name", REGISTERED)
def test_all_is_well(name: str, request: pytest.FixtureRequest) -> None:
    assert_all_well(find_protocol(name), CI_RUNS if request.config.getoption("--all-cases") else CI_RUNS // 3)
