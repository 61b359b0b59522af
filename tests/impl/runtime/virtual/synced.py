"""Tracks what is durable in a real folder, and lists the folders that a power failure could leave of it.

Only the syncs are observed, so whatever else changes a file or a name is volatile. A sync of a file makes its content
durable, and a sync of the folder its names.
"""

from __future__ import annotations

import os
from pathlib import Path

from comitia.impl.runtime.storage.files import DRAFT_SUFFIX

Image = dict[str, bytes]
"""The content of each file of a folder, by name."""
_open, _close = os.open, os.close
"""The real functions, which a `World` replaces."""


class SyncedFolder:
    """The folder `path`, which does not exist yet. Drafts and the lock are left out, since no start reads them."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._has_name = False
        self._inodes: dict[str, int] = {}
        self._contents: dict[int, bytes] = {}
        # An open file keeps its inode from being used again.
        self._files: dict[int, int] = {}

    def note_sync(self, descriptor: int) -> None:
        """Make the file or folder behind `descriptor` durable, if it belongs here."""
        status = os.fstat(descriptor)
        inodes = self._current_inodes()
        if status.st_ino in self._files:
            self._contents[status.st_ino] = self._read(status.st_ino)
        elif self.path.exists() and os.path.samestat(status, self.path.parent.stat()):
            self._has_name = True
        elif self.path.exists() and os.path.samestat(status, self.path.stat()):
            self._inodes = inodes
        self._close_unused(inodes)

    def note_all_synced(self) -> None:
        """Take the folder as it is, as after the computer has started again."""
        self._inodes = self._current_inodes()
        self._contents = {inode: self._read(inode) for inode in self._inodes.values()}

    def current(self) -> Image:
        """Return the folder as a running process sees it."""
        return {name: self._read(inode) for name, inode in self._current_inodes().items()}

    def durable(self) -> Image:
        """Return the folder without anything that is not synced."""
        return self._synced(self._inodes) if self._has_name else {}

    def unsynced(self) -> list[str]:
        """Return the files that a power failure would lose or change."""
        return sorted(name for name, _ in self.current().items() - self.durable().items())

    def images(self) -> list[Image]:
        """Return the distinct folders that a power failure could leave.

        Of the unsynced changes to names, the disk has none, all, only the deletions, or all but these. Of a file's
        unsynced bytes, it has none, or all but the first.
        """
        current = self._current_inodes()
        undeleted = {name: inode for name, inode in self._inodes.items() if name in current}
        used = {*current.values(), *self._inodes.values()}
        torn = {inode: _torn(self._contents.get(inode, b""), self._read(inode)) for inode in used}
        images = [self.durable()]
        for inodes in (self._inodes, current, undeleted, self._inodes | current):
            for image in (self._synced(inodes), {name: torn[inode] for name, inode in inodes.items()}):
                if image not in images:
                    images.append(image)
        return images

    def close(self) -> None:
        while self._files:
            _close(self._files.popitem()[1])

    def _synced(self, inodes: dict[str, int]) -> Image:
        return {name: self._contents.get(inode, b"") for name, inode in inodes.items()}

    def _current_inodes(self) -> dict[str, int]:
        inodes = {}
        for entry in os.scandir(self.path) if self.path.exists() else ():
            if entry.is_dir():
                continue
            if entry.inode() not in self._files:
                self._files[entry.inode()] = _open(entry.path, os.O_RDONLY)
            if entry.name != "lock" and not entry.name.endswith(DRAFT_SUFFIX):
                inodes[entry.name] = entry.inode()
        return inodes

    def _close_unused(self, inodes: dict[str, int]) -> None:
        for inode in self._files.keys() - {*inodes.values(), *self._inodes.values()}:
            if os.fstat(self._files[inode]).st_nlink == 0:
                _close(self._files.pop(inode))
                self._contents.pop(inode, None)

    def _read(self, inode: int) -> bytes:
        descriptor = self._files[inode]
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0)


def _torn(synced: bytes, current: bytes) -> bytes:
    """Return `current` with a wrong byte at the start of the part that has been appended to `synced`."""
    if len(current) <= len(synced):
        return current
    return current[: len(synced)] + bytes([current[len(synced)] ^ 0xFF]) + current[len(synced) + 1 :]
