"""The options of every command that gives a verdict: `--stop-after`, `--strict`, `--json`, `--junit` and `--github`."""

from __future__ import annotations

import math
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from itertools import chain
from pathlib import Path
from typing import Any

import click

from ...model import exit_codes
from ...model.structs import Struct
from ..control.interface import Interruption
from ..control.interrupts import STOP_REQUESTS, Stopped
from ..results.outcome import Outcome
from ..results.strictness import strict_refusal
from .ci_options import ci_options, write_ci_reports
from .conventions import OUT_OF_TIME, json_option
from .output import STANDARD_OUTPUT, require_distinct, require_report, write_json
from .target_options import Decorator, combined

MAX_AMOUNT = 1e9


class Amount(click.FloatRange):
    """A number of seconds, minutes or megabytes. `inf` stands for MAX_AMOUNT, which no search reaches."""

    name = "number"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        amount = super().convert(value, param, ctx)
        if math.isnan(amount):
            self.fail(f"{value} is not a number", param, ctx)
        return min(amount, MAX_AMOUNT)


def stop_after_option(**settings: Any) -> Decorator:
    return click.option("--stop-after", type=Amount(min=0, min_open=True), metavar="SECONDS", **settings)


def verdict_options(
    *,
    stop_after: str = "Stop after this time, and leave the rest undecided.",
    strict: str = "Exit with 1 instead of 0 if there is an unexpected warning.",
) -> Decorator:
    """Add the options to a command, which receives them as its parameter `shared`. The arguments are help texts."""
    strict_option = click.option("--strict", is_flag=True, help=strict)
    add_options = combined(stop_after_option(help=stop_after), strict_option, json_option, ci_options)

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def run(**arguments: Any) -> None:
            values = [arguments.pop(name) for name in ("stop_after", "strict", "json_file", "junit_file", "github")]
            command(shared=VerdictOptions(*values), **arguments)

        return add_options(run)

    return decorate


class VerdictOptions(Struct, eq=True):
    """The values of the options. A command does its work within `time_limit`, and ends with `conclude`."""

    stop_after: float | None
    is_strict: bool
    json_file: str | None
    junit_file: str | None
    github: bool | None
    """None without `--github` and `--no-github`. The environment then decides."""

    @property
    def prints_text(self) -> bool:
        """False if standard output is reserved for the JSON report."""
        return self.json_file != STANDARD_OUTPUT

    def require_junit_file(self, *other_outputs: str | Path | None) -> None:
        """Raise InputError if the JUnit report cannot be written, or would replace anything but an earlier report."""
        for output in (self.json_file, *other_outputs):
            require_distinct([self.junit_file, output])
        require_report(self.junit_file, [], None, has_any_name=True)

    @contextmanager
    def time_limit(self) -> Iterator[None]:
        """Raise Stopped in a `with` block when the time is up. A search with partial results has its own handling."""
        if self.stop_after is None:
            yield
            return
        try:
            with STOP_REQUESTS.stopping(Interruption(), self.stop_after):
                yield
        except KeyboardInterrupt:
            if STOP_REQUESTS.exit_code != exit_codes.UNDECIDED:
                raise
            click.echo(f"undecided: {OUT_OF_TIME}", err=True)
            raise Stopped(exit_codes.UNDECIDED) from None

    def strict_failure(self, code: int, warnings: Iterable[str]) -> str | None:
        """Print and return the reason why `--strict` fails a command that would otherwise succeed, if it does."""
        refusal = strict_refusal(code, warnings) if self.is_strict else None
        if refusal is None:
            return None
        reason = f"--strict: {refusal}"
        sys.stdout.flush()
        click.echo(reason, err=True)
        return reason

    def write_json(self, code: int, report: Mapping[str, object]) -> None:
        """Write the JSON report, if it is asked for. One without a verdict of its own gets that of the exit code."""
        if self.json_file is not None:
            # The two keys come first. The report may override the verdict, but not the exit code, which includes
            # `--strict` and `--expect`.
            document = {"exit_code": code, "verdict": overall_verdict(code), **report}
            write_json(self.json_file, document | {"exit_code": code})

    def conclude(
        self,
        command: str,
        code: int,
        report: Callable[[], Mapping[str, object]],
        outcomes: Iterable[Outcome],
        warnings: Iterable[str] = (),
    ) -> int:
        """Apply `--strict`, write the reports that are asked for, and return the final exit code.

        `report` is called, and `outcomes` is read, only if an option needs them.
        """
        warnings = list(warnings)
        if reason := self.strict_failure(code, warnings):
            code = exit_codes.REFUTED
            text = "\n".join([reason, *warnings])
            outcomes = chain(outcomes, [Outcome("--strict", "failure", "warnings", text, (command, 1))])
        if self.json_file is not None:
            self.write_json(code, report())
        # A sweep may succeed although it has found violations. They become annotations only on request.
        github = self.github if code else bool(self.github)
        write_ci_reports(command, outcomes, self.junit_file, github)
        return code


def overall_verdict(code: int) -> str:
    """Return the verdict of a command that has many results, such as the traces of `validate`."""
    if code == exit_codes.SUCCESS:
        return "pass"
    if code == exit_codes.REFUTED:
        return "fail"
    # Signal N gives 128 + N. The codes of errors in modules and configurations lie above these.
    is_signal = exit_codes.SIGNALLED < code < exit_codes.MODULE_ERROR
    return "incomplete" if is_signal or code == exit_codes.UNDECIDED else "error"


def single_outcome(name: str, verdict: str, text: str, *, has_passed: bool, file: str | Path) -> Outcome:
    """Describe a result that points to no line."""
    return Outcome(name, "passed" if has_passed else "failure", verdict, text, (str(file), 1))
