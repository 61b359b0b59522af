"""Scenarios for simulated Tendermint clusters."""

from __future__ import annotations

from dataclasses import dataclass

from ...tendermint import Config
from .. import agreement
from ..agreement import AgreementScenario, Attack, attacks_of, calm_scenario


@dataclass(frozen=True, slots=True)
class TendermintScenario(AgreementScenario):
    """The parameters of a Tendermint run, including the voting weights of the replicas."""

    weights: tuple[int, ...] = ()

    @property
    def config(self) -> Config:
        return Config(
            self.names, self.weights, propose_ticks=3, vote_ticks=1, pause_ticks=self.pause_ticks, max_value_bytes=1000
        )


def attack_scenario(attack: Attack, replicas: int = 4, faulty: int | None = None) -> TendermintScenario:
    """Return the scenario in which `faulty` replicas of equal weight mount `attack`; by default, f of them."""
    return agreement.attack_scenario(TendermintScenario, attack, replicas, faulty)


ATTACKS: dict[str, TendermintScenario] = attacks_of(TendermintScenario)
SCENARIOS: dict[str, TendermintScenario] = {"calm": calm_scenario(TendermintScenario), **ATTACKS}
