"""Mutates the trusted Python code, and runs the gate's tests that execute the changed statement.

    python -m tests.campaigns.trusted.mutation --count 150 --seed 1 --workers 2
    python -m tests.campaigns.trusted.mutation --faults FILE

The first run measures the coverage of each test, which takes about as long as the gate. It needs Python 3.12.

A mutant is `killed` if a test fails that passes without it. It has `survived` if the tests within `--seconds` pass, and
is `uncovered` if no test reaches it. Neither need be harmful: read them. The whole gate may kill more, since a command
that a test starts does not see the mutant. A written fault gets all the tests that reach it, and the one that kills
it is printed.
"""

import ast
import importlib
import math
import random
import sys
from collections import Counter
from functools import cache, partial
from itertools import pairwise
from pathlib import Path

from ...imports import ROOT, module_name
from ...protocols.mutants import imported_functions, mutants_of, mutated_tree, replace_code
from ...tools.runner import log_of, parser_of
from .coverage import covered_tests
from .forked import Child, ChildLost, passes, with_gate_tests
from .sources import FAULTS, read_faults, trusted_modules

KILLED, SURVIVED, UNCOVERED = VERDICTS = ("killed", "survived", "uncovered")
SPARE_SECONDS, SLOWDOWN = 30, 5
"""A test of a mutant may take this many seconds, plus this multiple of its time on the real code."""
MIN_COST_SECONDS = 0.02
DISTANT_FACTOR = 5
"""A test outside the folder that mirrors the mutated file waits as if it were so many times as costly."""


def choose_tests(records, file, lines, budget_seconds):
    """Return the tests that reach some lines, within a budget. Cheap, near and different tests come first."""
    near = (f"tests/{Path(file).parent.as_posix()}/", "tests/differential/")
    cases_of_test = Counter()
    priorities = {}
    reaching = sorted((record for record in records if record.reaches(file, lines)), key=_cost)
    for record in reaching:
        test = record.test.partition("[")[0]
        cases_of_test[test] += 1
        factor = 1 if record.test.startswith(near) else DISTANT_FACTOR
        priorities[record.test] = _cost(record) * factor * cases_of_test[test] ** 0.5
    chosen = []
    for record in sorted(reaching, key=lambda record: priorities[record.test]):
        if budget_seconds > 0:
            chosen.append(record)
            budget_seconds -= _cost(record)
    return chosen, len(reaching)


def _cost(record):
    return max(record.cpu_seconds, MIN_COST_SECONDS)


class Judge:
    """Runs the tests of one change at a time."""

    def __init__(self, items, records, functions, budget_seconds):
        self._items = items
        self._records = records
        self._functions = functions
        self._budget_seconds = budget_seconds
        self._fails_anyway = cache(self._fails_without_change)

    def judge(self, path, lines, make_tree):
        """Return the verdict on a change to a file, and its reason."""
        file = path.relative_to(ROOT).as_posix()
        tests, reaching = choose_tests(self._records, file, lines, self._budget_seconds)
        if not tests:
            return UNCOVERED, "no test"
        summary = f"{len(tests)} of {reaching} tests"

        def change():
            if not replace_code(path, make_tree(), self._functions):
                raise ValueError(f"{file}: the change is outside all functions")

        while failure := self._first_failure(tests, change):
            position, reason = failure
            test = tests[position]
            if not self._fails_anyway(test.test, test.seconds):
                return KILLED, f"{test.test}: {reason}"
            tests = tests[position + 1 :]
        return SURVIVED, summary

    def _fails_without_change(self, test, seconds):
        with Child(self._items[test].config, self._outcomes([test], lambda: None)) as child:
            child.receive(SPARE_SECONDS)
            try:
                return not child.receive(SPARE_SECONDS + SLOWDOWN * seconds)
            except ChildLost:
                return True

    def _first_failure(self, records, change):
        if not records:
            return None
        tests = [record.test for record in records]
        with Child(self._items[tests[0]].config, self._outcomes(tests, change)) as child:
            child.receive(SPARE_SECONDS)  # a change that cannot be made is an error of the campaign
            for position, record in enumerate(records):
                try:
                    if not child.receive(SPARE_SECONDS + SLOWDOWN * record.seconds):
                        return position, "it fails"
                except ChildLost as lost:
                    return position, str(lost).splitlines()[-1]
        return None

    def _outcomes(self, tests, change):
        yield change()
        for item, next_item in pairwise([*(self._items[test] for test in tests), None]):
            yield passes(item, next_item)


def drawn_changes(modules, options):
    """Draw mutants uniformly from all that the selected modules have."""
    selected = [path for path in modules if not options.files or any(map(path.match, options.files))]
    mutants = [mutant for path in selected for mutant in mutants_of(path)]
    print(f"{len(selected)} modules have {len(mutants)} mutants", flush=True)
    random.Random(options.seed).shuffle(mutants)
    return {
        f"{mutant} ({mutant.site})": (mutant.path, mutant.lines, partial(mutated_tree, mutant))
        for mutant in mutants[: options.count]
    }


def written_changes(path):
    faults = [fault for fault in read_faults(path) if fault.file.endswith(".py")]
    return {fault.name: (ROOT / fault.file, fault.lines(), partial(ast.parse, fault.faulty_text())) for fault in faults}


def import_all(modules):
    for path in modules:
        if path.stem != "__main__":  # importing it would run the command
            name = f"comitia/{module_name(path)}".replace("comitia/model/comitia", "comitia")
            importlib.import_module(name.replace("/", "."))


def run_campaign(options, log, items):
    modules = trusted_modules()
    changes = written_changes(options.faults) if options.faults else drawn_changes(modules, options)
    import_all(modules)
    functions = imported_functions()
    records = covered_tests(items, functions, modules, options.coverage, options.workers)

    judge = Judge(items, records, functions, math.inf if options.faults else options.seconds)
    counts = Counter()
    cases = {name: partial(judge.judge, *change) for name, change in changes.items()}
    for name, (verdict, reason) in log.run(cases, options.workers):
        counts[verdict] += 1
        if verdict != KILLED or options.faults:
            print(f"{verdict} ({reason}): {name}", flush=True)
    print(", ".join(f"{counts[verdict]} {verdict}" for verdict in VERDICTS))


def main():
    parser = parser_of(__doc__, is_parallel=True)
    parser.add_argument("files", nargs="*", metavar="PATTERN", help="mutate only these files, such as 'values/*.py'")
    parser.add_argument("--tests", nargs="+", default=[], metavar="PATH", help="use only the gate's tests in these")
    parser.add_argument("--count", type=int, default=150, metavar="N", help="number of mutants (150)")
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="seed that draws the mutants (0)")
    parser.add_argument("--seconds", type=float, default=30, metavar="N", help="CPU time for a mutant's tests (30)")
    parser.add_argument(
        "--faults", nargs="?", const=FAULTS, type=_absolute, metavar="FILE", help="judge written faults (faults.toml)"
    )
    parser.add_argument(
        "--coverage",
        type=_absolute,
        default=ROOT / "build" / "trusted-coverage.jsonl",
        metavar="FILE",
        help="keep the coverage of the tests in FILE (build/trusted-coverage.jsonl)",
    )
    options = parser.parse_args()
    if not hasattr(sys, "monitoring"):
        parser.error("this campaign needs Python 3.12 or newer")
    options.out = options.out and options.out.absolute()
    log = log_of("trusted", options, may_differ=("files", "seed", "faults", "coverage"))
    with_gate_tests(partial(run_campaign, options, log), options.tests)


def _absolute(name):
    return Path(name).absolute()


if __name__ == "__main__":
    main()
