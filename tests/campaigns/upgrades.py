"""Upgrades generated services from earlier releases, and compares their results and states with the release's own."""

from __future__ import annotations

import argparse
import gc
import os
import sys
import tempfile
from collections import Counter
from functools import partial
from importlib import import_module
from pathlib import Path

from ..impl.runtime.upgrades.comparison import OTHER_WIRE_PROTOCOLS, RELEASES, compare
from ..impl.runtime.upgrades.plans import all_at_once, generate_plan
from ..impl.runtime.virtual.releases import Release, load, load_previous
from ..tools.runner import log_of, parser_of, seeds_of


def _parse() -> argparse.Namespace:
    parser = parser_of(__doc__, count=100, is_parallel=True)
    parser.add_argument("release", choices=RELEASES, help="the release that each cluster begins with")
    parser.add_argument("seeds", nargs="*", type=int, help="run only these seeds")
    parser.add_argument("--candidate", choices=RELEASES, help="upgrade to this release, not to the working tree")
    parser.add_argument("--verbose", action="store_true", help="print the program, and all that happens in the upgrade")
    return parser.parse_args()


def _load_release(name: str, folder: Path) -> Release:
    return load_previous(folder, RELEASES[name]) or sys.exit(f"the history of this repository lacks {RELEASES[name]}")


def _folder_format(release: Release) -> int:
    return import_module(f"{release.runtime.__name__}.storage.disk").FORMAT


def main() -> int:
    """Run the seeds that the results file lacks, and print a summary. Return 1 if any seed has a finding."""
    options = _parse()
    log = log_of("upgrades", options, may_differ=("seeds", "verbose"))
    totals: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as folder:
        release = _load_release(options.release, Path(folder, "release"))
        candidate = _load_release(options.candidate, Path(folder, "candidate")) if options.candidate else load()
        # A release refuses a later format of folders. With --candidate, that is one of the findings to reproduce.
        may_go_back = bool(options.candidate) or _folder_format(release) == _folder_format(candidate)
        seeds = options.seeds or seeds_of(options)
        plans = {str(seed): generate_plan(options.release, seed, may_go_back=may_go_back) for seed in seeds}
        if options.release in OTHER_WIRE_PROTOCOLS and not options.candidate:
            plans = {seed: all_at_once(plan) for seed, plan in plans.items()}
        cases = {seed: partial(compare, plans[seed], release, candidate, is_verbose=options.verbose) for seed in plans}
        gc.freeze()
        for seed, outcome in log.run(cases, options.workers):
            totals.update(outcome["counts"], seeds=1)
            features = ", ".join([plans[seed].protocol, *plans[seed].program.habits])
            for key in "failure_of_release", "finding":
                totals[key] += bool(outcome[key])
                if outcome[key]:
                    print(f"seed {seed} ({features}): {key}: {outcome[key]}", flush=True)
    for name, total in sorted(totals.items()):
        print(f"{name:28}{total:8.0f}")
    return int(totals["finding"] > 0)


if __name__ == "__main__":
    # The order of a set of strings depends on the hash seed.
    if os.environ.get("PYTHONHASHSEED") != "0":
        os.execve(sys.executable, sys.orig_argv, {**os.environ, "PYTHONHASHSEED": "0"})
    sys.exit(main())
