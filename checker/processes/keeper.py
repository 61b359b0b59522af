"""The parent process of one node. It ends all of the node's processes on SIGTERM, or when the test dies.

The keeper adopts orphans, so a process stays its descendant even if it becomes a daemon. Only descendants are ever
signalled. To start quickly, this file runs as a script, and imports only the standard library.

Usage: python keeper.py PARENT_PID PROGRAM [ARGUMENT...]
"""

from __future__ import annotations

import ctypes
import os
import signal
import sys
import time
from collections.abc import Iterable
from contextlib import suppress

PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
CANNOT_RUN = 127
SIGNALLED = 128
STOP_SECONDS = 5
"""The longest wait for a process to stop. It cannot stop while it waits for a disk, or for its child after `vfork`."""


def _status(folder: str) -> tuple[bytes, int]:
    """Return the state and the parent of a process or thread. The state is X if it has gone."""
    try:
        with open(f"{folder}/stat", "rb", buffering=0) as file:
            state, parent, _ = file.read().rpartition(b")")[2].split(maxsplit=2)
    except OSError:
        return b"X", 0
    return state, int(parent)


def descendants(ancestor: int) -> list[int]:
    """Return the processes below one, parents first. Not every kernel lists children, so this reads all processes."""
    children: dict[int, list[int]] = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        _, parent = _status(f"/proc/{name}")
        children.setdefault(parent, []).append(int(name))
    family = [ancestor]
    for pid in family:
        family += children.pop(pid, [])
    return family[1:]


def send(pids: Iterable[int], number: int) -> None:
    """Send a signal to those of the processes that still exist."""
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def _is_stopped(pid: int) -> bool:
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return True
    return all(_status(f"/proc/{pid}/task/{thread}")[0] in b"TtZX" for thread in threads)


def stop_descendants(ancestor: int) -> None:
    """Stop all processes below one, including those that are started meanwhile."""
    deadline = time.monotonic() + STOP_SECONDS
    stopped: list[int] = []
    while running := [pid for pid in descendants(ancestor) if pid not in stopped]:
        send(running, signal.SIGSTOP)
        while not all(map(_is_stopped, running)) and time.monotonic() < deadline:
            time.sleep(0.002)
        stopped += running


def _prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value)):
        raise OSError(ctypes.get_errno(), "prctl has failed")


def _spawn(command: list[str]) -> int:
    pid = os.fork()
    if pid:
        return pid
    try:
        _prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        os.setpgid(0, 0)  # A node that signals its own group must not reach the keeper.
        for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
            signal.signal(ignored_by_python, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_SETMASK, [])
        os.execvp(command[0], command)
    except OSError as error:
        os.write(2, os.fsencode(f"cannot run {command[0]}: {error.strerror}\n"))
    finally:
        os._exit(CANNOT_RUN)


def _wait(program: int, signals: list[int]) -> int:
    """Wait for SIGTERM, for the program to fail, or for the last process to end. Return an exit code."""
    with suppress(ChildProcessError):
        while True:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == program and status:
                code = os.waitstatus_to_exitcode(status)
                return code if code > 0 else SIGNALLED - code
            if not pid and signal.sigwait(signals) == signal.SIGTERM:
                break
    return 0


def _kill_descendants() -> None:
    # SIGKILL can cut a write short, which would tear a line of the shared log. SIGSTOP lets the write finish.
    stop_descendants(os.getpid())
    with suppress(ChildProcessError):
        while True:
            send(descendants(os.getpid()), signal.SIGKILL)
            os.wait()


def main(parent: int, command: list[str]) -> int:
    signals: list[int] = [signal.SIGTERM, signal.SIGCHLD]
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    _prctl(PR_SET_CHILD_SUBREAPER, 1)
    _prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    if os.getppid() != parent:  # The test has died too early for that signal.
        return 0
    try:
        return _wait(_spawn(command), signals)
    finally:
        _kill_descendants()


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), sys.argv[2:]))
