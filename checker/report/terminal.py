"""Prints the report of a check for people. A failure opens with its answer, and a pass with what it covers.

Colour and emphasis are used only on a terminal.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, TextIO

from ...model.diagnostics import excerpt, quantity
from ..results.check_result import CheckResult, Counterexample, Fingerprints, Verdict, Violation
from .checked import checked_lines, failure_lines
from .headlines import HEADLINES, UNNAMED, headline, statistics_line
from .layout import usage_text, width_of, wrapped
from .steps import FOLDED_STYLE, INITIAL, NAME_STYLE, Listing, counterexample_lines, loop_mark
from .styled import Printer, Style, Text

if TYPE_CHECKING:
    from ..page.run import ShownRun
    from ..results.explanation import Explanation

VERDICT_STYLES: dict[Verdict, Style] = {
    Verdict.PASS: {"bold": True, "fg": "green"},
    Verdict.INCOMPLETE: {"bold": True, "fg": "yellow"},
}
VIOLATION_STYLE: Style = {"bold": True, "fg": "red"}
UNTESTED_STYLE: Style = {"bold": True, "fg": "yellow"}
LONG_SEARCH_SECONDS = 120
"""A longer search is costly to repeat, so its report omits nothing."""
NOTABLE_COLLISION_CHANCE = 1e-6
FULL_HINT = "`comitia check --full` shows the complete states and the full explanation"


def print_result(
    stream: TextIO,
    result: CheckResult,
    model: str,
    *,
    listing: Listing | None = None,
    bug: str | None = None,
    title: str | None = None,
    seconds: float | None = None,
) -> None:
    """Print the result of checking `model`. An error in the result is not printed, as it belongs on standard error.

    With a `listing`, the report omits nothing. `bug` describes the model's seeded bug, `title` replaces the usual
    phrase for the verdict, and `seconds` is the time of the whole check.
    """
    if listing is None and result.stats.seconds > LONG_SEARCH_SECONDS:
        listing = Listing.CHANGES
    report = _Report(stream, listing, bug)
    printer = report.printer
    title = title or headline(result)
    printer.print(Text(f"{model}: {title}", style=VERDICT_STYLES.get(result.verdict, VIOLATION_STYLE)))
    report.print_finding(result, _scope_lines(result, is_short=listing is None))

    for other in result.violations:
        if other.counterexample is not result.counterexample:
            title = HEADLINES[other.verdict].format(violated=other.violated or UNNAMED)
            printer.print(Text(f"{model}: {title}", style=VIOLATION_STYLE))
            report.print_finding(other, ())
    for goal, path in result.witnesses:
        if path is not None:
            printer.print(Text(f"reachable in {quantity(len(path.steps) - 1, 'step')}: {goal}", style=NAME_STYLE))
            print_counterexample(printer, path, report.width, listing=listing or Listing.CHANGES)

    if report.is_abridged:
        printer.print(Text(FULL_HINT, FOLDED_STYLE))
    printer.print(statistics_line(result.stats, result.engine, result.seed, seconds))
    for line in (*_resource_lines(result, is_short=listing is None), *_coverage_lines(result)):
        printer.print(line)


def print_early_result(stream: TextIO, result: CheckResult) -> None:
    """Print a violation or error that random walks have found during a search."""
    report = _Report(stream, listing=None, bug=None)
    report.printer.print(Text(f"a random walk: {headline(result)}", style=VIOLATION_STYLE))
    report.print_finding(result, ())
    if result.error is not None:
        report.printer.print(str(result.error))
    report.printer.print("the search goes on to a shortest counterexample; Ctrl-C stops it and reports this one")


def print_failed_lemma(stream: TextIO, result: CheckResult) -> None:
    """Say which lemma is violated and why, while the check goes on. The final report has the steps."""
    report = _Report(stream, listing=None, bug=None)
    place = "" if result.hunted_in is None else f" with {result.hunted_in}"
    report.printer.print(Text(f"the lemma {result.violated} is violated{place}", style=VIOLATION_STYLE))
    report.print_short_answer(result)
    report.printer.print("the check goes on to look for harm; Ctrl-C stops it and reports the lemma")


class _Report:
    """Prints the findings of one check."""

    def __init__(self, stream: TextIO, listing: Listing | None, bug: str | None) -> None:
        self.printer = Printer(stream)
        self.width = width_of(stream)
        self.is_abridged = False
        """True once a counterexample or an explanation has been shortened."""
        self._listing = listing
        self._bug = bug

    def print_finding(self, finding: CheckResult | Violation, scope: Iterable[Text | str]) -> None:
        """Print the answer, the lines of `scope`, and the behaviour."""
        counterexample = finding.counterexample
        explanation = finding.explanation
        if counterexample is None or explanation is None:
            self._print_bug(finding)
            self._print_context(finding, scope)
            print_counterexample(self.printer, counterexample, self.width, listing=self._listing or Listing.CHANGES)
            print_explanation(self.printer, explanation, self.width)
            return

        from .page import finding_run

        run = finding_run(finding, self._bug)
        self._print_answer(finding, run)
        self._print_context(finding, scope)
        # Only an answer says which values matter, so without one nothing is left out.
        is_short = self._listing is None and run.answer is not None
        marks = _marks(finding.verdict, counterexample, explanation)
        self.printer.print()
        self._print_wrapped(self._step_lines(run, counterexample, marks, is_short))
        self.printer.print()
        if is_short and explanation.is_complete:
            self.is_abridged = True
        else:
            print_explanation(self.printer, explanation, self.width)

    def print_short_answer(self, finding: CheckResult) -> None:
        """Print only the answer, if the finding has one."""
        if finding.counterexample is not None and finding.explanation is not None:
            from .page import finding_run

            self._print_answer(finding, finding_run(finding, self._bug))

    def _print_answer(self, finding: CheckResult | Violation, run: ShownRun) -> None:
        from .answer_text import answer_lines, departure_lines

        if run.answer is not None:
            if finding.verdict is Verdict.DEADLOCK:
                self.printer.print("  no action is enabled:")
            self._print_wrapped(answer_lines(run.answer, self.width))
        self._print_bug(finding)
        if self._bug is None:
            self._print_wrapped(departure_lines(run.departures, self.width))

    def _print_bug(self, finding: CheckResult | Violation) -> None:
        if self._bug is not None and isinstance(finding, CheckResult) and finding.violations:
            self._print_wrapped([Text(f"  seeded bug: {self._bug}")])

    def _print_context(self, finding: CheckResult | Violation, scope: Iterable[Text | str]) -> None:
        for line in scope:
            self.printer.print(line)
        if isinstance(finding, CheckResult):
            self._print_place(finding)

    def _print_place(self, result: CheckResult) -> None:
        """Print the false assumption, or the dead end of a trace specification."""
        if result.violated_at is not None:
            self.printer.print("\n".join(excerpt(result.violated_at)))
        if result.dead_end is not None:
            from .explanation_text import dead_end_lines

            self._print_wrapped(dead_end_lines(result.dead_end))

    def _step_lines(
        self, run: ShownRun, counterexample: Counterexample, marks: dict[int, str], is_short: bool
    ) -> Iterator[Text]:
        if is_short and len(counterexample.steps) > 1:
            from .timeline_text import TimelineText

            return TimelineText(run, counterexample, self.width).lines(marks)
        listing = self._listing or Listing.CHANGES
        return counterexample_lines(counterexample, listing=listing, width=self.width, marks=marks)

    def _print_wrapped(self, lines: Iterable[Text]) -> None:
        _print_wrapped(self.printer, lines, self.width)


def _marks(verdict: Verdict, counterexample: Counterexample, explanation: Explanation) -> dict[int, str]:
    """Return the remarks on the steps that need a seeded bug, start the loop or are the violation, by their index."""
    remarks = [(departure.state, "needs the bug") for departure in explanation.departures]
    remarks += loop_mark(counterexample).items()
    if counterexample.loop is None:
        remarks.append((len(counterexample.steps) - 1, "deadlock" if verdict is Verdict.DEADLOCK else "violation"))
    return {step: ", ".join(text for index, text in remarks if index == step) for step, _ in remarks}


def _scope_lines(result: CheckResult, *, is_short: bool) -> Iterator[Text | str]:
    """Say what the verdict covers, and what it does not."""
    for name, reason in result.untested:
        yield Text(f"  not tested: {' '.join(name.split())}, since {reason}", style=UNTESTED_STYLE)
    yield from checked_lines(result.checked, is_short=is_short) if result.checked else failure_lines(result)
    if result.comparison is not None:
        from .comparison import comparison_lines

        yield from comparison_lines(result.comparison)
    yield from (f"  bound: {bound}" for bound in result.bounds)


def _resource_lines(result: CheckResult, *, is_short: bool) -> Iterator[str]:
    """Yield the use of memory. A short report has only what may limit the verdict, and the use of a disk."""
    fingerprints = result.stats.fingerprints
    if fingerprints is not None:
        is_notable = fingerprints.calculated > NOTABLE_COLLISION_CHANCE and not result.violations
        if is_notable or not is_short:
            yield collision_line(fingerprints)
    usage = result.stats.usage
    if usage is not None and (not is_short or usage.disk_bytes):
        yield usage_text(usage)


def _coverage_lines(result: CheckResult) -> Iterator[Text | str]:
    if result.coverage is not None:
        from .coverage import coverage_lines

        yield from coverage_lines(result.stats, result.coverage)
    if result.why is not None:
        from .coverage import why_lines

        yield from why_lines(result.why)


def print_counterexample(
    printer: Printer,
    counterexample: Counterexample | None,
    width: int,
    start: str = INITIAL,
    listing: Listing = Listing.CHANGES,
) -> None:
    """Print a counterexample, if there is one, between blank lines."""
    if counterexample is None:
        return
    printer.print()
    _print_wrapped(printer, counterexample_lines(counterexample, listing=listing, width=width, start=start), width)
    printer.print()


def print_explanation(printer: Printer, explanation: Explanation | None, width: int) -> None:
    """Print an explanation, if there is one, followed by a blank line."""
    if explanation is None:
        return
    from .explanation_text import explanation_lines

    lines = list(explanation_lines(explanation))
    _print_wrapped(printer, lines, width)
    if lines:
        printer.print()


def _print_wrapped(printer: Printer, lines: Iterable[Text], width: int) -> None:
    for line in lines:
        for part in wrapped(line, width):
            printer.print(part)


def collision_line(fingerprints: Fingerprints) -> str:
    """Describe the fingerprint table: its width, its size, and the probability that a collision hid a state."""
    size = f"{fingerprints.table_bytes / 1e6:,.1f} MB"
    if fingerprints.bits is None:
        return f"states compared in full, {size}"
    chance = f"chance that a state was missed: {fingerprints.calculated:.1e} calculated"
    if fingerprints.observed is not None:
        chance += f", {fingerprints.observed:.1e} observed"
    return f"{fingerprints.bits}-bit fingerprints, {size}; {chance}"
