"""The interface through which commands and campaigns simulate any protocol."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from .scenarios import Scenario
from .simulation import Run

RANDOM = "random"
"""The name of the scenario whose parameters are drawn from the seed."""


@dataclass(frozen=True, slots=True)
class Simulator:
    """The simulator of one protocol.

    `simulate(seed, scenario, make_core=…, judge=…)` runs a cluster, and `draw(seed)` returns the scenario `random`.
    A Byzantine protocol also has `attacks`, and `totals`, a format for the summed `Run.counts` of several runs.
    """

    name: str
    simulate: Callable[..., Run]
    scenarios: Mapping[str, Scenario]
    default: str
    draw: Callable[[int], Scenario]
    attacks: Mapping[str, Scenario] = field(default_factory=dict)
    totals: str = ""

    @property
    def scenario_names(self) -> tuple[str, ...]:
        return (*self.scenarios, RANDOM)

    def run(self, seed: int, scenario: str = RANDOM, **options: Any) -> Run:
        """Simulate one run. Raises OracleViolation, or KeyError if there is no scenario of that name."""
        return self.simulate(seed, self.draw(seed) if scenario == RANDOM else self.scenarios[scenario], **options)
