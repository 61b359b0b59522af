"""Simulates Raft in each scenario in turn. Every run must pass the simulator's checks and trace validation.

python -m tests.conformance.raft_campaign --runs 10000 --workers 2
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable
from functools import cache

from comitia.checker.conformance.validation import Validator
from comitia.impl.simulator import OracleViolation
from comitia.impl.simulator.raft import SCENARIOS, ServiceScenario, simulate

from .campaigns import Campaign, add_options, run_command
from .harness import extended_raft_validator, raft_validator, replay


@cache
def validator_of(scenario: str) -> Validator:
    return extended_raft_validator() if isinstance(SCENARIOS[scenario], ServiceScenario) else raft_validator()


def run_campaign(seeds: Iterable[int]) -> Campaign:
    """Simulate and validate one run per seed, grouped by scenario so that the validator can reuse compiled code."""
    campaign = Campaign()
    names = list(SCENARIOS)
    for seed in sorted(seeds, key=lambda seed: seed % len(names)):
        scenario = names[seed % len(names)]
        campaign.runs += 1
        try:
            run = simulate(seed, scenario)
        except OracleViolation as violation:
            campaign.faults.append(f"{scenario}: {violation}")
            continue
        campaign.counts.update(
            {"terms": run.terms, "acknowledged commands": run.acknowledged, "events": len(run.recorder.events)}
        )
        campaign.judge(replay(validator_of(scenario), run.trace_lines, f"{scenario}-{seed}"))
    return campaign


def main() -> None:
    """Simulate and validate the runs that the command line asks for. Exit with 1 if any run fails a check."""
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.raft_campaign", description="Run Raft.")
    add_options(parser)
    run_command(parser.parse_args(), run_campaign)


if __name__ == "__main__":
    main()
