"""Simulates a Byzantine protocol under each attack in turn.

Every run must pass the simulator's safety and liveness checks (its oracles) and trace validation.

python -m tests.conformance.attack_campaign tendermint --runs 10000 --workers 2
"""

from __future__ import annotations

import argparse
from collections import Counter
from dataclasses import replace
from functools import partial
from typing import Any

from comitia.checker.conformance.validation import Result
from comitia.impl.simulator.hotstuff import campaign as hotstuff
from comitia.impl.simulator.pbft import campaign as pbft
from comitia.impl.simulator.tendermint import campaign as tendermint

from .campaigns import Campaign, add_options, run_command
from .harness import hotstuff_validator, pbft_validator, replay, tendermint_validator

PROTOCOLS = {
    "pbft": (pbft.run_campaign, pbft_validator),
    "tendermint": (tendermint.run_campaign, tendermint_validator),
    "hotstuff": (hotstuff.run_campaign, hotstuff_validator),
    "basic-hotstuff": (hotstuff.run_basic_campaign, hotstuff_validator),
}


def run_campaign(protocol: str, seeds: range) -> Campaign:
    """Simulate and validate one run per seed. Count decisions, refused messages and the events of each action."""
    attack, load_validator = PROTOCOLS[protocol]
    runs: list[Any] = []
    attacked = attack(len(seeds), seeds.start, finished=runs.append)
    campaign = Campaign(attacked.runs, faults=list(map(str, attacked.violations)))
    campaign.counts.update({"decisions": attacked.decided, "refused messages": attacked.refusals.total()})
    if isinstance(attacked, pbft.Campaign):
        campaign.counts["views"] = attacked.views
    validator = load_validator()
    # Sort the runs by their set of faulty replicas. That set is a constant of the spec, and the validator recompiles
    # the spec whenever a constant changes.
    for run in sorted(runs, key=lambda run: sorted(run.faulty)):
        result = replay(validator, run.trace_lines, f"{run.scenario.name}-{run.seed}")
        campaign.judge(replace(result, warnings=unexpected_warnings(run, result)))
        campaign.counts.update(event.action for event in run.recorder.events)
    return campaign


def unexpected_warnings(run: Any, result: Result) -> tuple[str, ...]:
    """Return the warnings of trace validation, without one that is expected.

    The expected warning says that some events record no state variables. PBFT's client events never do.
    """
    count = sum(event.action in ("SendRequest", "AcceptReply") for event in run.recorder.events)
    return tuple(warning for warning in result.warnings if not warning.startswith(f"{count} events observe nothing"))


def assert_all_conform(protocol: str, seeds: range) -> Counter[str]:
    """Assert that every simulated run passes the simulator's checks and conforms to the spec. Return the counts."""
    campaign = run_campaign(protocol, seeds)
    assert not campaign.faults, campaign.faults[0]
    assert campaign.runs == len(seeds)
    return campaign.counts


def actions_in(counts: Counter[str]) -> set[str]:
    return set(counts) - {"decisions", "refused messages", "views"}


def main() -> None:
    """Simulate and validate the runs that the command line asks for. Exit with 1 if any run fails a check."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.conformance.attack_campaign", description="Attack a protocol in the simulator."
    )
    parser.add_argument("protocol", choices=PROTOCOLS)
    add_options(parser)
    arguments = parser.parse_args()
    run_command(arguments, partial(run_campaign, arguments.protocol))


if __name__ == "__main__":
    main()
