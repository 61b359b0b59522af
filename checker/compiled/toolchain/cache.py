"""Files that a compiler made, kept in the cache: each has a checksum of its content in its name, which is compared
before the file is run, linked or included.

So a file that lost or changed bytes (power cut, full disk, bad memory) is made again, and never gives a verdict.
"""

from __future__ import annotations

import os
import shutil
import tempfile
import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from ....model.caching import cache_folders, is_writable

PROGRAM = ".check"
"""The ending of files that are run."""
ROOM_BYTES = 32 << 20
"""What the first build in an empty folder takes, several times over."""

Make = Callable[[Path, Path], None]
"""Makes a file, given its path and a folder for whatever else is written on the way."""


def find_or_make(key: str, ending: str, make: Make) -> Path:
    """The file of that key, from the cache where it is whole there.

    Raises OSError where no folder can hold it, and what `make` raises. Several processes may make the same file at
    once: each writes its own, and moves it to its name when it is complete.
    """
    for folder in cache_folders():
        found = find_in(folder, key, ending)
        if found is not None:
            return found
        if _holds_programs(folder):
            return make_in(folder, key, ending, make)
    raise OSError(
        "there is no folder where a program can be written and run: the cache and the folder for temporary files are "
        "read-only, full, or mounted noexec"
    )


def find_in(folder: Path, key: str, ending: str) -> Path | None:
    """The file of that key in one folder, if it is intact. A damaged one is removed."""
    try:
        names = os.listdir(folder)
    except OSError:
        return None
    for path in (folder / name for name in names if name.startswith(f"{key}-") and name.endswith(ending)):
        with suppress(OSError):
            if path.name == _name(key, path, ending) and (ending != PROGRAM or os.access(path, os.X_OK)):
                return path
            path.unlink()
    return None


def _name(key: str, path: Path, ending: str) -> str:
    """The name of a file with this content."""
    return f"{key}-{zlib.crc32(path.read_bytes()):08x}{ending}"


def _holds_programs(folder: Path) -> bool:
    """Whether a program can be written to a folder and run there."""
    if not is_writable(folder):
        return False
    try:
        handle, name = tempfile.mkstemp(dir=folder)
    except OSError:
        return False
    try:
        os.fchmod(handle, 0o700)
        return os.access(name, os.X_OK) and shutil.disk_usage(folder).free >= ROOM_BYTES
    finally:
        os.close(handle)
        os.unlink(name)


def make_in(folder: Path, key: str, ending: str, make: Make) -> Path:
    """Make the file of that key in one folder."""
    with tempfile.TemporaryDirectory(dir=folder) as name:
        made = Path(name) / f"{key}{ending}"
        make(made, Path(name))
        return made.replace(folder / _name(key, made, ending))
