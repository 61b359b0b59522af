"""Benchmarks the compiled engine against TLC on one machine with equal worker counts, and prints Markdown tables.

    python -m tests.benchmarks.engines ../corpus --survey survey.json --json engines.json

The models are the candidates of a survey (see `corpus`). Times cover whole processes, including start-up and compiling
the specification. The C++ runtime and Python bytecode are compiled beforehand, as in an installed package. A row fails
if the verdicts or counts differ. Since TLC is slow, `--tlc-from FILE` reuses its results from an earlier run's JSON.
"""

from __future__ import annotations

import compileall
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from pathlib import Path

import click
import comitia.checker
import comitia.model
from comitia.checker.compiled.toolchain import build
from comitia.model.caching import CACHE_VARIABLE

from .corpus import Model, candidates
from .peer import Run, run_theirs

REPEATED_SECONDS = 10
"""Comitia runs that take longer than this vary little, and are not repeated."""


@dataclass(frozen=True, slots=True)
class Row:
    """The benchmark results for one model.

    `safety_seconds` is Comitia's time with the model's PROPERTY statements removed, or None if it has none.
    """

    name: str
    tlc: Run
    ours: Run
    translation_seconds: float
    safety_seconds: float | None

    @property
    def differs(self) -> bool:
        return self.ours.verdict == "error" or (self.tlc.verdict != "timeout" and self.tlc.figures != self.ours.figures)

    @property
    def ratio(self) -> float:
        return self.tlc.seconds / self.ours.seconds

    @property
    def bound(self) -> str:
        """Name the phase (start, compiler or search) that takes most of Comitia's time, with its percentage."""
        total, search, start = self.ours.seconds, self.ours.search_seconds, self.translation_seconds
        seconds, phase = max((search, "search"), (start, "start"), (total - search - start, "compiler"))
        return f"{phase} {min(seconds / total, 1):.0%}" if self.ours.distinct else "assumptions"

    def __str__(self) -> str:
        if self.differs:
            said = [
                f"{run.verdict} {run.generated} {run.distinct} {run.message[:200]}" for run in (self.tlc, self.ours)
            ]
            return f"{self.name} DIFFERS: TLC {said[0]}; ours {said[1]}"
        more = "> " if self.tlc.verdict == "timeout" else ""
        cells = [self.name, f"{self.ours.distinct:,}", f"{more}{self.tlc.seconds:.0f}", f"{self.ours.seconds:.1f}"]
        cells += [f"{more}{self.ratio:.0f}", self.bound]
        cells += [] if self.safety_seconds is None else [f"{self.safety_seconds:.1f}"]
        return f"| {' | '.join(cells)} |"


def without_properties(model: Model, folder: Path) -> Model | None:
    """Return the model without its PROPERTY statements, or None if it has none."""
    text = model.safety_config()
    if text is None:
        return None
    changed = folder / "Model.cfg"
    changed.write_text(text, encoding="utf-8")
    return replace(model, config=changed)


def recounted(row: Row, model: Model, timeout: float) -> Row:
    """If TLC and Comitia agree on the verdict but not on the state counts, take TLC's counts from a one-worker run.

    Under SYMMETRY or VIEW, TLC's counts may depend on which worker finds a state first. Comitia always gives the counts
    of a single worker.
    """
    if not row.differs or row.tlc.verdict != row.ours.verdict:
        return row
    alone = run_theirs(model, 1, row.ours.generated or 0, 2 * timeout)
    if alone.verdict != row.tlc.verdict:
        return row
    click.echo(f"{row}; on one worker TLC has {alone.generated} {alone.distinct}", err=True)
    return replace(row, tlc=replace(alone, seconds=row.tlc.seconds))


def _timed(command: list[str]) -> tuple[subprocess.CompletedProcess[str], float]:
    start = time.monotonic()
    return subprocess.run(command, capture_output=True, text=True, check=False), time.monotonic() - start


def run_ours(model: Model, workers: int) -> Run:
    """Run `comitia check` with the compiled engine in a separate process."""
    done, seconds = _timed(model.command("--json", "-", "--engine", "compiled", "--workers", str(workers)))
    if not done.stdout:
        return Run("error", None, None, seconds, message=done.stderr.strip())
    found = json.loads(done.stdout)
    message = found["error"]["message"] if found["error"] else ""
    return Run(found["verdict"], found["generated"], found["distinct"], seconds, found["seconds"], message)


def measure(model: Model, theirs: Run, workers: int, repeats: int, cache: Path) -> Row:
    """Time Comitia on a model, recompiling the specification for each run.

    Runs with and without properties alternate, so that a change in the machine's speed affects both.
    """

    def uncached(model: Model) -> Run:
        for compiled in cache.glob("*.check"):
            compiled.unlink()
        return run_ours(model, workers)

    safety = without_properties(model, cache)
    variants = [model] if safety is None else [model, safety]
    rounds = [list(map(uncached, variants))]
    while len(rounds) < repeats and rounds[0][0].seconds < REPEATED_SECONDS:
        rounds.append(list(map(uncached, variants)))
    medians = [sorted(runs, key=lambda run: run.seconds)[len(runs) // 2] for runs in zip(*rounds, strict=True)]
    _, translation_seconds = _timed(model.command("--emit-cpp", "-"))
    return Row(model.name, theirs, medians[0], translation_seconds, None if safety is None else medians[1].seconds)


def compile_bytecode() -> None:
    """Compile the Python bytecode, which an installed package has and a working copy may lack."""
    for package in (comitia.checker, comitia.model):
        for folder in package.__path__:
            compileall.compile_dir(folder, quiet=1)


def summary(rows: list[Row]) -> str:
    ratios = [row.ratio for row in rows]
    return f"{len(rows)} models: geometric mean {statistics.geometric_mean(ratios):.1f}, least {min(ratios):.1f}"


def report(rows: list[Row], least_seconds: float) -> Iterator[str]:
    """Yield the lines of the benchmark report.

    Its tables show the models on which TLC takes `least_seconds` or more. After them, it lists every model on which TLC
    and Comitia disagree.
    """
    agreed = [row for row in rows if not row.differs and row.tlc.verdict != "timeout"]
    long = sorted((row for row in agreed if row.tlc.seconds >= least_seconds), key=lambda row: -row.tlc.seconds)
    for has_properties in (False, True):
        if chosen := [row for row in long if (row.safety_seconds is not None) == has_properties]:
            columns = ["model", "distinct states", "TLC, s", "Comitia, s", "ratio", "bound by"]
            columns += ["without properties, s"] * has_properties
            yield f"{'With' if has_properties else 'Without'} properties, {summary(chosen)}.\n"
            yield from (f"| {' | '.join(columns)} |", "|---" * len(columns) + "|", *map(str, chosen), "")
    if long:
        yield f"All {summary(long)}."
    costs = {row.name: row.ours.seconds / row.safety_seconds for row in rows if row.safety_seconds is not None}
    if costs:
        most = ", ".join(f"{name} {costs[name]:.2f}" for name in sorted(costs, key=costs.__getitem__)[:-4:-1])
        mean = statistics.geometric_mean(costs.values())
        yield f"Properties multiply the time of {len(costs)} models by {mean:.2f}; most: {most}."
    timeouts = sum(row.tlc.verdict == "timeout" for row in rows)
    yield f"{len(agreed)} of {len(rows)} models have equal figures; TLC did not finish {timeouts}."
    yield from (str(row) for row in rows if row.differs)


EXISTING = click.Path(path_type=Path, exists=True)


@click.command()
@click.argument("corpus", type=EXISTING)
@click.option("--survey", type=EXISTING, required=True, help="The output of `tests.benchmarks.corpus`.")
@click.option("--model", "names", multiple=True, help="Only models whose names end like this; may be repeated.")
@click.option("--workers", default=2, show_default=True, help="Worker threads for each checker.")
@click.option("--repeats", default=1, show_default=True, help="Runs of Comitia; the median is reported.")
@click.option("--timeout", default=300.0, show_default=True, help="Seconds that TLC may take.")
@click.option("--least-seconds", default=10.0, show_default=True, help="Models that TLC finishes sooner get no row.")
@click.option("--tlc-from", type=EXISTING, help="Reuse TLC's results from this JSON file.")
@click.option("--json", "out", type=click.Path(path_type=Path), help="Write all results here after each model.")
def main(
    corpus: Path,
    survey: Path,
    names: tuple[str, ...],
    workers: int,
    repeats: int,
    timeout: float,
    least_seconds: float,
    tlc_from: Path | None,
    out: Path | None,
) -> None:
    """Print tables that compare the compiled engine with TLC. Exit with 1 if any counts differ."""
    earlier = [] if tlc_from is None else json.loads(tlc_from.read_text(encoding="utf-8"))
    known = {row["name"]: Run(**row["tlc"]) for row in earlier}
    models = [model for model in candidates(corpus, survey) if not names or model.name.endswith(names)]
    if not models:
        raise click.UsageError("the survey has no such candidates")
    surveyed = json.loads(survey.read_text(encoding="utf-8"))
    rows: list[Row] = []
    with tempfile.TemporaryDirectory(prefix="comitia-benchmark-") as cache:
        os.environ[CACHE_VARIABLE] = cache
        build.runtime_objects(build.find_compiler())
        compile_bytecode()
        for model in sorted(models, key=lambda model: surveyed[model.name]["wall_seconds"]):
            theirs = known.get(model.name) or run_theirs(model, workers, surveyed[model.name]["generated"], timeout)
            has_row = theirs.verdict != "timeout" and theirs.seconds >= least_seconds
            is_timed = has_row or model.safety_config() is not None
            row = measure(model, theirs, workers, repeats if is_timed else 1, Path(cache))
            rows.append(recounted(row, model, timeout))
            click.echo(rows[-1], err=True)
            if out is not None:
                out.write_text(json.dumps(list(map(asdict, rows)), indent=1), encoding="utf-8")
    click.echo("\n".join(report(rows, least_seconds)))
    sys.exit(any(row.differs for row in rows))


if __name__ == "__main__":
    main()
