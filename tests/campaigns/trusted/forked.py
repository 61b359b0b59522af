"""Collects the gate's tests once, and runs any of them in a forked child that may first change the code."""

import gc
import os
import shutil
import signal
import sys
import tempfile
import time
import traceback
from contextlib import suppress
from multiprocessing import Pipe
from pathlib import Path

import psutil
import pytest
from _pytest.runner import runtestprotocol

from ...imports import ROOT

MAX_BYTES = 4 << 30
POLL_SECONDS = 0.2


class ChildLost(Exception):
    """The child has died, or has exceeded a limit."""


def with_gate_tests(function, paths):
    """Call `function` with the gate's cases by their ids, in place of pytest's own loop. `paths` may select files."""

    class Loop:
        @staticmethod
        def pytest_runtestloop(session):
            if session.testsfailed:
                raise session.Interrupted("some tests cannot be collected")
            gc.collect()
            function({item.nodeid: item for item in session.items})
            return True

    words = ["--tier=all", "--capture=no", "--no-summary", "-p", "no:cacheprovider", *paths]
    os.chdir(ROOT)
    if status := pytest.main(words, plugins=[Loop]):
        sys.exit(status)


def passes(item, next_item):
    """Run one case. A skipped case does not fail."""
    return not any(report.failed for report in runtestprotocol(item, log=False, nextitem=next_item))


class Child:
    """A process that sends each value of a generator. Leaving the context ends it, with all that it has started."""

    def __init__(self, config, generator):
        self._folder = tempfile.mkdtemp()
        self._reader, writer = Pipe(duplex=False)
        gc.freeze()  # a collection in the child would copy all pages
        sys.stdout.flush()
        pid = os.fork()
        if not pid:
            self._serve(config, generator, writer)
        writer.close()
        self._process = psutil.Process(pid)

    def _serve(self, config, generator, writer):
        try:
            os.setpgid(0, 0)
            null = os.open(os.devnull, os.O_RDWR)
            for descriptor in range(3):
                os.dup2(null, descriptor)
            config._tmp_path_factory._basetemp = Path(self._folder)
            for value in generator:
                writer.send(("value", value))
        except BaseException:
            writer.send(("error", traceback.format_exc()))
        finally:
            os._exit(0)

    def receive(self, seconds):
        """Return the generator's next value."""
        deadline = time.monotonic() + seconds
        while not self._reader.poll(POLL_SECONDS):
            if time.monotonic() > deadline:
                raise ChildLost("it does not end")
            if self._process.memory_info().rss > MAX_BYTES:
                raise ChildLost("it needs too much memory")
        try:
            kind, value = self._reader.recv()
        except EOFError:
            raise ChildLost("the process dies") from None
        if kind == "error":
            raise ChildLost(value)
        return value

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in (*self._process.children(recursive=True), self._process):
            with suppress(psutil.NoSuchProcess):
                process.kill()
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self._reader.close()
        shutil.rmtree(self._folder, ignore_errors=True)
