"""Runs checks in child processes, several at a time, and with limits on their time.

A child is forked, so it inherits the translated model, and a check may be any function. Windows cannot fork. A child
is a new interpreter there, so its check must be picklable, and its CPU time is not limited.
"""

from __future__ import annotations

import gc
import math
import os
import signal
import time
import traceback
import warnings
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import redirect_stderr, suppress
from multiprocessing import Pipe, get_context, parent_process
from multiprocessing.connection import wait
from operator import itemgetter
from threading import Thread
from typing import Any, Generic, NamedTuple, TypeVar

from ...model.platforms import END_CHILD, IS_POSIX
from .interrupts import leave_signals_to_parent

T = TypeVar("T")
Check = Callable[[], T | None]
"""The work of one child. Its result must be picklable, and not a `str`, which stands for a traceback."""
MAX_WAIT_SECONDS = 3600  # `poll` overflows with a very long timeout
REPORT_SECONDS = 0.25
GRACE_SECONDS = 10
"""The time that a stopped check has for ending its own children."""


class Finished(NamedTuple, Generic[T]):
    """The end of a check. `result` is None if it has exceeded a limit of time, of memory or of the engine."""

    result: T | None
    cpu_seconds: float


class Stopped(Finished[T]):
    """The end of a check that has exceeded its wall time. `result` is what it has returned on being interrupted."""


def run_one(check: Check[T], cpu_seconds: float | None = None) -> Finished[T]:
    results = dict(run_each({0: check}, workers=1, cpu_seconds=cpu_seconds))
    return results[0]


def run_each(
    checks: Mapping[int, Check[T]],
    workers: int,
    cpu_seconds: float | None,
    wall_seconds: float | None = None,
    report: Callable[[], None] | None = None,
    choose: Callable[[Sequence[int]], int | None] = itemgetter(0),
) -> Generator[tuple[int, Finished[T]], None, None]:
    """Run at most `workers` checks at a time, and yield each one's key and result when it ends.

    Meanwhile, call `report` regularly. `choose` selects the next check among the keys of those that wait. While others
    run, it may return None, and is asked again after each report.
    """
    waiting = list(checks)
    running: dict[int, _ForkedChild | _SpawnedChild] = {}
    try:
        while waiting or running:
            while waiting and len(running) < workers and (key := choose(waiting)) is not None:
                waiting.remove(key)
                check = checks[key]
                running[key] = _ForkedChild(check, cpu_seconds) if IS_POSIX else _SpawnedChild(check)

            timeout = None
            if wall_seconds is not None:
                # `running` is in the order of starting, so its first child is the first to run out of time. It is
                # spared if its answer is waiting already.
                key, oldest = next(iter(running.items()))
                timeout = min(oldest.start + wall_seconds - time.monotonic(), MAX_WAIT_SECONDS)
                if timeout <= 0 and not wait([oldest.reader], 0):
                    child = running.pop(key)
                    answer = _answer_of(child) if child.interrupt() else None
                    seconds = child.kill()
                    yield key, Stopped(_unless_failed(answer), seconds)
                    continue

            if report is not None:
                report()
                timeout = REPORT_SECONDS if timeout is None else min(timeout, REPORT_SECONDS)
            ready = wait([child.reader for child in running.values()], timeout)
            if not ready:
                continue
            key = next(key for key, child in running.items() if child.reader is ready[0])
            answer = _answer_of(running[key])
            seconds = running.pop(key).reap()
            yield key, Finished(_unless_failed(answer), seconds)
    finally:
        for child in running.values():
            child.interrupt()
            child.kill()


def _answer_of(child: _ForkedChild | _SpawnedChild) -> Any:
    try:
        return child.reader.recv()
    except (EOFError, OSError):
        return None  # The child has died before or within its answer, for example at its limit of CPU time.


def _unless_failed(answer: Any) -> Any:
    if isinstance(answer, str):
        raise AssertionError(f"a check in a worker process failed:\n{answer}")
    return answer


def _send_answer(check: Check[object], send: Callable[[object], None]) -> None:
    """Run a check in the child. Send its result, None for lack of memory, or the traceback of any other failure."""
    try:
        with open(os.devnull, "w", encoding="utf-8") as null, redirect_stderr(null):  # the output of Print
            send(check())
    except MemoryError:
        send(None)
    except Exception:
        send(traceback.format_exc())


class _ForkedChild:
    """A copy of this process that runs one check."""

    def __init__(self, check: Check[object], cpu_seconds: float | None) -> None:
        parent = os.getpid()

        def prepare_and_check() -> object:
            gc.freeze()  # a collection would copy the pages that are shared with the parent
            leave_signals_to_parent(parent)
            if cpu_seconds is not None:
                _limit_cpu_time(cpu_seconds)
            return check()

        self.reader, writer = Pipe(duplex=False)
        # Python 3.15 can raise its warning about threads after the child has begun.
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            self._pid = os.fork()
        if self._pid == 0:
            try:
                _send_answer(prepare_and_check, writer.send)
            finally:
                os._exit(0)
        self.start = time.monotonic()
        writer.close()

    def interrupt(self) -> bool:
        """Ask the check to end, and wait for a while. Return whether it has answered or ended."""
        with suppress(ProcessLookupError):
            os.kill(self._pid, END_CHILD)
        return self.reader.poll(GRACE_SECONDS)

    def kill(self) -> float:
        """End the process, even if it ignores the request or is inside a solver. Return its CPU time."""
        with suppress(ProcessLookupError):
            os.kill(self._pid, signal.SIGKILL)
        return self.reap()

    def reap(self) -> float:
        """Wait for the process. Return its CPU time, or its wall time if the application ignores SIGCHLD."""
        self.reader.close()
        try:
            _, _, usage = os.wait4(self._pid, 0)
        except ChildProcessError:
            return time.monotonic() - self.start
        return usage.ru_utime + usage.ru_stime


def _limit_cpu_time(seconds: float) -> None:
    import resource  # Windows lacks it

    _, inherited = resource.getrlimit(resource.RLIMIT_CPU)
    if inherited == resource.RLIM_INFINITY or seconds < inherited:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_CPU, (math.ceil(seconds), math.ceil(seconds)))


class _SpawnedChild:
    """A new interpreter that runs one check. `kill` and `reap` return its wall time."""

    def __init__(self, check: Check[object]) -> None:
        self.reader, writer = Pipe(duplex=False)
        self._process = get_context("spawn").Process(target=_run_spawned, args=(check, writer.send), daemon=True)
        self._process.start()
        self.start = time.monotonic()
        writer.close()

    def interrupt(self) -> bool:
        return False  # Windows has no signal that asks a process to end

    def kill(self) -> float:
        self._process.terminate()
        return self.reap()

    def reap(self) -> float:
        self.reader.close()
        self._process.join()
        return time.monotonic() - self.start


def _run_spawned(check: Check[object], send: Callable[[object], None]) -> None:
    parent = parent_process()
    assert parent is not None

    def end_with_parent() -> None:
        parent.join()
        os._exit(1)

    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent gets Ctrl-C too, and decides
    Thread(target=end_with_parent, daemon=True).start()
    _send_answer(check, send)
