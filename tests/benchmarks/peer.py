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
from comitia.checker.tlc import FIGURES, parse_output, staged

from .corpus import Model

FREQUENT_PROGRESS = "-Dtlc2.TLC.progressInterval=10"
"""Only for models without properties: TLC may check properties at each report, so more reports would slow it down."""
WARM_SECONDS = 20
"""TLC is not stopped for its pace before this time, because Java is still compiling it."""
PACE_MARGIN = 2
"""How much faster than its best pace so far TLC is assumed to become."""
FEW_STATES = 1000
"""On a model that generates fewer, TLC's pace says nothing: a few states may take nearly all the time."""


@dataclass(frozen=True, slots=True)
class Run:
    """What one checker said of a model, and how long its process and its search took."""

    verdict: str
    generated: int | None
    distinct: int | None
    seconds: float
    search_seconds: float = 0.0
    message: str = ""

    @property
    def figures(self) -> tuple[str, int | None, int | None]:
        """What must be equal. The depth that TLC prints varies with several workers."""
        return self.verdict, self.generated or 0, self.distinct or 0


def is_hopeless(reports: Sequence[tuple[float, int]], generated: int, timeout: float) -> bool:
    """Whether TLC is too slow to generate so many states in time. A report holds seconds and generated states."""
    if generated < FEW_STATES:
        return False
    seconds, reached = reports[-1]
    paces = [(more - fewer) / (late - early) for (early, fewer), (late, more) in pairwise(reports) if late - early > 1]
    pace = PACE_MARGIN * max(paces, default=0)
    return seconds >= WARM_SECONDS and pace > 0 and seconds + (generated - reached) / pace > timeout


def watched(command: list[str], folder: Path, generated: int, timeout: float) -> Run:
    """The result of TLC's process. The verdict is "timeout" if it was stopped."""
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
                if line.startswith("Progress(") and (figures := FIGURES.search(line)):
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
    """TLC on what `comitia export` writes, since TLC does not bring the modules for proofs.

    `generated` is the number of states that a complete search generates.
    """
    texts = exported(Target(model.name, model.module, model.config, model.check_deadlock)).texts
    with tempfile.TemporaryDirectory() as written:
        for name, text in texts.items():
            Path(written, name).write_text(text, encoding="utf-8")
        module, config = (Path(written, name) for name in list(texts)[:2])
        options = [FREQUENT_PROGRESS] if model.safety_config() is None else []
        with staged(module, config, model.check_deadlock, workers) as ((java, *arguments), folder):
            return watched([java, *options, *arguments], folder, generated, timeout)
