"""Saves a large state in a forked process, which sees the memory as it was at the fork, while the member serves."""

from __future__ import annotations

import asyncio
import gc
import os
import signal
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import NoReturn

from ..embedding import in_thread
from ..errors import MachineFailed

_READ_BYTES = 2**20
_SAVED, _FAILED = b"\xc1comitia:saved\xc1", b"\xc1comitia:failed\xc1"
"""The child's output ends with the first mark, or with the second and a reason. Others may take its exit status."""


def save_in_child(save: Callable[[], Iterable[bytes]]) -> asyncio.Task[bytes]:
    """Fork, and return a task for the joined result of `save`, which must use no lock and no open file.

    Raises OSError if no process can be started. The task raises MachineFailed, and cancelling it ends the child.
    """
    loop = asyncio.get_running_loop()
    ours, theirs = socket.socketpair()
    with theirs:
        try:
            child = os.fork()
        except OSError:
            ours.close()
            raise
        if child == 0:
            _run_child(save, theirs)

    def release(task: asyncio.Task[bytes]) -> None:
        if task.cancelled():
            with suppress(ProcessLookupError):
                os.kill(child, signal.SIGKILL)
        ours.close()
        in_thread(_reap, child)

    task = loop.create_task(_receive(ours))
    task.add_done_callback(release)
    return task


def _run_child(save: Callable[[], Iterable[bytes]], output: socket.socket) -> NoReturn:
    try:
        gc.disable()
        signal.set_wakeup_fd(-1)
        for number in signal.valid_signals():
            if callable(signal.getsignal(number)):
                signal.signal(number, signal.SIG_DFL)
        # The folder's lock and the connections must end with the member.
        for descriptor in {*map(int, os.listdir("/dev/fd"))} - {output.fileno()}:
            os.closerange(descriptor, descriptor + 1)
        output.setblocking(True)
        for part in save():
            output.sendall(part)
        output.sendall(_SAVED)
    except Exception as error:
        output.sendall(_FAILED + f"the state machine's `save` raised {error!r}".encode(errors="replace"))
    finally:
        os._exit(0)


async def _receive(source: socket.socket) -> bytes:
    source.setblocking(False)
    loop, received = asyncio.get_running_loop(), bytearray()
    while part := await loop.sock_recv(source, _READ_BYTES):
        received += part
    if received.endswith(_SAVED):
        return bytes(memoryview(received)[: -len(_SAVED)])
    _, has_reason, reason = received.rpartition(_FAILED)
    raise MachineFailed(
        reason.decode(errors="replace") if has_reason else "the saving process was killed, perhaps for lack of memory"
    )


def _reap(child: int) -> None:
    with suppress(ChildProcessError):  # The program reaps its children itself.
        os.waitpid(child, 0)
