"""Prints the output of `comitia validate`: failures in full, successes in one line, and each warning once."""

from __future__ import annotations

import re
import sys
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

import click

from ..batch import Judgement
from ..mutation import score_lines
from ..replay.coverage import coverage_lines
from ..validation import Verdict

MAX_LINES = 10
"""Conforming traces are listed individually only if there are at most this many traces."""
MAX_REPORTS = 5
"""Maximum number of failing traces whose reports are printed in full."""
MAX_WARNINGS = 10
ERRORS = (Verdict.MALFORMED, Verdict.ERROR)
WORDS = {Verdict.CONFORMS: ("conforms", "conform"), Verdict.DOES_NOT_CONFORM: ("does not conform", "do not conform")}
"""The singular and plural wording of a verdict, for those verdicts where the two differ."""
NUMBER = re.compile(r"\d+")


@dataclass(slots=True)
class Summary:
    """Prints judgements as they arrive. With `is_quiet`, nothing goes to standard output."""

    total: int
    is_quiet: bool = False
    _verdicts: Counter[Verdict] = field(default_factory=Counter)
    _scores: list[dict[str, Any]] = field(default_factory=list)
    _warnings: dict[str, list[tuple[str, str]]] = field(default_factory=dict)
    """(trace name, warning) pairs, grouped so that warnings which differ only in their numbers are printed once."""

    def add(self, judgement: Judgement) -> None:
        """Count one judgement, and print as much of its report as the output limits allow."""
        verdict = judgement.verdict
        self._verdicts[verdict] += 1
        if "mutations" in judgement.data:
            self._scores.append(judgement.data["mutations"])
        for text in judgement.warnings:
            self._warnings.setdefault(NUMBER.sub("#", text), []).append((judgement.name, text))
        if verdict is Verdict.CONFORMS:
            if self.total <= MAX_LINES:
                self._print(judgement.title)
            return
        failed = self._verdicts.total() - self._verdicts[Verdict.CONFORMS]
        text = judgement.text if failed <= MAX_REPORTS else judgement.title
        if verdict in ERRORS:
            sys.stdout.flush()
            click.echo(text, err=True)
        else:
            self._print(text)

    def finish(self, coverage: dict[str, Any]) -> None:
        """Print the warnings, mutation score, coverage and totals of all traces."""
        sys.stdout.flush()
        groups = sorted(self._warnings.values(), key=len, reverse=True)
        for group in groups[:MAX_WARNINGS]:
            name, text = group[0]
            others = len(group) - 1
            more = f" (and {others} more trace{'s' if others > 1 else ''})" if others else ""
            click.echo(f"{name}: warning: {text}{more}", err=True)
        if len(groups) > MAX_WARNINGS:
            more = len(groups) - MAX_WARNINGS
            click.echo(f"and {more} more warning{'s' if more > 1 else ''}; `--json` shows all", err=True)
        for line in (*score_lines(self._scores), *coverage_lines(coverage)):
            self._print(line)
        if self.total > 1:
            parts = [self._count(verdict) for verdict in Verdict if self._verdicts[verdict]]
            self._print(f"{self.total} traces: {', '.join(parts)}")

    def _count(self, verdict: Verdict) -> str:
        count = self._verdicts[verdict]
        one, several = WORDS.get(verdict, (str(verdict), str(verdict)))
        return f"{count} {one if count == 1 else several}"

    def _print(self, text: str) -> None:
        if not self.is_quiet:
            click.echo(text)
