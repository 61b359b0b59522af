"""Prints the human-readable report of a check: the verdict, statistics, and the counterexample as a diff per step.

Colour and emphasis are used only on a terminal.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, TextIO

from ...model.diagnostics import excerpt, quantity
from ...model.values.text import brief
from ..results.check_result import CheckResult, Counterexample, Fingerprints, Stats, Step, Verdict
from ..results.difference import Change, state_changes
from ..results.python_values import show_value
from .checked import checked_lines, failure_lines
from .layout import DEFAULT_WIDTH, queries_text, short_place, usage_text, width_of, wrapped
from .styled import PLAIN, Printer, Style, Text

if TYPE_CHECKING:
    from ..results.explanation import Explanation

HEADLINES = {
    Verdict.PASS: "no error found",
    Verdict.ASSUMPTION: "assumption {violated} is false",
    Verdict.DEADLOCK: "deadlock",
    Verdict.INVARIANT: "invariant {violated} is violated",
    Verdict.ACTION: "action property {violated} is violated",
    Verdict.PROPERTY: "property {violated} is violated",
    Verdict.ASSERT: "an assertion failed",
    Verdict.ERROR: "stopped by an error",
    Verdict.INCOMPLETE: "stopped before the end, nothing violated so far",
}
NAME_STYLE: Style = {"bold": True}
ACTION_STYLE: Style = {"bold": True, "fg": "cyan"}
PLACE_STYLE = FOLDED_STYLE = Style(dim=True)
GAINED_STYLE: Style = {"fg": "green"}
LOST_STYLE: Style = {"fg": "red"}
VERDICT_STYLES: dict[Verdict, Style] = {
    Verdict.PASS: {"bold": True, "fg": "green"},
    Verdict.INCOMPLETE: {"bold": True, "fg": "yellow"},
}
VIOLATION_STYLE: Style = {"bold": True, "fg": "red"}
UNTESTED_STYLE: Style = {"bold": True, "fg": "yellow"}
INDENT = "     "
MAX_CHANGES = 40
"""Maximum number of changes shown for one step."""
ONLY_A_LEMMA = "it is a lemma, not a safety property"
UNNAMED = "(unnamed)"
INITIAL = "initial state"


def print_result(
    stream: TextIO,
    result: CheckResult,
    model: str,
    *,
    changes_only: bool = False,
    bug: str | None = None,
    title: str | None = None,
) -> None:
    """Print the result of checking `model`. An error in the result is not printed, as it belongs on standard error.

    With `changes_only`, each counterexample step shows the full values of the variables that changed. `title`
    replaces the usual phrase for the verdict.
    """
    printer = Printer(stream)
    title = title or headline(result)
    printer.print(Text(f"{model}: {title}", style=VERDICT_STYLES.get(result.verdict, VIOLATION_STYLE)))
    _print_scope(printer, result)
    if bug is not None and result.violations:
        for line in wrapped(Text(f"seeded bug: {bug}"), width_of(stream)):
            printer.print(line)
    if result.violated_at is not None:
        printer.print("\n".join(excerpt(result.violated_at)))
    if result.dead_end is not None:
        from .explanation_text import dead_end_lines

        for line in dead_end_lines(result.dead_end):
            for part in wrapped(line, width_of(stream)):
                printer.print(part)

    _print_behaviours(printer, result, model, changes_only, width_of(stream))
    _print_statistics(printer, result)


def _print_scope(printer: Printer, result: CheckResult) -> None:
    """Print what the verdict covers, and what it does not."""
    for name, reason in result.untested:
        printer.print(Text(f"  not tested: {' '.join(name.split())}, since {reason}", style=UNTESTED_STYLE))
    lines = checked_lines(result.checked) if result.checked else failure_lines(result)
    for line in lines:
        printer.print(line)
    for bound in result.bounds:
        printer.print(f"  bound: {bound}")


def _print_behaviours(printer: Printer, result: CheckResult, model: str, changes_only: bool, width: int) -> None:
    """Print the counterexample, those of further violations, and the paths to the goals of `--reachable`."""
    print_counterexample(printer, result.counterexample, changes_only, width)
    print_explanation(printer, result.explanation, width)
    for other in result.violations:
        if other.counterexample is result.counterexample:
            continue
        title = HEADLINES[other.verdict].format(violated=other.violated or UNNAMED)
        printer.print(Text(f"{model}: {title}", style=VIOLATION_STYLE))
        print_counterexample(printer, other.counterexample, changes_only, width)
        print_explanation(printer, other.explanation, width)
    for goal, path in result.witnesses:
        if path is not None:
            printer.print(Text(f"reachable in {quantity(len(path.steps) - 1, 'step')}: {goal}", style=NAME_STYLE))
            print_counterexample(printer, path, changes_only, width)


def _print_statistics(printer: Printer, result: CheckResult) -> None:
    printer.print(statistics_line(result.stats, result.engine, result.seed))
    if result.stats.fingerprints is not None:
        printer.print(collision_line(result.stats.fingerprints))
    if result.stats.usage is not None:
        printer.print(usage_text(result.stats.usage))
    if result.coverage is not None:
        from .coverage import coverage_lines

        for line in coverage_lines(result.stats, result.coverage):
            printer.print(line)
    if result.why is not None:
        from .coverage import why_lines

        for line in why_lines(result.why):
            printer.print(line)


def print_early_result(stream: TextIO, result: CheckResult) -> None:
    """Print a violation or error that random walks have found during a search."""
    printer = Printer(stream)
    width = width_of(stream)
    printer.print(Text(f"a random walk: {headline(result)}", style=VIOLATION_STYLE))
    print_counterexample(printer, result.counterexample, False, width)
    print_explanation(printer, result.explanation, width)
    if result.error is not None:
        printer.print(str(result.error))
    printer.print("the search goes on to a shortest counterexample; Ctrl-C stops it and reports this one")


def headline(result: CheckResult) -> str:
    """Return the verdict as a short phrase."""
    # The verdict ASSUMPTION has four causes: an ASSUME, a goal of `--reachable`, a _POSSIBLE, or a POSTCONDITION.
    if result.verdict is Verdict.ASSUMPTION and result.violated_at is not None:
        name = f"the assumption {result.violated}" if result.violated else "an assumption"
        return f"{name} is false ({result.violated_at.place})"
    unreachable = [f"`{goal}`" for goal, path in result.witnesses if path is None]
    if result.verdict is Verdict.ASSUMPTION and unreachable:
        return f"no reachable state satisfies {' or '.join(unreachable)}"
    missing = [name for name, was_true in result.possible if not was_true]
    if result.verdict is Verdict.ASSUMPTION and result.violated in missing and not result.is_postcondition:
        were = "is not possible: it was" if len(missing) == 1 else "are not possible: they were"
        return f"{', '.join(missing)} {were} never TRUE"
    if result.is_postcondition:
        return f"the postcondition {result.violated} is false"
    if result.verdict is Verdict.INCOMPLETE:
        return _incomplete_headline(result)
    text = HEADLINES[result.verdict].format(violated=result.violated or UNNAMED)
    return f"{text}; {ONLY_A_LEMMA}" if result.violates_only_lemmas else text


def _incomplete_headline(result: CheckResult) -> str:
    stats = result.stats
    skipped = ", but not every property was checked" if result.unchecked else ""
    if skipped and stats.distinct and not stats.queue:  # The search itself has finished.
        return f"nothing violated{skipped}"
    if stats.behaviours is not None:
        return f"nothing violated in {quantity(stats.behaviours, 'random behaviour')}{skipped}"
    if stats.queries is not None and stats.depth:
        steps = quantity(stats.depth - 1, "step")
        return f"nothing violated up to depth {stats.depth:,} ({steps}); longer behaviours were not checked"
    if not stats.generated:
        return "stopped before the search began"
    return HEADLINES[Verdict.INCOMPLETE]


def print_counterexample(
    printer: Printer, counterexample: Counterexample | None, changes_only: bool, width: int, start: str = INITIAL
) -> None:
    """Print a counterexample, if there is one, between blank lines."""
    if counterexample is None:
        return
    printer.print()
    for line in counterexample_lines(counterexample, changes_only=changes_only, width=width, start=start):
        for part in wrapped(line, width):
            printer.print(part)
    printer.print()


def print_explanation(printer: Printer, explanation: Explanation | None, width: int) -> None:
    """Print an explanation, if there is one, followed by a blank line."""
    if explanation is None:
        return
    from .explanation_text import explanation_lines

    lines = list(explanation_lines(explanation))
    for line in lines:
        for part in wrapped(line, width):
            printer.print(part)
    if lines:
        printer.print()


def statistics_line(stats: Stats, engine: str, seed: int | None = None) -> str:
    """Format statistics as `12 states generated, 7 distinct, depth 4, 0 on queue; 0.1 s, 120 states/s, interpreted`.

    For a simulation: `5 behaviours of up to 11 states, 300 states generated, seed 42; 0.1 s, …`.
    """
    if stats.queries is not None:
        return f"depth {stats.depth}, {queries_text(stats.queries)}; {stats.seconds:.1f} s, {engine}"
    rate = f"{stats.generated / stats.seconds:,.0f} states/s, " if stats.seconds > 0 else ""
    generated = f"{quantity(stats.generated, 'state')} generated"
    if stats.behaviours is not None:
        behaviours = quantity(stats.behaviours, "behaviour")
        counts = f"{behaviours} of up to {quantity(stats.depth, 'state')}, {generated}"
        if seed is not None:
            counts += f", seed {seed}"
    else:
        counts = f"{generated}, {stats.distinct:,} distinct, depth {stats.depth}, {stats.queue:,} on queue"
    return f"{counts}; {stats.seconds:.1f} s, {rate}{engine}"


def collision_line(fingerprints: Fingerprints) -> str:
    """Describe the fingerprint table: its width, its size, and the probability that a collision hid a state."""
    size = f"{fingerprints.table_bytes / 1e6:,.1f} MB"
    if fingerprints.bits is None:
        return f"states compared in full, {size}"
    chance = f"chance that a state was missed: {fingerprints.calculated:.1e} calculated"
    if fingerprints.observed is not None:
        chance += f", {fingerprints.observed:.1e} observed"
    return f"{fingerprints.bits}-bit fingerprints, {size}; {chance}"


def counterexample_lines(
    counterexample: Counterexample, *, changes_only: bool = False, width: int = DEFAULT_WIDTH, start: str = INITIAL
) -> Iterator[Text]:
    """Yield the first state in full, under the title `start`, then each step's action and changes."""
    previous: Step | None = None
    for number, step in enumerate(counterexample.steps, 1):
        line = _step_line(number, step, start)
        if counterexample.loop == number - 1 and not counterexample.is_stuttering:
            line.append("  <- the loop starts here", style=ACTION_STYLE)
        yield line
        if changes_only:
            yield from _changed_variables(previous or Step({}), step)
        elif previous is None:
            yield from _whole_state_lines(step, width)
        else:
            yield from _difference_lines(previous, step)
        previous = step
    if counterexample.loop is not None:
        yield _loop_line(counterexample, counterexample.loop)


def _loop_line(counterexample: Counterexample, loop: int) -> Text:
    """Describe how an infinite behaviour continues after its last state: by stuttering or by looping back."""
    line = Text(f"{len(counterexample.steps) + 1:>3}  ")
    if counterexample.is_stuttering:
        line.append("stuttering", style=ACTION_STYLE)
        return line
    line.append(f"back to state {loop + 1}", style=ACTION_STYLE)
    assert counterexample.closing_action is not None
    line.append(f" by {called(counterexample.closing_action, counterexample.closing_arguments)}")
    if counterexample.closing_span is not None:
        line.append(f"  {short_place(counterexample.closing_span)}", style=PLACE_STYLE)
    return line


def _step_line(number: int, step: Step, start: str) -> Text:
    line = Text(f"{number:>3}  ")
    title = called(step.action, step.arguments) if step.action else start
    line.append(title, style=ACTION_STYLE)
    if step.span is not None:
        line.append(f"  {short_place(step.span)}", style=PLACE_STYLE)
    return line


def called(action: str, arguments: Mapping[str, object]) -> str:
    """Format an action call such as `Vote(a1, 0)`, abbreviating long arguments."""
    return f"{action}({', '.join(map(brief, arguments.values()))})" if arguments else action


def _whole_state_lines(step: Step, width: int) -> Iterator[Text]:
    from .tables import state_rows  # a passing check does not load it

    rows = []
    for name, text in state_rows(step.state, width - len(INDENT)):
        style = PLAIN if name else NAME_STYLE  # a row without a name is the heading of a table
        rows.append((name, Text(text, style)))
    return _aligned(rows)


def _changed_variables(before: Step, after: Step) -> Iterator[Text]:
    """Yield the variables that a step changed, with their new values, like TLC's -difftrace."""
    changed = [(name, value) for name, value in after.state.items() if before.state.get(name) != value]
    yield from _aligned([(name, Text(show_value(value))) for name, value in changed])


def _difference_lines(before: Step, after: Step) -> Iterator[Text]:
    changed, unchanged = state_changes(before.state, after.state)
    yield from _aligned([(change.path, _change_text(change)) for change in changed[:MAX_CHANGES]])
    if len(changed) > MAX_CHANGES:
        yield Text(f"{INDENT}and {len(changed) - MAX_CHANGES:,} more changes; --json shows all", style=FOLDED_STYLE)
    if not changed:
        yield Text(f"{INDENT}stuttering: nothing changed", style=FOLDED_STYLE)
    elif unchanged:
        yield Text(f"{INDENT}unchanged: {', '.join(unchanged)}", style=FOLDED_STYLE)


def _change_text(change: Change) -> Text:
    if change.before is None:
        text = Text(f"+ {show_value(change.after)}", style=GAINED_STYLE)
        if change.moves_rest:
            text.append("  (the rest moves up)", style=FOLDED_STYLE)
    elif change.after is None:
        text = Text(f"- {show_value(change.before)}", style=LOST_STYLE)
        if change.moves_rest:
            text.append("  (the rest moves down)", style=FOLDED_STYLE)
    else:
        text = Text(show_value(change.before), style=LOST_STYLE)
        text.append(" -> ", style=FOLDED_STYLE)
        text.append(show_value(change.after), style=GAINED_STYLE)
    return text


def _aligned(rows: list[tuple[str, Text]]) -> Iterator[Text]:
    """Yield `name  value` rows with the values aligned. A name that repeats the previous row's is left blank."""
    width = max((len(name) for name, _ in rows), default=0)
    previous = ""
    for name, value in rows:
        line = Text(INDENT)
        label = "" if name == previous else name
        line.append(label.ljust(width), style=NAME_STYLE)
        line.append("  ")
        line.hanging = len(line.plain) + 3
        line.append_text(value)
        yield line
        previous = name
