"""`comitia coverage`: what several sets of traces cover of a specification together."""

from __future__ import annotations

from pathlib import Path

import click

from ..commands.output import require_output, write_json
from .coverage import coverage_lines, coverage_object, merged, percentage, read_coverage

BELOW_MINIMUM = 2
"""The exit code: together the traces check too little."""


@click.command(short_help="Merge files that `comitia validate --coverage` has written.")
@click.argument("files", metavar="FILE…", nargs=-1, required=True, type=click.Path(path_type=Path, dir_okay=False))
@click.option("--out", "out", metavar="FILE|-", help="Write what they cover together as JSON to FILE.")
@click.option(
    "--min-coverage", type=click.FloatRange(0, 100), metavar="PERCENT", help="Fail if less is covered: exit code 2."
)
@click.pass_context
def coverage(ctx: click.Context, files: tuple[Path, ...], out: str | None, min_coverage: float | None) -> None:
    """Show what the traces of several runs cover of a specification together."""
    require_output(out)
    modules = merged(read_coverage(file) for file in files)
    if out is not None:
        write_json(out, coverage_object(modules))
    if out != "-":
        for line in coverage_lines(modules):
            click.echo(line)
    ctx.exit(BELOW_MINIMUM if is_too_low(percentage(modules), min_coverage) else 0)


def is_too_low(percent: float, minimum: float | None) -> bool:
    """Whether less is covered than is asked for; says so."""
    if minimum is None or percent >= minimum:
        return False
    click.echo(f"the coverage is {percent:.1f} %, less than the {minimum:g} % asked for", err=True)
    return True
