"""The command `comitia`: what is typed, turned into calls of the packages that do the work, loaded when asked for.

Exit codes are those of `checker.result` (TLC's); 3 where a limit stopped a search with nothing violated, 130 where the
user did, 2 for a command line that makes no sense (and for a malformed trace), 255 for a target that does not exist.
"""

from __future__ import annotations

import importlib
import importlib.util
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import click

from ..model.diagnostics import InputError, InternalError, MemoryExhausted, SpecError
from ..model.structs import replace
from .catalog import Settings, Target, catalog, find_target
from .commands.check_options import ENGINES, Wishes, check_options
from .commands.check_options import read as read_options
from .commands.interrupts import STOP_REQUESTS, exit_code_of
from .commands.output import STANDARD_OUTPUT, require_output, require_output_folder, write_json, write_output
from .commands.target_options import settings_options, target_options
from .commands.tlc_flags import refuse_tlc_flags
from .workers import workers_option

if TYPE_CHECKING:
    from ..model.problem import Problem
    from .engine import Engine, Limits, Options, Simulation
    from .report.progress import ProgressLine
    from .result import CheckResult
    from .tlc import TlcResult

DIFFERENT_FROM_TLC = 1
MOUNTED = {
    "export": ".commands.export:export",
    "kills": ".commands.kills:kills",
    "prove": ".symbolic.commands:prove",
    "sweep": ".commands.sweep:sweep",
    "simulate": "..impl.commands:simulate",
    "attack": "..impl.commands:attack",
    "measure": "..impl.commands:measure",
    "cluster": "..impl.service_commands:cluster",
    "node": "..impl.service_commands:node",
    "client": "..impl.service_commands:client",
    "merge": "..impl.service_commands:merge",
    "coverage": ".conformance.coverage_command:coverage",
    "scenarios": ".commands.scenarios:scenarios",
    "validate": ".conformance.commands:validate",
}
"""Commands that live elsewhere: name → module (relative to this package) and attribute; no module, no command."""


class Commands(click.Group):
    """The commands of this file and the mounted ones; a SpecError of any becomes a message and its exit code.

    So do an interrupt at a moment when there is nothing to report, what the system refuses, and a bug of ours.
    """

    def list_commands(self, ctx: click.Context) -> list[str]:
        mounted = [name for name, place in MOUNTED.items() if _exists(place.partition(":")[0])]
        return sorted([*super().list_commands(ctx), *mounted])

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        place = MOUNTED.get(cmd_name)
        if place is None or not _exists(place.partition(":")[0]):
            return super().get_command(ctx, cmd_name)
        module, _, attribute = place.partition(":")
        command = getattr(importlib.import_module(module, __package__), attribute)
        assert isinstance(command, click.Command)
        return command

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        refuse_tlc_flags(args)
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> object:
        try:
            return super().invoke(ctx)
        except SpecError as error:
            click.echo(str(error), err=True)
            ctx.exit(error.exit_code)
        except KeyboardInterrupt as interrupt:
            ctx.exit(exit_code_of(interrupt))
        except MemoryError:
            told: SpecError = MemoryExhausted()
        except click.FileError as error:
            told = InputError(f"cannot open {error.ui_filename}: {error.message}")
        except OSError as error:
            if isinstance(error, BrokenPipeError):
                raise
            name = "" if error.filename is None else f"{os.fsdecode(error.filename)}: "
            told = InputError(f"{name}{error.strerror or error}")
        except (click.ClickException, click.exceptions.Exit, click.Abort):
            raise
        except Exception as error:
            told = InternalError(error)
        click.echo(str(told), err=True)
        ctx.exit(told.exit_code)


def _exists(module: str) -> bool:
    return importlib.util.find_spec(module, __package__) is not None


@click.group(cls=Commands, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="comitia", prog_name="comitia")
def main() -> None:
    """Consensus protocols specified in TLA+, model-checked, implemented, and held together by trace validation."""


# --- check -----------------------------------------------------------------------------------------------------------


@main.command(short_help="Check a model.")
@target_options
@settings_options
@check_options
@click.pass_context
def check(
    ctx: click.Context,
    target: str,
    config: Path | None,
    library: tuple[Path, ...],
    constants: tuple[str, ...],
    invariants: tuple[str, ...],
    properties: tuple[str, ...],
    **given: object,
) -> None:
    """Check TARGET: a .tla file, or a name from `comitia list`."""
    from .result import Verdict

    find = lambda: find_target(target, config, library, Settings(constants, invariants, properties))  # noqa: E731
    wishes = read_options(given)
    for file in (wishes.emit_cpp, wishes.json, wishes.itf, wishes.graph):
        require_output(file)
    if wishes.options.checkpointing is not None:
        require_output_folder(wishes.options.checkpointing.folder)
    if wishes.emit_cpp is not None:
        _emit_cpp(find(), wishes, wishes.emit_cpp)
        return
    with STOP_REQUESTS.stopping(wishes.interruption, wishes.seconds):
        result, name = _checked(target, find, wishes)
        STOP_REQUESTS.report()
        _report(result, name, wishes)
    stopped = STOP_REQUESTS.exit_code if result.verdict is Verdict.INCOMPLETE else None
    ctx.exit(result.exit_code if stopped is None else stopped)


def _checked(name: str, find: Callable[[], Target], wishes: Wishes) -> tuple[CheckResult, str]:
    """The result, whatever ended the check, and the name of the model; before it is found, the one that was given."""
    from .engine import Interrupted
    from .report.progress import ProgressLine
    from .result import CheckResult, Stats, Verdict

    progress = ProgressLine(sys.stderr)
    try:
        found = find()
        name = found.name
        result = _run(found, wishes, progress)
    except SpecError as error:
        result = CheckResult(Verdict.ERROR, progress.last or Stats(), wishes.engine, error=error)
    except Interrupted as interrupt:
        result = replace(interrupt.result, seed=wishes.simulation.seed if wishes.simulation else None)
    except KeyboardInterrupt:
        result = CheckResult(Verdict.INCOMPLETE, Stats(), wishes.engine)
    except (MemoryError, OSError, click.ClickException):
        raise  # `Commands` reports these
    except Exception as error:
        result = CheckResult(Verdict.ERROR, Stats(), wishes.engine, error=InternalError(error))
    finally:
        progress.clear()
    return result, name


def _run(target: Target, wishes: Wishes, progress: ProgressLine) -> CheckResult:
    engine = make_engine(wishes.engine, wishes.workers)
    if wishes.simulation is not None:
        return run_simulation(target, engine, wishes.simulation, progress, wishes.no_deadlock)
    return run_check(target, engine, wishes.limits, progress, wishes.no_deadlock, wishes.options)


def _emit_cpp(target: Target, wishes: Wishes, file: str) -> None:
    """Write what the compiled engine would compile. Raises SpecError where it declines the target."""
    from .compiled.engine import translation

    write_output(file, [translation(_problem(target, wishes.no_deadlock), wishes.options)])


def make_engine(name: str, workers: int) -> Engine:
    """The engine of that name (`auto` is the fastest there is)."""
    assert name in ENGINES
    if name == "interpreted":
        from .interpreted.engine import InterpretedEngine

        return InterpretedEngine()
    if name == "compiled":
        from .compiled.engine import CompiledEngine

        return CompiledEngine(workers)
    from .compiled.auto import AutoEngine

    return AutoEngine(workers)


def run_check(
    target: Target,
    engine: Engine,
    limits: Limits,
    observer: ProgressLine | None = None,
    no_deadlock: bool = False,
    options: Options | None = None,
) -> CheckResult:
    """Read the target and search its states, or check random behaviours where its model is one of these.

    Raises SpecError where it cannot be read.
    """
    from .engine import Options, Simulation

    if target.model is not None and target.model.simulate is not None:
        num, depth, seed = (target.model.simulate[key] for key in ("num", "depth", "seed"))
        return run_simulation(target, engine, Simulation(num, depth, seed), observer, no_deadlock)
    problem = _problem(target, no_deadlock)
    return _with_warnings(problem, engine.check(problem, limits, observer, options or Options()))


def run_simulation(
    target: Target,
    engine: Engine,
    simulation: Simulation,
    observer: ProgressLine | None = None,
    no_deadlock: bool = False,
) -> CheckResult:
    """Read the target and check random behaviours of it. Raises SpecError where it cannot be read."""
    problem = _problem(target, no_deadlock)
    return _with_warnings(problem, engine.simulate(problem, simulation, observer))


def _problem(target: Target, no_deadlock: bool) -> Problem:
    from .loading import load_problem

    problem = load_problem(target)
    if no_deadlock:
        problem.check_deadlock = False
    return problem


def _with_warnings(problem: Problem, result: CheckResult) -> CheckResult:
    return replace(result, warnings=(*problem.warnings, *result.warnings))


def _report(result: CheckResult, name: str, wishes: Wishes) -> None:
    for warning in result.warnings:
        click.echo(f"warning: {warning}", err=True)
    if wishes.json != STANDARD_OUTPUT and (result.error is None or result.stats.generated):
        from .report.terminal import print_result

        print_result(sys.stdout, result, name, changes_only=wishes.changes_only)
    if result.error is not None:
        sys.stdout.flush()
        click.echo(str(result.error), err=True)
    if wishes.json is not None:
        from .report.json_report import report_object

        write_json(wishes.json, report_object(result, name, all_violations=wishes.options.keep_going))
    if wishes.itf is not None:
        _write_itf(wishes.itf, result, name)
    if wishes.graph is not None and result.graph is None:
        click.echo(f"there is no state graph: {wishes.graph} is not written", err=True)
    elif wishes.graph is not None and result.graph is not None:
        from .report.graph import write_graph

        write_graph(wishes.graph, result.graph, name)


def _write_itf(file: str, result: CheckResult, name: str) -> None:
    from .report.itf import typed_itf

    if result.counterexample is None:
        click.echo(f"there is no counterexample: {file} is not written", err=True)
    else:
        write_json(file, typed_itf(result.counterexample, name))


# --- types -----------------------------------------------------------------------------------------------------------


@main.command(name="types", short_help="Show the types inferred for a model.")
@target_options
@click.option("--definitions", is_flag=True, help="Show the types of definitions and their parameters too.")
@click.option(
    "--json", "json_file", metavar="FILE|-", help="Write the types as JSON to FILE. With `-`, print only that."
)
def show_types(
    target: str, config: Path | None, library: tuple[Path, ...], definitions: bool, json_file: str | None
) -> None:
    """Show the type of each constant and variable of TARGET. If a type is not known, say why."""
    from ..model.types import infer_types
    from ..model.values import set_string_order
    from .interpreted.program import Program
    from .interpreted.startup import create_startup_strings
    from .report.types import types_lines, types_object

    require_output(json_file)
    found = find_target(target, config, library)
    problem = _problem(found, no_deadlock=False)
    set_string_order(problem.strings)
    program = Program(problem)
    create_startup_strings(program)
    types = infer_types(problem, program.constant_value)
    if json_file != STANDARD_OUTPUT:
        for line in types_lines(problem, types, definitions=definitions):
            click.echo(line)
    if json_file is not None:
        write_json(json_file, types_object(problem, types, found.name, definitions=definitions))


# --- list ------------------------------------------------------------------------------------------------------------


@main.command(name="list", short_help="List the models of the catalog.")
def list_models() -> None:
    """List the models that come with Comitia, with their expected verdict and number of distinct states.

    `*` marks the default model of a protocol.
    """
    rows = [("", "MODEL", "VERDICT", "DISTINCT", "MODULE")]
    for model in catalog():
        verdict = str(model.verdict) + (f" {model.violated}" if model.violated else "")
        distinct = "" if model.distinct is None else f"{model.distinct:,}"
        rows.append(("*" if model.default else "", model.name, verdict, distinct, model.module))
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    for mark, name, verdict, distinct, module in rows:
        line = f"{mark:1} {name:{widths[1]}}  {verdict:{widths[2]}}  {distinct:>{widths[3]}}  {module}"
        click.echo(line.rstrip())


# --- tlc -------------------------------------------------------------------------------------------------------------


@main.command(short_help="Compare the figures of TLC and Comitia.")
@target_options
@workers_option
@click.option("--no-deadlock", is_flag=True, help="Do not report deadlocks.")
@click.pass_context
def tlc(
    ctx: click.Context, target: str, config: Path | None, library: tuple[Path, ...], workers: int, no_deadlock: bool
) -> None:
    """Check TARGET with TLC and with Comitia and compare their figures. The exit code is 1 if they differ.

    With several workers, TLC's depth varies from run to run. So do its figures if something is violated.
    """
    import tempfile

    from .commands.export import files_for_tlc
    from .engine import Limits, Options
    from .tlc import run_tlc

    found = find_target(target, config, library)
    with tempfile.TemporaryDirectory(prefix="comitia-tlc-") as folder:
        theirs = run_tlc(
            *files_for_tlc(found, Path(folder)),
            check_deadlock=found.check_deadlock and not no_deadlock,
            workers=workers,
            library=found.library,
        )
    engine, options = make_engine("auto", workers), Options(vacuity=False)
    ours = run_check(found, engine, Limits(), no_deadlock=no_deadlock, options=options)
    is_equal = _print_comparison(ours, theirs)
    ctx.exit(0 if is_equal else DIFFERENT_FROM_TLC)


def _print_comparison(ours: CheckResult, theirs: TlcResult) -> bool:
    """The table of both; whether they agree on all but the time taken, and but the figures that TLC does not tell."""
    names_none = str(theirs.verdict) == "property" and theirs.violated is None  # as TLC 2.15 does
    rows = [
        ("verdict", str(ours.verdict), str(theirs.verdict)),
        ("violated", ours.violated or "", UNTOLD if names_none else theirs.violated or ""),
        ("generated", f"{ours.stats.generated:,}", _figure(theirs.generated)),
        ("distinct", f"{ours.stats.distinct:,}", _figure(theirs.distinct)),
        ("depth", f"{ours.stats.depth:,}", _figure(theirs.depth)),
    ]
    different = {name for name, our_figure, their_figure in rows if their_figure not in (our_figure, UNTOLD)}
    times = ("seconds", f"{ours.stats.seconds:.2f}", f"{theirs.seconds:.2f}")
    click.echo(f"{'':10} {'comitia':>20} {'TLC':>20}")
    for name, our_figure, their_figure in [*rows, times]:
        mark = "  differs" if name in different else ""
        click.echo(f"{name:10} {our_figure:>20} {their_figure:>20}{mark}")
    for message in (str(ours.error) if ours.error else "", theirs.message):
        if message:
            click.echo(f"\n{message}", err=True)
    return not different


UNTOLD = "?"
"""In place of a figure that TLC does not tell, as where an initial state violates an invariant."""


def _figure(number: int | None) -> str:
    return UNTOLD if number is None else f"{number:,}"
