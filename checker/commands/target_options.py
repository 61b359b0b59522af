"""The options of commands that take a model as TARGET: `--config`, `--library`, `--constant` and the like."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

import click

from ...model.files import is_folder
from ..targets.catalog import CONSTANT


def _folders(context: click.Context, _option: click.Parameter, given: Sequence[str]) -> tuple[Path, ...]:
    """Split the values of `--library` into folders. Raise click.BadParameter if one does not exist."""
    folders = [Path(name) for value in given for name in value.split(os.pathsep) if name]
    for folder in folders:
        if folder.suffix == ".jar":
            raise click.BadParameter(f"{folder} is a jar file; the community modules need no option, leave it out")
        if not is_folder(folder) and not context.params.get("distributed"):  # only rank 0 needs the folder
            raise click.BadParameter(f"there is no folder {folder}")
    return tuple(folders)


def library_option(command: click.decorators.FC) -> click.decorators.FC:
    """Add `--library`, and TLC's name `-DTLA-Library` for it, to a command. Its value is a tuple of folders."""
    return click.option(
        "--library",
        "-DTLA-Library",
        multiple=True,
        callback=_folders,
        metavar="DIR",
        help=f"Look for modules in DIR too. For several folders, repeat it or separate them by `{os.pathsep}`.",
    )(command)


def config_option(command: click.decorators.FC) -> click.decorators.FC:
    """Add `--config` to a command."""
    return click.option(
        "--config",
        type=click.Path(path_type=Path, dir_okay=False),
        metavar="FILE",
        help="The configuration of the model.  [default: TARGET with the suffix .cfg]",
    )(command)


def target_options(command: click.decorators.FC) -> click.decorators.FC:
    """Add TARGET, `--config` and `--library` to a command. The command should pass their values to `find_target`."""
    return click.argument("target")(config_option(library_option(command)))


def _assignments(_context: click.Context, _option: click.Parameter, given: Sequence[str]) -> tuple[str, ...]:
    for text in given:
        if CONSTANT.match(text) is None:
            raise click.BadParameter(f"`{text}` does not assign a constant; write NAME=VALUE")
    return tuple(given)


def constant_option(command: click.decorators.FC) -> click.decorators.FC:
    """Add `--constant` to a command."""
    return click.option(
        "--constant",
        "constants",
        multiple=True,
        callback=_assignments,
        metavar="NAME=VALUE",
        help="Give a constant another value than the configuration does. May be repeated.",
    )(command)


def only_once(_context: click.Context, _option: click.Parameter, given: Sequence[object]) -> object:
    """Return the value of an option that is declared with `multiple=True`, but may be given at most once."""
    if len(given) > 1:
        raise click.BadParameter("it is given more than once")
    return given[0] if given else None


def cinit_option(command: click.decorators.FC) -> click.decorators.FC:
    """Add `--cinit` to a command."""
    return click.option(
        "--cinit",
        multiple=True,
        callback=only_once,
        metavar="NAME",
        help="In a symbolic check, let the unassigned constants have any values that satisfy the predicate NAME.",
    )(command)


invariant_option = click.option(
    "--invariant", "invariants", multiple=True, metavar="EXPR", help="Check this invariant too. May be repeated."
)
deadlock_option = click.option("--no-deadlock", is_flag=True, help="Do not report deadlocks.")
retranslate_option = click.option(
    "--retranslate", is_flag=True, help="Check the PlusCal algorithm, not its translation in the file."
)


def settings_options(command: click.decorators.FC) -> click.decorators.FC:
    """Add `--constant`, `--invariant` and `--property` to a command."""
    property_option = click.option(
        "--property", "properties", multiple=True, metavar="EXPR", help="Check this property too. May be repeated."
    )
    return constant_option(invariant_option(property_option(command)))
