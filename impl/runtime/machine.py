"""What a service is to its replicas: a deterministic state machine."""

from __future__ import annotations

from collections.abc import Collection
from typing import Protocol, runtime_checkable


class StateMachine(Protocol):
    """The service. Every replica has one of its own, and gives it the same commands in the same order.

    So the same state and command must give the same new state and result: no clock, randomness, files or iteration over
    sets of texts. An exception that `apply` raises is told to the client as CommandFailed, on all replicas alike.
    """

    def apply(self, command: bytes) -> bytes:
        """Carry out a command and return its result."""
        ...

    def save(self) -> bytes:
        """All of the state, for `load`."""
        ...

    def load(self, state: bytes) -> None:
        """Replace all of the state by what `save` returned, here or on another replica."""
        ...


@runtime_checkable
class Readable(Protocol):
    """A state machine that also answers questions, which change nothing and are not replicated."""

    def read(self, query: bytes) -> bytes:
        """The answer to `query` from the present state."""
        ...


@runtime_checkable
class Keyed(Protocol):
    """A state machine whose commands commute unless they share a key. EPaxos* can then apply them in any order."""

    def keys_of(self, command: bytes) -> Collection[bytes] | None:
        """Return every key that a command or query reads or writes, or None if it may touch any key.

        The result must depend on `command` alone, and be the same on all replicas.
        """
        ...
