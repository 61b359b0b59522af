"""A limit on the processor time of an evaluation."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from .program import GENERATED_FILE

RETRY_SECONDS = 0.001


class DeadlineExceeded(BaseException):
    """Raised when an evaluation runs out of time. The `Program` may be left half compiled, and must not be
    used again.
    """


@contextmanager
def deadline(seconds: float) -> Iterator[None]:
    """Raise DeadlineExceeded in a `with` block that has used this much processor time.

    There is no limit outside the main thread, or if the system's timer is missing or in use.
    """
    has_timer = hasattr(signal, "SIGVTALRM") and signal.getsignal(signal.SIGVTALRM) is signal.SIG_DFL
    if not has_timer or threading.current_thread() is not threading.main_thread():
        yield
        return
    signal.signal(signal.SIGVTALRM, _expire)
    try:
        signal.setitimer(signal.ITIMER_VIRTUAL, max(seconds, RETRY_SECONDS), RETRY_SECONDS)
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, signal.SIG_IGN)  # discards a pending signal
        signal.signal(signal.SIGVTALRM, signal.SIG_DFL)


def _expire(_number: int, frame: FrameType | None) -> None:
    """Handle the timer's signal by raising DeadlineExceeded, but only while generated code is running.

    Generated code may fail at any point, so its callers are prepared for an exception. An exception in other code could
    leave a shared table half updated.
    """
    if frame is not None and frame.f_code.co_filename.startswith(GENERATED_FILE):
        raise DeadlineExceeded
