"""Single-file test cases: a description, a command, its input files and its expected output.

The format is Go's txtar: a line `-- name --` starts the file of that name, and the text before the first such line is
the heading. The heading line that starts with `$ ` is the command to run.
"""

from __future__ import annotations

import re
import shlex
from dataclasses import dataclass
from pathlib import Path

MARKER = re.compile(r"^-- (\S+) --\n", re.MULTILINE)


@dataclass(slots=True)
class Archive:
    """The heading and the embedded files of one case. Every non-empty file ends with a newline."""

    heading: str
    files: dict[str, str]

    @property
    def command(self) -> list[str]:
        """The arguments that the case's command passes to `comitia`."""
        (line,) = [line for line in self.heading.splitlines() if line.startswith("$ ")]
        program, *arguments = shlex.split(line[2:])
        assert program == "comitia"
        return arguments

    def unpack(self, folder: Path, names: list[str]) -> None:
        """Write the named files into `folder`."""
        for name in names:
            path = folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(self.files[name], encoding="utf-8", newline="")

    def write(self, path: Path) -> None:
        parts = [self.heading, *(f"-- {name} --\n{text}" for name, text in self.files.items())]
        path.write_text("".join(parts), encoding="utf-8", newline="")


def read_archive(path: Path) -> Archive:
    """Parse a test case file into its heading and its embedded files."""
    heading, *parts = MARKER.split(path.read_bytes().decode("utf-8"))
    return Archive(heading, dict(zip(parts[::2], parts[1::2], strict=True)))
