"""The services that are simulated: the sizes, the timing and the fault mix of a run."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ..scenarios import LinkConditions, Range, Scenario, parameters_of, vary_faults


@dataclass(frozen=True, slots=True)
class ReplicationScenario(Scenario):
    """One kind of run, with the servers and their clients.

    A server waits `timeout_ticks` before it takes action. Servers stop for `pause_ms` now and then, as processes do,
    and their clocks differ: a tick takes between `tick_ms` and `slowest_tick_ms`. A snapshot is taken after
    `compaction_commands`. Each client has one operation after the other carried out, a share of them reads, and turns
    to another server after `patience_ms`; when faults have ceased, it has `last_operations` more.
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
        # Servers hardly ever stay up or in touch long enough to finish what they began.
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


def draw_scenario(seed: int) -> ReplicationScenario:
    """Return a scenario whose parameters are drawn from `seed`."""
    random = parameters_of(seed)
    return vary_faults(random.choice(list(SCENARIOS.values())), random)
