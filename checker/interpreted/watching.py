"""Evaluates the expressions of `--watch` along a behaviour."""

from __future__ import annotations

from collections.abc import Callable

from ...model.diagnostics import SpecError
from ...model.semantics import ir
from ...model.structs import replace
from ...model.values.core import Value, written_out
from ..result import Counterexample
from .failures import checked_program
from .program import Program, State


def with_watches(program: Program, behaviour: Counterexample) -> Counterexample:
    """Fill in `Step.watched`. An expression with primes is evaluated on the step that leads to each state."""
    checked = checked_program(program)
    states = [tuple(step.state.values()) for step in behaviour.steps]
    columns = {one.name: _column(checked, one.expr, states) for one in program.problem.watches}
    steps = [
        replace(step, watched={name: column[index] for name, column in columns.items() if index in column})
        for index, step in enumerate(behaviour.steps)
    ]
    return replace(behaviour, steps=tuple(steps))


def _column(checked: Program, expr: ir.Expr, states: list[State]) -> dict[int, Value]:
    """Map the index of each state to the value there. A failed evaluation gives its message, as a string."""
    is_action = checked.problem.levels.level_of(expr) is ir.Level.ACTION
    evaluate: Callable[..., Value] | None = None
    values: dict[int, Value] = {}
    for index in range(is_action, len(states)):
        try:
            evaluate = evaluate or checked.compile_value(expr, action=is_action)
            values[index] = written_out(evaluate(*states[index - is_action : index + 1]))
        except SpecError as error:
            values[index] = f"error: {error.message}"
        except RecursionError:
            values[index] = "error: the evaluation recurses too deeply"
    return values
