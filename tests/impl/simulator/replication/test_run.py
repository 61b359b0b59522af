"""Services run in the simulator on any protocol: here on a small correct one, and on its broken variants."""

from __future__ import annotations

import pytest
from comitia.impl.simulator import OracleViolation
from comitia.impl.simulator.replication import SCENARIOS, simulate

from ....protocols.services import assert_campaign_passes, find_failure
from .fixed_leader import PROTOCOL
from .seeded import SEEDED

pytestmark = pytest.mark.slow


def test_all_is_well_with_a_correct_protocol() -> None:
    assert_campaign_passes(PROTOCOL, runs=15)


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_a_seed_decides_everything(scenario: str) -> None:
    runs = [simulate(PROTOCOL, 3, scenario) for _ in range(2)]
    assert runs[0].trace_lines == runs[1].trace_lines
    assert simulate(PROTOCOL, 4, scenario).trace_lines != runs[0].trace_lines


@pytest.mark.parametrize("bug", SEEDED)
def test_an_oracle_objects(bug: str) -> None:
    make_core, oracle = SEEDED[bug]
    with pytest.raises(OracleViolation) as caught:
        for seed in range(10):
            simulate(PROTOCOL, seed, "unrest", make_core=make_core)
    assert caught.value.oracle == oracle
    assert len(caught.value.trace_lines) > 1


def test_somebody_objects_to_a_variant() -> None:
    make_core, oracle = SEEDED["skips commands"]
    assert find_failure(PROTOCOL, make_core) == oracle
    assert find_failure(PROTOCOL, PROTOCOL.make_core, range(5)) is None
