"""Says how a protocol's copy differs from the original, and what the check has shown of each edit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...model.diagnostics import quantity
from ..results.check_result import Comparison, EditReport, Exercise, NewStep, ProofReport

MAX_LISTED = 8
"""The most definitions of a module, or changes of a step, that are listed."""
EXERCISES = {
    Exercise.EXERCISED: "a walk has taken a step that it adds",
    Exercise.REMOVES_STEPS: "it only removes steps",
    Exercise.EQUIVALENT: "it says the same in other words",
    Exercise.AS_WRITTEN: "it is in no step, and is checked as you wrote it",
    Exercise.NARROWS: "it is stricter, and no walk met a step that it adds",
    Exercise.NOT_REACHED: "no walk met a step that it adds",
    Exercise.COUNTS_NODES: "it adds steps by a count of its own, which may be wrong for more nodes",
    Exercise.MAY_BLOCK: "no liveness model has the steps that it removes",
    Exercise.IN_PROPERTY: "it is in no step, so the walks cannot tell where it changes a property",
    Exercise.NOT_COMPARED: "the walks could not be compared with the original",
    Exercise.NOT_HUNTED: "no hunt that uses it has run",
    Exercise.UNUSED: "no model of this check uses it",
}
REMEDIES = {
    Exercise.NARROWS: "try larger or other constants, or argue that it adds no step",
    Exercise.NOT_REACHED: "try larger or other constants, or argue that it adds no step",
    Exercise.COUNTS_NODES: "change the protocol's quorum rules instead, or argue that it is right for each size",
    Exercise.MAY_BLOCK: "add a liveness model in which it removes a step, or argue that it blocks nothing",
    Exercise.IN_PROPERTY: "try `--reachable` with a state that needs it",
    Exercise.NOT_COMPARED: "try `--reachable` with a state that needs it",
    Exercise.NOT_HUNTED: "try a hunt that uses it",
    Exercise.UNUSED: "try a model that uses it",
}
"""The advice for an edit that is not tested."""


def use_line(edit: EditReport) -> str:
    """Say which models use an edit."""
    models = f"models: {', '.join(edit.models)}" if edit.models else "no model"
    return f"the edit of {edit.name} in {edit.file} is used by {models}"


def comparison_lines(comparison: Comparison, *, has_passed: bool) -> Iterator[str]:
    if comparison.differences:
        files: dict[tuple[str, ...], list[str]] = {}
        for file, names in comparison.differences.items():
            files.setdefault(names, []).append(file)
        modules = (f"{_listed(names)} in {_listed(group)}" for names, group in files.items())
        yield f"  differs from {comparison.original}: {'; '.join(modules)}"
    elif comparison.original is not None:
        yield f"  no definition differs from {comparison.original}"
    if not has_passed:
        yield from _failure_lines(comparison)
        return
    yield from map(_edit_line, comparison.edits)
    yield from _step_lines(comparison)
    yield from _progress_lines(comparison)
    if comparison.quorums_meet_up_to:
        yield f"  the edited quorums meet with up to {comparison.quorums_meet_up_to} nodes"
    yield from map(_proof_line, comparison.proof_reports)

    efforts = []
    if comparison.brief_hunts:
        efforts.append(f"{quantity(len(comparison.brief_hunts), 'unchanged hunt')} took a tenth of the usual steps")
    if comparison.further_hunts:
        efforts.append(f"{quantity(len(comparison.further_hunts), 'further hunt')} sampled the edited modules")
    if efforts:
        yield f"  effort: {'; '.join(efforts)}"


def _failure_lines(comparison: Comparison) -> Iterator[str]:
    step = comparison.new_step
    if step is not None and step.action is None:
        yield "  the original forbids the initial state"
    elif step is not None:
        yield f"  the first step that the original forbids is step {step.number + 1}"  # the listing counts states
    elif comparison.compared_hunts:
        yield "  the original allows each step"
    yield from (f"  no comparison was made: {reason}" for reason in comparison.not_compared)


def _edit_line(edit: EditReport) -> str:
    assert edit.exercise is not None
    parts = [EXERCISES[edit.exercise] if edit.is_tested else f"not tested, since {EXERCISES[edit.exercise]}"]
    if edit.proved_by:
        parts.append(f"proved in {', '.join(edit.proved_by)}")
    if edit.fails:
        parts.append(f"its proof fails in {', '.join(edit.fails)}")
    return f"    {edit.name}: {'; '.join(parts if len(parts) > 1 else [*parts, 'nothing is proved of it'])}"


def _progress_lines(comparison: Comparison) -> Iterator[str]:
    liveness = list(dict.fromkeys(name for edit in comparison.edits for name in edit.liveness_models))
    witnesses = {name for edit in comparison.edits for name in edit.witness_models}
    parts = [f"liveness holds in {_listed(liveness)}"] if liveness else []
    if witnesses:
        parts.append(f"{quantity(len(witnesses), 'witness model')} still reached")
    if parts:
        yield f"  progress: {'; '.join(parts)}"


def _proof_line(proof: ProofReport) -> str:
    if proof.answer != ProofReport.PROVED:
        return f"  {proof.short_name} is {proof.answer}: {proof.reason}"
    extent = "the whole proof holds" if proof.actions is None else f"the step of {_listed(proof.actions)} holds"
    scope = f" ({proof.scope})" if proof.scope else ""
    return f"  {proof.short_name}: {extent}, which proves only {', '.join(proof.properties)}{scope}"


def _step_lines(comparison: Comparison) -> Iterator[str]:
    if comparison.new_step is not None:
        yield from _new_step_lines(comparison.new_step)
    elif comparison.compared_hunts:
        yield "  no walk met a step that the original forbids"
    extent = "some steps were not compared" if comparison.compared_hunts else "no comparison was made"
    yield from (f"  {extent}: {reason}" for reason in comparison.not_compared)


def _new_step_lines(step: NewStep) -> Iterator[str]:
    if step.action is None:
        yield f"  the copy has an initial state that the original forbids, with {step.scope}"
        return
    yield f"  the copy has steps that the original forbids; the earliest found is step {step.number} with {step.scope}:"
    yield f"    {step.action}: {_listed(step.changes)}"


def _listed(items: Sequence[str]) -> str:
    rest = len(items) - MAX_LISTED
    return ", ".join(items[:MAX_LISTED]) + (f" and {rest} more" if rest > 0 else "")
