"""Runs optional work in a forked process. Unlike `forks.py`, this brings back no result, and is quick to import."""

from __future__ import annotations

import gc
import os
import signal
import threading
import time
import warnings
from collections.abc import Callable
from contextlib import suppress

from ...model.platforms import END_CHILD, IS_POSIX
from .interrupts import leave_signals_to_parent

GRACE_SECONDS = 5.0
"""The time that stopped work has for ending its own children."""
POLL_SECONDS = 0.002


def may_fork() -> bool:
    """Test whether a fork is safe. Another thread might hold a lock, which nobody would release in the child."""
    return IS_POSIX and threading.active_count() == 1


class Background:
    """A copy of this process that calls `work`, silently. The caller must look at its effects to learn of a failure."""

    def __init__(self, work: Callable[[], None]) -> None:
        parent = os.getpid()
        self._has_ended = False
        try:
            # Python also warns of threads that a C library has started, such as NumPy's.
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                self._pid = os.fork()
            if self._pid == 0:
                gc.freeze()  # a collection would copy the pages that are shared with the parent
                leave_signals_to_parent(parent)
                null = os.open(os.devnull, os.O_RDWR)
                for stream in range(3):
                    os.dup2(null, stream)
                work()
        finally:
            if os.getpid() != parent:
                os._exit(0)

    def is_alive(self) -> bool:
        if not self._has_ended:
            try:
                self._has_ended = os.waitpid(self._pid, os.WNOHANG)[0] != 0
            except ChildProcessError:  # the application ignores SIGCHLD
                self._has_ended = True
        return not self._has_ended

    def join(self, timeout: float) -> None:
        """Wait until the work has ended, for at most `timeout` seconds."""
        deadline = time.monotonic() + timeout
        while self.is_alive() and time.monotonic() < deadline:
            time.sleep(POLL_SECONDS)

    def stop(self) -> None:
        """End the work, and wait for that."""
        for number in (END_CHILD, signal.SIGKILL):
            if self.is_alive():
                with suppress(ProcessLookupError):
                    os.kill(self._pid, number)
                self.join(GRACE_SECONDS)
