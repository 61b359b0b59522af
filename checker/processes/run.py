"""Plays one schedule of faults on real processes.

Each step waits for its effect, such as a successful write. So a slow machine stretches a run, and weakens no fault.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..histories.recorder import Recorder
from ..hosts.failures import HISTORY, TOO_LITTLE, Finding
from ..hosts.plan import CRASH, PARTITION, PAUSE
from ..results.escaping import printable
from .clients import Clients
from .nodes import NodeProcess, create_nodes
from .relay import Relay
from .schedule import Fault
from .sockets import is_listening
from .workspace import create_workspace

if TYPE_CHECKING:
    from .api import Processes

NO_PROGRESS = "no progress"
NODE_FAILED = "node failed"
POLL_SECONDS = 0.05
BYPASS_POLL_SECONDS = 0.15
MAX_OUTAGES = 5
"""A fault of a minority waits for a successful write for this many times `outage`."""
RELAY_HINT = "hint: nodes must reach their peers over TCP, at `node.addresses` or at each peer's `address`"
CLOSED_HINT = "hint: a node that closes its connections right after sending needs `node.addresses`"


class _Abandoned(Exception):
    """The run cannot go on."""

    def __init__(self, rule: str, *lines: str) -> None:
        super().__init__()
        self.finding = Finding(rule, "\n".join(lines))


@dataclass
class Strike:
    """A fault as it has happened. Times are in seconds since the start of the run."""

    fault: Fault
    began: float
    ended: float = float("inf")
    has_stalled: bool = False
    """True if the other nodes were expected to complete a write meanwhile, and no node has."""
    has_lone_writes: bool = False
    """True if only the nodes that a partition has cut off have completed writes meanwhile."""


class Run:
    """One run. `resources` holds its folder, its ports and its open files."""

    def __init__(self, settings: Processes, seed: int, resources: ExitStack) -> None:
        folder, workspace_descriptor = create_workspace(resources)
        self.seed = seed
        self.folder = folder
        self.strikes: list[Strike] = []
        self.finding: Finding | None = None
        """The reason why the run is incomplete."""
        self.log_sizes: list[tuple[float, int]] = []
        """The size of the shared log at various times. Its lines have no times of their own."""
        self._began = time.monotonic()
        self._history = Recorder(resources.enter_context((folder / HISTORY).open("wb")), self._now)
        resources.callback(self._history.close)
        self.clients = Clients(settings.call, settings.functions, settings.interval, self._history)
        self._settings = settings
        self._nodes = create_nodes(settings.count, folder, resources)
        self._processes = [NodeProcess(node, settings.command, workspace_descriptor) for node in self._nodes]
        self._relay = Relay(self._processes)
        self._next_bypass_poll: float | None = None

    def play(self, schedule: Sequence[Fault]) -> None:
        """Follow the schedule as far as possible. No process of a node is left afterwards."""
        with self._relay.running():
            try:
                self._follow(schedule)
            except _Abandoned as abandoned:
                self.finding = abandoned.finding
            finally:
                self.clients.stop(0)
                _kill(self._processes)
        self._note_log_size()
        hung = self.clients.stop(self._settings.patience)
        self._history.close()
        if self.clients.mistake is not None:
            raise self.clients.mistake
        if hung and self.finding is None:
            self.finding = Finding(TOO_LITTLE, f"the {hung[0]} is stuck in a call\nhint: give `call` a timeout")

    def _follow(self, schedule: Sequence[Fault]) -> None:
        self._start(self._processes)
        self.clients.start(self._nodes, self.seed)
        self._await_write()
        for fault, successor in zip(schedule, [*schedule[1:], None], strict=False):
            self._strike(fault)
            if not (fault.is_in_burst and successor is not None and successor.is_in_burst):
                self._await_write()
        if not schedule:
            self._sleep(self._settings.outage)
        self._read_all_keys()
        self.clients.stop(self._settings.outage)
        if PARTITION in self._settings.faults and PAUSE not in self._settings.faults:
            self._probe_for_bypass()
        self._require_running()

    # --- faults -------------------------------------------------------------------------------------------------------

    def _strike(self, fault: Fault) -> None:
        victims = [process for process in self._processes if process.node.name in fault.nodes]
        if fault.kind == PARTITION:
            self._partition(fault)
        elif fault.kind == PAUSE:
            with self._paused(victims), self._recorded(fault) as strike:
                self._hold(strike)
        elif fault.kind == CRASH:
            _kill(victims)
            with self._recorded(fault) as strike:
                self._hold(strike)
            self._start(victims)

    @contextmanager
    def _recorded(self, fault: Fault) -> Generator[Strike]:
        """Record a fault, which must be in force throughout. Otherwise a node would seem to act while it is down."""
        self._note_log_size()
        strike = Strike(fault, self._now())
        self.strikes.append(strike)
        self._history.start_fault(fault.kind, fault.nodes)
        try:
            yield strike
        finally:
            self._note_log_size()
            strike.ended = self._now()
            self._history.stop_fault(fault.kind, fault.nodes)

    def _partition(self, fault: Fault) -> None:
        relay = self._relay
        held_before = relay.held
        relay.set_partition(fault)
        with self._recorded(fault) as strike:
            self._hold(strike)
            self._require_no_bypass()
            # In a burst, the nodes may have good reason to be silent.
            if not fault.is_in_burst and not self._wait(lambda: relay.held > held_before, self._settings.patience):
                hints = [RELAY_HINT, CLOSED_HINT] if relay.has_unknown_callers else [RELAY_HINT]
                raise _Abandoned(TOO_LITTLE, f"the {fault} has held nothing back", *hints)
        relay.set_partition(None)

    @contextmanager
    def _paused(self, victims: Sequence[NodeProcess]) -> Generator[None]:
        """Pause nodes, and look for a bypass meanwhile: even a short connection stays open while it gets no answer."""
        for victim in victims:
            victim.pause()
        if PARTITION in self._settings.faults:
            self._next_bypass_poll = self._now() + POLL_SECONDS
        yield
        self._next_bypass_poll = None
        for victim in victims:
            victim.resume()

    def _probe_for_bypass(self) -> None:
        """Pause each node in turn. The user has excluded that fault, so it must not affect the history."""
        self._history.close()
        for process in self._processes:
            with self._paused([process]):
                self._sleep(self._settings.outage)

    def _require_no_bypass(self) -> None:
        if bypass := self._relay.find_bypass():
            caller, callee = bypass
            problem = f"{caller} is connected to the `listen` address of {callee}, where no partition can cut it off"
            raise _Abandoned(TOO_LITTLE, problem, RELAY_HINT)

    def _hold(self, strike: Strike) -> None:
        """Let a fault last for its time, and until the readers have had a chance to miss a new write."""
        settings = self._settings
        began = time.monotonic()
        if strike.fault.awaits_write and settings.count > 2:
            self._await_failover(strike)
            self._sleep(settings.outage / 2)
        self._sleep(began + strike.fault.seconds - time.monotonic())

    def _await_failover(self, strike: Strike) -> None:
        """Wait for a write that the victims cannot have answered.

        A primary that is cut off may still acknowledge writes. These must not end the partition, since they are lost
        only once the others have replaced it. A paused or dead node answers nothing, so any write will do then.
        """
        fault = strike.fault
        cut_off = set(fault.nodes) if fault.kind == PARTITION else set[str]()
        since = time.monotonic()
        self._wait(lambda: bool(self.clients.writers_since(since) - cut_off), MAX_OUTAGES * self._settings.outage)

        writers = self.clients.writers_since(since)
        strike.has_stalled = not writers
        strike.has_lone_writes = bool(writers) and writers <= cut_off

    def _start(self, processes: Sequence[NodeProcess]) -> None:
        for process in processes:
            process.start()
        for process in processes:
            self._await_listener(process)

    # --- waiting ------------------------------------------------------------------------------------------------------

    def _await_listener(self, process: NodeProcess) -> None:
        node = process.node
        patience = self._settings.patience
        if not self._wait(lambda: is_listening(node.listen), patience):
            problem = f"{node.name} does not listen at {node.listen} after {patience:g} s"
            hints = (
                "hint: if the node is slow to start, or the machine is busy, raise `patience`",
                "hint: a node must accept TCP connections at `node.listen`; the relay cannot carry UDP",
            )
            raise _Abandoned(NODE_FAILED, problem, *process.describe(), *hints)

    def _await_write(self) -> None:
        since = time.monotonic()
        if not self._wait(lambda: bool(self.clients.writers_since(since)), self._settings.patience):
            raise self._no_progress("write")

    def _read_all_keys(self) -> None:
        clients = self.clients
        clients.begin_final_reads()
        while keys := clients.unread_keys:
            if not self._wait(lambda: clients.unread_keys != keys, self._settings.patience):
                raise self._no_progress("read")

    def _no_progress(self, function: str) -> _Abandoned:
        cause = self.strikes[-1].fault if self.strikes else "start"
        errors = sorted(self.clients.latest_errors.copy().items())
        lines = [f"{NO_PROGRESS}: no {function} has succeeded for {self._settings.patience:g} s after the {cause}"]
        lines += [f"  the last {called} at {node}: {text}" for (node, called), text in errors]
        for strike in self.strikes:
            if strike.has_stalled:
                lines.append(f"  writes had already stalled during the {strike.fault}, from {strike.began:.2f} s")
        for process in self._processes:
            if error_line := process.last_error_line():
                lines.append(f"  the last mention of an error by {process.node.name}: {error_line}")
        if self.clients.outcomes[function, "ok"]:
            lines.append(f"hint: earlier {function}s have succeeded, so the nodes may be stuck; read their output")
        else:
            lines.append(f"hint: no {function} has ever succeeded, so look for a mistake in `call` or `command`")
        lines.append("hint: on a slow machine, raise `patience`, `interval` and the timeout in `call`")
        return _Abandoned(NO_PROGRESS, *map(printable, lines))

    def _sleep(self, seconds: float) -> None:
        self._wait(lambda: False, seconds)

    def _wait(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Return False if the condition does not hold in time. Watch the nodes and the clients meanwhile."""
        deadline = time.monotonic() + seconds
        while True:
            self._note_log_size()
            self._require_running()
            if self._next_bypass_poll is not None and self._now() >= self._next_bypass_poll:
                self._require_no_bypass()
                self._next_bypass_poll = self._now() + BYPASS_POLL_SECONDS
            if condition():
                return True
            if time.monotonic() >= deadline:
                return False
            time.sleep(POLL_SECONDS)

    def _require_running(self) -> None:
        if self.clients.mistake is not None:
            raise self.clients.mistake
        for process in self._processes:
            if (code := process.exit_code) is not None:
                problem = f"{process.node.name} has ended by itself at {self._now():.2f} s, with the exit code {code}"
                raise _Abandoned(NODE_FAILED, problem, *process.describe())

    def _note_log_size(self) -> None:
        log = self._nodes[0].events
        if log.exists():
            self.log_sizes.append((self._now(), log.stat().st_size))

    def _now(self) -> float:
        return time.monotonic() - self._began


def _kill(processes: Sequence[NodeProcess]) -> None:
    """Pause all before killing any, so that none reacts to the end of another."""
    with ExitStack() as kills:
        for process in processes:
            kills.callback(process.kill)
        for process in processes:
            process.pause()
