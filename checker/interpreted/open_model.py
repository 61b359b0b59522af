"""Opens a model for evaluation. Every command that evaluates one starts here."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from ...model.diagnostics import ConfigError, SpecError
from ...model.problem import Problem
from ...model.structs import replace
from ...model.values.order import StringOrder, set_string_order
from ...model.values.steps import DeadlineExceeded, deadline
from .failures import false_assumption, prepared_interpreter
from .program import Program
from .startup import create_startup_strings

WARNING_SECONDS = 1.0
"""The time for the assumptions in a command that only warns of them."""


class OpenModel:
    """A model with its order of strings and its program. Its values are valid only while that order is current.

    The order is current until another model is opened, and inside `with model.active()`. Pass `order` if the problem
    already holds values that depend on one.
    """

    def __init__(
        self, problem: Problem, make_program: Callable[[Problem], Program] = Program, order: StringOrder | None = None
    ) -> None:
        self.problem, self.order = problem, order or set_string_order(problem.strings)
        with self.order.installed():
            self.program = make_program(problem)

    def start(self) -> OpenModel:
        """Evaluate what TLC evaluates at start-up. Call this before any other evaluation."""
        with self.active():
            create_startup_strings(self.program)
        return self

    @contextmanager
    def active(self) -> Iterator[Program]:
        """Inside the block, use this model's order of strings, and make other threads wait. Blocks may be nested."""
        with self.order.installed(), prepared_interpreter():
            yield self.program

    def require_assumptions(self) -> None:
        """Raise SpecError if an ASSUME is FALSE."""
        with self.active():
            if (assumption := false_assumption(self.program)) is not None:
                from ..analysis.conjuncts import conjuncts

                parts = list(conjuncts(self.program, assumption.expr))
                if len(parts) > 1 and not self.program.analysis.facts(assumption.expr).impure:
                    narrowed = [replace(assumption, expr=part, span=part.span) for part in parts]
                    assumption = false_assumption(self.program, narrowed) or assumption
                raise ConfigError("this assumption is FALSE", assumption.span, hint="check the values of the constants")

    def assumption_warnings(self) -> list[str]:
        """Warn of an ASSUME that does not hold. Slow ones and those with effects are left to a check."""
        with self.active() as program, suppress(DeadlineExceeded), deadline(WARNING_SECONDS):
            for one in self.problem.module.assumptions:
                try:
                    if not program.analysis.facts(one.expr).impure and false_assumption(program, [one]):
                        return [f"the assumption at {one.span.place} is FALSE"]
                except SpecError as error:
                    return [f"the assumption at {one.span.place} cannot be evaluated: {error.message}"]
        return []
