"""Simulates protocols with parameters drawn from each seed, and validates every trace against its specification.

    python -m tests.tools.campaigns.protocols --first 0 --runs 2000 --workers 2 --out results.ndjson

Each result is appended to the file as a line of JSON. The same command resumes after the seeds that are there.
"""

from __future__ import annotations

import argparse
import gc
import json
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict
from functools import partial
from itertools import chain
from pathlib import Path

from comitia.impl.protocols import PROTOCOLS
from comitia.impl.simulator.entry import RANDOM
from comitia.impl.simulator.registry import SIMULATORS

from ...conformance.runs import Outcome, simulate_seed, validate_trace

GC_ALLOCATIONS = 500_000
"""The garbage collector's threshold in the workers. With the default, collection takes an eighth of the time."""
BATCH_SEEDS = 100


def _run_batch(batch: tuple[str, list[int]], *, validate: bool, conforming: frozenset[str]) -> list[Outcome]:
    """Run seeds of one protocol. Traces with equal constants are validated in a row, to share their compiled code."""

    def constants(run: tuple[Outcome, list[str]]) -> list[str]:
        return [repr((header["spec"], header["constants"])) for header in map(json.loads, run[1][:1])]

    protocol, seeds = batch
    runs = sorted((simulate_seed(protocol, seed, RANDOM) for seed in seeds), key=constants)
    outcomes = [validate_trace(outcome, lines, conforming) if validate else outcome for outcome, lines in runs]
    return sorted(outcomes, key=lambda outcome: outcome.seed)


def _read_results(path: Path) -> list[Outcome]:
    """Read the results of an earlier campaign, and remove a last line that an interruption has cut short."""
    if not path.exists():
        return []
    whole, newline, _ = path.read_bytes().rpartition(b"\n")
    with path.open("r+b") as file:
        file.truncate(len(whole + newline))
    return [Outcome(**json.loads(line)) for line in whole.splitlines()]


def main(words: Sequence[str] | None = None) -> int:
    """Run the seeds that the results file lacks, and print a summary. Return 1 if any seed has failed."""
    parser = argparse.ArgumentParser(prog="python -m tests.tools.campaigns.protocols", description=__doc__)
    parser.add_argument("protocols", nargs="*", metavar="PROTOCOL", help=f"{', '.join(SIMULATORS)} (all eight)")
    parser.add_argument("--first", type=int, default=0, metavar="N", help="first seed (0)")
    parser.add_argument("--runs", type=int, default=200, metavar="N", help="number of seeds for each protocol (200)")
    parser.add_argument("--workers", type=int, default=1, metavar="N", help="number of processes (1)")
    parser.add_argument("--out", type=Path, required=True, metavar="FILE", help="append the results to FILE")
    parser.add_argument("--no-validate", action="store_true", help="only simulate; use a FILE of its own")
    parser.add_argument(
        "--validated",
        type=Path,
        metavar="FILE",
        help="after a change to impl/ alone: validate only the traces that differ from those in these earlier results",
    )
    arguments = parser.parse_args(words)
    protocols = arguments.protocols or list(PROTOCOLS)
    if unknown := set(protocols) - set(SIMULATORS):
        parser.error(f"unknown protocol {min(unknown)!r}")
    results = {(outcome.protocol, outcome.seed): outcome for outcome in _read_results(arguments.out)}
    seeds = range(arguments.first, arguments.first + arguments.runs)
    batches = [
        (name, [seed for seed in seeds[start : start + BATCH_SEEDS] if (name, seed) not in results])
        for start in range(0, len(seeds), BATCH_SEEDS)
        for name in protocols
    ]
    earlier = _read_results(arguments.validated) if arguments.validated else []
    conforming = frozenset(outcome.digest for outcome in earlier if outcome.conforms)
    run = partial(_run_batch, validate=not arguments.no_validate, conforming=conforming)
    pool = ProcessPoolExecutor(arguments.workers, initializer=gc.set_threshold, initargs=(GC_ALLOCATIONS,))
    with pool as workers, arguments.out.open("a", encoding="utf-8") as file:
        for outcome in chain.from_iterable(workers.map(run, batches)):
            results[outcome.protocol, outcome.seed] = outcome
            print(json.dumps(asdict(outcome)), file=file, flush=True)
            if outcome.failure:
                print(f"{outcome.protocol}, seed {outcome.seed}: {outcome.detail}", flush=True)
    has_failed = False
    for name in protocols:
        outcomes = [results[name, seed] for seed in seeds]
        failed = [outcome.seed for outcome in outcomes if outcome.failure]
        events = sum(sum(outcome.actions.values()) for outcome in outcomes)
        seconds = sum(outcome.seconds for outcome in outcomes)
        print(
            f"{name}: {len(outcomes)} runs, {events} events, {seconds:.0f} s of CPU, failed seeds: {failed or 'none'}"
        )
        has_failed |= bool(failed)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
