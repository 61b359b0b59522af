"""The short form of a result, for the commands that run many checks: `sweep`, `kills` and `mutate`."""

from __future__ import annotations

from typing import NamedTuple

from ..results.check_result import CheckResult, Stats, Verdict
from .json_report import error_object

NOTHING_VIOLATED = (Verdict.PASS, Verdict.INCOMPLETE)


class Summary(NamedTuple):
    """The fields of a result that a table shows. It has no TLA+ values, so it can be sent to another process."""

    verdict: Verdict
    violated: str | None
    stats: Stats
    steps: int
    warnings: tuple[str, ...]
    error: dict[str, object] | None
    error_text: str
    exit_code: int

    @property
    def killer(self) -> str | None:
        """The violated property, or else the kind of violation. An evaluation error kills no bug."""
        return None if self.verdict in (*NOTHING_VIOLATED, Verdict.ERROR) else self.violated or str(self.verdict)


def summary_of(result: CheckResult) -> Summary:
    steps = len(result.counterexample.steps) if result.counterexample is not None else 0
    error = (None, "") if result.error is None else (error_object(result.error), str(result.error))
    return Summary(result.verdict, result.violated, result.stats, steps, result.warnings, *error, result.exit_code)
