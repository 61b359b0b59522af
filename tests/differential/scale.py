"""Compares searches on disk with searches in memory, on bundled models and generated specs; see CONTRIBUTING.md."""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import Context
from fnmatch import fnmatch
from pathlib import Path
from random import Random
from unittest import mock

from comitia.checker.catalog import catalog, find_target
from comitia.checker.compiled.external import seen, slices
from comitia.checker.compiled.external.mpi import World
from comitia.checker.engine import Interruption, Limits, Options
from comitia.checker.loading import load_problem
from comitia.checker.result import CheckResult
from comitia.checker.runs import spilling
from comitia.checker.runs.compiled import CompiledEngine
from comitia.model.diagnostics import SpecError
from comitia.model.problem import Problem

from ..checker.interpreted.models import behaviour, essence
from .generator.specs import generate


@contextmanager
def on_disk(slice_states: int) -> Iterator[None]:
    """Move searches to disk at once, as if the memory sufficed for only `slice_states` states at a time."""
    with (
        mock.patch.multiple(spilling, SPILL_SHARE=0, BLOCK_STATES=slice_states // 6 + 1),
        mock.patch.multiple(slices, FIRST_SLICE=slice_states, MAX_SLICE=slice_states),
        mock.patch.multiple(seen, PAGE_KEYS=slice_states // 4 + 1, WINDOW_PAGES=3),
    ):
        yield


def facts(result: CheckResult) -> object:
    """Return what must not depend on where the states are stored."""
    return (str(result.error), behaviour(result)) if result.error else essence(result)


def compare(problem: Problem, max_states: int, random: Random) -> str:
    """Check a model as it is, then with random limits and options. Return the first verdict, or what went wrong."""
    limits, options, verdicts = Limits(max_states), Options(), []
    for _ in range(2):
        expected = Context().run(CompiledEngine().check, problem, limits, None, options)  # not distributed
        wanted, states = facts(expected), expected.stats.distinct
        search = mock.patch.object(spilling.Spilling, "search", autospec=True, side_effect=spilling.Spilling.search)
        plan = mock.patch.object(spilling.Spilling, "__init__", autospec=True, side_effect=spilling.Spilling.__init__)
        with on_disk(states // random.randint(10, 30) + 1), search as spilled, plan as planned:
            found = facts(CompiledEngine(random.randint(1, 2)).check(problem, limits, None, options))
        if not spilled.called or spilled.call_args.args[0] is not planned.call_args.args[0]:
            break  # the last attempt had to stay in memory, or was refused
        if found != wanted:
            print(f"{limits} {options}\nin memory: {wanted}\non disk:   {found}", file=sys.stderr)
            return "different"
        verdicts.append(str(expected.verdict))
        limits = Limits(random.randint(1, min(max_states, 2 * states + 1)))
        options = Options(keep_going=True, fingerprint=random.choice(["64", "128"]))
    return verdicts[0] if verdicts else "skipped"


def run_case(case: str, max_states: int) -> str:
    """Compare the searches of a bundled model, or of the spec that is generated from a number."""
    with tempfile.TemporaryDirectory() as folder:
        if case.isdigit():
            generate(int(case)).write(Path(folder))
        try:
            problem = load_problem(find_target(f"{folder}/Main.tla" if case.isdigit() else case))
        except SpecError:
            return "skipped"
        problem.temporal_properties = []  # they would keep the search in memory
        return compare(problem, max_states, Random(case))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", help="patterns for the names of bundled models")
    parser.add_argument("--count", type=int, default=0, help="the number of generated specs")
    parser.add_argument("--max-states", type=int, default=200_000)
    parser.add_argument("--out", type=Path, required=True, help="the log, from which the comparison resumes")
    parser.add_argument("--distributed", action="store_true", help="use the ranks that mpiexec starts")
    given = parser.parse_args()
    sys.exit(World(Interruption()).run(lambda: run_all(given), 1, Options()) if given.distributed else run_all(given))


def run_all(given: argparse.Namespace) -> int:
    cases = [model.name for model in catalog() if any(fnmatch(model.name, pattern) for pattern in given.models)]
    done = dict(map(json.loads, given.out.read_text().splitlines())) if given.out.exists() else {}
    for case in [*cases, *map(str, range(given.count))]:
        if case not in done:
            done[case] = run_case(case, given.max_states)
            with given.out.open("a") as log:
                print(json.dumps([case, done[case]]), file=log)
    print(dict(Counter(done.values())))
    return int("different" in done.values())


if __name__ == "__main__":
    main()
