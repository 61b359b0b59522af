"""The group `comitia prove`, and its command `quorums`, which proves statements for all cluster sizes.

Each claim is expected to be either proved or refuted. The exit code is 0 if z3 gives every expected answer. It is 1 if
an answer is unexpected or a claim's assumptions are unsatisfiable, and 3 if z3 cannot decide a claim.
"""

from __future__ import annotations

from collections.abc import Iterable

import click

from ...model import exit_codes
from ..symbolic.cardinality import Answer, CounterModel, Decision, decide
from ..symbolic.quorums import SECTIONS, Claim

SET_NAMES = {"A": "A", "B": "B", "X": "faulty"}
ASSUMED = (
    "Of n replicas at most f are faulty; n, f and the groups are arbitrary. Decided by z3 in linear integer\n"
    "arithmetic over the sizes of the regions of the Venn diagram of the groups and the faulty replicas; nothing\n"
    "else is assumed."
)


@click.group(short_help="Prove invariants, and statements about quorums.")
def prove() -> None:
    """Prove invariants, and statements about quorums, with z3."""


@prove.command(short_help="Prove that quorums intersect as the protocols require.")
@click.pass_context
def quorums(ctx: click.Context) -> None:
    """Prove for all n and f that quorums intersect as the protocols require, and show cases where they do not.

    The exit code is 0 if every claim holds, 1 if one is refuted, and 3 if one is not decided.
    """
    click.echo(ASSUMED)
    answers: list[bool | None] = []
    results: list[dict[str, object]] = []
    ctx.meta["report"] = {"claims": results}
    for title, claims in SECTIONS.items():
        click.echo(f"\n{title}")
        for claim in claims:
            decision = decide(claim.statement)
            answers.append(is_as_claimed(claim, decision))
            example = decision.counter_model and counter_model_line(decision.counter_model)
            results.append(
                {
                    "claim": claim.text,
                    "verdict": str(decision.answer),
                    "as_expected": answers[-1],
                    "counterexample": example,
                }
            )
            for line in report_lines(claim, decision):
                click.echo(line)
    ctx.exit(exit_code(answers))


def is_as_claimed(claim: Claim, decision: Decision) -> bool | None:
    """Return True if the solver's answer is the one that the claim expects, or None if it is undecided."""
    if decision.answer is Answer.UNDECIDED:
        return None
    return decision.answer is (Answer.PROVED if claim.holds else Answer.REFUTED)


def exit_code(answers: Iterable[bool | None]) -> int:
    """Return the exit code of `comitia prove`. Each answer is True (as expected), False, or None (undecided)."""
    answers = list(answers)
    if False in answers:
        return exit_codes.REFUTED
    return exit_codes.UNDECIDED if None in answers else exit_codes.SUCCESS


def report_lines(claim: Claim, decision: Decision) -> list[str]:
    """Return the report lines for one claim: the answer, and the counter-model if there is one."""
    mark = "" if is_as_claimed(claim, decision) else f"   (claimed: {'it holds' if claim.holds else 'it fails'})"
    lines = [f"  {decision.answer:9}  {claim.text}{mark}"]
    if decision.counter_model is not None:
        lines.append(f"  {'':9}  {counter_model_line(decision.counter_model)}")
    return lines


def counter_model_line(model: CounterModel) -> str:
    """Format a counter-model, listing each set's replicas by number."""
    sets = (f"{SET_NAMES[name]} = {{{', '.join(map(str, sorted(found)))}}}" for name, found in model.members.items())
    return f"n = {model.n}, f = {model.f}: {', '.join(sets)}"
