"""Requests to stop: Ctrl-C, SIGTERM, SIGHUP, and the end of the time that a check may take.

All of them do the same. A search that looks at its `Interruption` between two states ends there and writes its
checkpoint; anything else is ended by an exception. A signal that was ignored when the command started stays ignored,
as `nohup` has it.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..engine import Interruption

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
TIME_IS_UP = 3
"""The exit code where a limit ended a search, which the time allowed is too."""
REPEAT_SECONDS = 1.0
"""SIGTERM or SIGHUP that comes again so soon is the same request: `timeout` signals its command, then its group."""
NOTICE = b"stopping once the state at hand is done; press Ctrl-C to stop at once\n"


class Stopped(KeyboardInterrupt):
    """Raised where a request to stop arrives; `exit_code` is that of the command."""

    def __init__(self, exit_code: int) -> None:
        super().__init__()
        self.exit_code = exit_code


def exit_code_of(interrupt: KeyboardInterrupt) -> int:
    """128 and the number of the signal, as shells have it; 3 where the time was up."""
    return interrupt.exit_code if isinstance(interrupt, Stopped) else 128 + signal.SIGINT


class StopRequests:
    """What signals have asked of this process."""

    def __init__(self) -> None:
        self.exit_code: int | None = None
        """That of the first request."""
        self._interruption: Interruption | None = None
        self._is_reporting = False
        self._last = float("-inf")

    def listen(self) -> None:
        """Handle signals from now on."""
        for number in SIGNALS:
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, self._request)

    @contextmanager
    def stopping(self, interruption: Interruption, seconds: float | None = None) -> Iterator[None]:
        """Meanwhile requests are for the search with this `interruption`, which ends after `seconds` by itself."""
        before = {number: signal.getsignal(number) for number in (*SIGNALS, signal.SIGALRM)}
        self.exit_code, self._interruption, self._is_reporting = None, interruption, False
        self.listen()
        if seconds is not None:
            signal.signal(signal.SIGALRM, self._request)
            signal.setitimer(signal.ITIMER_REAL, seconds)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
            self._interruption = None
            for number, handler in before.items():
                signal.signal(number, handler)

    def report(self) -> None:
        """The search is over: what is asked for now does not keep its result from the user, unless asked again."""
        signal.setitimer(signal.ITIMER_REAL, 0)
        self._is_reporting = True

    def _request(self, number: int, _frame: object) -> None:
        now = time.monotonic()
        is_same = number != signal.SIGINT and now - self._last < REPEAT_SECONDS
        self._last = now
        if is_same:
            return
        is_first = self.exit_code is None
        if self.exit_code is None:
            self.exit_code = TIME_IS_UP if number == signal.SIGALRM else 128 + number
        if self._interruption is not None:
            self._interruption.is_requested = True
            if is_first and self._is_reporting:
                return
            if is_first and self._interruption.is_polled:
                if number == signal.SIGINT:
                    with suppress(OSError):
                        os.write(2, NOTICE)  # a stream may be in the midst of writing
                return
        raise Stopped(self.exit_code)


STOP_REQUESTS = StopRequests()
"""There is one, as a process has one handler for each signal."""
