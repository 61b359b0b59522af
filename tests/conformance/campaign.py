"""Simulates protocols with parameters drawn from each seed, and validates every trace against its specification.

    python -m tests.conformance.campaign --first 0 --runs 2000 --workers 2 --out results.ndjson

Each result is appended to the file as a line of JSON. The same command resumes after the seeds that are there.
"""

from __future__ import annotations

import argparse
import gc
import hashlib
import json
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict, dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any

from comitia.checker.conformance.reports.text import text_report
from comitia.checker.conformance.validation import Result, Validator, Verdict, load_validator
from comitia.impl.protocols import PROTOCOLS
from comitia.impl.simulator import OracleViolation
from comitia.impl.simulator.entry import RANDOM, Simulator
from comitia.impl.simulator.registry import SIMULATORS
from comitia.impl.simulator.simulation import Run
from comitia.model.diagnostics import TraceError

from .harness import SPECS, replay

GC_ALLOCATIONS = 500_000
"""The garbage collector's threshold in the workers. With the default, collection takes an eighth of the time."""


@dataclass(frozen=True)
class Outcome:
    """The result of one seed. `failure` is None, the name of an oracle, `exception`, or `trace`.

    `counts` has the statistics of the run, and `actions` the number of events of each action. `digest` is a hash
    of the trace, the duration and the number of messages.
    """

    protocol: str
    seed: int
    failure: str | None = None
    detail: str = ""
    seconds: float = 0.0
    counts: dict[str, int] = field(default_factory=dict)
    actions: dict[str, int] = field(default_factory=dict)
    digest: str = ""


@cache
def validator_of(module: str) -> Validator:
    """Load the specification that a trace's header names, from `specs/` or from the simulator's tests."""
    folders = (*SPECS.iterdir(), Path(__file__).parents[1] / "impl/simulator/replication")
    (path,) = (folder / f"{module}.tla" for folder in folders if (folder / f"{module}.trace.toml").exists())
    return load_validator(path)


def unexpected_warnings(run: Run, result: Result) -> tuple[str, ...]:
    """Return the warnings of trace validation, except those that the run's events account for.

    PBFT's client events observe no state. Only a Raft leader with followers has `nextIndex` and `matchIndex`, so
    nothing observes them if no leader ever replicates, as in a cluster of one.
    """
    actions = Counter(event.action for event in run.recorder.events)
    expected = [f"{actions['SendRequest'] + actions['AcceptReply']} events observe nothing"]
    if not actions["SendAppendEntries"]:
        expected += ["no event observes `nextIndex`", "no event observes `matchIndex`"]
    return tuple(warning for warning in result.warnings if not warning.startswith(tuple(expected)))


def run_seed(
    protocol: Simulator | str,
    seed: int,
    *,
    validate: bool = True,
    scenario: str = RANDOM,
    conforming_digest: str | None = None,
    **options: Any,
) -> Outcome:
    """Simulate one seed and, with `validate`, validate its trace. `make_core=` simulates a variant of the core.

    A run with `conforming_digest` is not validated again.
    """
    simulator = SIMULATORS[protocol] if isinstance(protocol, str) else protocol
    start = time.process_time()

    def outcome(failure: str | None, detail: str = "", **statistics: Any) -> Outcome:
        return Outcome(simulator.name, seed, failure, detail, round(time.process_time() - start, 3), **statistics)

    try:
        run = simulator.run(seed, scenario, **options)
    except OracleViolation as violation:
        return outcome(violation.oracle, str(violation))
    except Exception:  # A core that raises has failed this seed, and the campaign goes on.
        return outcome("exception", traceback.format_exc())
    lines = run.trace_lines
    digest = hashlib.sha256(repr((lines, run.time_ms, run.messages)).encode()).hexdigest()[:16]
    if validate and digest != conforming_digest:
        validator = validator_of(run.recorder.header.spec)
        try:
            result = replay(validator, lines, f"{scenario}-{seed}")
        except TraceError as error:  # For example, a core that takes no step writes an empty trace.
            return outcome("trace", str(error))
        warnings = unexpected_warnings(run, result)
        if result.verdict is not Verdict.CONFORMS or warnings:
            return outcome("trace", "\n".join([text_report(result), *warnings]))
    actions = dict(Counter(event.action for event in run.recorder.events))
    return outcome(None, counts=run.counts, actions=actions, digest=digest)


def run_seeds(
    protocol: Simulator | str, seeds: Iterable[int], scenarios: Iterable[str] = (RANDOM,), **options: Any
) -> Iterator[Outcome]:
    """Run the seeds, with the scenarios in turn. See `run_seed` for the options."""
    names = list(scenarios)
    return (run_seed(protocol, seed, scenario=names[seed % len(names)], **options) for seed in seeds)


def first_failure(outcomes: Iterable[Outcome]) -> Outcome | None:
    return next((outcome for outcome in outcomes if outcome.failure), None)


def assert_all_pass(outcomes: Iterable[Outcome]) -> tuple[Counter[str], set[str]]:
    """Assert that no run has failed. Return the summed statistics, and the actions in the traces."""
    counts, actions = Counter[str](), set[str]()
    for outcome in outcomes:
        assert outcome.failure is None, f"{outcome.protocol}, seed {outcome.seed}: {outcome.detail}"
        counts.update(outcome.counts)
        actions.update(outcome.actions)
    return counts, actions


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
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.campaign", description=__doc__)
    parser.add_argument("protocols", nargs="*", metavar="PROTOCOL", help=f"{', '.join(SIMULATORS)} (all eight)")
    parser.add_argument("--first", type=int, default=0, metavar="N", help="first seed (0)")
    parser.add_argument("--runs", type=int, default=200, metavar="N", help="number of seeds for each protocol (200)")
    parser.add_argument("--workers", type=int, default=1, metavar="N", help="number of processes (1)")
    parser.add_argument("--out", type=Path, required=True, metavar="FILE", help="append the results to FILE")
    parser.add_argument("--no-validate", action="store_true", help="only simulate; use a FILE of its own")
    arguments = parser.parse_args(words)
    protocols = arguments.protocols or list(PROTOCOLS)
    if unknown := set(protocols) - set(SIMULATORS):
        parser.error(f"unknown protocol {min(unknown)!r}")
    results = {(outcome.protocol, outcome.seed): outcome for outcome in _read_results(arguments.out)}
    seeds = range(arguments.first, arguments.first + arguments.runs)
    missing = [(name, seed) for seed in seeds for name in protocols if (name, seed) not in results]
    run = partial(run_seed, validate=not arguments.no_validate)
    pool = ProcessPoolExecutor(arguments.workers, initializer=gc.set_threshold, initargs=(GC_ALLOCATIONS,))
    with pool as workers, arguments.out.open("a", encoding="utf-8") as file:
        for outcome in workers.map(run, [name for name, _ in missing], [seed for _, seed in missing]):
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
