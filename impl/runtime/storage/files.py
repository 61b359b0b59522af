"""Durable writes, and atomic replacement of files."""

from __future__ import annotations

import fcntl
import os
import secrets
import sys
from collections.abc import Iterable
from pathlib import Path

DRAFT_SUFFIX = ".draft"


def write_all(descriptor: int, data: bytes | memoryview) -> None:
    """Write all of `data`. Raises OSError."""
    view = memoryview(data)
    while view:
        view = view[os.write(descriptor, view) :]


if sys.platform == "darwin":

    def sync(descriptor: int) -> None:
        """Make the file's content durable. On macOS, fsync alone leaves it in the drive's cache."""
        fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)

else:

    def sync(descriptor: int) -> None:
        """Make the file's content durable."""
        os.fdatasync(descriptor)


def sync_folder(folder: Path) -> None:
    """Make the names in `folder` durable."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def make_folder(folder: Path) -> None:
    """Create `folder` and its missing parents, and make their names durable. Raises OSError."""
    missing = [one for one in (folder, *folder.parents) if not one.exists()]
    folder.mkdir(parents=True, exist_ok=True)
    for one in missing:
        sync_folder(one.parent)


def replace(path: Path, parts: Iterable[bytes]) -> int:
    """Replace the file at `path` by `parts`, atomically. Return its descriptor, open for writing at the end."""
    descriptor = write_draft(path, parts)
    try:
        use_draft(path)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def create(path: Path, parts: Iterable[bytes]) -> None:
    """Write a new file durably. Raises FileExistsError if the name is taken, and leaves no file after an OSError."""
    unique = path.with_name(f"comitia-{secrets.token_hex(8)}")
    try:
        os.close(write_draft(unique, parts))
        # The name is claimed with an empty file, because not every file system has hard links.
        path.touch(0o600, exist_ok=False)
        _draft_of(unique).replace(path)
    finally:
        _draft_of(unique).unlink(missing_ok=True)
    sync_folder(path.parent)


def write_draft(path: Path, parts: Iterable[bytes]) -> int:
    """Write `parts` durably to a draft beside `path`, and return the draft's descriptor."""
    descriptor = os.open(_draft_of(path), os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
    try:
        for part in parts:
            write_all(descriptor, part)
        sync(descriptor)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def use_draft(path: Path, draft: Path | None = None) -> None:
    """Rename `draft`, by default the one that `write_draft` wrote, to `path`, durably."""
    (draft or _draft_of(path)).replace(path)
    sync_folder(path.parent)


def _draft_of(path: Path) -> Path:
    return path.with_name(path.name + DRAFT_SUFFIX)
