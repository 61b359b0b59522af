"""The options of commands that take a model as TARGET: `--config`, `--library`, `--constant` and the like."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import click

from ...model.files import is_folder
from ..targets.catalog import CONSTANT

Decorator = Callable[[Any], Any]


def combined(*options: Decorator) -> Decorator:
    """Return a decorator that adds several options to a command. The help lists them in this order."""

    def add(command: Any) -> Any:
        for option in reversed(options):
            command = option(command)
        return command

    return add


def _folders(context: click.Context, _option: click.Parameter, given: Sequence[str]) -> tuple[Path, ...]:
    """Split the values of `--library` into folders. Raise click.BadParameter if one does not exist."""
    folders = [Path(name) for value in given for name in value.split(os.pathsep) if name]
    for folder in folders:
        if folder.suffix == ".jar":
            raise click.BadParameter(f"{folder} is a jar file; the community modules need no option, leave it out")
        if not is_folder(folder) and not context.params.get("distributed"):  # only rank 0 needs the folder
            raise click.BadParameter(f"there is no folder {folder}")
    return tuple(folders)


library_option = click.option(
    "--library",
    "-DTLA-Library",
    multiple=True,
    callback=_folders,
    metavar="DIR",
    help=f"Look for modules in DIR too. For several folders, repeat it or separate them by `{os.pathsep}`.",
)


config_option = click.option(
    "--config",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help="The configuration of the model.  [default: TARGET with the suffix .cfg]",
)


target_options = combined(click.argument("target"), config_option, library_option)
"""Adds the values that a command passes to `find_target`."""


def _assignments(_context: click.Context, _option: click.Parameter, given: Sequence[str]) -> tuple[str, ...]:
    for text in given:
        if CONSTANT.match(text) is None:
            raise click.BadParameter(f"`{text}` does not assign a constant; write NAME=VALUE")
    return tuple(given)


constant_option = click.option(
    "--constant",
    "constants",
    multiple=True,
    callback=_assignments,
    metavar="NAME=VALUE",
    help="Give a constant another value than the configuration does. May be repeated.",
)


def only_once(_context: click.Context, _option: click.Parameter, given: Sequence[object]) -> object:
    """Return the value of an option that is declared with `multiple=True`, but may be given at most once."""
    if len(given) > 1:
        raise click.BadParameter("it is given more than once")
    return given[0] if given else None


cinit_option = click.option(
    "--cinit",
    multiple=True,
    callback=only_once,
    metavar="NAME",
    help="In a symbolic check, let the unassigned constants have any values that satisfy the predicate NAME.",
)


invariant_option = click.option(
    "--invariant", "invariants", multiple=True, metavar="EXPR", help="Check this invariant too. May be repeated."
)
deadlock_option = click.option("--no-deadlock", is_flag=True, help="Do not report deadlocks.")
retranslate_option = click.option(
    "--retranslate", is_flag=True, help="Check the PlusCal algorithm, not its translation in the file."
)


settings_options = combined(
    constant_option,
    invariant_option,
    click.option(
        "--property", "properties", multiple=True, metavar="EXPR", help="Check this property too. May be repeated."
    ),
)
