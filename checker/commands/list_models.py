"""`comitia list`: lists the models and proofs bundled with Comitia."""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import chain
from typing import NamedTuple

import click

from ...model.diagnostics import InputError, did_you_mean
from ..targets.catalog import catalog, proofs
from ..targets.code_models import code_models


class Entry(NamedTuple):
    """One line of the list. `property` is the one that is violated or proved."""

    name: str
    verdict: str
    property: str | None
    distinct: int | None
    module: str
    default: bool


def _entries() -> Iterator[Entry]:
    for model in catalog():
        yield Entry(model.name, str(model.verdict), model.violated, model.distinct, model.module, model.default)
    for proof in proofs():
        yield Entry(proof.name, "proved", proof.implies[0], None, proof.module, False)
    for one in code_models():
        yield Entry(one.name, "verified", None, one.distinct, f"comitia.impl.{one.protocol}", one.default)


def _matching(pattern: str) -> list[Entry]:
    """Return the entries whose name or protocol matches a pattern. Raise InputError if there is none."""
    names = {one: (one.name, one.name.rpartition("/")[0]) for one in _entries()}
    found = [one for one in names if any(fnmatchcase(name, pattern.rstrip("/")) for name in names[one])]
    if not found:
        raise InputError(f"no model matches {pattern}", hint=did_you_mean(pattern, chain(*names.values())))
    return found


@click.command(name="list", short_help="List the models and proofs of the catalog.")
@click.argument("patterns", nargs=-1, metavar="[PATTERN]...")
@click.pass_context
def list_models(ctx: click.Context, patterns: tuple[str, ...]) -> None:
    """List the models that come with Comitia, with their expected verdict and number of distinct states.

    A PATTERN selects some: a protocol such as raft, a name, or a quoted pattern such as '*/without-*'.

    `*` marks the default model of a protocol. The verdict `proved` marks a proof, which `comitia prove inductive` runs.
    The verdict `verified` marks a model of the Python code, which `comitia verify` searches.
    """
    entries = [entry for pattern in patterns or ("*",) for entry in _matching(pattern)]
    entries = list(dict.fromkeys(entries))
    ctx.meta["report"] = {"models": [entry._asdict() for entry in entries]}
    rows = [("", "MODEL", "VERDICT", "DISTINCT", "MODULE")]
    for one in entries:
        distinct = "" if one.distinct is None else f"{one.distinct:,}"
        rows.append(("*" * one.default, one.name, f"{one.verdict} {one.property or ''}".strip(), distinct, one.module))
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    for mark, name, verdict, distinct, module in rows:
        line = f"{mark:1} {name:{widths[1]}}  {verdict:{widths[2]}}  {distinct:>{widths[3]}}  {module}"
        click.echo(line.rstrip())
