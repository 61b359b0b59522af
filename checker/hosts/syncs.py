"""Reports to a `Disk` which files Python writes, and each way of making a write durable."""

from __future__ import annotations

import mmap
import os
import re
import sqlite3
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache, partial
from pathlib import Path
from typing import Any

from .disk import Disk

FULL_SYNC = 51
"""The command `F_FULLFSYNC` of `fcntl` on macOS."""
WRITING_CALLS = frozenset({
    "open", "write", "writelines", "writev", "pwrite", "flush", "close", "__exit__", "truncate", "ftruncate",
    "replace", "rename", "unlink", "remove", "execute", "executemany", "executescript", "commit",
})  # fmt: skip
"""The names of the built-in functions and methods after which a file may have changed."""
_SYNCHRONOUS = re.compile(r"\s*pragma\s+(?:main\.)?synchronous\W+(\w+)", re.IGNORECASE)
_CHANGE = re.compile(r"\s*(insert|update|delete|replace)\b", re.IGNORECASE)
_finders: list[Callable[[], Disk | None]] = []


def track_syncs(find_disk: Callable[[], Disk | None]) -> ExitStack:
    """Report to the disk that `find_disk` returns, if any, until the result is closed. Nothing is really synced."""
    _add_audit_hook()
    undo = ExitStack()
    _finders.append(find_disk)
    undo.callback(_finders.pop)
    for module, name, function in (
        (os, "fsync", _sync),
        (os, "fdatasync", _sync),
        (os, "sync", partial(_report, Disk.sync_all)),
        (os, "open", partial(_open, os.open)),
        (sqlite3, "connect", partial(_connect, sqlite3.connect)),
    ):
        if hasattr(module, name):
            undo.callback(setattr, module, name, getattr(module, name))
            setattr(module, name, function)
    return undo


def _report(method: Callable[..., None], *arguments: object) -> None:
    """Call a method of the current disk, unless a path among the arguments lies outside it."""
    disk = _finders[-1]() if _finders else None
    if disk is not None and all(path.is_relative_to(disk.folder) for path in arguments if isinstance(path, Path)):
        getattr(disk, method.__name__)(*arguments)


def _resolved(path: Any) -> Path:
    return Path(os.path.realpath(os.fsdecode(path)))


def _sync(fd: Any) -> None:
    _report(Disk.sync, fd if isinstance(fd, int) else fd.fileno())


def _open(real_open: Callable[..., int], path: Any, flags: int, *arguments: Any, **options: Any) -> int:
    descriptor = real_open(path, flags, *arguments, **options)
    if flags & (os.O_WRONLY | os.O_RDWR) and options.get("dir_fd") is not None:  # The audit event lacks the folder.
        _report(Disk.writes_to, descriptor)
    if flags & (os.O_SYNC | os.O_DSYNC):
        _report(Disk.exempt, descriptor)
    return descriptor


def _connect(real_connect: Callable[..., sqlite3.Connection], database: Any, *arguments: Any, **options: Any) -> Any:
    """Serve as `sqlite3.connect`. SQLite syncs in native code, so only its settings show whether it does."""
    connection = real_connect(database, *arguments, **options)
    path = _resolved(database)
    synchronous = "full"

    def note(statement: str) -> None:
        nonlocal synchronous
        if setting := _SYNCHRONOUS.match(statement):
            synchronous = setting[1].lower()
        elif _CHANGE.match(statement):
            _report(Disk.will_change_database, path, synchronous)

    connection.set_trace_callback(note)
    return connection


@cache
def _add_audit_hook() -> None:
    """Add the hook once, since it cannot be removed."""
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if not _finders:
        return
    if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR) and not isinstance(arguments[0], int):
        _report(Disk.will_write, _resolved(arguments[0]))
    elif event in ("os.rename", "os.link", "os.remove"):
        _report(Disk.find_created)
        # The last arguments are the descriptors of the folders to which the paths are relative, or -1.
        if event == "os.rename" and arguments[2:] == (-1, -1):
            _report(Disk.will_rename, *map(_resolved, arguments[:2]))
        elif event == "os.remove" and arguments[1] == -1:
            _report(Disk.will_remove, _resolved(arguments[0]))
    elif event == "mmap.__new__" and arguments[0] >= 0 and arguments[2] not in (mmap.ACCESS_READ, mmap.ACCESS_COPY):
        _report(Disk.exempt, arguments[0])  # A map's `flush` has no audit event.
    elif event == "fcntl.fcntl" and sys.platform == "darwin" and arguments[1] == FULL_SYNC:
        _sync(arguments[0])
