"""Converts a behaviour to the JSON of `--compact`: the first state in full, and then only what each step changes.

The changes are those of the text report, without its limit on their number. Values are in TLA+ notation, which is
shorter than the Informal Trace Format.
"""

from __future__ import annotations

from collections.abc import Mapping

from ...model.values import show
from ..results.check_result import Counterexample, Step
from ..results.difference import Change, state_changes


def changes_object(counterexample: Counterexample) -> dict[str, object]:
    """Return the steps of a behaviour. An infinite one also has `loop`, and the step back to there as `closing`."""
    steps = counterexample.steps
    pairs = zip((None, *steps), steps, strict=False)
    # The keys of an explanation refer to a state by its index, and its sentences by its number, as the text does.
    numbered = [{"index": index, "number": index + 1, **_step_object(*pair)} for index, pair in enumerate(pairs)]
    trace: dict[str, object] = {"steps": numbered}
    if closing := counterexample.closing_step:
        trace |= {"loop": counterexample.loop, "closing": _step_object(steps[-1], closing)}
    return trace


def _step_object(before: Step | None, step: Step) -> dict[str, object]:
    labels = {
        "action": step.action,
        "arguments": _shown(step.arguments),
        "location": step.span and step.span.place,
        "watched": _shown(step.watched),
    }
    found = {key: value for key, value in labels.items() if value}
    if before is None:
        return {**found, "state": _shown(step.state)}
    return {**found, "changes": list(map(_change_object, state_changes(before.state, step.state)[0]))}


def _shown(values: Mapping[str, object]) -> dict[str, str]:
    return {name: show(value) for name, value in values.items()}


def _change_object(change: Change) -> dict[str, str]:
    keys = ("remove", "add") if change.is_element else ("delete", "insert") if change.moves_rest else ("from", "to")
    sides = zip(keys, (change.before, change.after), strict=True)
    return {"path": change.path, **{key: show(value) for key, value in sides if value is not None}}
