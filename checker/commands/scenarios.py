"""`comitia scenarios`: generates tests for an implementation from paths through its specification's state graph."""

from __future__ import annotations

import json
from pathlib import Path

import click

from ..catalog import find_target
from ..conformance.mapping import Mapping, mapping_beside, read_mapping
from ..conformance.scenarios import Graph, Planner, scenario_lines
from ..loading import load_problem
from .output import STANDARD_OUTPUT, require_output, write_output
from .target_options import target_options

MAX_STATES = 100_000
LIMIT_REACHED = 3
"""The exit code when `--max-states` ended the search, so that some scenarios may be missing."""


@click.command(short_help="Generate tests for an implementation from a specification.")
@target_options
@click.option(
    "--mapping",
    "mapping_file",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help="How events map to actions.  [default: <Spec>.trace.toml beside the specification]",
)
@click.option("--edges", is_flag=True, help="Cover every edge of the state graph, not just every event.")
@click.option("--out", "file", default=STANDARD_OUTPUT, metavar="FILE", help="Write to FILE.  [default: the terminal]")
@click.option(
    "--max-states",
    type=click.IntRange(min=1),
    default=MAX_STATES,
    show_default=True,
    metavar="N",
    help="Maximum number of states in which an event is looked for.",
)
@click.pass_context
def scenarios(
    ctx: click.Context,
    target: str,
    config: Path | None,
    library: tuple[Path, ...],
    mapping_file: Path | None,
    edges: bool,
    file: str,
    max_states: int,
) -> None:
    """Write scenarios for TARGET as JSON lines: events with arguments, to be played on an implementation.

    Together the scenarios contain every event that can occur in the configured model.
    """
    require_output(file)
    found = find_target(target, config, library)
    mapping_file = mapping_file or mapping_beside(found.module)
    graph = Graph(load_problem(found), read_mapping(mapping_file) if mapping_file is not None else Mapping())
    planner = Planner(graph, edges, max_states)
    lines: list[str] = []
    for number, (start, path) in enumerate(planner.paths(), 1):
        scenario = scenario_lines(graph, number, start, path)
        lines += [json.dumps(line, ensure_ascii=False) + "\n" for line in scenario]
    write_output(file, lines)
    found_in = f"was not found in {max_states:,} states" if planner.is_cut else "cannot occur in any state of the model"
    for form in planner.missing:
        click.echo(f"warning: {form.title} {found_in}", err=True)
    if planner.is_cut:
        click.echo("the search for further scenarios ended at --max-states", err=True)
        ctx.exit(LIMIT_REACHED)
