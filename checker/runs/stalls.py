"""Regains control from an interpreted search that spends a long time in one evaluation, such as a filter in Init."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType

from ..interpreted import program, search
from ..interpreted.library import journal, registers

SAMPLE_SECONDS = 0.01
MOST_FRAMES = 200
"""A deeper recursion is not interrupted, because the callback needs room on the stack."""
NOT_REENTRANT = (program.__file__, journal.__file__, registers.__file__, os.path.dirname(__file__))


@contextmanager
def interrupting(callback: Callable[[], None]) -> Iterator[None]:
    """Call `callback` now and then from within the search's evaluations. It may generate code or raise an exception.

    It is not called outside the main thread, or if the system's timer is in use.
    """
    is_in_use = signal.getsignal(signal.SIGPROF) != signal.SIG_DFL or any(signal.getitimer(signal.ITIMER_PROF))
    if is_in_use or threading.current_thread() is not threading.main_thread():
        yield
        return

    def sample(_number: int, frame: FrameType | None) -> None:
        if _is_safe(frame):
            callback()

    signal.signal(signal.SIGPROF, sample)
    try:
        signal.setitimer(signal.ITIMER_PROF, SAMPLE_SECONDS, SAMPLE_SECONDS)
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, signal.SIG_IGN)  # discards a pending signal
        signal.signal(signal.SIGPROF, signal.SIG_DFL)


def _is_safe(frame: FrameType | None) -> bool:
    """Test whether generated code runs for the search itself, and not for a constant, an effect or a translation.

    Generated code may fail at any point, so no shared table is half updated while it runs.
    """
    if frame is None or not frame.f_code.co_filename.startswith(program.GENERATED_FILE):
        return False
    for _ in range(MOST_FRAMES):
        frame = frame.f_back
        if frame is None or frame.f_code.co_filename.startswith(NOT_REENTRANT):
            return False
        if frame.f_code.co_filename == search.__file__:
            return True
    return False
