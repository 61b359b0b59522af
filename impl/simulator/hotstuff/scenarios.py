"""Scenarios for simulated HotStuff clusters."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...hotstuff import Config
from .. import agreement
from ..agreement import AgreementScenario, Attack, attacks_of, calm_scenario


@dataclass(frozen=True, slots=True)
class HotStuffScenario(AgreementScenario):
    """The parameters of a HotStuff run. With `is_basic` it runs basic HotStuff, with a longer view timeout."""

    is_basic: bool = False

    @property
    def config(self) -> Config:
        return Config(
            self.names,
            view_ticks=self.pause_ticks + (12 if self.is_basic else 4),
            growth_ticks=1,
            pause_ticks=self.pause_ticks,
            status_ticks=2,
            max_value_bytes=1000,
        )


def attack_scenario(attack: Attack, replicas: int = 4, faulty: int | None = None) -> HotStuffScenario:
    """Return the scenario in which `faulty` replicas mount `attack`; by default, as many as are tolerated."""
    return agreement.attack_scenario(HotStuffScenario, attack, replicas, faulty)


ATTACKS: dict[str, HotStuffScenario] = attacks_of(HotStuffScenario)
SCENARIOS: dict[str, HotStuffScenario] = {"calm": calm_scenario(HotStuffScenario), **ATTACKS}
BASIC_SCENARIOS: dict[str, HotStuffScenario] = {
    name: replace(scenario, is_basic=True) for name, scenario in SCENARIOS.items()
}
BASIC_ATTACKS: dict[str, HotStuffScenario] = {name: BASIC_SCENARIOS[name] for name in ATTACKS}
