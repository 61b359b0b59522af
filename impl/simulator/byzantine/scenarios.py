"""The parameters that the scenarios of all Byzantine protocols share, and how they vary from seed to seed."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, fields, replace
from enum import Enum
from random import Random
from typing import Any, NamedTuple, TypeVar

from ...quorum import tolerated_byzantine_faults
from ..scenarios import LinkConditions, Range, Scenario, TimedFaults, vary_faults

FAULTY_CLIENT = "c0"
LOAD_CLIENT = "c99"

PROGRESS_BOUND_MS = 15_000
"""The time within which the commands of a random scenario must complete once a quorum is healed: 1,500 ticks."""
NEVER_TICKS = 1_000_000
"""A timeout that no run reaches."""


class Theme(Enum):
    """The kind of a run. Some bugs show only if other faults, or other ways to recover, are absent.

    CHAOS        random faults and attacks
    UNDISTURBED  an attack that lasts, on a network without faults
    ABSENCE      chaos, and one correct replica misses most of the safety phase
    TRANSFER     one correct replica is down until the others have pruned what it lacks; attacks begin at its return
    PATIENCE     random faults, no attack and no timeouts: retransmission alone must bring every replica up to date
    CALM         no faults at all, and each command has a `Budget`
    FAILOVER     the same with one replica down, or with one broken link
    SPLIT        too many faulty replicas, whose twins fork the correct ones; the evidence must name only them
    """

    CHAOS = "chaos"
    UNDISTURBED = "undisturbed"
    ABSENCE = "absence"
    TRANSFER = "transfer"
    PATIENCE = "patience"
    CALM = "calm"
    FAILOVER = "failover"
    SPLIT = "split"


_THEMES = (
    Theme.CALM,
    Theme.FAILOVER,
    Theme.CHAOS,
    Theme.ABSENCE,
    Theme.PATIENCE,
    Theme.SPLIT,
    Theme.UNDISTURBED,
    Theme.CHAOS,
    Theme.TRANSFER,
    Theme.ABSENCE,
    Theme.CHAOS,
    Theme.UNDISTURBED,
    Theme.CHAOS,
)
"""The themes of consecutive seeds. Their number is prime, so that each meets every attack."""


@dataclass(frozen=True, slots=True)
class AttackScenario(Scenario):
    """The parameters of a run in which `faulty` of the `replicas` mount `attack`, and also `other_attacks`.

    Each of the `clients` correct clients submits `commands` commands in the safety phase, one at a time, and
    `last_commands` more in the liveness phase.

    load_interval_ms          one more client sends requests during the whole run, and never waits for an answer
    command_bytes             commands are padded to this size
    state_bytes               the size of the service's state
    is_overheard              faulty replicas see every message that correct ones send
    has_power_cut             all correct replicas crash when the safety phase ends
    crash_at_milestone_share  the probability of a crash just after a step such as a view change
    has_outages               some kinds of messages reach at most one correct replica in the safety phase, and faulty
                              replicas never hand out state
    is_leader_faulty          the replica that leads first is among the faulty ones
    has_broken_link           one link between two replicas loses all messages for good, in one direction or both
    edited_rules              those of `quorum`, `lock`, `commit` and `window` that the specification has changed; no
                              oracle may then insist on the bundled rule
    """

    attack: Any = None
    replicas: int = 4
    faulty: int = 0
    clients: int = 2
    commands: int = 3
    last_commands: int = 1
    command_interval_ms: Range = (5, 30)
    other_attacks: tuple[Any, ...] = field(default=(), kw_only=True)
    load_interval_ms: Range | None = field(default=None, kw_only=True)
    command_bytes: int = field(default=0, kw_only=True)
    state_bytes: int = field(default=0, kw_only=True)
    is_overheard: bool = field(default=False, kw_only=True)
    has_power_cut: bool = field(default=False, kw_only=True)
    crash_at_milestone_share: float = field(default=0.0, kw_only=True)
    has_outages: bool = field(default=False, kw_only=True)
    is_leader_faulty: bool = field(default=False, kw_only=True)
    has_broken_link: bool = field(default=False, kw_only=True)
    theme: Theme = field(default=Theme.CHAOS, kw_only=True)
    edited_rules: frozenset[str] = field(default=frozenset(), kw_only=True)

    @property
    def has_budget(self) -> bool:
        return self.theme in (Theme.CALM, Theme.FAILOVER)

    @property
    def has_endless_timer(self) -> bool:
        """True if one of the core's timers is set to `NEVER_TICKS`."""
        return any(getattr(self, each.name) == NEVER_TICKS for each in fields(self) if each.name.endswith("_ticks"))

    @property
    def replica_ids(self) -> tuple[str, ...]:
        return tuple(f"r{number}" for number in range(1, self.replicas + 1))

    @property
    def client_ids(self) -> tuple[str, ...]:
        """The correct clients that wait for their answers."""
        return tuple(f"c{number}" for number in range(1, self.clients + 1))

    @property
    def all_client_ids(self) -> tuple[str, ...]:
        faulty = (FAULTY_CLIENT,) if self.has_faulty_client else ()
        load = (LOAD_CLIENT,) if self.load_interval_ms else ()
        return self.client_ids + faulty + load

    @property
    def has_faulty_client(self) -> bool:
        return False

    @property
    def has_twins(self) -> bool:
        """True if each faulty replica runs as two copies; see `comitia.impl.simulator.twins`."""
        return self.attack.value == "twins" or self.theme is Theme.SPLIT

    def must_progress(self, members: Collection[str]) -> bool:
        """Return True if the protocol promises progress while `members` are correct and connected."""
        return self.replicas - len(members) <= tolerated_byzantine_faults(self.replicas)


AnyScenario = TypeVar("AnyScenario", bound=AttackScenario)


def vary_attack(attacks: Sequence[AnyScenario], seed: int, random: Random, *without: Theme) -> AnyScenario:
    """Return one of the scenarios in `attacks` with a random cluster size, workload, network and set of faults.

    Consecutive seeds take the attacks and the themes in turn. Chaos replaces the themes `without`.
    """
    theme = _THEMES[seed % len(_THEMES)]
    scenario = _vary_chaos(attacks[seed % len(attacks)], attacks, random)
    if theme in without:
        theme = Theme.CHAOS
    scenario = replace(scenario, theme=theme)
    # PBFT and the other protocols have different `Attack` enumerations, so the member is looked up by its value.
    benign = replace(scenario, attack=type(scenario.attack)("none"), other_attacks=(), faulty=0)
    match scenario.theme:
        case Theme.UNDISTURBED:
            return replace(without_faults(scenario), other_attacks=(), safety_phase_ms=200, last_commands=4)
        case Theme.ABSENCE:
            is_attacked = random.random() < 0.6
            return _for_absence(scenario if is_attacked else benign)
        case Theme.TRANSFER:
            return _vary_transfer(scenario, random)
        case Theme.PATIENCE:
            return replace(benign, has_lasting_faults=False, load_interval_ms=None)
        case Theme.FAILOVER if seed // len(_THEMES) % 2:
            # Every second FAILOVER run has a broken link instead of a replica that is down.
            return replace(_vary_flawless(benign, random), faulty=0, has_broken_link=True)
        case Theme.CALM | Theme.FAILOVER | Theme.SPLIT:
            return _vary_flawless(benign, random)
    return scenario


def without_faults(scenario: AnyScenario) -> AnyScenario:
    """Return `scenario` without crashes of correct replicas and without faults of the network."""
    return replace(
        scenario,
        link=scenario.link.healed(),
        crash_interval_ms=None,
        crash_before_sending_share=0.0,
        crash_at_milestone_share=0.0,
        partition_interval_ms=None,
        has_power_cut=False,
        has_outages=False,
    )


def with_long_delays(calm: AnyScenario, timeout_ticks: int) -> AnyScenario:
    """Return `calm` with one command, on links whose delay is about twice the first timeout. Timeouts must grow."""
    delay_ms = 2 * timeout_ticks * calm.tick_ms
    return replace(
        calm,
        name="long-delays",
        link=LinkConditions(delay_ms=(delay_ms, delay_ms + calm.tick_ms)),
        has_bad_timing=True,
        safety_phase_ms=0,
        liveness_phase_ms=PROGRESS_BOUND_MS,
        clients=1,
        commands=0,
    )


def _for_absence(scenario: AnyScenario) -> AnyScenario:
    """Return a scenario of the theme ABSENCE. Faults are mild, so that the others get ahead of the absent replica."""
    return replace(
        scenario,
        link=replace(scenario.link, lost_share=min(0.02, scenario.link.lost_share), late_share=0.0),
        crash_interval_ms=None,
        partition_interval_ms=None,
        has_outages=False,
        has_lasting_faults=False,
        safety_phase_ms=500,
        commands=6,
        command_interval_ms=(5, 30),
    )


def _vary_transfer(scenario: AnyScenario, random: Random) -> AnyScenario:
    """Return a scenario of the theme TRANSFER. Its safety phase may end early."""
    link = replace(
        scenario.link.healed(), delay_ms=random.choice(((1, 2), (1, 8))), bytes_per_ms=random.choice((0, 500, 2000))
    )
    return replace(
        without_faults(scenario),
        link=link,
        replicas=max(4, scenario.replicas),
        has_power_cut=scenario.has_power_cut,
        has_lasting_faults=False,
        safety_phase_ms=2000,
    )


def _vary_flawless(scenario: AnyScenario, random: Random) -> AnyScenario:
    """Return a scenario of the theme CALM, FAILOVER or SPLIT."""
    replicas = random.choice((1, 2, 4, 4, 4, 5, 7) if scenario.theme is Theme.CALM else (4, 4, 4, 7))
    scenario = replace(without_faults(scenario), replicas=replicas, has_lasting_faults=False, load_interval_ms=None)
    if scenario.theme is Theme.SPLIT:
        faulty = tolerated_byzantine_faults(replicas) + 1
        return replace(scenario, faulty=faulty, clients=0, safety_phase_ms=1000, link=LinkConditions())
    return replace(
        scenario,
        faulty=1 if scenario.theme is Theme.FAILOVER else 0,
        link=LinkConditions(delay_ms=(1, 1)),
        disk_write_ms=(0, 0),
        clients=1,
        commands=5,
        last_commands=1,
        command_interval_ms=(20, 30),
        safety_phase_ms=100,
        state_bytes=0,
    )


class _LoadChoices(NamedTuple):
    safety_phases_ms: tuple[int, ...]
    max_clients: int
    commands: tuple[int, ...]
    interval_ms: Range


_USUAL_LOAD = _LoadChoices((100, 200, 400, 800), max_clients=3, commands=(1, 3, 6), interval_ms=(20, 60))
_LARGE_CLUSTER_LOAD = _LoadChoices((100, 200), max_clients=2, commands=(1, 3), interval_ms=(60, 120))
"""The cost of a run grows with the square of the cluster's size."""


def _vary_chaos(scenario: AnyScenario, attacks: Sequence[AnyScenario], random: Random) -> AnyScenario:
    """Return a scenario of the theme CHAOS. The other themes start from it, and switch faults off."""
    scenario = vary_faults(scenario, random)
    (replicas,) = random.choices((1, 2, 3, 4, 5, 6, 7), weights=(1, 1, 1, 40, 3, 2, 3))
    load = _LARGE_CLUSTER_LOAD if replicas > 5 else _USUAL_LOAD
    link = replace(
        scenario.link,
        delay_ms=random.choice(((1, 2), (1, 8), (1, 8), (5, 15))),
        bytes_per_ms=random.choice((0, 0, 0, 500, 2000)),
    )
    others = [other.attack for other in random.sample(attacks, random.choice((0, 0, 1, 2)))]
    safety_phase_ms = random.choice(load.safety_phases_ms)
    bounces = random.random() < 0.3

    faulty = 0
    if scenario.faulty:
        faulty = tolerated_byzantine_faults(replicas)
        if random.random() < 0.1:
            faulty = max(0, faulty - 1)
    if random.random() < 0.15:
        others.append(type(scenario.attack)("garbling"))

    return replace(
        scenario,
        link=link,
        safety_phase_ms=safety_phase_ms,
        liveness_phase_ms=PROGRESS_BOUND_MS,
        timed_faults=TimedFaults(bounces=bounces),
        replicas=replicas,
        faulty=faulty,
        other_attacks=tuple(others),
        clients=random.randint(1, load.max_clients),
        commands=random.choice(load.commands),
        last_commands=random.randint(1, 2),
        command_interval_ms=random.choice(((5, 30), (5, 30), (50, 200))),
        load_interval_ms=random.choice((None, None, load.interval_ms)),
        state_bytes=random.choice((0, 0, 10_000, 150_000)),
        is_overheard=random.random() < 0.7,
        has_power_cut=random.random() < 0.4,
        crash_at_milestone_share=random.choice((0.0, 0.2, 0.7)),
        has_outages=random.random() < 0.35,
        is_leader_faulty=random.random() < 0.35,
    )
