"""The agreed time and the index that a state machine gets with each command.

The time is replicated state. It is the maximum of the time stamps in the log so far, so it is the same on all replicas
and never goes back. Since a stamp from the future cannot be undone, no single clock determines one: under crash faults
the accepting member stamps the median of the members' clocks, and under Byzantine faults f + 1 members must have signed
the time (see `members.operations`). Clients' clocks are never used. Leases do not depend on this time (see `timers`).

Release 0.2.0 does not understand stamps, so there are none until every member has been upgraded (see `peers`).
Likewise, stamps and readings are *current* once every member speaks wire protocol 4. The first current one marks the
position in the log from which the rules of that protocol hold.
"""

from __future__ import annotations

import inspect
import math
import statistics
import time
from collections import deque
from collections.abc import Callable, Collection
from enum import IntEnum
from typing import Protocol

import msgspec  # pyright: ignore[reportMissingImports]

from .machine import StateMachine
from .timers import Ages

MICROSECONDS = 1e6
OFFSET_SAMPLES = 32
"""A delayed report makes a clock seem late, so the highest of this many samples counts."""
STEP_MICROSECONDS = 100_000
NOT_UPGRADED = "the agreed time starts once every member has run Comitia 0.3.0 or later"


class Context(msgspec.Struct, frozen=True, gc=False):
    """The place of a command in the service's history, which is the same on all replicas.

    `index` increases by one with each command. `time` is in seconds since the epoch, and never decreases.

    With a Byzantine protocol, the command of a faulty or older client may get a stale time.
    """

    index: int
    time: float


class Need(IntEnum):
    """How much a state machine's `apply` depends on its parameter `context`."""

    NONE = 0
    OPTIONAL = 1
    REQUIRED = 2


def need_of(apply: Callable[..., bytes]) -> Need:
    """Return the need that the signature of `apply` declares."""
    try:
        _, *others = inspect.signature(apply).parameters.values()
    except ValueError:  # Some built-in functions have no signature.
        return Need.NONE
    for parameter in others:
        if parameter.name == "context":
            return Need.REQUIRED if parameter.default is parameter.empty else Need.OPTIONAL
    return Need.NONE


class TimedStore(Protocol):
    """The part of `KeyValueStore` that depends on time."""

    is_current: bool

    @property
    def has_timers(self) -> bool: ...
    @property
    def lease_count(self) -> int: ...
    def due_timers(self, limit: int) -> Ages: ...
    def elapse(self, ages: Ages, now: float) -> None: ...


class Extensible(Protocol):
    """The state machine of a class, which gains a store, and so a `need` for the time, at the first current stamp."""

    @property
    def need(self) -> Need: ...
    def extend(self, index: int) -> None: ...


class AgreedClock:
    """The replicated time and index. `apply` applies a command to `machine`, with its context if it takes one.

    `microseconds` is 0 until the first stamp. Until then an optional context is omitted, and a required one is zero.
    `is_current` is True from the first current stamp on.
    """

    def __init__(self, machine: StateMachine) -> None:
        self.microseconds = self.index = 0
        self.is_current = False
        self.local = LocalClock()
        self._store: TimedStore | None = getattr(machine, "coordinated_store", None)
        self._extensible: Extensible | None = getattr(machine, "extensible_service", None)
        self._need = need_of(machine.apply)
        self._apply: Callable[..., bytes] = machine.apply
        self.apply: Callable[[bytes], bytes] = self._apply_in_context if self._need else machine.apply

    @property
    def need(self) -> Need:
        """The machine's need for the time at this position of the log."""
        return self._need if self._extensible is None else self._extensible.need

    @property
    def lasting_need(self) -> Need:
        """The need that a client may remember, and that counts once stamps are current."""
        return self.need or self._need

    def advance(self, microseconds: int) -> None:
        """Move the time forward to a stamp, unless it is there already."""
        self.microseconds = max(self.microseconds, microseconds)

    def become_current(self) -> None:
        """Note the first current stamp."""
        self.set_current(True)
        if self._extensible is not None:
            self._extensible.extend(self.index)

    def set_current(self, is_current: bool) -> None:
        """Take the value in a saved state."""
        self.is_current = is_current
        if self._store is not None:
            self._store.is_current = is_current

    @property
    def excludes_older_members(self) -> bool:
        """True if no member of an earlier wire protocol can have this state, which may come from a backup."""
        return self.is_current or (self._store is not None and self._store.has_timers)

    def due_timers(self, limit: int) -> Ages:
        """Return the ages that this member should put into the log."""
        return {} if self._store is None else self._store.due_timers(limit)

    def elapse(self, ages: Ages) -> None:
        """Apply ages from the log."""
        if self._store is not None:
            self._store.elapse(ages, self.microseconds / MICROSECONDS)

    def _apply_in_context(self, command: bytes) -> bytes:
        try:
            if self.microseconds and (self.is_current or self.need):
                self.index += 1
            elif self.need is not Need.REQUIRED:
                return self._apply(command)
            return self._apply(command, context=Context(self.index, self.microseconds / MICROSECONDS))
        except Exception as error:
            if NOT_UPGRADED in getattr(error, "__notes__", ()):
                self.local.note_demand()
            raise
        finally:
            # A restored cluster has the agreed time at once, but its leases also need timers.
            if not self.is_current and self._store is not None and self._store.lease_count:
                self.local.note_demand()


class LocalClock:
    """One member's estimate of the time. It may issue stamps once `is_ready`, and current ones once `is_current`."""

    def __init__(self) -> None:
        self.is_ready = self.is_current = False
        self.demanded_at = math.inf
        self._reported_offset = 0
        # The differences between each peer's clock and this process's monotonic clock, and the highest of them.
        self._samples: dict[str, deque[int]] = {}
        self._offsets: list[int] = []

    def note_demand(self) -> None:
        """Record that a client needs the agreed time, which may not have started."""
        self.demanded_at = min(self.demanded_at, time.monotonic())

    def hear(self, peer: str, microseconds: int, voters: Collection[str]) -> None:
        """Record the reading of a peer's clock that has just arrived. Only the clocks of `voters` count."""
        samples = self._samples.setdefault(peer, deque(maxlen=OFFSET_SAMPLES))
        samples.append(microseconds - _monotonic())
        self._offsets = [max(samples) for name, samples in self._samples.items() if name in voters]

    def has_stepped(self) -> bool:
        """Return True once after each step of this computer's clock, which the other members must hear of."""
        offset = wall_clock() - _monotonic()
        if abs(offset - self._reported_offset) < STEP_MICROSECONDS:
            return False
        self._reported_offset = offset
        return True

    def now(self) -> int:
        """Return the median of the members' clocks, in microseconds. Of two middle ones it is the earlier."""
        elapsed = _monotonic()
        return statistics.median_low([wall_clock(), *[elapsed + offset for offset in self._offsets]])


def wall_clock() -> int:
    """Return this computer's time, in microseconds since the epoch."""
    return time.time_ns() // 1000


def _monotonic() -> int:
    return int(time.monotonic() * MICROSECONDS)
