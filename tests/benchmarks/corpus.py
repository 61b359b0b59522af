"""Choose the models of the benchmark from copies of public repositories, by rule.

    python -m tests.benchmarks.corpus ../corpus --json survey.json

The corpus has one folder for each repository. Every configuration in it gets a short trial with one worker. A model is
a candidate for the benchmark if it passes within the trial. Models with a violation are left out, because their state
counts depend on the order of the search. A model with a deadlock is tried again without that check, which many authors
turn off on the command line.
"""

from __future__ import annotations

import hashlib
import json
import re
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import click

from ..differential.examples import examples

MANIFEST_SECONDS = range(5, 301)
"""A model of tlaplus/Examples is tried for the benchmark only if its manifest gives a running time in this range."""
START_SECONDS = 20
"""The time that a trial may spend on start-up and compilation, in addition to its search."""
COMMENTS = re.compile(r"\\\*[^\n]*|\(\*.*?\*\)", re.DOTALL)
STATEMENTS = (
    "CONSTANTS?|INVARIANTS?|PROPERT(?:Y|IES)|INIT|NEXT|SPECIFICATION|SYMMETRY|VIEW|CONSTRAINTS?|ACTION_CONSTRAINTS?"
    "|CHECK_DEADLOCK|ALIAS|POSTCONDITION"
)
PROPERTIES = re.compile(rf"\bPROPERT(?:Y|IES)\b(?:\s+(?!(?:{STATEMENTS})\b)[\w!]+)*")


@dataclass(frozen=True, slots=True)
class Model:
    """A benchmark model. `name` is a catalog name, or the configuration's path in the corpus without the suffix."""

    name: str
    module: Path
    config: Path
    check_deadlock: bool = True

    def command(self, *options: str) -> list[str]:
        """Return the `comitia check` command line for this model."""
        program = [sys.executable, "-c", "from comitia.checker.start import main; main()"]
        deadlock = [] if self.check_deadlock else ["--no-deadlock"]
        return [*program, "check", str(self.module), "--config", str(self.config), *deadlock, *options]

    def safety_config(self) -> str | None:
        """Return the configuration without its PROPERTY statements, or None if it has none."""
        text = COMMENTS.sub("", self.config.read_text(encoding="utf-8"))
        has_properties = any(len(statement.split()) > 1 for statement in PROPERTIES.findall(text))
        return PROPERTIES.sub("", text) if has_properties else None


def module_of(config: Path) -> Path | None:
    """Guess the root module of a configuration.

    Prefer the module, in the same or the parent folder, whose name is the longest prefix of the configuration's name.
    Otherwise take the only module in the folder, or return None.
    """
    for folder in (config.parent, config.parent.parent):
        named = [module for module in folder.glob("*.tla") if config.stem.startswith(module.stem)]
        if named:
            return max(named, key=lambda module: len(module.stem))
    beside = list(config.parent.glob("*.tla"))
    return beside[0] if len(beside) == 1 else None


def models_in(corpus: Path) -> Iterator[Model]:
    """Yield the models of all repositories, skipping exact duplicates."""
    seen: set[bytes] = set()
    for repository in sorted(filter(Path.is_dir, corpus.iterdir())):
        if listed := list(examples(repository)):
            pairs = [(one.module, one.config) for one in listed if one.seconds in MANIFEST_SECONDS]
        else:
            pairs = [(module_of(config), config) for config in sorted(repository.rglob("*.cfg"))]
        for module, config in pairs:
            if module is None:
                continue
            files = [config, module, *sorted(module.parent.glob("*.tla"))]
            digest = hashlib.sha256(b"".join(file.read_bytes() for file in files if file.is_file())).digest()
            if digest not in seen:
                seen.add(digest)
                yield Model(config.relative_to(corpus).with_suffix("").as_posix(), module, config)


def trial(model: Model, seconds: float) -> dict[str, Any]:
    """Check a model with a time limit, and return its verdict, counts and times."""
    start = time.monotonic()
    command = model.command("--json", "-", "--stop-after", str(seconds))
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            printed, errors = process.communicate(timeout=seconds + START_SECONDS)
        except subprocess.TimeoutExpired:
            process.terminate()
            process.communicate()
            return {"verdict": "timeout"}
    found = json.loads(printed) if printed else {"verdict": "error", "error": {"message": errors.strip()}}
    if found["verdict"] == "deadlock":
        return trial(replace(model, check_deadlock=False), seconds)
    kept = {key: found.get(key) for key in ("verdict", "engine", "generated", "distinct", "seconds", "error")}
    return {**kept, "check_deadlock": model.check_deadlock, "wall_seconds": round(time.monotonic() - start, 2)}


def is_candidate(found: dict[str, Any]) -> bool:
    return found["verdict"] == "pass"


def candidates(corpus: Path, survey: Path) -> Iterator[Model]:
    """Yield the models that passed their short trial run, according to the results in the JSON file `survey`."""
    found = json.loads(survey.read_text(encoding="utf-8"))
    for model in models_in(corpus):
        if model.name in found and is_candidate(found[model.name]):
            yield replace(model, check_deadlock=found[model.name]["check_deadlock"])


@click.command()
@click.argument("corpus", type=click.Path(path_type=Path, exists=True, file_okay=False))
@click.option("--json", "out", type=click.Path(path_type=Path), required=True, help="The survey to write or continue.")
@click.option("--seconds", default=50.0, show_default=True, help="The time limit of each search.")
@click.option("--jobs", default=1, show_default=True, help="Trials at the same time.")
def main(corpus: Path, out: Path, seconds: float, jobs: int) -> None:
    """Give each model a short trial run, unless the output JSON file already has its result."""
    survey = json.loads(out.read_text(encoding="utf-8")) if out.exists() else {}
    models = [model for model in models_in(corpus) if model.name not in survey]
    with ThreadPoolExecutor(jobs) as pool:
        for model, found in zip(models, pool.map(lambda model: trial(model, seconds), models), strict=True):
            survey[model.name] = found
            out.write_text(json.dumps(survey, indent=1), encoding="utf-8")
    verdicts = Counter(found["verdict"] for found in survey.values())
    click.echo(", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common()))
    click.echo(f"{sum(map(is_candidate, survey.values()))} candidates")


if __name__ == "__main__":
    main()
