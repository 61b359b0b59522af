"""`comitia prove inductive`: checks that an invariant is inductive, and prints the table of its obligations."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import click

from ...model.diagnostics import SpecError
from ..api import ProofRequest, run_proof
from ..catalog import Settings, find_target
from ..engine import Interruption
from ..report.json_report import error_object
from ..report.proof import print_proof, proof_object
from ..symbolic.commands import prove
from .check_options import Amount
from .interrupts import STOP_REQUESTS
from .output import STANDARD_OUTPUT, protect_named_files, require_output, write_json
from .target_options import cinit_option, constant_option, only_once, target_options

__all__ = ["prove"]


def single_option(*names: str, **settings: Any) -> Any:
    """Declare an option that is refused if it is given twice."""
    return click.option(*names, multiple=True, callback=only_once, **settings)


@prove.command(short_help="Prove that an invariant is inductive.")
@target_options
@click.option(
    "--invariant",
    "invariants",
    multiple=True,
    metavar="EXPR",
    help="The invariant. Its conjuncts are the lemmas. May be repeated, to add lemmas. A bundled proof needs none.",
)
@click.option(
    "--implies", multiple=True, metavar="EXPR", help="Prove that the invariant implies EXPR. May be repeated."
)
@click.option(
    "--assume", multiple=True, metavar="EXPR", help="Take steps only from states that satisfy EXPR. May be repeated."
)
@constant_option
@cinit_option
@single_option(
    "--max-length", type=click.IntRange(0, 1000), metavar="N", help="Take steps from sequences of at most N elements."
)
@single_option(
    "--max-size", type=click.IntRange(0, 1000), metavar="N", help="Bound subsets of infinite sets by N elements."
)
@single_option("--max-integer", type=click.IntRange(0, 1000), metavar="N", help="Bound Nat and Int by N.")
@single_option("--seed", type=click.IntRange(0, 2**31 - 1), metavar="N", help="The seed of the solver.  [default: 0]")
@single_option(
    "--stop-after",
    type=Amount(min=0, min_open=True),
    metavar="SECONDS",
    help="Leave the rest undecided after this time.",
)
@click.option("--all", "shows_all", is_flag=True, help="Print every counterexample, not only the first.")
@single_option(
    "--json", "json_file", metavar="FILE|-", help="Write the result as JSON to FILE. With `-`, print only that."
)
@click.pass_context
def inductive(
    ctx: click.Context,
    target: str,
    config: Path | None,
    library: tuple[Path, ...],
    constants: tuple[str, ...],
    invariants: tuple[str, ...],
    cinit: str | None,
    shows_all: bool,
    json_file: str | None,
    **given: Any,
) -> None:
    """Prove that an invariant of TARGET holds initially, and that every action preserves it.

    The exit code is 0 if it is proved, 1 if it is refuted, and 3 if it is not decided.
    """
    if json_file is not None:
        protect_named_files(target)
        require_output(json_file, [config] if config else [])
    try:
        with STOP_REQUESTS.stopping(Interruption()):
            found = find_target(target, config, library, Settings(constants, cinit=cinit))
            proof = run_proof(found, ProofRequest(invariants, **given))
    except SpecError as error:
        if json_file is not None:
            write_json(json_file, {"verdict": "error", "error": error_object(error)})
        raise
    for warning in proof.warnings:
        click.echo(f"warning: {warning}", err=True)
    if json_file != STANDARD_OUTPUT:
        print_proof(sys.stdout, proof, found.name, shows_all=shows_all)
    if json_file is not None:
        write_json(json_file, proof_object(proof, found.name))
    ctx.exit(proof.exit_code)
