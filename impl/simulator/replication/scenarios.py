"""Scenarios for simulated services: cluster size, timing, load and faults."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...protocols import ReplicationProtocol
from ..load import NO_LOAD, PART_BYTES, Workload, vary_load
from ..scenarios import LinkConditions, Range, Scenario, parameters_of, vary_faults


@dataclass(frozen=True, slots=True)
class ReplicationScenario(Scenario):
    """The parameters of a run of a service.

    A server's timeouts are drawn from `timeout_ticks`. Servers pause for `pause_ms` at random intervals, and their
    clocks differ: a tick takes between `tick_ms` and `slowest_tick_ms`. A snapshot is taken after every
    `compaction_commands` commands. Each client runs one operation at a time and retries at another server after
    `patience_ms`. In the liveness phase it runs `last_operations` more.

    `settings` are keyword arguments for the core. With `commutes`, the core also gets `keys`. At the end of the load,
    no collection in a core may have more than `max_items` items.
    """

    nodes: int = 3
    timeout_ticks: Range = (10, 20)
    slowest_tick_ms: int = 10
    pause_interval_ms: Range | None = None
    pause_ms: Range = (50, 400)
    compaction_commands: int = 12
    clients: int = 3
    operations: int = 20
    last_operations: int = 2
    operation_interval_ms: Range = (5, 60)
    patience_ms: Range = (100, 300)
    read_share: float = 0.3
    workload: Workload = NO_LOAD
    settings: tuple[tuple[str, int], ...] = ()
    commutes: bool = False
    max_items: int | None = None

    @property
    def node_ids(self) -> tuple[str, ...]:
        return tuple(f"n{number}" for number in range(1, self.nodes + 1))


_FAULTY_LINK = LinkConditions(lost_share=0.05, duplicated_share=0.05, late_share=0.06)

_SERVICE = ReplicationScenario(
    name="service",
    safety_phase_ms=2000,
    link=_FAULTY_LINK,
    crash_interval_ms=(250, 700),
    crash_before_sending_share=0.01,
    partition_interval_ms=(250, 700),
    pause_interval_ms=(400, 900),
    slowest_tick_ms=12,
)

SCENARIOS: dict[str, ReplicationScenario] = {
    scenario.name: scenario
    for scenario in (
        _SERVICE,
        ReplicationScenario(name="quiet", safety_phase_ms=1000),
        replace(_SERVICE, name="five-servers", nodes=5),
        ReplicationScenario(
            name="reordering",
            safety_phase_ms=1500,
            link=LinkConditions(lost_share=0.1, duplicated_share=0.15, late_share=0.25),
        ),
        # Servers rarely stay up or connected long enough to finish what they began.
        replace(
            _SERVICE,
            name="unrest",
            crash_interval_ms=(60, 250),
            down_ms=(20, 200),
            crash_before_sending_share=0.05,
            partition_interval_ms=(100, 300),
            partition_ms=(50, 300),
            compaction_commands=5,
        ),
    )
}


def draw_scenario(protocol: ReplicationProtocol, seed: int) -> ReplicationScenario:
    """Return a scenario whose cluster, timing, load, faults and core settings are drawn from `seed`."""
    random = parameters_of(seed)
    scenario = ReplicationScenario(
        name="random",
        safety_phase_ms=random.choice((400, 800, 1400)),
        nodes=random.choices((1, 2, 3, 4, 5, 7), (1, 1, 22, 3, 10, 1))[0],
        timeout_ticks=random.choice(((10, 20), (6, 12), (5, 30))),
        slowest_tick_ms=random.choice((10, 13)),
        pause_interval_ms=random.choice((None, (300, 900))),
        compaction_commands=random.choice((3, 8, 20)),
        clients=random.choice((1, 3)),
        operations=random.choice((2, 8)),
        commutes=protocol.takes_keys and random.random() < 0.6,
    )
    timeout_ms = scenario.timeout_ticks[1] * scenario.slowest_tick_ms
    leaders = 1 if protocol.has_leader else scenario.nodes
    scenario, workload = vary_load(vary_faults(scenario, random), random, timeout_ms, leaders)
    if workload.interval_ms is None:
        # Servers that are behind must catch up without the help of new commands.
        scenario = replace(scenario, last_operations=0)
    settings = {name: random.choice(values) for name, values in protocol.settings.items()}
    if workload.needs_batches:
        limits = {"max_message_bytes": PART_BYTES, "window": 2**16 if workload.is_heavy else 30}
        settings = {name: limits.get(name, value) for name, value in settings.items()}
    # A core keeps its log for as long as the transfer of a large snapshot may take.
    max_items = None if workload.snapshot_bytes or workload.is_heavy else 120 + 30 * leaders
    return replace(scenario, workload=workload, settings=tuple(settings.items()), max_items=max_items)
