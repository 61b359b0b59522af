"""One simulated server, which drives the core of any protocol and may crash at any step.

An input waits until the effects of the previous one are carried out. Persisting takes time, and a crash during it loses
the step and its input. Once the step is durable it is reported, its messages are sent (a crash may stop them midway),
and its decisions are applied.

`Server` has the disk, the inbox, the ticks and the crashes. Its subclasses drive the core: `Node` with one input at a
time, and `BatchingServer` with several. A *cause* is an input of the core. A *life* lasts from a start to a crash.
"""

from __future__ import annotations

import random
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any, Generic, Protocol, TypeVar

from .clock import Clock
from .disk import Disk, DurableState
from .network import Envelope, Network
from .scenarios import Scenario

_ECHOED_MESSAGES = 8


class HasPersist(Protocol):
    """The effects of any core. `persist` must be durable before the other effects, unless it is None."""

    @property
    def persist(self) -> object | None: ...


Core = TypeVar("Core")
Cause = TypeVar("Cause")
Effects = TypeVar("Effects", bound=HasPersist)
State = TypeVar("State")
Message = TypeVar("Message")
Cause_contra = TypeVar("Cause_contra", contravariant=True)
Effects_contra = TypeVar("Effects_contra", contravariant=True)
State_contra = TypeVar("State_contra", contravariant=True)


class Observer(Protocol[Cause_contra, Effects_contra, State_contra]):
    """The callbacks through which a node reports to the trace and the oracles.

    `stepped` is called once a step is durable, before its messages are sent. `applied` follows after the sending,
    unless the server has crashed by then. `before` and `after` are results of `Node.snapshot`.
    """

    def crashed(self, node: str) -> None: ...
    def restarted(self, node: str, after: State_contra) -> None: ...
    def stepped(
        self, node: str, cause: Cause_contra, before: State_contra, effects: Effects_contra, after: State_contra
    ) -> None: ...
    def applied(self, node: str, effects: Effects_contra, after: State_contra) -> None: ...


@dataclass(frozen=True, slots=True)
class Task(Generic[Cause, Effects]):
    """A pending input, and the callback for its effects once they are durable."""

    cause: Cause
    then: Callable[[Effects], None] | None = None


class Server(ABC, Generic[Core, Cause, Effects, Message, DurableState]):
    """A core with its disk, which may crash and start again; `core` is None while it is down."""

    def __init__(
        self,
        node_id: str,
        scenario: Scenario,
        clock: Clock,
        network: Network[Message],
        stream: Callable[[str], random.Random],
        durable: DurableState,
    ) -> None:
        self.node_id = node_id
        self.core: Core | None = None
        self.crash_before_sending_share = scenario.crash_before_sending_share
        self._tick_ms = scenario.tick_ms
        self._clock = clock
        self._network = network
        self._disk = Disk(clock, stream(f"{node_id}/disk"), scenario.disk_write_ms, durable)
        self._timeouts = stream(f"{node_id}/timeouts")
        self._crashes = stream(f"{node_id}/crashes")
        self._inbox: deque[Task[Cause, Effects]] = deque()
        # The number of starts. A tick that was scheduled in an earlier life is dropped.
        self._lives = 0
        self._messages_sent = 0
        # The server gets no ticks before this time, but still handles messages. Faults and the quiet phase set it.
        self.clock_stopped_until_ms = 0
        # With `TimedFaults.echoes`: the first messages of this life, each with its delay after the start.
        self._echoes = scenario.timed_faults.echoes
        self._started_ms = 0
        self._first_messages: list[tuple[int, Envelope[Message]]] = []

    @abstractmethod
    def make_core(self, durable: DurableState) -> Core:
        """Return a core that starts from `durable`."""

    @abstractmethod
    def _tick(self) -> None:
        """Handle a tick."""

    @abstractmethod
    def receipt(self, envelope: Envelope[Message]) -> Cause:
        """Return the input for a received message."""

    @abstractmethod
    def _started(self, core: Core) -> None:
        """Set up the server for a new core."""

    @abstractmethod
    def _crashed(self) -> None:
        """Report a crash."""

    @abstractmethod
    def _work(self) -> None:
        """Process the inbox, unless the server is down or busy."""

    @property
    def slow_peers(self) -> frozenset[str]:
        """The peers with which a slow transfer is making progress."""
        return self._network.slow_peers(self.node_id)

    def start(self) -> None:
        """Start, the first time or after a crash, from what is durable."""
        assert self.core is None
        self._lives += 1
        self.core = self.make_core(self._disk.durable)
        self._started(self.core)
        self._schedule_tick(self._lives, self._timeouts.randint(1, self._tick_ms))

        self._started_ms = self._clock.now_ms
        echoes = self._first_messages
        self._first_messages = []
        for delay_ms, envelope in echoes:
            self._clock.after(self._crashes.randint(0, delay_ms), partial(self.take, self.receipt(envelope)))

    def speed_up_clock(self, factor: int) -> None:
        self._tick_ms = max(1, self._tick_ms // factor)

    def crash(self) -> None:
        """Stop at once: whatever is neither durable nor sent is lost."""
        assert self.core is not None
        self.core = None
        self._disk.crash(self._left_by_crash)
        self._inbox.clear()
        self._crashed()

    def _left_by_crash(self, durable: DurableState, persist: Any) -> DurableState:
        """Return the disk's state after a crash during the write of `persist`."""
        return durable

    def receive(self, envelope: Envelope[Message]) -> None:
        """Receive a message. It is lost if the server is down."""
        if self._echoes and self.core is not None and len(self._first_messages) < _ECHOED_MESSAGES:
            self._first_messages.append((self._clock.now_ms - self._started_ms, envelope))
        self.take(self.receipt(envelope))

    def take(self, cause: Cause, then: Callable[[Effects], None] | None = None) -> None:
        """Queue an input. `then` gets its effects once they are durable, unless the server crashes first."""
        if self.core is not None:
            self._inbox.append(Task(cause, then))
            self._work()

    def post(self, dest: str, message: Message) -> None:
        """Send one message, under an id of its own."""
        self._messages_sent += 1
        self._network.send(Envelope(f"{self.node_id}-{self._messages_sent}", self.node_id, dest, message))

    def post_later(self, delay_ms: int, dest: str, message: Message) -> None:
        """Send one message after a while, even if the server has crashed by then."""
        self._clock.after(delay_ms, lambda: self.post(dest, message))

    def _send_or_crash(self, effects: Effects, messages: list[tuple[str, Message]]) -> bool:
        """Send the messages of a durable step. Return False if the server has crashed midway."""
        crashes = effects.persist is not None and self._crashes.random() < self.crash_before_sending_share
        if crashes:
            messages = messages[: self._crashes.randint(0, len(messages))]
        for dest, message in messages:
            self.post(dest, message)
        if crashes:
            self.crash()
        return not crashes

    def _schedule_tick(self, life: int, delay_ms: int) -> None:
        def tick() -> None:
            if self._lives == life and self.core is not None:
                self._schedule_tick(life, self._tick_ms)
                if self._clock.now_ms >= self.clock_stopped_until_ms:
                    self._tick()

        self._clock.after(delay_ms, tick)


class HasMore(Protocol):
    """A core that may have something to do without further inputs."""

    @property
    def has_more(self) -> bool: ...


BusyCore = TypeVar("BusyCore", bound=HasMore)


class BatchingServer(Server[BusyCore, Cause, Effects, Message, DurableState]):
    """A server that gives its core the waiting inputs in batches, and that may pause."""

    # The largest batch, not counting ticks.
    max_inputs = 8
    _due_ticks = 0
    _is_paused = False

    @abstractmethod
    def _handle(self, core: BusyCore, ticks: int, tasks: list[Task[Cause, Effects]]) -> None:
        """Give these inputs to the core, and carry out the effects."""

    @property
    def writes(self) -> int:
        """The number of writes to the disk so far."""
        return self._disk.writes_begun

    @property
    def idle_core(self) -> BusyCore | None:
        """The core, if all its effects are carried out and it has nothing more to do."""
        return None if self.core is None or self._disk.is_writing or self.core.has_more else self.core

    def start(self) -> None:
        self._due_ticks = 0
        super().start()

    def pause(self, pause_ms: int) -> None:
        """Do nothing for a while, as a process that gets no processor; time goes on."""
        self._is_paused = True

        def resume() -> None:
            self._is_paused = False
            self._work()

        self._clock.after(pause_ms, resume)

    def _tick(self) -> None:
        # Ticks go before whatever else waits: a lease must not outlast a pause.
        self._due_ticks += 1
        self._work()

    def _work(self) -> None:
        while self.core is not None and not self._disk.is_writing and not self._is_paused:
            if not (self._inbox or self._due_ticks or self.core.has_more):
                return
            tasks = [self._inbox.popleft() for _ in range(min(self.max_inputs, len(self._inbox)))]
            ticks = self._due_ticks
            self._due_ticks = 0
            self._handle(self.core, ticks, tasks)


class Node(
    Server[Core, Cause, Effects, Message, DurableState], Generic[Core, Cause, Effects, State, Message, DurableState]
):
    """A server that gives its core one input at a time, and reports each step to its observer."""

    def __init__(
        self,
        node_id: str,
        scenario: Scenario,
        clock: Clock,
        network: Network[Message],
        observer: Observer[Cause, Effects, State],
        stream: Callable[[str], random.Random],
        durable: DurableState,
    ) -> None:
        super().__init__(node_id, scenario, clock, network, stream, durable)
        self._observer = observer

    # Methods that each protocol implements ---------------------------------------------------------------------------

    @abstractmethod
    def tick(self) -> Cause:
        """Return the input for a tick."""

    @abstractmethod
    def give(self, core: Core, cause: Cause) -> Effects:
        """Give one input to the core."""

    @abstractmethod
    def snapshot(self, core: Core) -> State:
        """Return a frozen copy of the core's state."""

    @abstractmethod
    def is_idle(self, cause: Cause, effects: Effects) -> bool:
        """Return True if the step changed nothing, and need not be reported."""

    @abstractmethod
    def outgoing(self, effects: Effects) -> Iterable[tuple[str, Message]]:
        """Return the messages to send, each with its destination."""

    def apply(self, effects: Effects) -> Cause | None:
        """Carry out the remaining effects. Return the input that must come next, if there is one."""
        return None

    # The driver's loop -----------------------------------------------------------------------------------------------

    def _tick(self) -> None:
        self.take(self.tick())

    def _started(self, core: Core) -> None:
        self._state = self.snapshot(core)
        if self._lives > 1:
            self._observer.restarted(self.node_id, self._state)

    def _crashed(self) -> None:
        self._observer.crashed(self.node_id)

    def _work(self) -> None:
        while self._inbox and self.core is not None and not self._disk.is_writing:
            self._process(self._inbox.popleft(), self.core)

    def _process(self, task: Task[Cause, Effects], core: Core) -> None:
        before = self._state
        effects = self.give(core, task.cause)
        if self.is_idle(task.cause, effects):
            return
        after = self._state = self.snapshot(core)

        def durable() -> None:
            self._carry_out(task, before, effects, after)
            self._work()

        if effects.persist is None:
            self._carry_out(task, before, effects, after)
        else:
            self._disk.write(effects.persist, durable)

    def _carry_out(self, task: Task[Cause, Effects], before: State, effects: Effects, after: State) -> None:
        self._observer.stepped(self.node_id, task.cause, before, effects, after)
        if task.then is not None:
            task.then(effects)
        if not self._send_or_crash(effects, list(self.outgoing(effects))):
            return
        self._observer.applied(self.node_id, effects, after)
        follow_up = self.apply(effects)
        if follow_up is not None:
            self._inbox.appendleft(Task(follow_up))
