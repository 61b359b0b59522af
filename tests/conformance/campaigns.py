"""Shared code for campaigns, which simulate many seeds in several processes and print a summary line."""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field

from comitia.checker.conformance.report import text_report
from comitia.checker.conformance.validation import Result, Verdict

CHUNK = 200


@dataclass
class Campaign:
    """The combined results of several simulated runs. `faults` lists the failures of simulator checks and of
    validation.
    """

    runs: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    faults: list[str] = field(default_factory=list)

    def add(self, other: Campaign) -> None:
        self.runs += other.runs
        self.counts += other.counts
        self.faults += other.faults

    def judge(self, result: Result) -> None:
        """Record a failure in `self.faults` if trace validation refused the trace or gave warnings."""
        if result.verdict is not Verdict.CONFORMS or result.warnings:
            self.faults.append("\n".join([text_report(result), *result.warnings]))


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--runs", type=int, default=200, metavar="N", help="number of runs, one seed each (200)")
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="first seed (0)")
    parser.add_argument("--workers", type=int, default=1, metavar="N", help="number of processes (1)")


def run_command(arguments: argparse.Namespace, run_campaign: Callable[[range], Campaign]) -> None:
    """Simulate the requested seeds in a process pool. Exit with 1 if a simulator check or trace validation fails."""
    start = time.perf_counter()
    end = arguments.seed + arguments.runs
    chunks = [range(first, min(first + CHUNK, end)) for first in range(arguments.seed, end, CHUNK)]
    campaign = Campaign()
    with ProcessPoolExecutor(arguments.workers) as workers:
        for done in workers.map(run_campaign, chunks):
            campaign.add(done)
            print(*done.faults, sep="\n", end="\n" if done.faults else "", flush=True)
            if sys.stderr.isatty():
                print(f"\r{campaign.runs} runs", end="", file=sys.stderr)
    counts = ", ".join(f"{count} {name}" for name, count in campaign.counts.items())
    seconds = time.perf_counter() - start
    print(f"{campaign.runs} runs in {seconds:.0f} s: {len(campaign.faults)} faults; {counts}")
    sys.exit(1 if campaign.faults else 0)
