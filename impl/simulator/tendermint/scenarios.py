"""Scenarios for simulated Tendermint clusters."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from random import Random
from typing import Self

from ...tendermint import Config
from .. import agreement
from ..agreement import AgreementScenario, Attack, attacks_of, calm_scenario, vary_agreement, with_slow_links
from ..agreement.entry import draw_attack
from ..byzantine import NEVER_TICKS, Theme, with_long_delays, without_faults


@dataclass(frozen=True, slots=True)
class TendermintScenario(AgreementScenario):
    """The parameters of a Tendermint run; see `AgreementScenario` and `comitia.impl.tendermint.Config`."""

    weights: tuple[int, ...] = ()
    propose_ticks: int = 3
    vote_ticks: int = 1
    status_ticks: int = 8
    max_decisions_sent: int = 8

    @property
    def config(self) -> Config:
        return Config(
            self.replica_ids,
            self.weights,
            propose_ticks=self.propose_ticks,
            vote_ticks=self.vote_ticks,
            pause_ticks=self.pause_ticks,
            status_ticks=self.status_ticks,
            max_value_bytes=max(1000, self.value_bytes),
            max_decisions_sent=self.max_decisions_sent,
            checkpoints=self.checkpoints,
        )

    def must_progress(self, members: Collection[str]) -> bool:
        return self.config.is_quorum(members)

    def vary(self, random: Random) -> Self:
        weights = tuple(random.choices((2, 3, 4), k=self.replicas))
        # Any replicas may be the faulty ones, so the heaviest must hold less than a third.
        heaviest = sorted(weights, reverse=True)[: self.faulty]
        is_tolerated = 3 * sum(heaviest) < sum(weights)
        varied = replace(
            vary_agreement(self, random),
            weights=weights if is_tolerated and random.random() < 0.6 else (),
            propose_ticks=random.choice((2, 3, 6)),
            vote_ticks=random.choice((1, 2)),
            status_ticks=random.choice((4, 8, 16)),
            max_decisions_sent=random.choice((1, 8)),
        )
        if self.theme is Theme.PATIENCE:
            return replace(varied, propose_ticks=NEVER_TICKS)
        if self.has_broken_link:
            # With equal weights, the others are a quorum without the replica that misses a proposal.
            return replace(varied, weights=())
        if self.has_budget:
            return replace(varied, status_ticks=NEVER_TICKS)
        if self.attack is Attack.STAGGERING and random.random() < 0.6:
            # Lost messages would undo the order of votes that this attack arranges. Only the crashes stay.
            quiet = replace(without_faults(varied), other_attacks=(), has_round_faults=False)
            return replace(quiet, is_leader_faulty=True, crash_at_milestone_share=0.7)
        if self.attack is not Attack.OLD_PROOFS or random.random() < 0.2:
            return varied
        # This attack takes many rounds and drops messages itself. Random faults would only disturb it.
        return replace(without_faults(varied), other_attacks=(), has_round_faults=False, safety_phase_ms=1200)


def attack_scenario(attack: Attack, replicas: int = 4, faulty: int | None = None) -> TendermintScenario:
    """Return the scenario in which `faulty` replicas of equal weight mount `attack`; by default, f of them."""
    return agreement.attack_scenario(TendermintScenario, attack, replicas, faulty)


ATTACKS: dict[str, TendermintScenario] = attacks_of(TendermintScenario)
_CALM = calm_scenario(TendermintScenario)
SCENARIOS: dict[str, TendermintScenario] = {
    "calm": _CALM,
    "slow-link": with_slow_links(_CALM),
    **ATTACKS,
    "long-delays": with_long_delays(replace(_CALM, is_busy=False, pause_ticks=0, status_ticks=20), _CALM.propose_ticks),
}


def draw_scenario(seed: int) -> TendermintScenario:
    """Return a scenario whose attack, faults and configuration are drawn from `seed`."""
    return draw_attack(ATTACKS, seed)
