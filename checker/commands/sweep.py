"""`comitia sweep`: checks one model with several values of its constants, and prints a row for each."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import click

from ...model import exit_codes
from ..engine.notices import warn
from ..report.summary import Summary
from ..targets.catalog import find_target
from .conventions import json_option
from .output import STANDARD_OUTPUT, protect_named_files, require_output, write_json
from .target_options import settings_options, target_options
from .variant_checks import Checks, run_checks
from .variants import combinations, parse_request, request_options, settings_of

HEADINGS = ("verdict", "violated", "distinct", "depth", "seconds")


@click.command(short_help="Check a model under several values of its constants.")
@target_options
@settings_options
@request_options
@click.option(
    "--until", type=click.Choice(["violated"]), help="Stop at the first violation. The exit code is 1 if there is none."
)
@json_option
@click.pass_context
def sweep(
    ctx: click.Context,
    target: str,
    config: Path | None,
    library: tuple[Path, ...],
    constants: tuple[str, ...],
    invariants: tuple[str, ...],
    properties: tuple[str, ...],
    until: str | None,
    json_file: str | None,
    **given: Any,
) -> None:
    """Check TARGET once for each combination of values, and print a table of the results.

    `--constant MaxTerm=1..3` stands for three values, `--constant 'Dropped={"Lock"},{"Quorum"}'` for two. A combination
    that cannot be evaluated gets the verdict `error`, and the others are still checked.
    """
    request, variants = parse_request(given), list(combinations(constants))

    def lead(checks: Checks) -> int:
        protect_named_files(target)
        require_output(json_file)
        settings = (settings_of(values, invariants, properties) for values in variants)
        results = checks(find_target(target, config, library, one) for one in settings)
        return _report(target, variants, results, until, json_file)

    ctx.exit(run_checks(lead, request, is_distributed=given["distributed"]))


def _report(
    target: str, variants: list[dict[str, str]], results: Iterable[Summary], until: str | None, json_file: str | None
) -> int:
    """Print each result as it arrives, and return the exit code."""
    names = list(variants[0])
    widths = [max(len(name), *(len(one[name]) for one in variants)) for name in names] + [10, 24, 12, 6, 8]
    rows: list[dict[str, Any]] = []
    if json_file != STANDARD_OUTPUT:
        click.echo(_line([*names, *HEADINGS], widths))
    is_found, code = False, 0
    for values, result in zip(variants, results, strict=True):
        columns = _columns(result)
        for warning in result.warnings:
            warn(warning)
        rows.append({"constants": values, **columns, "error": result.error, "warnings": list(result.warnings)})
        if json_file != STANDARD_OUTPUT:
            cells = [
                f"{cell:,}" if isinstance(cell, int) else "" if cell is None else str(cell) for cell in columns.values()
            ]
            click.echo(_line([*values.values(), *cells], widths))
        code = code or (result.exit_code if result.error is not None else 0)
        is_found = result.killer is not None
        if until is not None and is_found:
            break
    if json_file is not None:
        write_json(json_file, {"target": target, "results": rows})
    if until is not None:
        code = 0 if is_found else code or exit_codes.REFUTED
    return code


def _columns(result: Summary) -> dict[str, Any]:
    stats = result.stats
    return {
        "verdict": str(result.verdict),
        "violated": result.violated,
        "distinct": stats.distinct,
        "depth": stats.depth,
        "seconds": round(stats.seconds, 2),
    }


def _line(cells: Sequence[str], widths: Sequence[int]) -> str:
    return "  ".join(f"{cell:{width}}" for cell, width in zip(cells, widths, strict=True)).rstrip()
