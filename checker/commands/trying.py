"""The commands for trying things out: `comitia eval`, `repl` and `replay`."""

from __future__ import annotations

import importlib
import sys
from contextlib import suppress
from pathlib import Path

import click

from ...model import exit_codes
from ...model.diagnostics import ParseError, SpecError
from ...model.values import show, to_itf
from ..interactive.repl import Repl
from ..interactive.saved import read_trace, replay
from ..interactive.session import Session
from ..interpreted.watching import with_watches
from ..report.styled import Printer
from ..report.terminal import counterexample_lines
from ..report.watches import watch_lines
from ..results.check_result import EXIT_CODES, Verdict
from ..targets.catalog import Settings, find_target
from ..targets.settings import add_watches
from .check_options import watch_option
from .target_options import config_option, constant_option, library_option, target_options

Folders = tuple[Path, ...]


def _spec_options(command: click.decorators.FC) -> click.decorators.FC:
    spec = click.option("--spec", metavar="TARGET", help="Use the definitions and constants of this model.")
    return spec(config_option(library_option(constant_option(command))))


def _open(spec: str | None, config: Path | None, library: Folders, constants: tuple[str, ...]) -> Session:
    if spec is None:
        if config or library or constants:
            raise click.UsageError("--config, --library and --constant cannot be used without --spec")
        return Session.empty()
    session = Session.open(find_target(spec, config, library, Settings(constants)))
    for warning in session.assumption_warnings():
        click.echo(f"warning: {warning}", err=True)
    return session


@click.command(name="eval", short_help="Evaluate an expression.", context_settings={"ignore_unknown_options": True})
@click.argument("expression")
@_spec_options
def evaluate(
    expression: str, spec: str | None, config: Path | None, library: Folders, constants: tuple[str, ...]
) -> None:
    """Print the value of a constant TLA+ EXPRESSION. It may use Integers, Sequences, FiniteSets, Bags and TLC."""
    session = _open(spec, config, library, constants)
    with session.active():
        value = session.value(session.expression(expression))
        click.echo(text := show(value))
        click.get_current_context().meta["report"] = {"text": text, "value": to_itf(value)}


@click.command(short_help="Evaluate expressions and take steps interactively.")
@_spec_options
def repl(spec: str | None, config: Path | None, library: Folders, constants: tuple[str, ...]) -> None:
    """Read expressions, definitions and commands, and answer each. `:help` lists the commands.

    If the input is not a terminal, the exit code is that of the first error.
    """
    loop, is_terminal = Repl(_open(spec, config, library, constants)), sys.stdin.isatty()
    if is_terminal:
        with suppress(ImportError):  # line editing is optional
            importlib.import_module("readline")
        click.echo("`:help` lists the commands; `:quit` or Ctrl-D leaves.")
    text, code = "", 0
    while True:
        try:
            line = input(("...  " if text else "tla> ") if is_terminal else "")
        except EOFError:
            line = "" if text else ":quit"
        if line.strip() == ":quit":
            sys.exit(0 if is_terminal else code)
        text = f"{text}\n{line}" if text else line
        try:
            if text.strip() and (answer := loop.answer(text)):
                click.echo(answer)
        except SpecError as error:
            if isinstance(error, ParseError) and error.got == "the end of the text" and line.strip():
                continue  # the input goes on in the next line
            click.echo(str(error), err=True)
            code = code or error.exit_code
        text = ""


@click.command(name="replay", short_help="Replay a saved counterexample.")
@target_options
@click.argument("file", type=click.Path(path_type=Path))
@constant_option
@watch_option
def replay_saved(
    target: str, file: Path, config: Path | None, library: Folders, constants: tuple[str, ...], watch: tuple[str, ...]
) -> None:
    """Take the steps in FILE, which `comitia check --json` or `--itf` wrote, in the model TARGET.

    The exit code is 12 if a state violates an invariant, or else 1 if the model does not allow a step, which may be the
    one that closes a loop. Fairness, action properties and temporal properties are not checked.
    """
    session, trace = Session.open(find_target(target, config, library, Settings(constants))), read_trace(file)
    with session.active():
        session.require_assumptions()
        add_watches(session.problem, watch)
        replayed = replay(session, trace)
        behaviour, printer = with_watches(session.program, replayed.behaviour), Printer(sys.stdout)
        for line in (*counterexample_lines(behaviour), *watch_lines(behaviour)):
            printer.print(line)
        violated: dict[str, int] = {}
        for state in replayed.states:
            for invariant in session.violated(state):
                violated.setdefault(invariant.name, len(state))
    count, is_closed = len(replayed.states), behaviour.loop == trace.loop
    summary = f"\n{file}: the model allows {count} of {len(trace.states)} states"
    if trace.loop is not None and count == len(trace.states):
        back = f"the step back to state {trace.loop + 1}"
        summary += " and the loop; fairness is not checked" if is_closed else f", but not {back}"
    click.echo(summary)
    problem = session.problem
    if skipped := (*problem.initial_properties, *problem.action_properties, *problem.temporal_properties):
        names = ", ".join(dict.fromkeys(one.name for one in skipped))
        click.echo(f"warning: a replay checks only invariants, so it does not check {names}", err=True)
    for name, number in violated.items():
        click.echo(f"invariant {name} is violated in state {number}")
    is_whole = count == len(trace.states) and is_closed
    click.get_current_context().exit(
        EXIT_CODES[Verdict.INVARIANT] if violated else 0 if is_whole else exit_codes.REFUTED
    )
