"""Compares the time to a counterexample of `comitia check --search hunt` with that of TLC, and prints a table.

    python -m tests.tools.benchmarks.deep_bugs --corpus ../corpus --survey tlc.json --comitia COMMAND --out FILE

deep_bugs.toml lists the candidates. One is selected if TLC's breadth-first search needs over 10 s. Times are those of
whole processes on all processors, and Comitia starts with an empty cache. A run without a violation counts with its
time limit. Deadlocks are not checked. The corpus has a folder OWNER+NAME for each repository.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from comitia.checker.commands.export import files_for_tlc
from comitia.checker.engine.workers import processors
from comitia.checker.results.check_result import Verdict
from comitia.checker.targets.catalog import Settings, Target, find_target, specs_folder

from ..runner import Log, log_of, parser_of
from .checkers import TIMEOUT, Run, Survey, run_comitia, run_tlc
from .corpus import HALVES, HELD_OUT, TUNING, Model, half_of, module_of

CANDIDATES: dict[str, list[str]] = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
HELD_OUT_PROTOCOLS = ("epaxos", "hotstuff", "multipaxos", "paxos")
"""The first four in the alphabet. A public model belongs to the half of its repository."""
LEAST_SECONDS = 10
SEED = "1"


def half_of_candidate(name: str) -> str:
    origin = name.partition("/")[0]
    if "+" in origin:
        return half_of(origin)
    return HELD_OUT if origin in HELD_OUT_PROTOCOLS else TUNING


def target_of(name: str, corpus: Path) -> Target:
    settings = Settings(tuple(CANDIDATES[name]))
    if not name.endswith(".cfg"):
        return find_target(name, settings=settings)
    config = (corpus.absolute() if "+" in name else specs_folder()) / name
    return find_target(str(module_of(config) or config.with_suffix(".tla")), config, settings=settings)


class Time(NamedTuple):
    """The seconds to a violation, or the time limit and the reason why there is none."""

    seconds: float
    failure: str = ""

    @staticmethod
    def of(run: Run, limit: float) -> Time:
        return Time(run.seconds) if run.is_finished and run.verdict != Verdict.PASS else Time(limit, run.verdict)

    def __str__(self) -> str:
        return f"{self.seconds:.1f}" + (f" ({self.failure})" if self.failure else "")


class Row(NamedTuple):
    name: str
    search: Time
    simulation: Time
    hunt: Time


def measure(name: str, options: argparse.Namespace, survey: Survey, log: Log) -> Row | str:
    """Run the three checks, or return the reason why the candidate is not selected."""
    with TemporaryDirectory(prefix="comitia-benchmark-") as folder:
        model = Model(name, *files_for_tlc(target_of(name, options.corpus), Path(folder)), check_deadlock=False)

        def tlc(limit: float, *flags: str) -> Time:
            key = " ".join([name, *CANDIDATES[name], *flags, f"{limit:g} s"])
            run = partial(run_tlc, model, processors(), limit, *flags, may_give_up=False)
            return Time.of(survey.once(key, run), limit)

        search = tlc(options.search_seconds)
        if search.failure not in ("", TIMEOUT) or search.seconds <= LEAST_SECONDS:
            return f"{name}: TLC's search ends with {search.failure or f'a violation after {search} s'}"
        simulation = tlc(options.seconds, "-simulate", "-seed", SEED)
        if simulation.failure not in ("", TIMEOUT):
            return f"{name}: TLC's simulation ends with {simulation.failure}"
        hunt = partial(run_comitia, options.comitia, model, options.seconds, "--search", "hunt", "--seed", SEED)
        return Row(name, search, simulation, Time.of(Run(**log.once(name, lambda: asdict(hunt()))), options.seconds))


def report(results: Sequence[Row | str]) -> Iterator[str]:
    if rows := [one for one in results if isinstance(one, Row)]:
        yield "| model | TLC's search, s | TLC's simulation, s | hunt, s |\n|---|---|---|---|"
        yield from (f"| {' | '.join(map(str, row))} |" for row in rows)
        columns = zip(*(row[1:] for row in rows), strict=True)
        search, simulation, hunt = (statistics.median(one.seconds for one in column) for column in columns)
        yield f"| median of {len(rows)} | {search:.1f} | {simulation:.1f} | {hunt:.1f} |"
        yield f"| ratio to the hunt | {search / hunt:.1f} | {simulation / hunt:.1f} | |\n"
    yield from (f"Not selected: {one}" for one in results if isinstance(one, str))


def main() -> None:
    parser = parser_of(__doc__)
    parser.add_argument("--corpus", type=Path, required=True, metavar="DIR")
    parser.add_argument("--survey", type=Path, required=True, metavar="FILE", help="TLC's runs, to write or continue")
    parser.add_argument("--comitia", type=Path, required=True, metavar="COMMAND", help="the installed command")
    parser.add_argument("--half", choices=HALVES, default=TUNING)
    parser.add_argument("--only", default="", metavar="TEXT", help="measure the candidates with TEXT in their names")
    parser.add_argument("--search-seconds", type=float, default=600, help="the limit of TLC's search (600)")
    parser.add_argument("--seconds", type=float, default=120, help="the limit of a simulation or hunt (120)")
    options = parser.parse_args()
    survey, log = Survey(options.survey), log_of("deep_bugs", options, ("half", "only", "search_seconds"))
    results: list[Row | str] = []
    for name in CANDIDATES:
        if half_of_candidate(name) == options.half and options.only in name:
            results.append(measure(name, options, survey, log))
            print(results[-1], file=sys.stderr)
    print("\n".join(report(results)))


if __name__ == "__main__":
    main()
