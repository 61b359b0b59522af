"""Simulates clusters of real replicas under accidents and operators' actions, and checks what their clients see."""

from __future__ import annotations

import argparse
import gc
import multiprocessing
import os
import sys
import tempfile
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import msgspec
from comitia.impl.runtime.cluster import PROTOCOLS

from ...impl.runtime.virtual.releases import PREVIOUS_COMMIT, load, load_previous
from ...impl.runtime.virtual.reverted import REVERTS
from ...impl.runtime.virtual.run import Outcome, Settings, run_seed

_settings: Settings
"""The workers inherit this, because modules cannot be sent to them."""


def _parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}.services", description=__doc__)
    parser.add_argument("protocols", nargs="*", metavar="PROTOCOL", help=f"{', '.join(PROTOCOLS)} (all eight)")
    parser.add_argument("--first", type=int, default=0, metavar="N", help="first seed (0)")
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="number of seeds for each protocol (1)")
    parser.add_argument("--workers", type=int, default=1, metavar="N", help="number of processes (1)")
    parser.add_argument("--revert", choices=REVERTS, default="", help="take this fix out; use a FILE of its own")
    parser.add_argument("--no-upgrade", action="store_true", help=f"do not load the release {PREVIOUS_COMMIT}")
    parser.add_argument("--replacements", action="store_true", help="run the cases of replacements.py; not for Raft")
    parser.add_argument("--until-failure", action="store_true", help="stop at the first seed that fails")
    output = parser.add_mutually_exclusive_group()
    output.add_argument("--out", type=Path, metavar="FILE", help="append the results to FILE, and resume from it")
    output.add_argument("--verbose", action="store_true", help="print every fault, log record and operation")
    arguments = parser.parse_args()
    if unknown := set(arguments.protocols) - set(PROTOCOLS):
        parser.error(f"unknown protocol {min(unknown)!r}")
    if arguments.replacements:
        if "raft" in arguments.protocols:
            parser.error("--replacements is for the protocols with fixed members")
        arguments.protocols = arguments.protocols or [name for name in PROTOCOLS if name != "raft"]
        arguments.no_upgrade = True
    return arguments


def _read_results(path: Path | None) -> list[Outcome]:
    """Return the outcomes in a results file, and cut off a last line that an interruption has left incomplete."""
    if path is None or not path.exists():
        return []
    complete = path.read_bytes().rpartition(b"\n")[0]
    os.truncate(path, len(complete) + bool(complete))
    return [msgspec.json.decode(line, type=Outcome) for line in complete.splitlines()]


def _run(job: tuple[str, int, bool]) -> Outcome:
    protocol, seed, is_verbose = job
    return run_seed(protocol, seed, _settings, is_verbose=is_verbose)


def _summarise(protocols: Sequence[str], outcomes: list[Outcome]) -> None:
    """Print how often each event has really happened, and the failed seeds."""
    columns: dict[str, Counter[str]] = {name: Counter() for name in protocols}
    for outcome in outcomes:
        columns[outcome.protocol].update(outcome.counts)
    events = sorted({event for counts in columns.values() for event in counts})
    for one in outcomes:
        totals = {"runs": 1, "virtual seconds": one.virtual_seconds, "CPU seconds": one.cpu_seconds}
        columns[one.protocol].update({**totals, "failed runs": bool(one.failure)})
    print(f"{'':28}", *[f"{name:>10}" for name in protocols])
    for row in (*events, "virtual seconds", "CPU seconds", "runs", "failed runs"):
        print(f"{row:28}", *[f"{columns[name][row]:10.0f}" for name in protocols])
    for name in protocols:
        if failed := [one.seed for one in outcomes if one.protocol == name and one.failure]:
            print(f"{name}: failed seeds: {failed}")


def main() -> int:
    """Run the seeds that the results file lacks, and print a summary. Return 1 if any seed has failed."""
    global _settings
    arguments = _parse()
    protocols = arguments.protocols or list(PROTOCOLS)
    wanted = [(name, seed) for seed in range(arguments.first, arguments.first + arguments.runs) for name in protocols]
    results = {(outcome.protocol, outcome.seed): outcome for outcome in _read_results(arguments.out)}
    jobs = [(*one, arguments.verbose) for one in wanted if one not in results]
    with tempfile.TemporaryDirectory() as folder:
        previous = None if arguments.no_upgrade else load_previous(Path(folder))
        if previous is None and not arguments.no_upgrade:
            sys.exit(f"the history of this repository lacks the commit {PREVIOUS_COMMIT}; pass --no-upgrade")
        _settings = Settings(load(), previous, arguments.revert, arguments.replacements)
        gc.freeze()
        workers = ProcessPoolExecutor(arguments.workers, multiprocessing.get_context("fork"))
        with workers, open(arguments.out or os.devnull, "ab", buffering=0) as file:
            for outcome in workers.map(_run, jobs):
                results[outcome.protocol, outcome.seed] = outcome
                file.write(msgspec.json.encode(outcome) + b"\n")
                if outcome.failure:
                    print(f"{outcome.protocol}, seed {outcome.seed}: {outcome.failure}", flush=True)
                    if arguments.until_failure:
                        workers.shutdown(cancel_futures=True)
                        break
    outcomes = [results[one] for one in wanted if one in results]
    _summarise(protocols, outcomes)
    return int(any(outcome.failure for outcome in outcomes))


if __name__ == "__main__":
    # The order of a set of strings depends on the hash seed.
    if os.environ.get("PYTHONHASHSEED") != "0":
        os.execve(sys.executable, sys.orig_argv, {**os.environ, "PYTHONHASHSEED": "0"})
    sys.exit(main())
