"""The agreed time and the index that a state machine gets with each command.

The time is replicated state. It is the maximum of the time stamps in the log so far, so it is the same on all replicas
and never goes back. Since a stamp from the future cannot be undone, no single clock determines one: under crash faults
the accepting member stamps the median of the members' clocks, and under Byzantine faults f + 1 members must have signed
the time (see `members.operations`). Clients' clocks are never used.

Release 2dbf04e does not understand stamps, so there are none until every member has been upgraded (see `peers`).
"""

from __future__ import annotations

import inspect
import statistics
import time
from collections import deque
from collections.abc import Callable, Collection
from enum import IntEnum

import msgspec  # pyright: ignore[reportMissingImports]

from .machine import StateMachine

MICROSECONDS = 1e6
OFFSET_SAMPLES = 32
"""A delayed report makes a clock seem late, so the highest of this many samples counts."""
NOT_UPGRADED = "the agreed time starts once every member has run this version"


class Context(msgspec.Struct, frozen=True, gc=False):
    """The place of a command in the service's history, which is the same on all replicas.

    `index` increases by one with each command. `time` is in seconds since the epoch, and never decreases.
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


class AgreedClock:
    """The replicated time and index. `apply` applies a command to `machine`, with its context if it takes one.

    `microseconds` is 0 until the first stamp. Until then an optional context is omitted, and a required one is zero.
    """

    def __init__(self, machine: StateMachine) -> None:
        self.microseconds = self.index = 0
        self.need = need_of(machine.apply)
        self._apply: Callable[..., bytes] = machine.apply
        self.apply: Callable[[bytes], bytes] = self._apply_in_context if self.need else machine.apply

    def advance(self, microseconds: int) -> None:
        """Move the time forward to a stamp, unless it is there already."""
        self.microseconds = max(self.microseconds, microseconds)

    def _apply_in_context(self, command: bytes) -> bytes:
        if self.microseconds:
            self.index += 1
        elif self.need is Need.OPTIONAL:
            return self._apply(command)
        return self._apply(command, context=Context(self.index, self.microseconds / MICROSECONDS))


class LocalClock:
    """One member's estimate of the time. It may issue stamps once `is_ready`."""

    def __init__(self) -> None:
        self.is_ready = False
        # The differences between each peer's clock and this process's monotonic clock, and the highest of them.
        self._samples: dict[str, deque[int]] = {}
        self._offsets: list[int] = []

    def hear(self, peer: str, microseconds: int, voters: Collection[str]) -> None:
        """Record the reading of a peer's clock that has just arrived. Only the clocks of `voters` count."""
        samples = self._samples.setdefault(peer, deque(maxlen=OFFSET_SAMPLES))
        samples.append(microseconds - _monotonic())
        self._offsets = [max(samples) for name, samples in self._samples.items() if name in voters]

    def now(self) -> int:
        """Return the median of the members' clocks, in microseconds. Of two middle ones it is the earlier."""
        elapsed = _monotonic()
        return statistics.median_low([wall_clock(), *[elapsed + offset for offset in self._offsets]])


def wall_clock() -> int:
    """Return this computer's time, in microseconds since the epoch."""
    return time.time_ns() // 1000


def _monotonic() -> int:
    return int(time.monotonic() * MICROSECONDS)
