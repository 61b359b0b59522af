"""Reads a behaviour that `comitia check --json` or `--itf` has saved, and finds its steps in a model."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from ...model.diagnostics import TraceError
from ...model.files import read_source
from ...model.values import from_itf, to_itf
from ..result import Step
from .session import Session


def read_states(path: Path) -> list[dict[str, Any]]:
    """Return the states of a saved behaviour as JSON data. Raise SpecError if the file has none."""
    return parse_states(read_source(path).text, str(path))


def parse_states(text: str, path: str) -> list[dict[str, Any]]:
    """Return the states in the text of a saved behaviour. Errors call the file `path`."""
    expected = "a file with a trace, from `comitia check --json` or `--itf`"
    try:
        data = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise TraceError(f"{path} is not JSON: {error}", expected=expected) from None
    trace = data.get("trace", data) if isinstance(data, dict) else None
    states = trace.get("states") if isinstance(trace, dict) else None
    if not (isinstance(states, list) and states and all(isinstance(state, dict) for state in states)):
        raise TraceError(f"{path} has no trace", expected=expected)
    return states


def replay(session: Session, states: list[dict[str, Any]]) -> list[Step]:
    """Return the steps of the model that match the saved states, up to the first state that it cannot reach."""
    steps: list[Step] = []
    for number, saved in enumerate(states, 1):
        if missing := [name for name in session.variables if name not in saved]:
            hint = "a trace that was saved with an ALIAS cannot be replayed"
            raise TraceError(f"state {number} has no value for {', '.join(missing)}", hint=hint)
        if steps:
            options = session.successors(tuple(steps[-1].state.values()), constrained=False)
        else:
            options = [session.initial_step(state) for state in session.initial_states(constrained=False)]
        # JSON writes a model value as a string, so compare both sides in that form.
        wanted = [from_itf(saved[name]) for name in session.variables]
        matches = [one for one in options if [from_itf(to_itf(value)) for value in one.state.values()] == wanted]
        if not matches:
            break
        meta = saved.get("#meta")
        action = meta.get("action") if isinstance(meta, dict) else None
        steps.append(next((one for one in matches if one.action == action), matches[0]))
    return steps
