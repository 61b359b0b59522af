"""Scenarios for simulated HotStuff clusters."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random
from typing import Self

from ...hotstuff import Config
from .. import agreement
from ..agreement import AgreementScenario, Attack, attacks_of, calm_scenario, vary_agreement, with_slow_links
from ..agreement.entry import draw_attack
from ..byzantine import Theme, with_long_delays
from ..scenarios import LinkConditions


@dataclass(frozen=True, slots=True)
class HotStuffScenario(AgreementScenario):
    """The parameters of a HotStuff run; see `AgreementScenario` and `comitia.impl.hotstuff.Config`.

    A view lasts `pause_ticks`, and `phase_ticks` for each voting phase: one, or three with `is_basic`.
    """

    is_basic: bool = False
    phase_ticks: int = 4
    status_ticks: int = 2
    heartbeat_ticks: int | None = None

    @property
    def config(self) -> Config:
        phases = 3 if self.is_basic else 1
        return Config(
            self.replica_ids,
            view_ticks=self.pause_ticks + self.phase_ticks * phases,
            growth_ticks=1,
            pause_ticks=self.pause_ticks,
            status_ticks=self.status_ticks,
            max_value_bytes=max(1000, self.value_bytes),
            checkpoints=self.checkpoints,
            heartbeat_ticks=self.heartbeat_ticks,
        )

    def vary(self, random: Random) -> Self:
        varied = replace(
            vary_agreement(self, random),
            phase_ticks=random.choice((4, 6) if self.has_budget else (2, 4, 6)),
            status_ticks=random.choice((1, 2, 4)),
        )
        if self.attack is Attack.STAGGERING and self.theme is Theme.UNDISTURBED:
            # This attack needs a timeout that is long compared with the message delay, and must last to the end.
            return replace(varied, link=LinkConditions(delay_ms=(1, 2)), phase_ticks=6, has_lasting_faults=True)
        if self.theme is Theme.ABSENCE and varied.checkpoints is None:
            # The absent replica must fetch a long chain, over a link on which an answer takes several ticks.
            varied = replace(varied, value_bytes=5000, link=replace(varied.link, bytes_per_ms=500))
        if self.has_broken_link:
            # A timeout must be much longer than the ticks that fetching a block takes.
            return replace(varied, phase_ticks=30)
        if self.has_budget or (varied.last_commands and random.random() < 0.5):
            return varied
        # With heartbeats, replicas must also catch up with a cluster that gets no more commands.
        heartbeat_ticks = random.choice((5, 20))
        last_commands = min(varied.last_commands, random.randint(0, 1))
        return replace(varied, heartbeat_ticks=heartbeat_ticks, last_commands=last_commands)


def attack_scenario(attack: Attack, replicas: int = 4, faulty: int | None = None) -> HotStuffScenario:
    """Return the scenario in which `faulty` replicas mount `attack`; by default, as many as are tolerated."""
    return agreement.attack_scenario(HotStuffScenario, attack, replicas, faulty)


ATTACKS: dict[str, HotStuffScenario] = attacks_of(HotStuffScenario)
_CALM = calm_scenario(HotStuffScenario)
SCENARIOS: dict[str, HotStuffScenario] = {
    "calm": _CALM,
    "slow-link": with_slow_links(_CALM),
    **ATTACKS,
    "long-delays": with_long_delays(replace(_CALM, is_busy=False, pause_ticks=0, phase_ticks=2, status_ticks=20), 2),
}
BASIC_SCENARIOS: dict[str, HotStuffScenario] = {
    name: replace(scenario, is_basic=True) for name, scenario in SCENARIOS.items()
}
BASIC_ATTACKS: dict[str, HotStuffScenario] = {name: BASIC_SCENARIOS[name] for name in ATTACKS}


def draw_scenario(seed: int, *, is_basic: bool = False) -> HotStuffScenario:
    """Return a scenario whose attack, faults and configuration are drawn from `seed`."""
    # HotStuff repeats no proposal, so it needs its timeouts to recover from a loss.
    return draw_attack(BASIC_ATTACKS if is_basic else ATTACKS, seed, Theme.PATIENCE)
