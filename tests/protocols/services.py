"""Assertions shared by the tests of the protocols that implement `comitia.impl.replication`."""

from __future__ import annotations

from collections.abc import Iterable

from comitia.impl.protocols import CoreFactory, ReplicationProtocol
from comitia.impl.simulator.replication import SCENARIOS, simulator_of

from .runs import assert_all_pass, first_failure, run_seeds


def assert_campaign_passes(protocol: ReplicationProtocol, runs: int, scenarios: Iterable[str] = SCENARIOS) -> None:
    """Assert that the protocol serves its clients, passes the simulator's checks and conforms to its specification."""
    counts, _ = assert_all_pass(run_seeds(simulator_of(protocol), range(runs), scenarios))
    assert all(counts.values()), counts


def find_failure(protocol: ReplicationProtocol, make_core: CoreFactory, seeds: range = range(100)) -> str | None:
    """Simulate a variant of the core until an oracle or trace validation fails. Return `Outcome.failure`, or None."""
    scenarios = [name for name in SCENARIOS if name not in ("slow-link", "fast-clock")]  # These have few commands.
    failed = first_failure(run_seeds(simulator_of(protocol), seeds, scenarios, make_core=make_core))
    assert failed is None or failed.failure != "exception", failed.detail
    return None if failed is None else failed.failure
