"""The state of `comitia repl`: the definitions typed so far, and a path through the model's states."""

from __future__ import annotations

from ...model.diagnostics import ConfigError, InputError, ParseError
from ...model.semantics.ir import Level
from ...model.source import Source
from ...model.syntax import tree
from ...model.syntax.parser import parse_expression, parse_units
from ...model.values import show
from ..operators import Effect
from ..report.terminal import called
from ..results.check_result import Step
from .prefix import Prefix
from .session import Session

INPUT = "<input>"
HELP = """EXPR         evaluate an expression, in the current state if it reads variables
Name == EXPR define or redefine an operator; declare it RECURSIVE first if it calls itself
:state       show the current state; at first, it is the first initial state
:steps       list the steps from the current state
:take N      take step N of that list
:back        undo the last step
:quit        leave"""
Definition = tree.OperatorDefinition | tree.FunctionDefinition


class Repl:
    """Answers one input at a time."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._definitions: dict[str, Definition] = {}
        self._recursive: dict[str, tree.Parameter] = {}
        self._path: Prefix | None = None

    def answer(self, text: str) -> str:
        """Return the output for one input. Raise SpecError if it is wrong; the state is then unchanged."""
        with self._session.active():
            if text.lstrip().startswith(":"):
                return self._command(text.split())
            try:
                syntax = parse_expression(Source(INPUT, text))
            except ParseError:
                if "==" not in text and text.split()[:1] != ["RECURSIVE"]:
                    raise
                return self._define(text)
            return self._evaluate(syntax)

    def _evaluate(self, syntax: tree.Expr) -> str:
        session = self._session
        expr = session.resolved(_with_definitions(syntax, self._recursive, self._definitions))
        reads_path = session.problem.init is not None and session.program.analysis.facts(expr).impure is Effect.FULL
        if session.problem.levels.level_of(expr) is Level.CONSTANT and not reads_path:
            return show(session.value(expr))
        return show(session.value(expr, self._current()))

    def _define(self, text: str) -> str:
        recursive, definitions = dict(self._recursive), dict(self._definitions)
        for unit in parse_units(Source(INPUT, text)):
            if isinstance(unit, tree.Recursive):
                recursive |= {one.name: one for one in unit.declarations}
                definitions |= {one.name: _placeholder(one) for one in unit.declarations}
            elif isinstance(unit, Definition):
                definitions[unit.name.name] = unit
            else:
                raise InputError("only operators and functions can be defined here", unit.span)
        try:
            self._session.resolved(_with_definitions(parse_expression(Source(INPUT, "TRUE")), recursive, definitions))
        except ConfigError as error:
            if any(error.message == f"unknown name `{name}`" for name in definitions):
                error.hint = "an operator that is used before or in its definition must be declared RECURSIVE first"
            raise
        self._recursive, self._definitions = recursive, definitions
        return ""

    def _current(self) -> Prefix:
        self._path = self._path or next(iter(self._session.initial_states()), None)
        if self._path is None:
            raise InputError("the model has no initial state")
        return self._path

    def _command(self, words: list[str]) -> str:
        match words:
            case [":help"]:
                return HELP
            case [":state"]:
                pass
            case [":steps"]:
                steps = self._session.successors(self._current())
                lines = [f"{number:>3}  {_title(one.step)}" for number, one in enumerate(steps, 1)]
                return "\n".join(lines) or "no step is possible"
            case [":take", number]:
                steps = self._session.successors(self._current())
                if number not in map(str, range(1, len(steps) + 1)):
                    raise InputError(f"there is no step {number}", hint="`:steps` lists them")
                self._path = steps[int(number) - 1]
            case [":back"]:
                if self._path is None or self._path.before is None:
                    raise InputError("there is no step to undo")
                self._path = self._path.before
            case _:
                raise InputError(f"unknown command `{' '.join(words)}`", hint="`:help` lists the commands")
        return "\n".join(f"{name} = {show(value)}" for name, value in self._current().step.state.items())


def _title(step: Step) -> str:
    return called(step.action or "", step.arguments)


def _placeholder(declared: tree.Parameter) -> tree.OperatorDefinition:
    """Define a RECURSIVE operator as an error, until a later input gives its definition."""
    span = declared.span
    params = tuple(tree.Parameter(span, f"#{number}", 0) for number in range(declared.arity))
    message = show(f"{declared.name} is declared RECURSIVE, but is not defined yet")
    body = parse_expression(Source(INPUT, f"Assert(FALSE, {message})"))
    return tree.OperatorDefinition(span, tree.Ident(span, declared.name), params, body, False)


def _with_definitions(
    body: tree.Expr, recursive: dict[str, tree.Parameter], definitions: dict[str, Definition]
) -> tree.Expr:
    """Wrap an expression in a LET. Recursive operators are declared first and defined last, so they see all others."""
    units = [definitions[name] for name in sorted(definitions, key=recursive.__contains__)]
    declarations = [tree.Recursive(one.span, (one,)) for one in recursive.values()]
    return tree.Let(body.span, (*declarations, *units), body) if units else body
