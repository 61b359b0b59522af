"""A storage in a folder: numbered log segments, and a checkpoint that replaces the older ones.

    identity.json   the cluster and member that own the folder
    lock            locked while a process uses the folder
    log-N           segment N; records are appended to the newest
    last-segment    the number of the newest segment, so that its loss is noticed
    checkpoint-N    replaces all segments before N

Notes are files with their own names. Every file except the newest segment is written as a draft, synced and renamed.
Each start rewrites the newest segment: after a failed fsync the page cache may hold data that the disk does not, and
recovered data must be durable before anything depends on it.
"""

from __future__ import annotations

import fcntl
import json
import os
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import ParamSpec, TypeVar

from ..errors import StorageDamaged, StorageFailed, StorageRefused, reason_of
from .files import DRAFT_SUFFIX, make_folder, replace, sync, use_draft, write_all, write_draft
from .interface import Recovered
from .segments import (
    SEGMENT_HEADER_BYTES,
    SegmentHeader,
    encode_batch,
    encode_checkpoint,
    read_checkpoint,
    read_segment,
)

FORMAT = 1
SEGMENT_BYTES = 16 * 2**20
_LOG, _CHECKPOINT = "log-", "checkpoint-"
_IDENTITY, _LOCK, _LAST_SEGMENT = "identity.json", "lock", "last-segment"
_NUMBER_DIGITS = 16

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


class DiskStorage:
    """The storage in `folder`, which is created if necessary.

    `identity` names the owner, such as cluster and member; a folder with another owner is refused. A new segment begins
    when the current one has `segment_bytes`.
    """

    def __init__(
        self, folder: str | Path, identity: Mapping[str, str] | None = None, *, segment_bytes: int = SEGMENT_BYTES
    ) -> None:
        self.folder = Path(folder)
        self._identity = dict(identity or {})
        self._segment_bytes = segment_bytes
        self._failure: OSError | None = None
        self._lock: int | None = None
        self._descriptor: int | None = None
        self._header = SegmentHeader(0, 0, b"")
        self._size = 0
        self._next_batch = 0
        self.recovered_writes = 0
        self.location = ""

    # Storage ---------------------------------------------------------------------------------------------------------

    def recover(self) -> Recovered:
        assert self._lock is None, "a storage is recovered once"
        try:
            make_folder(self.folder)
            self._lock = self._take_lock()
            self._claim()
            status = (self.folder / _IDENTITY).stat()
            self.location = f"{status.st_ino} {status.st_ctime_ns}"
            return self._recover()
        except OSError as error:
            self.close()
            raise StorageRefused(f"{error.filename or self.folder}: {reason_of(error)}") from error
        except BaseException:
            self.close()
            raise

    def append(self, records: Sequence[bytes]) -> None:
        self._guarded(self._append, records)

    def mark(self) -> int:
        if self._size > SEGMENT_HEADER_BYTES:
            self._guarded(self._begin_segment)
        return self._header.number

    def write_checkpoint(self, mark: int, state: bytes) -> None:
        self._guarded(self._write_checkpoint, mark, state)

    def use_checkpoint(self, mark: int) -> None:
        self._guarded(self._use_checkpoint, mark)

    def close(self) -> None:
        try:
            if self._descriptor is not None and self._failure is None:
                # With an empty batch after it, a damaged last batch cannot be mistaken for a torn one.
                self._guarded(self._append, ())
        finally:
            for descriptor in (self._descriptor, self._lock):
                if descriptor is not None:
                    os.close(descriptor)
            self._descriptor = self._lock = None

    # Notebook --------------------------------------------------------------------------------------------------------

    @property
    def writes(self) -> int:
        return self._next_batch

    def read_note(self, name: str) -> bytes | None:
        try:
            return self.path_of_note(name).read_bytes()
        except FileNotFoundError:
            return None
        except OSError as error:
            raise StorageRefused(f"{self.path_of_note(name)}: {reason_of(error)}") from error

    def write_note(self, name: str, content: bytes) -> None:
        self._guarded(lambda: os.close(replace(self.path_of_note(name), [content])))

    def path_of_note(self, name: str) -> Path:
        return self.folder / name

    # Start -----------------------------------------------------------------------------------------------------------

    def _take_lock(self) -> int:
        descriptor = os.open(self.folder / _LOCK, os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(descriptor)
            raise StorageRefused(f"{self.folder}: another process uses this folder") from None
        return descriptor

    def _claim(self) -> None:
        """Write the identity to a new folder, or check that of an existing one.

        The first segment is written before the identity, so a folder with an identity and no log has lost its log.
        """
        path = self.folder / _IDENTITY
        wanted = {"format": FORMAT, **self._identity}
        if not path.exists():
            first = self._path(_LOG, 1)
            others = {*self._numbered(_LOG).values(), *self._numbered(_CHECKPOINT).values()} - {first}
            if others or (first.exists() and first.stat().st_size > SEGMENT_HEADER_BYTES):
                raise StorageDamaged(path, 0, "the file is missing")
            os.close(replace(first, [SegmentHeader.draw(1, 0).to_bytes()]))
            os.close(replace(path, [json.dumps(wanted, indent=1).encode() + b"\n"]))
            return
        try:
            found = json.loads(path.read_bytes())
        except ValueError as error:
            raise StorageDamaged(path, 0, f"not JSON: {error}") from error
        if found != wanted:
            raise StorageRefused(
                f"{self.folder}: this is the folder of {_described(found)}, not of {_described(wanted)}"
            )

    def _recover(self) -> Recovered:
        for draft in self.folder.glob("*" + DRAFT_SUFFIX):
            draft.unlink()
        checkpoints = self._numbered(_CHECKPOINT)
        first = max(checkpoints, default=1)
        state = read_checkpoint(checkpoints[first], first) if checkpoints else None
        last = max(first, self._last_segment(), *self._numbered(_LOG))
        records: list[bytes] = []
        for number in range(first, last + 1):
            path = self._path(_LOG, number)
            if not path.exists():
                raise StorageDamaged(path, 0, "the file is missing")
            segment = read_segment(path, number, is_last=number == last)
            if number > first and segment.header.first_batch != self._next_batch:
                raise StorageDamaged(path, 0, f"batch {self._next_batch} is missing before it")
            records += segment.records
            self._header, self._next_batch = segment.header, segment.next_batch
            if number == last:
                self.recovered_writes = segment.next_batch
                self._write_again(path, segment.end)
        self._drop_before(first)
        return Recovered(state, tuple(records))

    def _last_segment(self) -> int:
        """Return the number of the newest segment that was begun. Folders of earlier releases lack this note."""
        content = self.read_note(_LAST_SEGMENT) or b"0"
        if not content.strip().isdigit():
            raise StorageDamaged(self.folder / _LAST_SEGMENT, 0, "not a number")
        return int(content)

    def _write_again(self, path: Path, end: int) -> None:
        content = path.read_bytes()[:end]
        seal = encode_batch(self._header.salt, self._next_batch, ())
        self._descriptor = replace(path, [content, seal])
        self._size = end + len(seal)
        self._next_batch += 1

    # Writing ---------------------------------------------------------------------------------------------------------

    def _guarded(self, write: Callable[Arguments, Result], *args: Arguments.args, **kwargs: Arguments.kwargs) -> Result:
        """Call `write`, unless an earlier write has failed.

        The system reports a failed page once and then treats it as clean, so a later successful fsync proves nothing.
        """
        if self._failure is None:
            try:
                return write(*args, **kwargs)
            except OSError as error:
                self._failure = error
        raise StorageFailed(
            f"{self.folder}: {reason_of(self._failure)}; start again from what is stored"
        ) from self._failure

    def _append(self, records: Sequence[bytes]) -> None:
        assert self._descriptor is not None, "the storage is not open"
        if self._size >= self._segment_bytes:
            self._begin_segment()
        batch = encode_batch(self._header.salt, self._next_batch, records)
        write_all(self._descriptor, batch)
        sync(self._descriptor)
        self._size += len(batch)
        self._next_batch += 1

    def _begin_segment(self) -> None:
        assert self._descriptor is not None, "the storage is not open"
        before = self._descriptor
        self._open_segment(self._header.number + 1)
        os.close(before)
        self.write_note(_LAST_SEGMENT, b"%d\n" % self._header.number)

    def _open_segment(self, number: int) -> None:
        header = SegmentHeader.draw(number, self._next_batch)
        self._descriptor = replace(self._path(_LOG, number), [header.to_bytes()])
        self._header, self._size = header, SEGMENT_HEADER_BYTES

    def _write_checkpoint(self, mark: int, state: bytes) -> None:
        os.close(write_draft(self._path(_CHECKPOINT, mark), encode_checkpoint(mark, state)))

    def _use_checkpoint(self, mark: int) -> None:
        use_draft(self._path(_CHECKPOINT, mark))
        self._drop_before(mark)

    def _drop_before(self, mark: int) -> None:
        """Delete the files that the checkpoint at `mark` replaces, oldest first, so that a crash leaves no gap."""
        for prefix in (_CHECKPOINT, _LOG):
            for number, path in sorted(self._numbered(prefix).items()):
                if number < mark:
                    path.unlink()

    # Names -----------------------------------------------------------------------------------------------------------

    def _path(self, prefix: str, number: int) -> Path:
        return self.folder / f"{prefix}{number:0{_NUMBER_DIGITS}}"

    def _numbered(self, prefix: str) -> dict[int, Path]:
        """Return the files whose names are `prefix` and a number, by number."""
        found = {}
        for path in self.folder.glob(prefix + "*"):
            number = path.name.removeprefix(prefix)
            if number.isdecimal():
                found[int(number)] = path
        return found


def _described(identity: object) -> str:
    if not isinstance(identity, dict):
        return repr(identity)
    return ", ".join(f"{name} {value}" for name, value in identity.items())
