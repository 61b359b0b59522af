"""`comitia new`: creates a project from the template, or from the specifications of a bundled protocol."""

from __future__ import annotations

import os
import shlex
from pathlib import Path

import click

from ...model.diagnostics import InputError
from .. import suite
from ..targets.catalog import bundled_protocols, specs_folder
from .output import write_files

TEMPLATE = Path(suite.__path__[0], "template")
WORKFLOW = ".github/workflows/comitia.yml"
PYTEST_STEP = "      - run: python -m pytest\n"


@click.command(short_help="Create a project with a suite that passes.")
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@click.option(
    "--from",
    "protocol",
    type=click.Choice(bundled_protocols()),
    metavar="PROTOCOL",
    help="Copy the specifications and the suite of a bundled protocol, such as `raft`.",
)
@click.pass_context
def new(ctx: click.Context, folder: Path, protocol: str | None) -> None:
    """Create a small specification with its Python implementation, a mapping, tests and a CI workflow in FOLDER.

    FOLDER may exist. If that would change one of its files, nothing is written.
    """
    texts = {path.stem: path.read_text(encoding="utf-8") for path in sorted(TEMPLATE.glob("*.in"))}
    workflow = texts.pop(Path(WORKFLOW).name)
    if protocol is not None:
        # code.toml describes searches of the bundled implementation, which would not test the copy.
        paths = sorted(path for path in (specs_folder() / protocol).glob("[!.]*.*") if path.name != "code.toml")
        texts = {path.name: path.read_text(encoding="utf-8") for path in paths}
        workflow = workflow.replace(PYTEST_STEP, "")
    texts[WORKFLOW] = workflow
    existing = (name for name in texts if os.path.lexists(folder / name))
    if edited := [name for name in existing if (folder / name).read_bytes() != texts[name].encode()]:
        message = f"will not overwrite {', '.join(edited)} in {folder}, which may hold your edits"
        raise InputError(message, hint="name another folder, or delete these files; nothing was written")
    write_files(folder, texts, is_edit=True)
    ctx.meta["report"] = {"files": [str(folder / name) for name in texts]}
    command = f"comitia test {shlex.quote(str(folder))}"
    if protocol is not None:
        command += " --quick"
    click.echo(f"Wrote {len(texts)} files to {folder}. Next: {command}")
