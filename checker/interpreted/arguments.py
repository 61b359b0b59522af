"""Recovers the action arguments of a counterexample, so that `Receive(m)` is shown with the value of m.

The search stores only the action of each step. This module generates the successors of each state again to find the
arguments. If several argument values give the same step, the first one is shown.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from ...model.diagnostics import SpecError
from ...model.structs import replace
from ...model.values.core import Value
from ..result import CheckResult, Counterexample, Step
from .program import Program, State
from .runtime import EVALUATION_FAILURES


class _Found(Exception):
    """Raised to stop generating successors once the step is found."""


def with_arguments(program: Program, result: CheckResult) -> CheckResult:
    """Return the result with the arguments of each action added to its counterexamples.

    This evaluates Next again, so it is skipped if Next has side effects or depends on more than the state.
    """
    next_action = program.problem.next
    found = [one for one in (result.counterexample, *(other.counterexample for other in result.violations)) if one]
    actions = {label.name for label in program.labels if label.parameters}
    if next_action is None or not any(step.action in actions for one in found for step in one.steps):
        return result
    if program.analysis.facts(next_action).impure:
        return result
    lookup = _Lookup(Program(program.problem, registers=program.registers), actions)
    shown = {id(one): lookup.completed(one) for one in found}
    violations = tuple(replace(one, counterexample=shown[id(one.counterexample)]) for one in result.violations)
    first = result.counterexample and shown[id(result.counterexample)]
    return replace(result, counterexample=first, violations=violations)


class _Lookup:
    def __init__(self, program: Program, actions: set[str]) -> None:
        assert program.problem.next is not None
        self.program = program
        self.actions = actions
        """The names of the actions that have parameters."""
        self.successors = program.compile_steps(program.problem.next)

    def completed(self, counterexample: Counterexample) -> Counterexample:
        """Return the counterexample with the arguments of each step filled in."""
        steps = counterexample.steps
        if counterexample.loop is None or not steps:
            return replace(counterexample, steps=tuple(self._steps(steps)))
        closing = replace(steps[counterexample.loop], action=counterexample.closing_action)
        *completed, last = self._steps((*steps, closing))
        return replace(counterexample, steps=tuple(completed), closing_arguments=last.arguments)

    def _steps(self, steps: tuple[Step, ...]) -> Iterator[Step]:
        before: State | None = None
        for step in steps:
            after = tuple(step.state.values())
            if before is not None and step.action in self.actions:
                step = replace(step, arguments=self._arguments(before, after, step.action))
            yield step
            before = after

    def _arguments(self, before: State, after: State, action: str | None) -> dict[str, object]:
        found: dict[str, object] = {}

        def look(step: tuple[State, int, tuple[Value, ...]]) -> None:
            label = self.program.labels[step[1]]
            if step[0] == after and label.name == action:
                found.update(zip(label.parameters, step[2], strict=True))
                raise _Found

        # Ignore evaluation errors while the successors are generated again: the search itself reports such errors.
        with suppress(_Found, SpecError, *EVALUATION_FAILURES):
            self.successors(before, look)
        return found
