"""Regains control from a long evaluation, by calling a function with the running frame every few milliseconds.

Generated code may fail at any point, so the function may raise an exception there. An exception in other code could
leave a shared table half updated.
"""

from __future__ import annotations

import signal
import sys
import threading
import time
from _thread import start_new_thread
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

Sample = Callable[[FrameType], None]
_threads = threading.local()


@contextmanager
def sampling(seconds: float, sample: Sample) -> Iterator[None]:
    """Call `sample` at intervals, in the calling thread. An enclosing block gets no samples meanwhile."""
    with paused():
        is_in_use = signal.getsignal(signal.SIGVTALRM) != signal.SIG_DFL or any(signal.getitimer(signal.ITIMER_VIRTUAL))
        has_signal = threading.current_thread() is threading.main_thread() and not is_in_use
        timer = (_SignalTimer if has_signal else _TraceTimer)(seconds, sample)
        try:
            timer.start()
            yield
        finally:
            timer.stop()


@contextmanager
def paused() -> Iterator[None]:
    """Take no samples in a block, so that it may set a trace function of its own."""
    timer: _Timer | None = getattr(_threads, "timer", None)
    try:
        if timer is not None:
            timer.stop()
        yield
    finally:
        if timer is not None:
            timer.start()


class _Timer:
    """Calls `sample` between `start` and `stop`. A thread has at most one running timer, and none during a sample."""

    def __init__(self, seconds: float, sample: Sample) -> None:
        self._seconds, self._sample = seconds, sample

    def start(self) -> None:
        self._arm()
        _threads.timer = self

    def stop(self) -> None:
        _threads.timer = None
        self._disarm()

    def _fire(self, frame: FrameType | None) -> None:
        if frame is not None and getattr(_threads, "timer", None) is self:
            self.stop()
            sys.call_tracing(self._sample, (frame,))  # lets a nested timer work within a trace function
            self.start()

    def _arm(self) -> None:
        raise NotImplementedError

    def _disarm(self) -> None:
        raise NotImplementedError


class _SignalTimer(_Timer):
    """The cheaper timer. Python delivers signals only to the main thread."""

    def _arm(self) -> None:
        signal.signal(signal.SIGVTALRM, lambda _, frame: self._fire(frame))
        signal.setitimer(signal.ITIMER_VIRTUAL, self._seconds, self._seconds)

    def _disarm(self) -> None:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, signal.SIG_IGN)  # discards a pending signal
        signal.signal(signal.SIGVTALRM, signal.SIG_DFL)


class _TraceTimer(_Timer):
    """A trace function that stays suspended, because tracing is slow, until a second thread resumes it."""

    _previous: Any = None
    _resume: Iterator[object] = iter(())

    def _arm(self) -> None:
        from ctypes import PYFUNCTYPE, c_void_p, pythonapi

        state = c_void_p(PYFUNCTYPE(c_void_p)(("PyThreadState_Get", pythonapi))())
        pythonapi.PyThreadState_EnterTracing(state)
        self._previous = sys.gettrace()
        sys.settrace(self._trace)
        # Either thread may resume the tracing. An iterator of C calls does so exactly once, and atomically.
        self._resume = map(pythonapi.PyThreadState_LeaveTracing, [state])
        start_new_thread(self._wake, (threading.get_ident(), self._resume))

    def _wake(self, thread: int, resume: Iterator[object]) -> None:
        time.sleep(self._seconds)
        while resume is self._resume and (frame := sys._current_frames().get(thread)):
            frame.f_trace = self._trace
            next(resume, None)
            time.sleep(self._seconds)

    def _trace(self, frame: FrameType, event: str, _argument: object) -> None:
        if event in ("call", "line"):
            self._fire(frame)

    def _disarm(self) -> None:
        resume, self._resume = self._resume, iter(())
        sys.settrace(self._previous)
        next(resume, None)
