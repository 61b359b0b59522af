"""A limit on the processor time of evaluations."""

from __future__ import annotations

import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from types import FrameType

from ...model.values.order import sort_key
from ...model.values.sets import LazySet
from .speculation import GENERATED_FILE, LIBRARY_FOLDER

SAMPLE_SECONDS = 0.001
INTERRUPTIBLE = {sort_key.__code__, *(kind.elements.__code__ for kind in LazySet.__subclasses__())}
"""The functions that expand and sort a large set. Like generated code, they may fail at any point."""


class DeadlineExceeded(BaseException):
    """Raised when an evaluation runs out of time."""


class Budget:
    """Processor time that one or more evaluations may use. When it is used up, `extension` may grant more.

    With `only_generated`, time in the library's operators is free.
    """

    def __init__(
        self, seconds: float, extension: Callable[[], float] = lambda: 0.0, *, only_generated: bool = True
    ) -> None:
        self._only_generated = only_generated
        self._left = seconds
        self._extension = extension
        self._sampled = 0.0

    @contextmanager
    def spending(self) -> Iterator[None]:
        """Raise DeadlineExceeded in a `with` block that uses up the budget.

        There is no limit outside the main thread, or if the system's timer is missing or in use.
        """
        has_timer = hasattr(signal, "SIGVTALRM") and signal.getsignal(signal.SIGVTALRM) is signal.SIG_DFL
        if not has_timer or threading.current_thread() is not threading.main_thread():
            yield
            return
        self._sampled = time.process_time()
        signal.signal(signal.SIGVTALRM, self._sample)
        try:
            signal.setitimer(signal.ITIMER_VIRTUAL, SAMPLE_SECONDS)
            yield
        finally:
            signal.signal(signal.SIGVTALRM, _ignore)
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
            signal.signal(signal.SIGVTALRM, signal.SIG_IGN)  # discards a pending signal
            signal.signal(signal.SIGVTALRM, signal.SIG_DFL)

    def _sample(self, _number: int, frame: FrameType | None) -> None:
        """Handle the timer's signal. Raise DeadlineExceeded only in generated code, or in INTERRUPTIBLE on its behalf.

        Generated code may fail at any point, so its callers are prepared for an exception. An exception in other code
        could leave a shared table half updated.
        """
        caller = frame
        while caller is not None and not caller.f_code.co_filename.startswith((GENERATED_FILE, LIBRARY_FOLDER)):
            caller = caller.f_back
        is_generated = caller is not None and caller.f_code.co_filename.startswith(GENERATED_FILE)
        if is_generated or not self._only_generated:
            self._left -= time.process_time() - self._sampled
        is_safe = caller is frame or (frame is not None and frame.f_code in INTERRUPTIBLE)
        if self._left <= 0 and is_generated and is_safe:
            self._left = self._extension()
            if self._left <= 0:
                raise DeadlineExceeded
        self._sampled = time.process_time()
        signal.setitimer(signal.ITIMER_VIRTUAL, SAMPLE_SECONDS)


def deadline(seconds: float) -> AbstractContextManager[None]:
    """Raise DeadlineExceeded in a `with` block that has used this much processor time."""
    return Budget(seconds, only_generated=False).spending()


def _ignore(_number: int, _frame: FrameType | None) -> None:
    """Handle the timer's last signal without starting the timer again."""
