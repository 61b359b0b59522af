"""Scenarios that measure fault tolerance: as many servers as the protocol tolerates are down. Nothing else fails.

The other scenarios demand progress only from servers that are a quorum by the core's own rules. So they cannot notice a
quorum that is too large. A quorum may also favour some servers, so each choice of servers has its own scenario.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations
from typing import Any

from ..quorum import majority, tolerated_byzantine_faults
from .entry import Simulator
from .scenarios import LinkConditions, Scenario

SERVERS_DOWN = "servers-down"
"""The name of these scenarios."""
CRASH_CLUSTER_SIZES = 3, 4, 5
BYZANTINE_CLUSTER_SIZES = 4, 7
_SAFETY_PHASE_MS = 100


def tolerance_scenarios(simulator: Simulator, *, is_paper: bool = False) -> Iterator[Scenario]:
    """Yield the scenarios, smallest cluster first. Saved runs name one by its index, so add any others at the end."""
    is_byzantine = bool(simulator.attacks)
    base: Any = simulator.scenarios["calm" if is_byzantine or is_paper else "service"]
    calm = replace(
        base,
        name=SERVERS_DOWN,
        safety_phase_ms=_SAFETY_PHASE_MS,
        link=LinkConditions(),
        crash_interval_ms=None,
        crash_before_sending_share=0.0,
        partition_interval_ms=None,
    )
    for size in BYZANTINE_CLUSTER_SIZES if is_byzantine else CRASH_CLUSTER_SIZES:
        if is_byzantine:
            cluster = replace(calm, replicas=size)
            choices = combinations(cluster.replica_ids, tolerated_byzantine_faults(size))
        else:
            cluster = replace(calm, nodes=size)
            choices = combinations(cluster.node_ids, size - majority(size))
        for servers in choices:
            yield replace(cluster, down_servers=servers)
