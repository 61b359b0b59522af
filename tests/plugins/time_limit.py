"""Fails a test whose set-up, call or tear-down takes too long, and kills the processes below it.

The checker resets the timer of SIGALRM, which pytest-timeout would use, so a thread keeps the time. If the test does
not react, as in a loop in C, `faulthandler` ends the process; xdist then reports the test and starts another worker.
"""

import faulthandler
import math
import os
import signal
import threading
from contextlib import suppress
from time import monotonic, sleep

import psutil
import pytest

SECONDS = 600
LONG_FACTOR = 12
"""With `--all-cases`, the tests marked `long` may take this many times the limit."""
POLL_SECONDS = 1
GRACE_SECONDS = 120
SIGNAL = signal.SIGURG
"""Nothing else in the project handles this signal."""


def pytest_addoption(parser):
    parser.addoption("--test-seconds", type=float, default=SECONDS, metavar="N", help="time limit of a test (600)")


def pytest_configure(config):
    config.pluginmanager.register(Watchdog())


class Watchdog:
    """Watches the deadline of the current phase of a test."""

    def __init__(self):
        self._seconds = self._deadline = math.inf
        self._has_expired = False
        self._stderr = os.dup(2)  # captured output would be lost with the process
        signal.signal(SIGNAL, self._fail_if_expired)
        threading.Thread(target=self._watch, daemon=True).start()

    def _watch(self):
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())  # leave the test's signals to its own threads
        while True:
            sleep(POLL_SECONDS)
            if monotonic() > self._deadline:
                children = psutil.Process().children(recursive=True)
                self._deadline, self._has_expired = math.inf, True
                signal.pthread_kill(threading.main_thread().ident, SIGNAL)
                for child in children:
                    with suppress(psutil.NoSuchProcess):
                        child.kill()

    def _fail_if_expired(self, *_):
        if self._has_expired:
            pytest.fail(f"the test took more than {self._seconds:g} s (--test-seconds)")

    def _exit_after(self, seconds):
        faulthandler.dump_traceback_later(seconds + GRACE_SECONDS, exit=True, file=self._stderr)

    def pytest_unconfigure(self):
        if any(not one.daemon for one in threading.enumerate() if one is not threading.main_thread()):
            self._exit_after(0)  # Python would wait for ever for a thread that a test has left behind

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self, item):
        is_long = item.get_closest_marker("long") and item.config.getoption("--all-cases")
        self._seconds = item.config.getoption("--test-seconds") * (LONG_FACTOR if is_long else 1)
        self._exit_after(self._seconds)  # for each phase, because pytest cancels the timer after a failure
        self._deadline, self._has_expired = monotonic() + self._seconds, False
        try:
            yield
            self._fail_if_expired()  # the test may have caught the exception
        finally:
            self._deadline, self._has_expired = math.inf, False
            faulthandler.cancel_dump_traceback_later()

    pytest_runtest_setup = pytest_runtest_teardown = pytest_runtest_call
