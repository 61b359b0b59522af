"""`comitia list`: lists the models and proofs bundled with Comitia."""

from __future__ import annotations

import click

from ..targets.catalog import catalog, proofs
from ..targets.code_models import code_models


@click.command(name="list", short_help="List the models and proofs of the catalog.")
def list_models() -> None:
    """List the models that come with Comitia, with their expected verdict and number of distinct states.

    `*` marks the default model of a protocol. The verdict `proved` marks a proof, which `comitia prove inductive` runs.
    The verdict `verified` marks a model of the Python code, which `comitia verify` searches.
    """
    rows = [("", "MODEL", "VERDICT", "DISTINCT", "MODULE")]
    for model in catalog():
        verdict = str(model.verdict) + (f" {model.violated}" if model.violated else "")
        distinct = "" if model.distinct is None else f"{model.distinct:,}"
        rows.append(("*" if model.default else "", model.name, verdict, distinct, model.module))
    rows += [("", proof.name, f"proved {proof.implies[0]}", "", proof.module) for proof in proofs()]
    rows += [
        ("*" * one.default, one.name, "verified", f"{one.distinct:,}", f"comitia.impl.{one.protocol}")
        for one in code_models()
    ]
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    for mark, name, verdict, distinct, module in rows:
        line = f"{mark:1} {name:{widths[1]}}  {verdict:{widths[2]}}  {distinct:>{widths[3]}}  {module}"
        click.echo(line.rstrip())
