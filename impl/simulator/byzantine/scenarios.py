"""The parameters that the scenarios of all Byzantine protocols share, and how they vary from seed to seed."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any, TypeVar

from ...quorum import tolerated_byzantine_faults
from ..scenarios import Range, Scenario, vary_faults

FAULTY_CLIENT = "c0"
LOAD_CLIENT = "c99"

PROGRESS_BOUND_MS = 15_000
"""The time within which the commands of a random scenario must complete once a quorum is healed: 1,500 ticks."""


@dataclass(frozen=True, slots=True)
class AttackScenario(Scenario):
    """The parameters of a run in which `faulty` of the `replicas` mount `attack`, and also `other_attacks`.

    Each of the `clients` correct clients submits `commands` commands in the safety phase, one at a time, and
    `last_commands` more in the liveness phase. With `load_interval_ms`, one more client sends requests during the whole
    run and never waits for an answer. The service's state has `state_bytes`. With `is_overheard`, faulty replicas see
    every message that correct ones send. With `has_power_cut`, all correct replicas crash when the safety phase ends.
    `crash_at_milestone_share` is the probability of a crash just after a step such as a view change.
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
    state_bytes: int = field(default=0, kw_only=True)
    is_overheard: bool = field(default=False, kw_only=True)
    has_power_cut: bool = field(default=False, kw_only=True)
    crash_at_milestone_share: float = field(default=0.0, kw_only=True)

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
        return (*self.client_ids, *faulty, *((LOAD_CLIENT,) if self.load_interval_ms else ()))

    @property
    def has_faulty_client(self) -> bool:
        return False

    @property
    def has_twins(self) -> bool:
        """True if each faulty replica runs as two copies; see `comitia.impl.simulator.twins`."""
        return self.attack.value == "twins"

    def must_progress(self, members: Collection[str]) -> bool:
        """Return True if the protocol promises progress while `members` are correct and connected."""
        return self.replicas - len(members) <= tolerated_byzantine_faults(self.replicas)


AnyScenario = TypeVar("AnyScenario", bound=AttackScenario)


def vary_attack(attacks: Sequence[AnyScenario], random: Random) -> AnyScenario:
    """Return one of the scenarios in `attacks` with a random cluster size, workload, network and set of faults."""
    scenario = vary_faults(random.choice(attacks), random)
    replicas = random.choices((2, 3, 4, 5, 6, 7), (1, 1, 30, 3, 3, 4))[0]
    tolerated = tolerated_byzantine_faults(replicas)
    link = replace(
        scenario.link,
        delay_ms=random.choice(((1, 2), (1, 8), (1, 8), (5, 15))),
        bytes_per_ms=random.choice((0, 0, 0, 500, 2000)),
    )
    return replace(
        scenario,
        link=link,
        safety_phase_ms=random.choice((100, 200, 400, 800)),
        liveness_phase_ms=PROGRESS_BOUND_MS,
        replicas=replicas,
        faulty=max(0, tolerated - (random.random() < 0.15)) if scenario.faulty else 0,
        other_attacks=tuple(one.attack for one in random.sample(attacks, random.choice((0, 0, 1, 2)))),
        clients=random.randint(1, 3),
        commands=random.choice((1, 3, 6)),
        last_commands=random.randint(1, 3),
        command_interval_ms=random.choice(((5, 30), (5, 30), (50, 200))),
        load_interval_ms=random.choice((None, None, (20, 60))),
        state_bytes=random.choice((0, 0, 10_000, 150_000)),
        is_overheard=random.random() < 0.7,
        has_power_cut=random.random() < 0.4,
        crash_at_milestone_share=random.choice((0.0, 0.2, 0.7)),
    )
