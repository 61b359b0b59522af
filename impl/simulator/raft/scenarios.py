"""The Raft clusters that are simulated: the sizes, the timing and the fault mix of a run."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ..scenarios import LinkConditions, Range, Scenario, parameters_of, vary_faults


@dataclass(frozen=True, slots=True)
class RaftScenario(Scenario):
    """One kind of run, with what a Raft cluster and its client are configured with."""

    nodes: int = 3
    heartbeat_ticks: int = 4
    election_timeout_ticks: Range = (10, 20)
    max_entries_per_message: int = 4
    commands: int = 24
    command_interval_ms: Range = (40, 120)

    @property
    def node_ids(self) -> tuple[str, ...]:
        return tuple(f"n{number}" for number in range(1, self.nodes + 1))


@dataclass(frozen=True, slots=True)
class ServiceScenario(RaftScenario):
    """A cluster as services run it: `Config.service`, several inputs with one write to the disk, snapshots, reads.

    `nodes` begin as voters, `spares` may join. Every `churn_interval_ms` the leader is asked to hand over or to change
    the membership. Servers stop for `pause_ms` now and then, as processes do, and their clocks differ: a tick takes
    between `tick_ms` and `slowest_tick_ms`. A snapshot is taken after `compaction_entries`.
    """

    spares: int = 0
    read_interval_ms: Range = (20, 80)
    churn_interval_ms: Range | None = None
    pause_interval_ms: Range | None = None
    pause_ms: Range = (50, 400)
    slowest_tick_ms: int = 10
    lease_ticks: int = 0
    compaction_entries: int = 12
    max_bytes_per_message: int = 100
    max_inflight_messages: int = 4

    @property
    def all_ids(self) -> tuple[str, ...]:
        """The servers that there ever are."""
        return tuple(f"n{number}" for number in range(1, self.nodes + self.spares + 1))


_FAULTY_LINK = LinkConditions(lost_share=0.05, duplicated_share=0.05, late_share=0.06)

_DEFAULT = RaftScenario(
    name="default",
    link=_FAULTY_LINK,
    crash_interval_ms=(250, 700),
    crash_before_sending_share=0.01,
    partition_interval_ms=(250, 700),
)

_ALL = (
    _DEFAULT,
    RaftScenario(name="calm"),
    RaftScenario(name="lossy", link=replace(_FAULTY_LINK, lost_share=0.2)),
    RaftScenario(name="reordering", link=LinkConditions(duplicated_share=0.15, late_share=0.25)),
    replace(_DEFAULT, name="five-nodes", nodes=5),
    # Rival candidates in most terms: timeouts hardly differ, and a leader is often cut off or crashes.
    replace(
        _DEFAULT,
        name="elections",
        election_timeout_ticks=(8, 11),
        crash_interval_ms=(120, 300),
        partition_interval_ms=(120, 300),
    ),
    # Leaders replace one another while entries are half replicated, and entries travel one by one.
    replace(
        _DEFAULT,
        name="hand-over",
        max_entries_per_message=1,
        command_interval_ms=(10, 40),
        commands=40,
        crash_interval_ms=(100, 300),
        down_ms=(20, 150),
        partition_interval_ms=(150, 400),
        partition_ms=(100, 300),
    ),
)

_SERVICE = ServiceScenario(
    name="service",
    link=_FAULTY_LINK,
    crash_interval_ms=(250, 700),
    crash_before_sending_share=0.01,
    partition_interval_ms=(250, 700),
    pause_interval_ms=(400, 900),
    commands=60,
    command_interval_ms=(10, 50),
)

_SERVICES = (
    _SERVICE,
    replace(_SERVICE, name="membership", spares=2, churn_interval_ms=(80, 250), crash_interval_ms=(400, 900)),
    # A lease of 7 ticks of 11 ms is over before 9 ticks of 9 ms are.
    replace(_SERVICE, name="leases", lease_ticks=7, tick_ms=9, slowest_tick_ms=11, churn_interval_ms=(150, 400)),
)

SCENARIOS: dict[str, RaftScenario] = {scenario.name: scenario for scenario in (*_ALL, *_SERVICES)}


def draw_scenario(seed: int) -> RaftScenario:
    """Return a scenario whose parameters are drawn from `seed`."""
    random = parameters_of(seed)
    return vary_faults(random.choice(list(SCENARIOS.values())), random)
