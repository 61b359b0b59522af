"""Scenarios for simulated PBFT clusters: cluster size, timing and attack."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum

from ...pbft import Config
from ..scenarios import LinkConditions, Range, Scenario, parameters_of, vary_faults


class Attack(Enum):
    """A way in which faulty members deviate from the protocol."""

    NONE = "none"
    SILENCE = "silence"
    DELAY = "delay"
    EQUIVOCATION = "equivocation"
    FORGERY = "forgery"
    REPLAY = "replay"
    WRONG_DIGESTS = "wrong-digests"
    BAD_VIEW_CHANGES = "bad-view-changes"
    BAD_NEW_VIEWS = "bad-new-views"
    MUTATION = "mutation"
    TWINS = "twins"
    CLIENTS = "clients"
    MIXED = "mixed"
    WITHHOLDING = "withholding"


@dataclass(frozen=True, slots=True)
class PbftScenario(Scenario):
    """The parameters of a run in which `faulty` of the `replicas`, including the first primary, mount `attack`.

    Each of the `clients` correct clients submits `commands` commands in the safety phase, one at a time, and
    `last_commands` more afterwards. Attack.CLIENTS and Attack.MIXED add a faulty client. For `has_round_faults` see
    `comitia.impl.simulator.rounds`.
    """

    attack: Attack = Attack.NONE
    replicas: int = 4
    faulty: int = 0
    clients: int = 2
    commands: int = 3
    last_commands: int = 1
    command_interval_ms: Range = (5, 30)
    checkpoint_interval: int = 2
    window: int = 4
    request_timeout_ticks: int = 12
    status_ticks: int = 4
    client_timeout_ticks: int = 8
    has_round_faults: bool = False

    @property
    def replica_ids(self) -> tuple[str, ...]:
        return tuple(f"r{number}" for number in range(1, self.replicas + 1))

    @property
    def client_ids(self) -> tuple[str, ...]:
        return tuple(f"c{number}" for number in range(1, self.clients + 1))

    @property
    def has_faulty_client(self) -> bool:
        return self.attack in (Attack.CLIENTS, Attack.MIXED)

    @property
    def config(self) -> Config:
        """The configuration that all members share. Its clients include the faulty one."""
        faulty_clients = (FAULTY_CLIENT,) if self.has_faulty_client else ()
        return Config(
            self.replica_ids,
            (*self.client_ids, *faulty_clients),
            checkpoint_interval=self.checkpoint_interval,
            window=self.window,
            max_batch=3,
            max_in_flight=3,
            request_timeout_ticks=self.request_timeout_ticks,
            status_ticks=self.status_ticks,
            client_timeout_ticks=self.client_timeout_ticks,
        )


FAULTY_CLIENT = "c0"

_UNDER_ATTACK = PbftScenario(
    name="attack",
    faulty=1,
    safety_phase_ms=400,
    liveness_phase_ms=60_000,
    disk_write_ms=(0, 0),
    link=LinkConditions(lost_share=0.04, duplicated_share=0.04, late_share=0.05, late_delay_ms=(20, 150)),
    partition_interval_ms=(80, 300),
    partition_ms=(40, 200),
)


def attack_scenario(attack: Attack, replicas: int = 4, faulty: int | None = None) -> PbftScenario:
    """Return the scenario in which `faulty` replicas mount `attack`. The default is f, or 0 if no replica attacks."""
    scenario = replace(_UNDER_ATTACK, name=attack.value, attack=attack, replicas=replicas)
    if faulty is None:
        faulty = 0 if attack in (Attack.NONE, Attack.CLIENTS) else scenario.config.faults
    return replace(scenario, faulty=faulty)


ATTACKS: dict[str, PbftScenario] = {attack.value: attack_scenario(attack) for attack in Attack}
CALM = PbftScenario(name="calm", safety_phase_ms=900, liveness_phase_ms=20_000, disk_write_ms=(0, 0))
SCENARIOS: dict[str, PbftScenario] = {"calm": CALM, **ATTACKS}


def draw_scenario(seed: int) -> PbftScenario:
    """Return a scenario whose attack and faults are drawn from `seed`."""
    random = parameters_of(seed)
    return vary_faults(random.choice(list(ATTACKS.values())), random, can_crash=False)
