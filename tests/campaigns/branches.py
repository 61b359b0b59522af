"""Measures the branches of each core that simulation alone reaches, with the parameters drawn from the seeds.

    python -m tests.campaigns.branches [PROTOCOL ...] --count 500

A core is all of `impl/PROTOCOL/` except the files `NO_CORE`. The exit code is 1 if a core stays below the target.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from pathlib import Path

import coverage
from comitia import impl
from comitia.impl.protocols import PROTOCOLS
from comitia.impl.simulator.registry import SIMULATORS

from ..protocols.runs import run_seeds

TARGET_PERCENT = 97
NO_CORE = "tracing.py", "paper.py", "paper_snapshots.py"


def core_files(protocol: str) -> list[Path]:
    return [path for path in (Path(impl.__path__[0]) / protocol).rglob("*.py") if path.name not in NO_CORE]


def measure(protocol: str, seeds: range) -> tuple[int, dict[str, list[list[int]]]]:
    """Return the number of branches of a core, and the unreached ones by file, each as a pair of line numbers."""
    files = list(map(str, core_files(protocol)))
    measurement = coverage.Coverage(data_file=None, branch=True, include=files, config_file=False)
    with measurement.collect():
        # HotStuff has two simulators, `hotstuff` and `basic-hotstuff`.
        for name in (name for name in SIMULATORS if name.rpartition("-")[2] == protocol):
            for outcome in run_seeds(name, seeds, validate=False):
                if outcome.failure:
                    print(f"{name}, seed {outcome.seed}: {outcome.detail}", flush=True)
    with tempfile.TemporaryDirectory() as scratch:
        measurement.json_report(files, outfile=f"{scratch}/report.json")
        report = json.loads(Path(scratch, "report.json").read_text())
    missed = {Path(name).name: one["missing_branches"] for name, one in report["files"].items()}
    return report["totals"]["num_branches"], {name: branches for name, branches in missed.items() if branches}


def main() -> int:
    """Print the share of reached branches of each core, and list the others."""
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.branches", description=__doc__)
    parser.add_argument("protocols", nargs="*", metavar="PROTOCOL", help=f"{', '.join(PROTOCOLS)} (all)")
    parser.add_argument("--first", type=int, default=0, metavar="N", help="first seed (0)")
    parser.add_argument("--count", type=int, default=500, metavar="N", help="number of seeds for each protocol (500)")
    arguments = parser.parse_args()
    if unknown := set(arguments.protocols) - set(PROTOCOLS):
        parser.error(f"unknown protocol {min(unknown)!r}")
    is_below = False
    for protocol in arguments.protocols or PROTOCOLS:
        total, missed = measure(protocol, range(arguments.first, arguments.first + arguments.count))
        reached = total - sum(map(len, missed.values()))
        print(f"{protocol}: {reached} of {total} branches, {100 * reached / total:.1f} %", flush=True)
        for name, branches in missed.items():
            print(f"  {name}: {', '.join(f'{line}->{to}' if to > 0 else f'{line}->exit' for line, to in branches)}")
        is_below |= 100 * reached < TARGET_PERCENT * total
    return int(is_below)


if __name__ == "__main__":
    sys.exit(main())
