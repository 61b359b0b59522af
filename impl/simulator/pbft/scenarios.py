"""Scenarios for simulated PBFT clusters: cluster size, timing and attack."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum

from ...pbft import Config
from ..byzantine import NEVER_TICKS, AttackScenario, Theme, vary_attack, with_long_delays
from ..scenarios import LinkConditions, parameters_of, slow_link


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
    GARBLING = "garbling"
    FLOODING = "flooding"
    NAGGING = "nagging"
    CENSORSHIP = "censorship"


@dataclass(frozen=True, slots=True)
class PbftScenario(AttackScenario):
    """The parameters of a PBFT run; see `AttackScenario` and `comitia.impl.pbft.Config`.

    Attack.CLIENTS and Attack.MIXED add a faulty client. For `has_round_faults` see `comitia.impl.simulator.rounds`.
    With `has_macs`, members use `Scheme.AUTHENTICATORS`. With `announces_stops`, the backups abandon the view of a
    primary that crashes.
    """

    attack: Attack = Attack.NONE
    checkpoint_interval: int = 2
    window: int = 4
    request_timeout_ticks: int = 12
    status_ticks: int = 4
    client_timeout_ticks: int = 8
    has_round_faults: bool = False
    max_batch: int = field(default=3, kw_only=True)
    max_in_flight: int = field(default=3, kw_only=True)
    has_macs: bool = field(default=False, kw_only=True)
    announces_stops: bool = field(default=False, kw_only=True)
    deaf_to_prepares_share: float = field(default=0.7, kw_only=True)
    """With round faults, the probability that a replica misses all PREPAREs of a view."""

    @property
    def has_faulty_client(self) -> bool:
        return self.attack in (Attack.CLIENTS, Attack.MIXED)

    @property
    def config(self) -> Config:
        """The configuration that all members share. Its clients include the faulty one."""
        return Config(
            self.replica_ids,
            self.all_client_ids,
            checkpoint_interval=self.checkpoint_interval,
            window=self.window,
            max_batch=self.max_batch,
            max_in_flight=self.max_in_flight,
            request_timeout_ticks=self.request_timeout_ticks,
            status_ticks=self.status_ticks,
            client_timeout_ticks=self.client_timeout_ticks,
            max_state_bytes=self.state_bytes + 100,
        )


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
# A command of the largest size needs three timeouts to cross a link.
_SLOW_LINK = replace(
    CALM,
    name="slow-link",
    clients=1,
    commands=1,
    request_timeout_ticks=20,
    command_bytes=CALM.config.max_operation_bytes,
    link=slow_link(20 * CALM.tick_ms, CALM.config.max_operation_bytes),
    status_ticks=10,
)
_HAND_OVER = replace(
    ATTACKS["none"], name="hand-over", safety_phase_ms=1000, crash_interval_ms=(50, 150), announces_stops=True
)
# Views fail until replicas lead for a second time, with whatever they remember from the first.
_ROTATION = replace(
    ATTACKS["none"],
    name="rotation",
    safety_phase_ms=1500,
    request_timeout_ticks=4,
    status_ticks=12,
    has_round_faults=True,
    deaf_to_prepares_share=0.95,
)
SCENARIOS: dict[str, PbftScenario] = {
    "calm": CALM,
    "slow-link": _SLOW_LINK,
    **ATTACKS,
    "hand-over": _HAND_OVER,
    "rotation": _ROTATION,
    "long-delays": with_long_delays(replace(CALM, request_timeout_ticks=3, status_ticks=20), 3),
}


def draw_scenario(seed: int) -> PbftScenario:
    """Return a scenario whose attack, faults and configuration are drawn from `seed`."""
    random = parameters_of(seed)
    interval = random.choice((1, 2, 2, 4))
    # The themes named here are left out.
    scenario = vary_attack(list(ATTACKS.values()), seed, random, Theme.SPLIT, Theme.TRANSFER)
    scenario = replace(
        scenario,
        # A primary can ignore one client unnoticed only while it serves another.
        load_interval_ms=(20, 60) if scenario.attack is Attack.CENSORSHIP else scenario.load_interval_ms,
        checkpoint_interval=interval,
        window=interval * random.choice((2, 2, 3)),
        request_timeout_ticks=random.choice((4, 8, 12, 20)),
        status_ticks=random.choice((3, 4, 8)),
        client_timeout_ticks=random.choice((3, 8)),
        has_round_faults=scenario.theme in (Theme.CHAOS, Theme.PATIENCE) and random.random() < 0.3,
        max_batch=random.choice((1, 3)),
        max_in_flight=random.choice((1, 3)),
        has_macs=random.random() < 0.2,
    )
    if scenario.theme is Theme.PATIENCE:
        return replace(scenario, request_timeout_ticks=NEVER_TICKS)
    # A budget counts messages, and its formula has no status messages.
    return replace(scenario, status_ticks=NEVER_TICKS) if scenario.has_budget else scenario
