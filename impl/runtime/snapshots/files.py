"""Keeps large saved states in files. The protocol's core gets a short reference as its snapshot.

    reference   8 magic bytes  SHA-256 of the file: 32 bytes  size of the file: u64
    file        length of the wrapper: u64  the wrapper  the state machine's state

The wrapper is what a member saves, such as its client sessions, with an empty value in place of the state machine's
state. So that state is never copied, and is in memory only while it is being written or loaded.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
import re
import struct
from collections.abc import Callable, Collection, Iterable
from pathlib import Path

from ..errors import StorageDamaged, StorageFailed, reason_of
from ..storage.files import DRAFT_SUFFIX, sync, use_draft, write_all

MAGIC = b"\xc1CMTSTA1"
"""The start of a reference. No MessagePack value begins with its first byte."""
LARGE_STATE_BYTES = 2**22
SYNC_BYTES = 2**23
"""A file is synced in steps of this size, because a sync of the log may have to wait for all unsynced data."""
_REFERENCE = struct.Struct(f"<{len(MAGIC)}s32sQ")
REFERENCE_BYTES = _REFERENCE.size
_ANY_REFERENCE = re.compile(b"(?=(%b.{%d}))" % (MAGIC, REFERENCE_BYTES - len(MAGIC)), re.DOTALL)
_LENGTH = struct.Struct("<Q")
_PREFIX = "state-"


def is_reference(state: bytes) -> bool:
    """Return True if a core's snapshot refers to a file."""
    return len(state) == REFERENCE_BYTES and state.startswith(MAGIC)


def references_in(data: bytes) -> set[bytes]:
    """Return all references in an encoded message or record, and any bytes of a client that look like one."""
    return set(_ANY_REFERENCE.findall(data)) if MAGIC in data else set()


def size_of(state: bytes) -> int:
    """Return the size of a core's snapshot, or of the file that it refers to."""
    return _REFERENCE.unpack(state)[2] if is_reference(state) else len(state)


def _reference_to(parts: Iterable[bytes]) -> bytes:
    digest, size = hashlib.sha256(), 0
    for part in parts:
        digest.update(part)
        size += len(part)
    return _REFERENCE.pack(MAGIC, digest.digest(), size)


class Draft:
    """The file for `reference` while it is written to `path`. Its methods may run in a thread, and raise OSError."""

    def __init__(self, path: Path, reference: bytes) -> None:
        self._path = path
        self._reference = reference
        self._digest = hashlib.sha256()
        # A member may write a file while it fetches the same one, so each draft has a name of its own.
        self._draft = path.with_name(f"{path.name}-{os.urandom(4).hex()}{DRAFT_SUFFIX}")
        self._descriptor = os.open(self._draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)

    def append(self, data: bytes, *, is_verified: bool = False) -> None:
        """Write `data` durably. Unless it `is_verified`, it counts for `is_intact`."""
        for start in range(0, len(data), SYNC_BYTES):
            write_all(self._descriptor, memoryview(data)[start : start + SYNC_BYTES])
            sync(self._descriptor)
        if not is_verified:
            self._digest.update(data)

    @property
    def is_intact(self) -> bool:
        """True if the appended data has the digest in the reference."""
        return self._digest.digest() == _REFERENCE.unpack(self._reference)[1]

    def finish(self) -> None:
        """Give the file its name, durably."""
        use_draft(self._path, self._draft)

    def close(self) -> None:
        """Release the file, and delete it unless it is finished."""
        os.close(self._descriptor)
        self._draft.unlink(missing_ok=True)


class StateFiles:
    """The state files in `folder`. Without a folder, all states stay in memory.

    States from `threshold` bytes on go to a file, if `is_allowed` returns True. `before_pause` is called before the
    state machine saves or loads its state, with the size of the last state.
    """

    def __init__(self, folder: Path | None = None, threshold: int = LARGE_STATE_BYTES) -> None:
        self.folder = folder
        self.is_allowed: Callable[[], bool] = lambda: True
        self.before_pause: Callable[[int], None] = lambda _size: None
        self.latest_bytes = 0
        """The size of the file behind the last saved or loaded state, or 0 if it has none."""
        self._threshold = threshold
        self._is_saving = False
        self._machine_state: bytes | None = None
        self._unwritten: dict[bytes, tuple[bytes, bytes]] = {}

    # Saving and loading ----------------------------------------------------------------------------------------------

    def save(self, save: Callable[[], bytes]) -> bytes:
        """Return the result of `save`, or a reference to it. A reference must not be stored before `write` returns."""
        # A replay may pass several checkpoints in one round. Only one state stays in memory.
        self._write_all()
        self._is_saving = self.folder is not None and self.is_allowed()
        try:
            wrapper, state = save(), self._machine_state
        finally:
            self._is_saving, self._machine_state = False, None
        if state is None:
            self.latest_bytes = 0
            return wrapper
        parts = _LENGTH.pack(len(wrapper)) + wrapper, state
        reference = _reference_to(parts)
        self._unwritten[reference], self.latest_bytes = parts, size_of(reference)
        return reference

    def detach(self, state: bytes) -> bytes:
        """Return what goes into the wrapper for the state machine's `state`."""
        if not self._is_saving or (len(state) < self._threshold and not state.startswith(MAGIC)):
            return state
        self._machine_state = state
        return b""

    def load(self, state: bytes, load: Callable[[bytes], None]) -> None:
        """Call `load` with what `save` was given. Raises StorageDamaged if the file is missing or damaged."""
        self.latest_bytes = 0
        if not is_reference(state) or self.folder is None:
            load(state)
            return
        self.latest_bytes = size_of(state)
        self.before_pause(self.latest_bytes)
        self._write_all()
        wrapper, self._machine_state = self._read(state)
        try:
            load(wrapper)
        finally:
            self._machine_state = None

    def attach(self) -> bytes | None:
        """Return the state machine's state during a `load` from a file, or else None."""
        return self._machine_state

    def _read(self, reference: bytes) -> tuple[bytes, bytes]:
        path = self.path_of(reference)
        try:
            with path.open("rb") as file:
                head = file.read(_LENGTH.size)
                wrapper = file.read(min(int.from_bytes(head, "little"), size_of(reference)))
                state = file.read(size_of(reference) - len(wrapper))
        except OSError as error:
            raise StorageDamaged(path, 0, reason_of(error)) from error
        if _reference_to((head, wrapper, state)) != reference:
            raise StorageDamaged(path, 0, "the state fails its checksum")
        return wrapper, state

    # Files -----------------------------------------------------------------------------------------------------------

    def path_of(self, reference: bytes) -> Path:
        """Return the path of the file that `reference` names."""
        assert self.folder is not None
        return self.folder / f"{_PREFIX}{_REFERENCE.unpack(reference)[1].hex()}"

    @property
    def unwritten(self) -> Collection[bytes]:
        """The references whose files are not durable yet."""
        return self._unwritten

    async def write(self) -> None:
        """Make the files of all saved states durable, in a thread. Raises StorageFailed."""
        if self._unwritten:
            await asyncio.to_thread(self._write_all)

    def _write_all(self) -> None:
        for reference, parts in list(self._unwritten.items()):
            path = self.path_of(reference)
            try:
                draft = Draft(path, reference)
                try:
                    for part in parts:
                        draft.append(part, is_verified=True)
                    draft.finish()
                finally:
                    draft.close()
            except OSError as error:
                raise StorageFailed(f"{path}: {reason_of(error)}; start again from what is stored") from error
            self._unwritten.pop(reference, None)

    def unused(self, used: Iterable[bytes]) -> list[Path]:
        """Return the finished files that none of the references in `used` names."""
        if self.folder is None:
            return []
        kept = {self.path_of(reference) for reference in used if is_reference(reference)}
        return sorted(path for path in self.folder.glob(_PREFIX + "*") if not path.suffix and path not in kept)
