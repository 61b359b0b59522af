"""The state of `comitia repl`: the definitions typed so far, and a path through the model's states."""

from __future__ import annotations

from ...model.diagnostics import InputError, ParseError
from ...model.semantics.ir import Level
from ...model.source import Source
from ...model.syntax import tree
from ...model.syntax.parser import parse_expression, parse_module
from ...model.values import show
from ..interpreted.program import State
from ..report.terminal import called
from ..result import Step
from .session import Session

INPUT = "<input>"
HELP = """EXPR         evaluate an expression, in the current state if it reads variables
Name == EXPR define or redefine an operator
:state       show the current state; at first, it is the first initial state
:steps       list the steps from the current state
:take N      take step N of that list
:back        undo the last step
:quit        leave"""


class Repl:
    """Answers one input at a time."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._definitions: dict[str, tree.OperatorDefinition | tree.FunctionDefinition] = {}
        self._path: list[State] = []

    def answer(self, text: str) -> str:
        """Return the output for one input. Raise SpecError if it is wrong; the state is then unchanged."""
        with self._session.active():
            if text.lstrip().startswith(":"):
                return self._command(text.split())
            try:
                syntax = parse_expression(Source(INPUT, text))
            except ParseError:
                if "==" not in text:
                    raise
                return self._define(text)
            expr = self._session.resolved(_with_definitions(syntax, list(self._definitions.values())))
            is_constant = self._session.problem.levels.level_of(expr) is Level.CONSTANT
            return show(self._session.value(expr) if is_constant else self._session.value(expr, self._current()))

    def _define(self, text: str) -> str:
        units = parse_module(Source(INPUT, f"---- MODULE Input ----\n{text}\n====")).units
        added = [unit for unit in units if isinstance(unit, tree.OperatorDefinition | tree.FunctionDefinition)]
        if not added or len(added) < len(units):
            raise InputError("only operators and functions can be defined here", hint="use LET for RECURSIVE")
        definitions = self._definitions | {unit.name.name: unit for unit in added}
        self._session.resolved(_with_definitions(parse_expression(Source(INPUT, "TRUE")), list(definitions.values())))
        self._definitions = definitions
        return ""

    def _current(self) -> State:
        if not self._path:
            self._path = self._session.initial_states()[:1]
        if not self._path:
            raise InputError("the model has no initial state")
        return self._path[-1]

    def _command(self, words: list[str]) -> str:
        match words:
            case [":help"]:
                return HELP
            case [":state"]:
                pass
            case [":steps"]:
                steps = self._session.successors(self._current())
                lines = [f"{number:>3}  {_title(step)}" for number, step in enumerate(steps, 1)]
                return "\n".join(lines) or "no step is possible"
            case [":take", number]:
                steps = self._session.successors(self._current())
                if number not in map(str, range(1, len(steps) + 1)):
                    raise InputError(f"there is no step {number}", hint="`:steps` lists them")
                self._path.append(tuple(steps[int(number) - 1].state.values()))
            case [":back"]:
                if len(self._path) < 2:
                    raise InputError("there is no step to undo")
                self._path.pop()
            case _:
                raise InputError(f"unknown command `{' '.join(words)}`", hint="`:help` lists the commands")
        pairs = zip(self._session.variables, self._current(), strict=True)
        return "\n".join(f"{name} = {show(value)}" for name, value in pairs)


def _title(step: Step) -> str:
    return called(step.action or "", step.arguments)


def _with_definitions(body: tree.Expr, units: list[tree.OperatorDefinition | tree.FunctionDefinition]) -> tree.Expr:
    return tree.Let(body.span, tuple(units), body) if units else body
