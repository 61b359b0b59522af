"""Scenarios for Tendermint and HotStuff: cluster size, timing and attack."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Any, TypeVar

from ..scenarios import LinkConditions, Scenario


class Attack(Enum):
    """A way in which faulty replicas deviate from the protocol."""

    NONE = "none"
    SILENCE = "silence"
    DELAY = "delay"
    WITHHOLDING = "withholding"
    EQUIVOCATION = "equivocation"
    FORGERY = "forgery"
    REPLAY = "replay"
    BAD_PROOFS = "bad-proofs"
    MUTATION = "mutation"
    TWINS = "twins"
    MIXED = "mixed"
    EARLY_TIMEOUTS = "early-timeouts"


@dataclass(frozen=True, slots=True)
class AgreementScenario(Scenario):
    """The parameters of a run in which `faulty` of the `replicas` mount `attack`, and correct ones crash and restart.

    For `has_round_faults` see `comitia.impl.simulator.rounds`. In the liveness phase, every correct replica must reach
    `last_heights` more decisions than any replica had before that phase.
    """

    attack: Attack = Attack.NONE
    replicas: int = 4
    faulty: int = 0
    last_heights: int = 2
    pause_ticks: int = 3
    has_round_faults: bool = False

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the replicas."""
        return tuple(f"r{number}" for number in range(1, self.replicas + 1))

    @property
    def config(self) -> Any:
        """The configuration that all replicas share."""
        raise NotImplementedError


AnyScenario = TypeVar("AnyScenario", bound=AgreementScenario)


def attack_scenario(
    kind: type[AnyScenario], attack: Attack, replicas: int = 4, faulty: int | None = None
) -> AnyScenario:
    """Return the scenario in which `faulty` replicas mount `attack`; by default, as many as are tolerated."""
    if faulty is None:
        faulty = 0 if attack is Attack.NONE else (replicas - 1) // 3
    return kind(
        name=attack.value,
        safety_phase_ms=400,
        liveness_phase_ms=60_000,
        disk_write_ms=(0, 1),
        link=LinkConditions(lost_share=0.04, duplicated_share=0.04, late_share=0.05, late_delay_ms=(20, 150)),
        crash_interval_ms=(100, 400),
        down_ms=(10, 100),
        crash_before_sending_share=0.02,
        partition_interval_ms=(80, 300),
        partition_ms=(40, 200),
        attack=attack,
        replicas=replicas,
        faulty=faulty,
    )


def attacks_of(kind: type[AnyScenario]) -> dict[str, AnyScenario]:
    """Return a scenario for every attack, by name."""
    return {attack.value: attack_scenario(kind, attack) for attack in Attack}


def calm_scenario(kind: type[AnyScenario]) -> AnyScenario:
    """Return a scenario without faulty replicas or lost messages."""
    return kind(name="calm", safety_phase_ms=400, liveness_phase_ms=20_000, disk_write_ms=(0, 0))
