"""Builds the table of seeded bugs for Raft. Each bug removes one guard.

The guard is removed from the specification, and the table gives the property that model checking finds violated, with
the search depth. The guard is also removed from the implementation, which is then simulated. The table gives the first
random seed that fails each of three checks: the simulator's own, linearizability, and trace validation.

    python -m tests.tools.raft_kill_table                               prints the table
    python -m tests.tools.raft_kill_table --write specs/raft/README.md  updates the table in that file
"""

from __future__ import annotations

import argparse
import re
from pathlib import Path

from comitia.checker.api import Request, run_check
from comitia.checker.commands.kills import with_table
from comitia.checker.conformance.validation import Validator, Verdict
from comitia.checker.targets.catalog import catalog, find_target
from comitia.impl.simulator.raft import SCENARIOS, ServiceScenario, simulate

from ..conformance.harness import extended_raft_validator, raft_validator, replay
from ..impl.raft.seeded import SEEDED_BUGS, SeededBug
from ..impl.raft.seeded_service import SERVICE_BUGS
from .kill_table import KIND, NONE

MAX_SEEDS = 12
HEADINGS = (
    "guard",
    "without it, a server",
    "scenario",
    "model checking",
    "simulation",
    "linearizability",
    "trace validation",
)
LINEARIZABILITY = "linearizability"
MODELS = ("raft/without-", "raft/extended-without-")


def by_model_checking(guard: str) -> str:
    """Check the model without `guard`, and return the violated property with the depth of the violation."""
    words = re.sub("(?<!^)(?=[A-Z])", "-", guard).lower()
    for model in catalog():
        if model.name in [prefix + words for prefix in MODELS]:
            result = run_check(find_target(model.name), Request())
            assert result.violated is not None, f"{model.name} violates nothing"
            return f"{result.violated}: {result.stats.depth}"
    return NONE


def first_findings(validator: Validator, bug: SeededBug, scenario: str, seeds: int) -> tuple[str, str, str]:
    """Return the first failure and its seed for each of: the simulator's checks, linearizability, trace validation."""
    simulation = linearizability = conformance = NONE
    for seed in range(seeds):
        run = simulate(seed, scenario, make_core=bug.make_core, judge=False)
        for finding in run.findings:
            if finding.oracle == LINEARIZABILITY:
                linearizability = str(seed) if linearizability == NONE else linearizability
            elif simulation == NONE:
                simulation = f"{finding.oracle}: {seed}"
        if conformance == NONE:
            result = replay(validator, run.trace_lines)
            if result.verdict is Verdict.DOES_NOT_CONFORM:
                refused = run.recorder.events[min(result.explained, len(run.recorder.events) - 1)]
                conformance = f"{refused.action}: {seed}"
        if NONE not in (simulation, linearizability, conformance):
            break
    return simulation, linearizability, conformance


def main() -> None:
    """Print the table, and with `--write` update it in a file."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.tools.raft_kill_table",
        description="Find the first seed that exposes each Raft bug.",
    )
    parser.add_argument("--write", type=Path, metavar="FILE", help="update the table in this file")
    parser.add_argument("--seeds", type=int, default=MAX_SEEDS, metavar="N", help="seeds to try")
    arguments = parser.parse_args()
    core, extended = raft_validator(), extended_raft_validator()
    lines = [f"| {' | '.join(HEADINGS)} |", f"|{' --- |' * len(HEADINGS)}"]
    for bug in (*SEEDED_BUGS.values(), *SERVICE_BUGS):
        if bug.scenario is None:
            continue
        validator = extended if isinstance(SCENARIOS[bug.scenario], ServiceScenario) else core
        text = (bug.make_core.__doc__ or "").partition("\n")[0].partition(" (")[0].rstrip(".,")
        cells = (
            f"`{bug.guard}`",
            text[:1].lower() + text[1:],
            bug.scenario,
            by_model_checking(bug.guard),
            *first_findings(validator, bug, bug.scenario, arguments.seeds),
        )
        lines.append(f"| {' | '.join(cells)} |")
        print(lines[-1], flush=True)
    if arguments.write is not None:
        text = arguments.write.read_text(encoding="utf-8")
        arguments.write.write_text(with_table(text, KIND, lines, arguments.write), encoding="utf-8")


if __name__ == "__main__":
    main()
