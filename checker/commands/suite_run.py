"""Runs the tests that `comitia test` has selected, prints their results, and records them on request.

A `Case` is one test, usually an entry of a suite's models.toml. Its result is a pair: the `Outcome`, and the values
that were *measured*, such as the number of distinct states. `--record` writes those values into the entry.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import click

from ...model.diagnostics import InputError, quantity
from ...model.structs import values_of
from ..results.outcome import Outcome
from ..suite.cases import Case, Collection
from ..suite.entry_checks import COUNTS
from ..suite.recording import VERSION_LINE, record, record_version
from ..suite.running import UNDECIDED, RunOptions, Tested, run_cases
from ..targets.catalog import MODELS
from ..targets.expected_warnings import WARNINGS_VERSION, is_known_to
from .ci_options import write_ci_reports
from .output import naming_errors
from .verdict_options import VerdictOptions

MARKS = {"passed": "ok", "failure": "FAILED", "error": "ERROR"}
SUITE = "suite"
"""The name of the outcome of a run that fails as a whole."""
UNFINISHED = "not finished"


@dataclass
class SuiteRun:
    """Runs the selected tests, and prints and collects their results."""

    is_quiet: bool
    collection: Collection = field(default_factory=Collection)
    results: list[Tested] = field(default_factory=list)
    """A result for each test. A selected test counts as an error until it has ended."""
    skipped: list[Case] = field(default_factory=list)

    def run(self, indices: list[int], options: RunOptions) -> None:
        """Run the tests at these indices of `collection.cases`. `results` gets the same indices."""
        cases = self.collection.cases
        self.skipped = [cases[index] for index in indices if cases[index].skip]
        selected = {index: cases[index] for index in indices if not cases[index].skip}
        if not selected:
            hint = f"`comitia check {self.skipped[0].entry.name}` checks such a model"
            raise InputError("every selected test has the field `skip`", hint=hint)
        if options.records:
            _require_recordable(selected.values())
        self._print(f"running {quantity(len(selected), 'test')}")

        for index, case in enumerate(cases):
            self.results.append((_initial_outcome(case, is_selected=index in indices), {}))
        if options.is_strict:
            self._fail_unlisted_files()

        recorded: list[int] = []
        for index, (outcome, measured) in run_cases(selected, options):
            self.results[index] = outcome, measured
            self._print_result(cases[index], outcome, measured, is_strict=options.is_strict)
            if options.records and measured:
                self._record(cases[index], measured)
                recorded.append(index)
        self._record_versions([cases[index] for index in sorted(recorded)])

    def _fail_unlisted_files(self) -> None:
        text = f"no entry uses it; add one, or list it under `unused` in {MODELS}"
        for path in self.collection.unlisted:
            outcome = Outcome(f"file {path}", "failure", "not run", text, (str(path), 1))
            self.results.append((outcome, {}))
            self._print_line(outcome, text)

    def _print_result(self, case: Case, outcome: Outcome, measured: dict[str, Any], *, is_strict: bool) -> None:
        states = f", {measured['distinct']:,} states" if measured.get("distinct") else ""
        headline = outcome.title or f"{outcome.verdict}{states}"
        if outcome.untested:
            headline += f"; not tested: {', '.join(outcome.untested)}"
        self._print_line(outcome, f"{headline} ({outcome.seconds:.1f} s)")

        for line in outcome.scope.splitlines():
            if line not in outcome.warnings:
                self._print(f"         {line}")
        for warning in dict.fromkeys(outcome.warnings):
            self._print(f"         warning: {warning}")
            if is_strict and not is_known_to(case.warnings_version, warning):
                remedy = f"{MODELS} has" if case.suite else f"you list the model in a {MODELS} with"
                self._print(f"           --strict allows this kind unless {remedy} `{VERSION_LINE}`")

    def _record(self, case: Case, measured: dict[str, Any]) -> None:
        assert case.suite is not None
        path = case.suite.folder / MODELS
        with naming_errors(path):
            lines = record(path, case.entry, measured)
        for line in lines:
            self._print(f"         recorded: {line}")

    def _record_versions(self, cases: list[Case]) -> None:
        """Raise `warnings_version` in the suites whose models were all recorded.

        The new version makes `--strict` reject further kinds of warning, which could fail a model that was not
        recorded.
        """
        labels = {case.label for case in cases}
        outdated = {
            case.suite.folder: case.suite for case in cases if case.suite and case.warnings_version < WARNINGS_VERSION
        }
        for folder, suite in outdated.items():
            if suite.models and all(model.skip or f"{model.KIND} {model.name}" in labels for model in suite.models):
                path = folder / MODELS
                with naming_errors(path):
                    line = record_version(path)
                self._print(f"recorded in {path}: {line}")

    def write(self, code: int, shared: VerdictOptions) -> None:
        outcomes = [outcome for outcome, _ in self.results]
        report = {
            "error": next((outcome.error for outcome in outcomes if outcome.name == SUITE), None),
            "tests": [_test_object(outcome, measured) for outcome, measured in self.results],
            "unlisted": [str(path) for path in self.collection.unlisted],
            "unused": [str(path) for path in self.collection.unused],
        }
        shared.write_json(code, report)
        write_ci_reports("test", outcomes, shared.junit_file, shared.github)

    def summarise(self) -> None:
        self._print_failures()
        self._print_omissions()
        counts = Counter(_category(outcome) for outcome, _ in self.results)
        self._print(", ".join(f"{count} {word}" for word, count in sorted(counts.items())))

    def _print_failures(self) -> None:
        """Print each different report of a failure once, and then the first lines of those failures again."""
        # A test without measurements has a wrong verdict or an error. So far only its first line was printed.
        detailed = [outcome for outcome, measured in self.results if not measured and "\n" in outcome.text]
        for outcome in {outcome.text: outcome for outcome in detailed}.values():
            file, line = outcome.place
            self._print(f"\n--- {outcome.name} ({file}:{line})\n{outcome.text}")
        self._print("")
        for outcome in detailed:
            self._print_line(outcome, outcome.title)

    def _print_omissions(self) -> None:
        waiting = [outcome.name for outcome, _ in self.results if outcome.verdict == UNFINISHED]
        if waiting:
            self._print(f"first unfinished test: {waiting[0]}")
        for case in self.skipped:
            self._print(f"not run: {case.label}: {case.skip}")
        if self.collection.unused:
            self._print(f"not run, because `unused` lists them: {', '.join(map(str, self.collection.unused))}")
        if self.collection.unlisted:
            self._print(f"not run, because no entry uses them: {', '.join(map(str, self.collection.unlisted))}")

    def _print_line(self, outcome: Outcome, text: str) -> None:
        mark = click.style(f"{MARKS[outcome.status]:6}", fg="red" if outcome.has_failed else "green")
        self._print(f"{mark} {outcome.name}: {text}")

    def _print(self, text: str) -> None:
        if not self.is_quiet:
            click.echo(text.encode(errors="backslashreplace").decode())


def _require_recordable(cases: Iterable[Case]) -> None:
    for case in cases:
        if case.suite is None or case.suite.is_bundled:
            hint = "`comitia new FOLDER --adopt` drafts one, and --from copies that of a bundled protocol"
            raise InputError(f"cannot record {case.entry.name}: it is in no {MODELS} of your own", hint=hint)


def _initial_outcome(case: Case, *, is_selected: bool) -> Outcome:
    """Return the outcome of a test that has not run, or not yet."""
    if is_selected and not case.skip:
        return Outcome(case.label, "error", UNFINISHED, UNFINISHED, case.place)
    reason = "skipped" if is_selected else "not selected"
    return Outcome(case.label, "skipped", reason, reason, case.place)


def _test_object(outcome: Outcome, measured: dict[str, Any]) -> dict[str, Any]:
    return values_of(outcome) | {name: measured.get(name) for name in COUNTS}


def _category(outcome: Outcome) -> str:
    """Return the word under which the totals count a test.

    A test that has not run counts under the reason, such as "skipped". It is recognised by having that reason as both
    its verdict and its text.
    """
    if outcome.verdict in (outcome.text, UNDECIDED):
        return outcome.verdict
    return "failed" if outcome.has_failed else "passed"
