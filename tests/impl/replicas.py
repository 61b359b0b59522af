"""A cluster of Tendermint or HotStuff replicas in one process. Messages arrive in order unless a test drops them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from typing import Any

from comitia.impl.agreement import DurableState, Effects
from comitia.impl.signing import Authentication, Scheme, SymmetricKeyring
from comitia.impl.simulator.adapters import AgreementAdapter

NAMES = tuple("abcdefg")
REPLICAS = NAMES[:4]
SECRETS = {name: name.encode() * 16 for name in NAMES}
BAD = b"bad"


class Ledger:
    """An application that wants `NAME.HEIGHT` to be decided, and refuses `BAD`."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.decided: list[bytes] = []
        self.is_idle = False

    def is_next(self, height: int) -> bool:
        """Return True if the core may now ask about a value for `height`."""
        return height == len(self.decided) + 1

    def has_work(self) -> bool:
        return not self.is_idle

    def propose(self, height: int) -> bytes:
        assert self.is_next(height)
        return f"{self.name}.{height}".encode()

    def validate(self, height: int, value: bytes) -> bool:
        assert self.is_next(height)
        return value != BAD

    def decide(self, height: int, value: bytes) -> None:
        assert height == len(self.decided) + 1
        self.decided.append(value)

    def save(self) -> bytes:
        return b"".join(value + b"\n" for value in self.decided)

    def load(self, state: bytes) -> None:
        self.decided = state.splitlines()


def keys(member: str, cluster: str = "test") -> Authentication:
    return Authentication(SymmetricKeyring(member, SECRETS), Scheme.SIGNATURES, cluster)


class Cluster:
    """Replicas whose messages wait in `queue` until `deliver` is called. `passes` decides which ones arrive.

    A subclass sets `make_core`, `durable` and `make_ledger` for its protocol.
    """

    make_core: Any
    durable: DurableState[Any, Any]
    make_ledger = Ledger

    def __init__(self, config: Any, faulty: Iterable[str] = ()) -> None:
        self.config = config
        self.passes: Callable[[str, str, Any], bool] = lambda source, dest, message: True
        self.queue: deque[tuple[str, str, Any]] = deque()
        self.sent = 0
        self.evidence: list[Any] = []
        self.names = [name for name in self.config.replicas if name not in faulty]
        self.disks = dict.fromkeys(self.names, self.durable)
        self.ledgers = {name: self.make_ledger(name) for name in self.names}
        self.cores = {name: self._core(name) for name in self.names}

    def _core(self, name: str) -> Any:
        return self.make_core(name, self.config, keys(name), self.ledgers[name], self.disks[name])

    def restart(self, name: str) -> Any:
        """Crash a replica and restart it from its durable state."""
        self.cores[name] = self._core(name)
        return self.cores[name]

    def tick(self, *names: str) -> None:
        for name in names or self.names:
            self.carry_out(name, self.cores[name].tick())

    def give(self, dest: str, message: Any) -> Effects[Any, Any, Any]:
        """Deliver `message` to `dest`, and carry out the effects."""
        effects = self.cores[dest].step(message)
        self.carry_out(dest, effects)
        return effects

    def carry_out(self, name: str, effects: Effects[Any, Any, Any]) -> None:
        def send(dest, message):
            self.sent += 1
            self.queue.append((name, dest, message))

        adapter = AgreementAdapter(self.cores[name], self.disks[name], send, self._observe, self.ledgers[name])
        adapter.carry_out(effects)
        self.disks[name] = adapter.disk

    def _observe(self, effects):
        self.evidence += effects.evidence

    def deliver(self) -> None:
        """Deliver messages until the queue is empty."""
        while self.queue:
            source, dest, message = self.queue.popleft()
            if dest in self.cores and self.passes(source, dest, message):
                self.give(dest, message)

    def run(self, ticks: int) -> None:
        """Tick every replica `ticks` times, and deliver all resulting messages after each tick."""
        for _ in range(ticks):
            self.tick()
            self.deliver()

    def decided(self) -> list[list[bytes]]:
        return [self.ledgers[name].decided for name in self.names]
