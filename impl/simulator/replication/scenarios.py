"""Scenarios for simulated services: cluster size, timing, load and faults.

A random scenario gives the cores low limits. So no collection in a core may have more than 120 items, plus 30 for each
server that takes requests. In an idle core the bound is 40 items, or 100 if the protocol has no leader.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random

from ...protocols import ReplicationProtocol
from ..load import LATENCY_TIMEOUTS, NO_LOAD, ONE_LARGE_WRITE, PART_BYTES, Workload, draw_backlog, vary_load
from ..quiet import QuietBounds
from ..scenarios import (
    LinkConditions,
    Range,
    Scenario,
    TimedFaults,
    parameters_of,
    slow_link,
    vary_faults,
    with_fast_clock,
)


@dataclass(frozen=True, slots=True)
class ReplicationScenario(Scenario):
    """The parameters of a run of a service.

    timeout_ticks        the range of a server's timeouts
    slowest_tick_ms      clocks differ: a tick takes between `tick_ms` and this
    pause_ms             the length of the servers' random pauses
    compaction_commands  the commands between two snapshots
    compaction_share     the share of the safety phase's steps that take a snapshot regardless
    patience_ms          a client runs one operation at a time, and retries at another server after this time
    last_operations      each client's further operations in the liveness phase
    settings             keyword arguments for the core
    commutes             the core also gets `keys`
    max_items            the most items in any collection of a core, at the end of the load
    stray_share          the share of a server's open-loop writes that go to the registers of other servers
    has_bad_inputs       the cores also get malformed messages
    checks_contract      switches on the checks of `contract`
    quiet                adds a quiet phase
    duel_interval_ms     the time between duels: concurrent writes each reach one other server, then that link breaks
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
    compaction_share: float = 0.0
    stray_share: float = 0.1
    has_bad_inputs: bool = False
    checks_contract: bool = False
    quiet: QuietBounds | None = None
    duel_interval_ms: Range | None = None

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
        # One command needs three of the longest timeouts to cross a link.
        ReplicationScenario(
            name="slow-link", safety_phase_ms=800, link=slow_link(200), clients=0, workload=ONE_LARGE_WRITE
        ),
        with_fast_clock(ReplicationScenario("", clients=2, operations=3, last_operations=1)),
    )
}


def draw_scenario(protocol: ReplicationProtocol, seed: int) -> ReplicationScenario:
    """Return a scenario whose cluster, timing, load, faults and core settings are drawn from `seed`.

    Most seeds give random faults and load. The special cases are a follower that catches up over a busy link, and for
    leaderless protocols `_draw_contention` and `_draw_overload`.
    """
    if protocol.has_leader:
        catching_up = _draw_catching_up(protocol, seed)
        if catching_up is not None:
            return catching_up

    random = parameters_of(seed)
    scenario = _draw_cluster(protocol, random)
    timeout_ms = scenario.timeout_ticks[1] * scenario.slowest_tick_ms
    leaders = 1 if protocol.has_leader else scenario.nodes
    scenario, workload = vary_load(vary_faults(scenario, random), random, timeout_ms, leaders)
    if workload.interval_ms is None:
        # Servers that are behind must catch up without the help of new commands.
        scenario = replace(scenario, last_operations=0)
    settings = {name: random.choice(values) for name, values in protocol.settings.items()}

    if not protocol.has_leader:
        contention_share = 0.45 if protocol.takes_keys else 0.1
        if random.random() < contention_share:
            return _draw_contention(replace(scenario, settings=tuple(settings.items())), workload, random)
        if random.random() < 0.08:
            return _draw_overload(scenario, settings, random)
    if workload.needs_batches:
        # Under heavy load, the limits must admit the requests that arrive while one lost command is recovered.
        limits = {"window": 2**16, "max_in_flight": 1024} if workload.is_heavy else {"window": 30}
        limits["max_message_bytes"] = PART_BYTES
        settings = _override(settings, limits)
    elif protocol.read_messages is not None and leaders <= 3 and random.random() < 0.6:
        settings = {name: min(values) for name, values in protocol.settings.items()}
        scenario = _with_quiet_phase(scenario, protocol, protocol.read_messages(scenario.nodes))
    # A core keeps its log for as long as the transfer of a large snapshot may take.
    max_items = None if workload.snapshot_bytes or workload.is_heavy else 120 + 30 * leaders
    return replace(scenario, workload=workload, settings=tuple(settings.items()), max_items=max_items)


def _override(settings: dict[str, int], limits: dict[str, int]) -> dict[str, int]:
    """Replace those of a core's settings that `limits` names. A name that the protocol lacks has no effect."""
    return {name: limits.get(name, value) for name, value in settings.items()}


def _draw_catching_up(protocol: ReplicationProtocol, seed: int) -> ReplicationScenario | None:
    """For a few seeds, return a scenario in which a follower catches up over a busy link."""
    calm = ReplicationScenario("random", clients=0, compaction_commands=8, checks_contract=True)
    backlog = draw_backlog(calm, seed, calm.timeout_ticks[1] * calm.slowest_tick_ms)
    if backlog is None:
        return None
    scenario, workload = backlog
    widest = {name: max(values) for name, values in protocol.settings.items()}
    max_unanswered = 2 if seed % 2 else 64
    settings = _override(widest, {"window": 2**16, "max_unanswered": max_unanswered, "retained": 4})
    return replace(scenario, workload=workload, settings=tuple(settings.items()))


def _draw_cluster(protocol: ReplicationProtocol, random: Random) -> ReplicationScenario:
    """Draw the servers, their timing and the clients, without faults or load."""
    return ReplicationScenario(
        name="random",
        safety_phase_ms=random.choice((400, 800, 1400)),
        nodes=random.choices((1, 2, 3, 4, 5, 7), weights=(1, 1, 22, 3, 10, 1))[0],
        timeout_ticks=random.choice(((10, 20), (6, 12), (5, 30))),
        slowest_tick_ms=random.choice((10, 13)),
        pause_interval_ms=random.choice((None, (300, 900))),
        compaction_commands=random.choice((3, 8, 20)),
        clients=random.choice((1, 3)),
        operations=random.choice((2, 8)),
        commutes=protocol.takes_keys and random.random() < 0.6,
        compaction_share=random.choice((0.0, 0.0, 0.03)),
        stray_share=random.choice((0.0, 0.1)),
        has_bad_inputs=random.random() < 0.3,
        checks_contract=True,
    )


def _draw_contention(scenario: ReplicationScenario, workload: Workload, random: Random) -> ReplicationScenario:
    """Return a short scenario for a leaderless protocol, with concurrent writes and only faults of the network."""
    scenario = replace(
        scenario,
        disk_write_ms=(0, 0),
        crash_interval_ms=None,
        crash_before_sending_share=0.0,
        partition_interval_ms=None,
        pause_interval_ms=None,
        timed_faults=TimedFaults(),
        compaction_commands=3,
        operations=0,
        last_operations=0,
        stray_share=0.0,
    )
    workload = Workload(latency_ms=workload.latency_ms, chaos_read_share=0.0, chaos_servers=2)
    if scenario.commutes and random.random() < 0.5:
        # A steady load of commuting commands lets the servers' logs drift apart.
        link = LinkConditions(selective_share=0.3, selective_ms=200)
        workload = replace(workload, chaos_interval_ms=(10, 25))
        return replace(scenario, nodes=2, safety_phase_ms=600, timeout_ticks=(10, 20), link=link, workload=workload)
    # Few commands and short timeouts: most ballots are interrupted, and their messages arrive during later ones.
    lost_share, late_share, selective_share = random.choice(((0.0, 0.0, 0.4), (0.35, 0.4, 0.1), (0.45, 0.3, 0.2)))
    link = LinkConditions(
        lost_share, late_share=late_share, late_delay_ms=(20, 150), selective_share=selective_share, selective_ms=300
    )
    workload = replace(workload, chaos_interval_ms=(200, 300))
    # With very different clocks, the same server leads one ballot after the other.
    scenario = replace(scenario, slowest_tick_ms=random.choice((13, 50, 50)))
    scenario = replace(scenario, nodes=5, safety_phase_ms=1200, timeout_ticks=(3, 7), link=link, workload=workload)
    return _with_duels(scenario, random) if random.random() < 0.5 else scenario


def _with_duels(scenario: ReplicationScenario, random: Random) -> ReplicationScenario:
    """Return `scenario` with duels of conflicting writes in place of its load and its random losses."""
    return replace(
        scenario,
        safety_phase_ms=1500,
        slowest_tick_ms=random.choice((13, 50)),
        duel_interval_ms=(200, 300),
        pause_ms=(20, 80),
        commutes=False,
        link=LinkConditions(selective_share=random.choice((0.0, 0.25)), selective_ms=300),
        workload=replace(scenario.workload, chaos_interval_ms=None),
    )


def _draw_overload(scenario: ReplicationScenario, settings: dict[str, int], random: Random) -> ReplicationScenario:
    """Return a short scenario for a leaderless protocol, without random faults, in which servers must limit themselves.

    Either the commands of all servers overlap without a break, or a deaf server gets a flood of them. The window is
    wider than the load, so receivers set no limit.
    """
    timeout_ms = 20 * scenario.slowest_tick_ms
    workload = Workload(2 * timeout_ms, LATENCY_TIMEOUTS * timeout_ms, interval_ms=(2, 10), read_share=0.1)
    base = ReplicationScenario(
        scenario.name,
        safety_phase_ms=100,
        liveness_phase_ms=10 * timeout_ms,
        slowest_tick_ms=scenario.slowest_tick_ms,
        clients=0,
        checks_contract=True,
    )
    if random.random() < 0.3:
        limits = {"window": 2**16, "max_in_flight": 1024, "max_message_bytes": PART_BYTES, "max_applied": 4096}
        scenario = replace(base, link=LinkConditions(delay_ms=(14, 20)), workload=workload)
    else:
        limits = {"window": 2**16, "max_in_flight": 16}
        workload = replace(workload, interval_ms=(60, 120), read_share=0.5, flood=300)
        nodes = random.choice((3, 3, 5))
        scenario = replace(base, nodes=nodes, has_lasting_faults=True, commutes=scenario.commutes, workload=workload)
    return replace(scenario, settings=tuple(_override(settings, limits).items()))


def _with_quiet_phase(
    scenario: ReplicationScenario, protocol: ReplicationProtocol, read_messages: int
) -> ReplicationScenario:
    """Return `scenario` with a quiet phase, and with short timeouts and logs, which make it cheap and strict."""
    timeout_ticks = (6, 12)
    # If commands commute, any step may trigger a barrier at every server.
    barrier_messages = 2 * scenario.nodes * protocol.messages(scenario.nodes) if scenario.commutes else 0
    write_messages = protocol.messages(scenario.nodes) + barrier_messages
    read_messages += barrier_messages
    max_items = 40 if protocol.has_leader else 100
    bounds = QuietBounds(
        timeout_ticks, scenario.slowest_tick_ms, protocol.heartbeat_ticks, write_messages, read_messages, max_items
    )
    safety_phase_ms = min(scenario.safety_phase_ms, 800)
    return replace(
        scenario, timeout_ticks=timeout_ticks, compaction_commands=3, safety_phase_ms=safety_phase_ms, quiet=bounds
    )
