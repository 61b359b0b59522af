"""Recovers the action arguments of a counterexample or a state graph, so that `Receive(m)` shows the value of m.

The search stores only the action of each step. This module generates the successors of each state again to find the
arguments. If several argument values give the same step, a counterexample shows the first one.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from ...model.diagnostics import SpecError
from ...model.structs import replace
from ...model.values.core import Value
from ..analysis.repeatable import unrepeatable_uses
from ..results.check_result import CheckResult, Counterexample, Step
from .program import Program, State
from .reduction import Identity
from .runtime import EVALUATION_FAILURES

MAX_GRAPH_STATES = 100_000
"""The largest state graph whose edges get arguments. Finding them costs as much as an interpreted search."""


class _Found(Exception):
    """Raised to stop generating successors once the step is found."""


def with_arguments(program: Program, result: CheckResult) -> CheckResult:
    """Return the result with the arguments of each action added to its counterexamples.

    This evaluates Next again, so it is skipped if Next depends on more than the state, or writes files.
    """
    next_action = program.problem.next
    found = [one for one in (result.counterexample, *(other.counterexample for other in result.violations)) if one]
    actions = {label.name for label in program.labels if label.parameters}
    if next_action is None or not any(step.action in actions for one in found for step in one.steps):
        return result
    if any(unrepeatable_uses(program, [next_action])):
        return result
    with program.registers.muted():
        lookup = _Lookup(_separate(program), actions)
        shown = {id(one): lookup.completed(one) for one in found}
    violations = tuple(replace(one, counterexample=shown[id(one.counterexample)]) for one in result.violations)
    first = result.counterexample and shown[id(result.counterexample)]
    return replace(result, counterexample=first, violations=violations)


def with_edge_arguments(program: Program, result: CheckResult, identity: Identity) -> CheckResult:
    """Return the result with the arguments of actions added to its state graph. `identity` must be empty."""
    graph, next_action = result.graph, program.problem.next
    assert graph is not None and next_action is not None
    if not any(label.parameters for label in program.labels) or any(unrepeatable_uses(program, [next_action])):
        return result
    if len(graph.states) > MAX_GRAPH_STATES:
        warning = f"the edges have no arguments, because the graph has more than {MAX_GRAPH_STATES:,} states"
        return replace(result, warnings=(*result.warnings, warning))
    separate = _separate(program)
    with program.registers.muted():
        successors = separate.compile_steps(next_action)
    arguments: dict[tuple[int, int, str], list[dict[str, object]]] = {}

    def number(state: State, unused: int) -> int:
        """Return the number of the equivalent state in the graph. A VIEW may be undefined outside the constraints."""
        with suppress(SpecError, *EVALUATION_FAILURES):
            return identity.number(tuple(program.interned[value] for value in state), unused)
        return -1

    for index, state in enumerate(graph.states):
        number(state, index)
    for origin in dict.fromkeys(graph.origins):
        found: list[tuple[State, int, tuple[Value, ...]]] = []
        with program.registers.muted(), suppress(SpecError, *EVALUATION_FAILURES):  # the search reports such errors
            successors(tuple(separate.interned[value] for value in graph.states[origin]), found.append)
        for successor, index, values in dict.fromkeys(found):
            label = separate.labels[index]
            if label.name and values:
                choices = arguments.setdefault((origin, number(successor, -1), label.name), [])
                if (choice := dict(zip(label.parameters, values, strict=True))) not in choices:
                    choices.append(choice)
    return replace(result, graph=replace(graph, arguments=arguments))


def _separate(program: Program) -> Program:
    """Create another program for the same check. It keeps the values of constants, which may be random."""
    separate = Program(program.problem, beside=program)
    separate.adopt_constants(program)
    return separate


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
