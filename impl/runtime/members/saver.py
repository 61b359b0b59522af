"""Saves a large state in the background, while a member of a crash-tolerant protocol keeps applying commands.

A core expects the state after the last applied command. So the commands that are applied while a thread writes the
file, the *tail* of the log, are added to it, and loading the file applies them again.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec  # pyright: ignore[reportMissingImports]

from ..snapshots.files import StateFiles, references_in
from .sessions import Sessions

_decode_tail = msgspec.msgpack.Decoder(list[tuple[int, list[bytes]]]).decode
_EMPTY_TAIL = msgspec.msgpack.encode([])


def has_tail(files: StateFiles, checkpoint: bytes) -> bool:
    """Return True if loading the state of `checkpoint` applies commands. Raises StorageDamaged."""
    return any(files.tail_bytes(reference) > len(_EMPTY_TAIL) for reference in references_in(checkpoint))


class Saver:
    """Saves and loads `sessions` through `files`."""

    def __init__(self, sessions: Sessions, files: StateFiles) -> None:
        self._sessions = sessions
        self._files = files
        # The entries applied since the background save began, each after its index. None while no save is under way.
        self._tail: list[tuple[int, Sequence[bytes]]] | None = None
        self.state_with_tail: bytes | None = None
        """The reference to a file that gives the current state only by applying a tail, if there is one."""

    def note(self, index: int, envelopes: Sequence[bytes]) -> None:
        """Record that the entry at `index` has been applied."""
        self.state_with_tail = None
        if self._tail is not None:
            self._tail.append((index, envelopes))

    def poll(self) -> bytes | None:
        """Return the current state or a reference to its durable file, or None while that file is being written.

        Raises MachineFailed or StorageFailed.
        """
        if self._tail is None:
            state = self._files.begin_save(self._sessions.save)
            self._tail = [] if state is None else None
            return state
        if self._files.is_writing:
            return None
        tail = self._tail
        self._tail = None
        state = self._files.finish_save(msgspec.msgpack.encode(tail))
        if tail:
            self.state_with_tail = state
        return state

    def load(self, state: bytes) -> None:
        """Replace the state by one that `poll` returned, and abandon a save in progress."""
        self._tail = None
        self._files.cancel_save()
        tail = self._files.load(state, self._sessions.load)
        # This member may have applied some of the tail before, and must not count those results twice.
        results = self._sessions.results
        fresh = results.fresh
        results.fresh = {}
        entries = _decode_tail(tail) if tail else []
        for index, envelopes in entries:
            # Commuting sessions take one envelope at a time. A batch must stay whole, because it has one checksum.
            if len(envelopes) == 1:
                self._sessions.apply(index, envelopes[0])
            else:
                self._sessions.apply_batch(index, envelopes)
        results.fresh = fresh
        self.state_with_tail = state if entries else None
