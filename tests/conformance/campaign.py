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
from collections.abc import Container, Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict, dataclass, field, replace
from functools import cache, partial
from itertools import chain
from pathlib import Path
from typing import Any

from comitia.checker.conformance.reports.text import text_report
from comitia.checker.conformance.validation import Result, Validator, Verdict, load_validator
from comitia.impl.protocols import PROTOCOLS
from comitia.impl.simulator import OracleViolation
from comitia.impl.simulator.entry import RANDOM, Simulator
from comitia.impl.simulator.registry import SIMULATORS
from comitia.model.diagnostics import TraceError

from .harness import SPECS, replay

GC_ALLOCATIONS = 500_000
"""The garbage collector's threshold in the workers. With the default, collection takes an eighth of the time."""
BATCH_SEEDS = 100
OBSERVED_BY = {"nextIndex": "SendAppendEntries", "matchIndex": "SendAppendEntries", "history": "TakeCheckpoint"}
"""Variables that a run without this action may leave unobserved, such as Raft with one server, or a short PBFT run."""


@dataclass(frozen=True)
class Outcome:
    """The result of one seed. `failure` is None, the name of an oracle, `exception`, or `trace`.

    `counts` has the statistics of the run, and `actions` the number of events of each action. `digest` is a hash
    of the trace, the duration and the number of messages. `conforms` is False if the trace was not validated.
    """

    protocol: str
    seed: int
    failure: str | None = None
    detail: str = ""
    seconds: float = 0.0
    counts: dict[str, int] = field(default_factory=dict)
    actions: dict[str, int] = field(default_factory=dict)
    digest: str = ""
    conforms: bool = False


@cache
def validator_of(module: str) -> Validator:
    """Load the specification that a trace's header names, from `specs/` or from the simulator's tests."""
    folders = (*SPECS.iterdir(), Path(__file__).parents[1] / "impl/simulator/replication")
    (path,) = (folder / f"{module}.tla" for folder in folders if (folder / f"{module}.trace.toml").exists())
    return load_validator(path)


def unexpected_warnings(actions: Counter[str], result: Result) -> tuple[str, ...]:
    """Return the warnings of trace validation, except those that the run's events account for.

    PBFT's client events observe no state, and some variables are observed only by the actions in `OBSERVED_BY`.
    """
    expected = [f"{actions['SendRequest'] + actions['AcceptReply']} events observe nothing"]
    expected += [f"no event observes `{name}`" for name, action in OBSERVED_BY.items() if not actions[action]]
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
    outcome, lines = _simulate(protocol, seed, scenario, **options)
    return _validate(outcome, lines, [conforming_digest]) if validate else outcome


def _simulate(protocol: Simulator | str, seed: int, scenario: str, **options: Any) -> tuple[Outcome, list[str]]:
    """Return the outcome of a run, and its trace unless it has failed."""
    simulator = SIMULATORS[protocol] if isinstance(protocol, str) else protocol
    start = time.process_time()

    def outcome(failure: str | None, detail: str = "", **statistics: Any) -> Outcome:
        return Outcome(simulator.name, seed, failure, detail, round(time.process_time() - start, 3), **statistics)

    try:
        run = simulator.run(seed, scenario, **options)
    except OracleViolation as violation:
        return outcome(violation.oracle, str(violation)), []
    except Exception:  # A core that raises has failed this seed, and the campaign goes on.
        return outcome("exception", traceback.format_exc()), []
    lines = run.trace_lines
    digest = hashlib.sha256(repr((lines, run.time_ms, run.messages)).encode()).hexdigest()[:16]
    actions = dict(Counter(event.action for event in run.recorder.events))
    return outcome(None, counts=run.counts, actions=actions, digest=digest), lines


def _validate(outcome: Outcome, lines: list[str], conforming: Container[str | None]) -> Outcome:
    """Validate the trace of a run that has not failed yet, unless its digest is known to conform."""
    if outcome.failure:
        return outcome
    if outcome.digest in conforming:
        return replace(outcome, conforms=True)
    start = time.process_time()
    try:
        result = replay(validator_of(json.loads(lines[0])["spec"]), lines, f"{outcome.protocol}-{outcome.seed}")
    except TraceError as error:  # For example, a core that takes no step writes an empty trace.
        return replace(outcome, failure="trace", detail=str(error))
    warnings = unexpected_warnings(Counter(outcome.actions), result)
    if result.verdict is not Verdict.CONFORMS or warnings:
        return replace(outcome, failure="trace", detail="\n".join([text_report(result), *warnings]))
    return replace(outcome, conforms=True, seconds=round(outcome.seconds + time.process_time() - start, 3))


def _run_batch(batch: tuple[str, list[int]], *, validate: bool, conforming: frozenset[str]) -> list[Outcome]:
    """Run seeds of one protocol. Traces with equal constants are validated in a row, to share their compiled code."""

    def constants(run: tuple[Outcome, list[str]]) -> list[str]:
        return [repr((header["spec"], header["constants"])) for header in map(json.loads, run[1][:1])]

    protocol, seeds = batch
    runs = sorted((_simulate(protocol, seed, RANDOM) for seed in seeds), key=constants)
    outcomes = [_validate(outcome, lines, conforming) if validate else outcome for outcome, lines in runs]
    return sorted(outcomes, key=lambda outcome: outcome.seed)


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
