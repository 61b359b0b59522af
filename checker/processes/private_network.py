"""Moves the whole process into a private network, so that all of its threads reach the nodes.

The process then owns the user namespace, and creates the nodes' network namespaces itself. It needs neither the `hub`'s
process nor a filter. The kernel allows that move only while the process has one thread.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator
from contextlib import ExitStack, contextmanager

from ...model.diagnostics import InputError
from . import hub
from .namespaces import Namespace, refusal, thread_names


class PrivateNetwork:
    """Offers the services of a `Hub` to the process that has entered it. `home` is the namespace of that process."""

    def __init__(self) -> None:
        hub.enter_namespaces()
        self._lifetime = ExitStack()
        with ExitStack() as originals:
            self.home = Namespace([os.dup(each) for each in hub.prepare_namespace(originals)], self._lifetime)
        self.home.netlink.set_up("lo")

    def create_namespace(self, stack: ExitStack) -> Namespace:
        try:
            with ExitStack() as originals:
                return Namespace([os.dup(each) for each in hub.create_namespace(originals)], stack)
        except OSError as error:
            raise refusal(hub.error_text(error)) from None

    def adopt_thread(self) -> None:
        """Do nothing, since each thread is in the network already."""

    @contextmanager
    def starting_in(self, namespace: Namespace) -> Generator[list[int]]:
        """Lend this thread to the namespace, so that a child inherits it. After `exec`, a child could not enter it."""
        hub.call_libc("setns", namespace.descriptor, hub.CLONE_NEWNET)
        try:
            yield []
        finally:
            hub.call_libc("setns", self.home.descriptor, hub.CLONE_NEWNET)


_networks: dict[int, PrivateNetwork] = {}
"""The network of each process. A forked process uses a hub, or its runs would get the addresses of its parent's."""


def private_network() -> PrivateNetwork | None:
    """Return the private network that this process has entered, if any."""
    return _networks.get(os.getpid())


def enter_private_network() -> None:
    """Leave the machine's network for good, unless that has happened. Raise InputError if it is impossible."""
    if private_network() is not None:
        return
    if sys.platform != "linux":
        raise InputError("a private network needs Linux")
    threads = thread_names()
    if len(threads) > 1:
        others = ", ".join(sorted(name for task, name in threads.items() if task != os.getpid()))
        problem = f"a process with several threads cannot enter a private network, and these have started: {others}"
        raise InputError(problem, hint="turn off the plugin that starts them, with `-p no:NAME`")
    try:
        _networks[os.getpid()] = PrivateNetwork()
    except OSError as error:
        raise refusal(hub.error_text(error)) from None
