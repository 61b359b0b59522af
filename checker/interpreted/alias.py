"""ALIAS: replaces each state of a counterexample with the record that the alias evaluates to.

As in TLC (tlc2/tool/impl/Tool.java, evalAlias), the alias is evaluated on a state and its successor. If the
counterexample ends in a loop, the successor of its last state is the first state of the loop. Otherwise the last state
is its own successor. If the alias's value is not a record, the state is shown unchanged. If the evaluation fails, the
state gets an extra variable with the error message.
"""

from __future__ import annotations

from itertools import pairwise

from ...model.semantics import ir
from ...model.structs import replace
from ...model.values import is_function
from ..results.check_result import Counterexample, Step
from .failures import reproduced
from .program import Program, State
from .runtime import EVALUATION_FAILURES

ERROR_FIELD = "_ALIASEvalError"


class Alias:
    """The compiled ALIAS expression of a model."""

    def __init__(self, program: Program, expr: ir.Expr) -> None:
        self.program = program
        self.expr = expr
        self._value = program.compile_value(expr, action=True)

    def shown(self, counterexample: Counterexample) -> Counterexample:
        """Return the counterexample with the alias applied to each state."""
        states = [tuple(step.state.values()) for step in counterexample.steps]
        if not states:
            return counterexample
        last = -1 if counterexample.loop is None else counterexample.loop
        steps: list[Step] = []
        for step, (state, successor) in zip(counterexample.steps, pairwise([*states, states[last]]), strict=True):
            with self.program.progress.along(counterexample.steps[: len(steps) + 1]):
                steps.append(replace(step, state=self._fields(step, state, successor)))
        return replace(counterexample, steps=tuple(steps))

    def _fields(self, step: Step, state: State, successor: State) -> dict[str, object]:
        try:
            value = self._value(state, successor)
        except EVALUATION_FAILURES as failure:
            again = lambda checked: checked.compile_value(self.expr, action=True)(state, successor)  # noqa: E731
            return {**step.state, ERROR_FIELD: reproduced(failure, self.program, again).message}
        if not is_function(value) or not all(type(key) is str for key in value[0]):
            return step.state
        return {name: value[position] for name, position in value[0].items()} or step.state
