"""Simulates a replicated service on any registered protocol, in each scenario in turn.

Every run must pass the simulator's checks and trace validation.

python -m tests.conformance.replication_campaign zab --runs 2000 --workers 2
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable
from functools import cache, partial

from comitia.checker.conformance.validation import Result, Validator, Verdict, load_validator
from comitia.impl.protocols import REGISTERED, CoreFactory, ReplicationProtocol, find_protocol
from comitia.impl.simulator import OracleViolation
from comitia.impl.simulator.replication import SCENARIOS, Run, simulate

from .campaigns import Campaign, add_options, run_command
from .harness import SPECS, replay

CI_RUNS = 50
SEEDS = range(100)
"""The random seeds that are tried in order to expose an injected bug."""


@cache
def validator_of(specification: str) -> Validator:
    return load_validator(SPECS / specification)


def scenario_of(seed: int) -> str:
    return list(SCENARIOS)[seed % len(SCENARIOS)]


def validate(protocol: ReplicationProtocol, run: Run) -> Result:
    """Validate a run's trace against the protocol's specification."""
    return replay(validator_of(protocol.specification), run.trace_lines, f"{run.scenario.name}-{run.seed}")


def run_campaign(protocol: ReplicationProtocol, seeds: Iterable[int]) -> Campaign:
    """Simulate and validate one run per seed, grouped by scenario so that the validator can reuse compiled code."""
    campaign = Campaign()
    for seed in sorted(seeds, key=scenario_of):
        campaign.runs += 1
        try:
            run = simulate(protocol, seed, scenario_of(seed))
        except OracleViolation as violation:
            campaign.faults.append(f"{scenario_of(seed)}: {violation}")
            continue
        campaign.counts.update(
            {
                "applied commands": run.applied,
                "answered operations": run.answered,
                "restored snapshots": run.restored,
                "events": len(run.recorder.events),
            }
        )
        campaign.judge(validate(protocol, run))
    return campaign


def assert_campaign_passes(protocol: ReplicationProtocol, runs: int = CI_RUNS) -> None:
    """Assert that the protocol serves its clients, passes the simulator's checks and conforms to its specification."""
    campaign = run_campaign(protocol, range(runs))
    assert not campaign.faults, "\n".join(campaign.faults)
    assert all(campaign.counts.values()), campaign.counts


def find_failure(protocol: ReplicationProtocol, make_core: CoreFactory, seeds: Iterable[int] = SEEDS) -> str | None:
    """Simulate an implementation with an injected bug, one seed after another, until a check fails.

    Return the name of the failed simulator check (such as `agreement`) or of the refused action (such as `Accept`).
    Return None if all seeds pass.
    """
    for seed in seeds:
        run = simulate(protocol, seed, scenario_of(seed), make_core=make_core, judge=False)
        if run.findings:
            return run.findings[0].oracle
        result = validate(protocol, run)
        if result.verdict is not Verdict.CONFORMS:
            return run.recorder.events[min(result.explained, len(run.recorder.events) - 1)].action
    return None


def _run_registered(name: str, seeds: Iterable[int]) -> Campaign:
    return run_campaign(find_protocol(name), seeds)


def main() -> None:
    """Simulate and validate the runs that the command line asks for. Exit with 1 if any run fails a check."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.conformance.replication_campaign", description="Run services on a protocol."
    )
    parser.add_argument("protocol", choices=REGISTERED)
    add_options(parser)
    arguments = parser.parse_args()
    run_command(arguments, partial(_run_registered, arguments.protocol))


if __name__ == "__main__":
    main()
