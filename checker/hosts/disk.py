"""Tracks which contents of a host's files are durable, so that a power loss can discard the rest.

A power loss takes each file back to its last sync, and empties a file that has had none. Names are durable at once.
Some files are synced by means that Python cannot see. They lose nothing, so that no correct program is blamed. That
includes each file that Python has not opened for writing, since native code must have written it.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

SQLITE_HEADER = b"SQLite format 3\0"
SQLITE_SUFFIX = re.compile(r"-(wal|shm|journal)$")


@dataclass
class _File:
    descriptor: int
    """The file stays open, so that no other file gets its inode."""
    synced: bytes = b""
    is_opened: bool = False
    """True if Python has opened the file for writing. Otherwise all of it is durable."""
    is_exempt: bool = False


class Disk:
    """The folder of one host. Files are known by their inodes, since programs rename them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._files: dict[int, _File] = {}
        self._created: set[Path] = set()
        """The paths that Python has been about to create, and whose inodes are not yet known."""

    def will_write(self, path: Path) -> None:
        """Note that Python is about to open a file for writing."""
        if not path.is_file():
            self._created.add(path)
        elif path not in self._created and not (file := self._track(path)).is_opened:
            file.synced = path.read_bytes()
            file.is_opened = True

    def writes_to(self, descriptor: int) -> None:
        """Note that Python has opened a file for writing, by a path that is not known."""
        if file := self._find(descriptor):
            file.is_opened = True

    def find_created(self) -> None:
        """Track the files that Python has created. Call this before any name changes."""
        self._forget_deleted()
        while self._created:
            if (path := self._created.pop()).is_file():
                self._track(path).is_opened = True

    def sync(self, descriptor: int) -> None:
        self._forget_deleted()
        if file := self._find(descriptor):
            file.synced = os.pread(file.descriptor, os.fstat(file.descriptor).st_size, 0)

    def sync_all(self) -> None:
        self._forget_deleted()
        for path in self._paths():
            self._track(path).synced = path.read_bytes()

    def exempt(self, descriptor: int) -> None:
        """Count all writes to a file as durable, until the program ends."""
        self._forget_deleted()
        if file := self._find(descriptor):
            file.is_exempt = True

    def crash(self, copy: Path, *, loses_power: bool) -> list[str]:
        """Go on with `copy`, which will replace the folder. Return the names of the files that lose data.

        Without a power loss, unsynced data survives, but stays unsynced.
        """
        self.find_created()
        durable = {path.relative_to(self._folder): self._durable(path) for path in self._paths()}
        while self._files:
            os.close(self._files.popitem()[1].descriptor)
        damaged = []
        for name, data in durable.items():
            path = copy / name
            if loses_power and path.read_bytes() != data:
                damaged.append(str(name))
                path.unlink()  # The file may be read-only.
                path.write_bytes(data)
                shutil.copystat(self._folder / name, path)
            file = self._track(path)
            file.synced = data
            file.is_opened = path.read_bytes() != data
        return damaged

    def _durable(self, path: Path) -> bytes:
        file = self._track(path)
        can_lose = file.is_opened and not file.is_exempt and not _belongs_to_sqlite(path)
        return file.synced if can_lose else path.read_bytes()

    def _paths(self) -> Iterator[Path]:
        return (path for path in sorted(self._folder.rglob("*")) if path.is_file() and not path.is_symlink())

    def _find(self, descriptor: int) -> _File | None:
        """Return the file of a program's descriptor, or None if it is no regular file in the folder."""
        status = os.fstat(descriptor)
        return next((self._track(path) for path in self._paths() if os.path.samestat(path.stat(), status)), None)

    def _track(self, path: Path) -> _File:
        inode = path.stat().st_ino
        if inode not in self._files:
            self._files[inode] = _File(os.open(path, os.O_RDONLY))
        return self._files[inode]

    def _forget_deleted(self) -> None:
        for inode, file in list(self._files.items()):
            if not os.fstat(file.descriptor).st_nlink:
                os.close(self._files.pop(inode).descriptor)


def _belongs_to_sqlite(path: Path) -> bool:
    database = Path(SQLITE_SUFFIX.sub("", str(path)))
    if not database.is_file():
        return False
    with database.open("rb") as file:
        return file.read(len(SQLITE_HEADER)) == SQLITE_HEADER
