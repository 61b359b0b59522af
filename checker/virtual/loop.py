"""An asyncio event loop in virtual time that runs several simulated processes, which can be paused and killed."""

# A loop needs the private attributes of asyncio's handles and tasks, and implements only a part of each signature.
# pyright: reportAttributeAccessIssue=false, reportIncompatibleMethodOverride=false
from __future__ import annotations

import asyncio
import contextvars
import heapq
import itertools
import random
from collections import deque
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any

MAX_STEPS_AT_ONE_TIME = 200_000
"""More callbacks than this without any passing of time are a busy loop."""
THREAD_SECONDS = 0.001, 0.002, 0.005, 0.08
"""The durations of work in another thread."""

_SERIALS = itertools.count()
_HASHES: dict[int, tuple[int, object]] = {}


class Killed(BaseException):
    """Unwinds the stack of a process that has died in the middle of a system call."""


class BusyLoop(RuntimeError):
    """Callbacks schedule each other without end, so the clock cannot advance."""


@dataclass(eq=False)
class Process:
    """A process on the computer `host`. `on_exit` has the callbacks that release its files and sockets.

    `cluster` is the name of the cluster of which it runs a member. While it is blocked, its writes wait in `unsent`.
    """

    host: str
    is_dead: bool = False
    is_paused: bool = False
    backlog: list[asyncio.Handle] = field(default_factory=list)
    on_exit: list[Callable[[bool], None]] = field(default_factory=list)
    pid: int = field(default_factory=itertools.count(1).__next__)
    cluster: str = ""
    unsent: list[Callable[[], None]] | None = None

    def __post_init__(self) -> None:
        self.context = contextvars.Context()
        self.context.run(CURRENT.set, self)

    def kill(self, *, loses_power: bool = False) -> None:
        """End the process at once. With `loses_power`, its operating system ends too."""
        if not self.is_dead:
            self.is_dead = True
            for release in self.on_exit:
                release(loses_power)


CURRENT: contextvars.ContextVar[Process] = contextvars.ContextVar("process")


def serial_hash(instance: object) -> int:
    """Hash an object by the order of first use. Sets of objects are otherwise ordered by memory address."""
    return _HASHES.setdefault(id(instance), (len(_HASHES), instance))[0]


class _Task(asyncio.Task[Any]):
    __hash__: Any = serial_hash


class _Future(asyncio.Future[Any]):
    __hash__: Any = serial_hash


class VirtualLoop(asyncio.BaseEventLoop):
    """An event loop whose clock jumps to the next timer. Each callback belongs to the process in its context.

    `errors` has the exceptions that nobody has handled.
    """

    def __init__(self, draw: random.Random) -> None:
        super().__init__()
        self.now = 0.0
        self.errors: list[BaseException] = []
        self._draw = draw
        self._due: deque[asyncio.Handle] = deque()
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []
        self._busy_until: dict[object, list[float]] = {}
        # Collecting a task of a dead process would run its `finally` blocks.
        self._tasks: list[asyncio.Task[Any]] = []

    def run(self, process: Process, main: Coroutine[Any, Any, None]) -> None:
        """Run `main` in `process`, and raise its exception or the first unhandled one."""
        asyncio._set_running_loop(self)
        task = self.spawn(process, main)
        due, timers, steps = self._due, self._timers, 0
        while not task.done() and not self.errors:
            if not due:
                if timers[0][0] > self.now:
                    self.now, steps = timers[0][0], 0
                due.append(heapq.heappop(timers)[2])
            steps += 1
            if steps > MAX_STEPS_AT_ONE_TIME:
                raise BusyLoop(f"a busy loop at {due[0]}")
            self._run_handle(due.popleft())
        for one in self._tasks:
            if one._log_traceback and not one.cancelled() and one is not task:
                error = one.exception()
                self.errors += [] if error is None or isinstance(error, Killed | OSError) else [error]
        if self.errors:
            raise self.errors[0]
        task.result()

    def _run_handle(self, handle: asyncio.Handle) -> None:
        process = handle._context[CURRENT]
        if handle._cancelled or process.is_dead:
            return
        if process.is_paused:
            process.backlog.append(handle)
            return
        try:
            handle._context.run(handle._callback, *handle._args)
        except Killed:
            assert process.is_dead

    def spawn(self, process: Process, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Run `work` as a task of `process`."""
        return self.create_task(work, context=process.context.copy())

    def call_in(self, process: Process, work: Callable[[], Any]) -> Any:
        """Call `work` at once, as code of `process`."""
        return process.context.copy().run(work)

    def block(self, seconds: float) -> None:
        """Make the current callback take `seconds`: its process is silent from here on, and then continues."""
        process = CURRENT.get()
        process.is_paused, process.unsent = True, process.unsent or []
        self.call_later(seconds, self.resume, process, context=Process("kernel").context)

    def resume(self, process: Process) -> None:
        """Continue a paused process."""
        process.is_paused, unsent, process.unsent = False, process.unsent, None
        for write in unsent or ():
            write()
        self._due.extend(process.backlog)
        process.backlog.clear()

    # The interface of asyncio ----------------------------------------------------------------------------------------

    def time(self) -> float:
        return self.now

    def is_running(self) -> bool:
        return asyncio._get_running_loop() is self

    def call_soon(self, callback: Callable[..., object], *args: Any, context: Any = None) -> asyncio.Handle:
        handle = asyncio.Handle(callback, args, self, context)
        self._due.append(handle)
        return handle

    call_soon_threadsafe: Any = call_soon

    def call_at(self, when: float, callback: Callable[..., object], *args: Any, context: Any = None) -> Any:
        # A real timer is always a little late. Code that compares the clock with its deadline relies on that.
        handle = asyncio.TimerHandle(max(when, self.now) + 1e-6, callback, args, self, context)
        heapq.heappush(self._timers, (handle.when(), next(_SERIALS), handle))
        return handle

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        self._tasks.append(task := _Task(coro, loop=self, **options))
        return task

    def run_in_executor(self, executor: Any, func: Callable[..., object], *args: Any) -> asyncio.Future[Any]:
        """Call `func` after a while, in this thread. Each worker of `executor` runs one job at a time."""
        future = self.create_future()

        def work() -> None:
            try:
                result = func(*args)
            except Exception as error:
                if not future.cancelled():
                    future.set_exception(error)
            else:
                if not future.cancelled():
                    future.set_result(result)

        # The times at which the workers are free, as a heap. The default executor always has a free one.
        workers = getattr(executor, "_max_workers", 1)
        free = [0.0] if executor is None else self._busy_until.setdefault(executor, [0.0] * workers)
        heapq.heapreplace(free, end := max(self.now, free[0]) + self._draw.choice(THREAD_SECONDS))
        self.call_at(end, work)
        return future

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        error = context.get("exception") or RuntimeError(context["message"])
        if "never retrieved" not in context["message"]:  # That report depends on the garbage collector.
            self.errors.append(error)
