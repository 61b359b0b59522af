"""The interface of a service's state machine, and a wrapper that keeps its mistakes away from the disk."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Protocol, runtime_checkable

from .errors import MachineFailed
from .limits import Limit
from .snapshots.files import LARGE_STATE_BYTES, StateFiles


class StateMachine(Protocol):
    """A deterministic service. Every replica has its own instance, and applies the same commands in the same order.

    The same state and command must give the same new state and result, so do not use clocks, randomness, files or
    iteration over sets of strings. An exception in `apply` reaches the client as CommandFailed. If `apply` has a
    parameter named `context`, it gets the command's `Context`, with an index and an agreed time.
    """

    def apply(self, command: bytes) -> bytes:
        """Execute a command and return its result."""
        ...

    def save(self) -> bytes:
        """Return the whole state, for `load`."""
        ...

    def load(self, state: bytes) -> None:
        """Replace the whole state by one that `save` returned, here or on another replica."""
        ...


@runtime_checkable
class Readable(Protocol):
    """A state machine that also answers queries, which change nothing and are not replicated."""

    def read(self, query: bytes) -> bytes:
        """Return the answer to `query` from the current state."""
        ...


@runtime_checkable
class Keyed(Protocol):
    """A state machine whose commands commute unless they share a key. EPaxos* can then apply them in any order."""

    def keys_of(self, command: bytes) -> Collection[bytes] | None:
        """Return every key that a command or query reads or writes, or None if it may touch any key.

        The result must depend on `command` alone, and be the same on all replicas.
        """
        ...


@runtime_checkable
class Digestible(Protocol):
    """A state machine whose state the replicas compare, in addition to its results."""

    def state_digest(self) -> bytes:
        """Return a summary of the state that is the same on all replicas, also after `load`."""
        ...


class CheckedMachine:
    """Wraps `machine`, so that failures of `save`, `load` and `state_digest` raise MachineFailed.

    `limit` warns of large states. `saved_bytes` is the size of the last saved state. `marker_reached` is called with
    each marker operation of a Byzantine protocol; see `exports`. A large state that is saved or loaded through `files`
    bypasses the caller.
    """

    def __init__(self, machine: StateMachine, limit: Limit, files: StateFiles | None = None) -> None:
        self.files = files or StateFiles()
        self._blank: bytes | None = None
        self.saved_bytes = 0
        self.marker_reached: Callable[[bytes], None] = lambda marker: None
        self._machine = machine
        self._limit = limit
        # Optional methods must be real attributes, because `isinstance` does not consult `__getattr__` in Python 3.12.
        self.apply = machine.apply
        vars(self).update({name: getattr(machine, name) for name in ("read", "keys_of") if hasattr(machine, name)})
        if isinstance(machine, Digestible):
            self.state_digest = lambda: _bytes_from("state_digest", machine.state_digest)

    def save(self) -> bytes:
        """Return the machine's state."""
        self.files.before_pause(max(self.saved_bytes, self.files.latest_bytes))
        state = _bytes_from("save", self._machine.save)
        self.saved_bytes = len(state)
        self._limit.admits(len(state))
        return self.files.detach(state)

    def remember_blank_state(self) -> None:
        """Save the state of the new machine. Loading it frees the memory of one large state before the next."""
        state = _bytes_from("save", self._machine.save)
        self._blank = state if len(state) < LARGE_STATE_BYTES else None

    def load(self, state: bytes) -> None:
        """Replace the machine's state."""
        large = self.files.attach()
        try:
            if large is not None and self._blank is not None:
                self._machine.load(self._blank)
            self._machine.load(state if large is None else large)
        except Exception as error:
            raise MachineFailed(f"the state machine's `load` raised {error!r}; correct it and start again") from error


def files_of(machine: StateMachine) -> StateFiles:
    """Return the files through which a member saves and loads `machine`."""
    return machine.files if isinstance(machine, CheckedMachine) else StateFiles()


def require_state_size(state: bytes, maximum: int) -> bytes:
    """Return `state`. Raises MachineFailed if it is too large for a checkpoint."""
    if len(state) > maximum:
        raise MachineFailed(f"the state has {len(state)} bytes, and a checkpoint has at most {maximum}")
    return state


def _bytes_from(name: str, method: Callable[[], object]) -> bytes:
    try:
        value = method()
    except Exception as error:
        raise MachineFailed(f"the state machine's `{name}` raised {error!r}") from error
    if not isinstance(value, bytes | bytearray | memoryview):
        raise MachineFailed(f"the state machine's `{name}` returned {type(value).__name__}, not bytes")
    return bytes(value)
