"""Run TLC on a model of the benchmark, and stop it once it cannot finish in time."""

from __future__ import annotations

import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from threading import Timer

from comitia.checker.catalog import Target
from comitia.checker.commands.export import exported
from comitia.checker.tlc import COUNTS, parse_output, staged

from .corpus import Model

FREQUENT_PROGRESS = "-Dtlc2.TLC.progressInterval=10"
"""A Java option that makes TLC report its progress every 10 seconds.

It is not used for models with temporal properties, since TLC may check those at each report.
"""
WARM_SECONDS = 20
"""The seconds that Java's JIT compiler gets to warm up. During that time, TLC is never stopped for being too slow."""
PACE_MARGIN = 2
"""When predicting a timeout, assume that TLC may still get this many times faster than its best rate so far."""
FEW_STATES = 1000
"""Below this many generated states TLC's rate predicts nothing: a few states may take nearly all the time."""


@dataclass(frozen=True, slots=True)
class Run:
    """One checker's result for a model, with the duration of its process and of its search."""

    verdict: str
    generated: int | None
    distinct: int | None
    seconds: float
    search_seconds: float = 0.0
    message: str = ""

    @property
    def figures(self) -> tuple[str, int | None, int | None]:
        """The verdict and state counts, on which TLC and Comitia must agree.

        The search depth is left out, because TLC's depth varies between runs with several workers.
        """
        return self.verdict, self.generated or 0, self.distinct or 0


def is_hopeless(reports: Sequence[tuple[float, int]], generated: int, timeout: float) -> bool:
    """Return True if TLC is too slow to generate `generated` states within `timeout` seconds.

    `reports` holds TLC's progress so far, as (elapsed seconds, generated states) pairs.
    """
    if generated < FEW_STATES:
        return False
    seconds, reached = reports[-1]
    paces = [(more - fewer) / (late - early) for (early, fewer), (late, more) in pairwise(reports) if late - early > 1]
    pace = PACE_MARGIN * max(paces, default=0)
    return seconds >= WARM_SECONDS and pace > 0 and seconds + (generated - reached) / pace > timeout


def watched(command: list[str], folder: Path, generated: int, timeout: float) -> Run:
    """Run TLC while watching its progress. The verdict is "timeout" if it had to be stopped."""
    start = time.monotonic()
    lines: list[str] = []
    reports: list[tuple[float, int]] = []
    with subprocess.Popen(
        command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace"
    ) as process:
        timer = Timer(timeout, process.kill)
        timer.start()
        try:
            for line in process.stdout or ():
                lines.append(line)
                if line.startswith("Progress(") and (figures := COUNTS.search(line)):
                    reports.append((time.monotonic() - start, int(figures[1].replace(",", ""))))
                    if is_hopeless(reports, generated, timeout):
                        return Run("timeout", None, None, time.monotonic() - start)
            code = process.wait()
        finally:
            timer.cancel()
            process.kill()
    seconds = time.monotonic() - start
    if seconds >= timeout:
        return Run("timeout", None, None, seconds)
    found = parse_output("".join(lines), code, seconds)
    return Run(str(found.verdict), found.generated, found.distinct, seconds, message=found.message)


def run_theirs(model: Model, workers: int, generated: int, timeout: float) -> Run:
    """Run TLC on a copy of the model that includes all modules it needs, since TLC does not bundle the proof modules.

    `generated` is the number of states that a complete search generates. It is used to predict a timeout.
    """
    texts = exported(Target(model.name, model.module, model.config, model.check_deadlock)).texts
    with tempfile.TemporaryDirectory() as written:
        for name, text in texts.items():
            Path(written, name).write_text(text, encoding="utf-8")
        module, config = (Path(written, name) for name in list(texts)[:2])
        options = [FREQUENT_PROGRESS] if model.safety_config() is None else []
        with staged(module, config, model.check_deadlock, workers) as ((java, *arguments), folder):
            return watched([java, *options, *arguments], folder, generated, timeout)
