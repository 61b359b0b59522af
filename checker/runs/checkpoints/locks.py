"""Keeps searches from sharing a checkpoint folder, in which each would remove the other's files."""

from __future__ import annotations

import fcntl
import os
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import takewhile
from pathlib import Path

from ....model.diagnostics import InputError
from ...engine.interface import Checkpointing
from .header import FILE, STATES, read_header


@contextmanager
def reserved(checkpointing: Checkpointing) -> Iterator[None]:
    """Lock the folders of a search. Raise InputError if another search is in the way.

    A folder that cannot be created or locked is skipped: the first attempt to write a checkpoint reports the former.
    """
    folder, resumed = checkpointing.folder, checkpointing.resume
    created = list(takewhile(lambda path: not os.path.exists(path), (folder, *folder.parents)))
    with ExitStack() as stack:
        with suppress(OSError):
            folder.mkdir(parents=True, exist_ok=True)
            _lock(stack, folder, fcntl.LOCK_EX)
        stack.callback(_remove_unused, folder, created)
        with suppress(OSError):
            if resumed is not None and not resumed.samefile(folder):
                _lock(stack, resumed, fcntl.LOCK_SH)
        yield


def _lock(stack: ExitStack, folder: Path, mode: int) -> None:
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    stack.callback(os.close, descriptor)
    try:
        fcntl.flock(descriptor, mode | fcntl.LOCK_NB)
    except BlockingIOError:
        hint = "give each search its own folder; under mpiexec, add --distributed"
        raise InputError(f"another search is using the checkpoint folder {folder}", hint=hint) from None


def _remove_unused(folder: Path, created: list[Path]) -> None:
    """Remove the files of a replaced search on disk, and the new folders that have stayed empty."""
    with suppress(OSError, InputError):  # a folder is not empty, or has no checkpoint
        if (folder / STATES).is_dir() and "stores" not in read_header(folder / FILE):
            shutil.rmtree(folder / STATES)
        for path in created:
            path.rmdir()
