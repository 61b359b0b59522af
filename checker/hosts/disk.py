"""Tracks which contents of a host's files are durable, so that a power loss can discard the rest.

A power loss takes each file back to its last sync, and empties a file that has had none. Names are durable at once.
Some files are synced by means that Python cannot see. They lose nothing, so that no correct program is blamed. That
includes each file that Python has not opened for writing, since native code must have written it.

A `StrictDisk` loses more. It is for the stores of our cores, whose manual says what they must survive.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
import stat
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

SQLITE_HEADER = b"SQLite format 3\0"
SQLITE_SUFFIX = re.compile(r"-(wal|shm|journal)$")
Contents = dict[Path, bytes]
"""The files of a folder, by their relative paths."""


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
        self.folder = folder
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

    def will_rename(self, *paths: Path) -> None:
        """Note that Python is about to rename a file from one path to another."""

    def will_remove(self, path: Path) -> None:
        """Note that Python is about to delete a file."""

    def will_change_database(self, path: Path, synchronous: str) -> None:
        """Note that SQLite is about to change a database, with this setting of `PRAGMA synchronous`."""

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
        current = self.contents()
        durable = self.after_power_loss() if loses_power else self._synced_contents()
        self.close()
        names = sorted(current.keys() | durable.keys())
        damaged = [name for name in names if loses_power and current.get(name) != durable.get(name)]
        for name in damaged:
            (copy / name).unlink(missing_ok=True)  # The file may be read-only.
            if name in durable:
                (copy / name).parent.mkdir(parents=True, exist_ok=True)
                (copy / name).write_bytes(durable[name])
                if name in current:
                    shutil.copystat(self.folder / name, copy / name)
        for name, data in durable.items():
            file = self._track(copy / name)
            file.synced = data
            file.is_opened = (copy / name).read_bytes() != data
        return list(map(str, damaged))

    def close(self) -> None:
        while self._files:
            os.close(self._files.popitem()[1].descriptor)

    def contents(self) -> Contents:
        """Return the files as a crash would leave them now."""
        return {path.relative_to(self.folder): path.read_bytes() for path in self._paths()}

    def after_power_loss(self) -> Contents:
        """Return the files as a power loss would leave them now."""
        return self._synced_contents()

    def _synced_contents(self) -> Contents:
        self.find_created()
        return {path.relative_to(self.folder): self._durable(path) for path in self._paths()}

    def _durable(self, path: Path) -> bytes:
        file = self._track(path)
        can_lose = file.is_opened and not file.is_exempt and not _belongs_to_sqlite(path)
        return file.synced if can_lose else path.read_bytes()

    def _paths(self) -> Iterator[Path]:
        return (path for path in sorted(self.folder.rglob("*")) if path.is_file() and not path.is_symlink())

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


class StrictDisk(Disk):
    """A disk whose power loss also tears an unsynced append, and undoes unsynced renames and commits of SQLite."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.on_failure: Callable[[], None] | None = None
        """If set, the next sync fails, after calling this."""
        self._before_renames: dict[Path, bytes | None] = {}
        """The files whose names have changed since a folder was synced, as they were before. None means absent."""
        self._before_commits: dict[Path, dict[Path, bytes | None]] = {}
        """The files that a power loss puts back, for each database. There are none once it has had a synced change."""

    def will_rename(self, *paths: Path) -> None:
        for path in paths:
            if not path.is_dir():
                self._before_renames.setdefault(path, self._durable(path) if path.is_file() else None)

    def will_remove(self, path: Path) -> None:
        if self._before_renames:  # Names change in order, so this cannot outlast an earlier rename.
            self.will_rename(path)

    def will_change_database(self, path: Path, synchronous: str) -> None:
        log, index, journal = (Path(f"{path}-{suffix}") for suffix in ("wal", "shm", "journal"))
        if synchronous in ("off", "0"):
            if path not in self._before_commits:
                files = {file: file.read_bytes() if file.is_file() else None for file in (path, log, journal)}
                self._before_commits[path] = {**files, index: None}
        elif synchronous in ("normal", "1") and log.is_file():  # Only checkpoints are synced.
            self._before_commits.setdefault(path, {log: None, index: None})
        else:
            self._before_commits[path] = {}

    def sync(self, descriptor: int) -> None:
        on_failure, self.on_failure = self.on_failure, None
        if on_failure is not None:
            on_failure()
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        super().sync(descriptor)
        if stat.S_ISDIR(os.fstat(descriptor).st_mode):
            self._before_renames.clear()

    def sync_all(self) -> None:
        super().sync_all()
        self._before_renames.clear()
        self._before_commits.clear()

    def crash(self, copy: Path, *, loses_power: bool) -> list[str]:
        self.on_failure = None
        damaged = super().crash(copy, loses_power=loses_power)
        if loses_power:
            self._before_renames.clear()
        return damaged

    def after_power_loss(self) -> Contents:
        files = self._synced_contents()
        for name, data in self.contents().items():
            if data.startswith(files[name]):
                files[name] = data[: (len(files[name]) + len(data)) // 2]
        for earlier in (self._before_renames, *self._before_commits.values()):
            for path, old_data in earlier.items():
                name = path.relative_to(self.folder)
                if old_data is None:
                    files.pop(name, None)
                else:
                    files[name] = old_data
        return files


def _belongs_to_sqlite(path: Path) -> bool:
    database = Path(SQLITE_SUFFIX.sub("", str(path)))
    if not database.is_file():
        return False
    with database.open("rb") as file:
        return file.read(len(SQLITE_HEADER)) == SQLITE_HEADER
