"""Evaluates the expressions of `--watch` along a behaviour."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ...model.diagnostics import SpecError
from ...model.semantics import ir
from ...model.structs import replace
from ...model.values.core import Value, written_out
from ..results.check_result import Counterexample, Step
from .failures import checked_program
from .program import Program


def with_watches(program: Program, behaviour: Counterexample) -> Counterexample:
    """Fill in `Step.watched`. An expression with primes is evaluated on the step that leads to each state."""
    checked = checked_program(program)
    closing, count = behaviour.closing_step, len(behaviour.steps)
    columns = {one.name: _column(checked, one.expr, behaviour.steps, closing) for one in program.problem.watches}
    rows = [{name: column[index] for name, column in columns.items() if index in column} for index in range(count + 1)]
    steps = tuple(replace(step, watched=row) for step, row in zip(behaviour.steps, rows, strict=False))
    return replace(behaviour, steps=steps, closing_watched=rows[count])


def _column(checked: Program, expr: ir.Expr, steps: Sequence[Step], closing: Step | None) -> dict[int, Value]:
    """Map the index of each step to the value there. A failed evaluation gives its message, as a string."""
    is_action = checked.problem.levels.level_of(expr) is ir.Level.ACTION
    states = [tuple(step.state.values()) for step in ([*steps, closing] if is_action and closing else steps)]
    evaluate: Callable[..., Value] | None = None
    values: dict[int, Value] = {}
    so_far: list[Step] = []
    for index in range(is_action, len(states)):
        so_far.append(steps[index - is_action])
        try:
            evaluate = evaluate or checked.compile_value(expr, action=is_action)
            with checked.progress.along(so_far):
                values[index] = written_out(evaluate(*states[index - is_action : index + 1]))
        except SpecError as error:
            values[index] = f"error: {error.message}"
        except RecursionError:
            values[index] = "error: the evaluation recurses too deeply"
    return values
