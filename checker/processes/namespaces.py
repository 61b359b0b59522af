"""Gets network namespaces from the `hub`, and moves the sockets of a thread into the hub's own.

All runs of a process share one hub. A client library may keep the threads that it has started in one run for the next,
and their filter cannot be removed. So the hub lasts as long as any run or any such thread.
"""

from __future__ import annotations

import atexit
import ctypes
import os
import re
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from ...model.diagnostics import InputError
from . import PRIVATE_NETWORK_OPTION, hub
from .netlink import Netlink

OFFER = 'or pass network="relay", which needs no namespaces'
FORBIDDING_SETTINGS = {
    "kernel.apparmor_restrict_unprivileged_userns": ("1", "0"),
    "kernel.unprivileged_userns_clone": ("0", "1"),
    "user.max_user_namespaces": ("0", "10000"),
    "user.max_net_namespaces": ("0", "10000"),
}
"""For each setting, the value that forbids namespaces, and one that allows them."""
SYSCTL = Path("/proc/sys")
OLDEST_KERNEL = 5, 14
QUIT_SECONDS = 1
"""A thread that Python has joined may take this long to end in the kernel too."""

SYSTEM_CALLS = {"x86_64": (0xC000003E, 317, 41), "aarch64": (0xC00000B7, 277, 198)}
"""For each processor, its AUDIT_ARCH, and the numbers of seccomp(2) and socket(2)."""
PR_SET_NO_NEW_PRIVS = 38
SET_MODE_FILTER, FLAG_NEW_LISTENER = 1, 8
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
NUMBER_OFFSET, ARCHITECTURE_OFFSET, FAMILY_OFFSET = 0, 4, 16
NOTIFY, ALLOW = 0x7FC00000, 0x7FFF0000
LISTENING_STATES = {"tcp": b"0A", "udp": b"07"}
LOOPBACK = re.compile(rb"(0{16}FFFF0000)?[0-9A-F]{6}7F|0{24}01000000")
"""127.0.0.0/8, also when mapped into IPv6, and ::1, as /proc/net shows them on a little-endian processor."""


class Namespace:
    """A network namespace. It lasts until the stack closes and its last process has ended."""

    def __init__(self, descriptors: Sequence[int], stack: ExitStack) -> None:
        for descriptor in descriptors:
            stack.callback(os.close, descriptor)
        self.user_descriptor, self.descriptor, netlink, *tables = descriptors
        self.netlink = Netlink(netlink)
        self._tables = dict[str, int](zip(hub.TABLES, tables, strict=False))

    def has_listener(self) -> bool:
        """Test for a socket that awaits TCP connections or UDP datagrams, at any port."""
        return bool(self._listeners())

    def private_ports(self) -> list[int]:
        """Return the ports that are open only on loopback, where no other namespace reaches them."""
        listeners = self._listeners()
        public = {port for host, port in listeners if not LOOPBACK.fullmatch(host)}
        return sorted({int(port, 16) for _, port in listeners if port not in public})

    def count_unroutable(self) -> int:
        """Return the number of packets that have arrived, and were dropped for lack of a route."""
        names, values = (row for row in self._rows("netstat") if row[0] == b"IpExt:")
        return int(values[names.index(b"InNoRoutes")])

    def _listeners(self) -> list[list[bytes]]:
        """Return the host and the port of each listening socket, in hexadecimal."""
        states = {name: LISTENING_STATES[name[:3]] for name in self._tables if name[:3] in LISTENING_STATES}
        return [row[1].split(b":") for name in states for row in self._rows(name)[1:] if row[3] == states[name]]

    def _rows(self, table: str) -> list[list[bytes]]:
        with open(self._tables[table], "rb", closefd=False) as file:
            file.seek(0)
            return [line.split() for line in file]


class Hub:
    """The connection to a hub, for any thread. `home` is the namespace of the clients."""

    def __init__(self) -> None:
        self.runs = 0
        with ExitStack() as stack:
            self._control, other_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
            with other_end:
                stack.enter_context(self._control)
                process = subprocess.Popen(
                    [sys.executable, "-I", "-S", hub.__file__, str(other_end.fileno())],
                    pass_fds=[other_end.fileno()],
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.DEVNULL,
                    process_group=0,  # Ctrl-C is for the test, which then ends the hub.
                )
            stack.enter_context(process)
            stack.callback(process.kill)
            self.home = Namespace(self._ask(hub.START)[1], stack)
            self.home.netlink.set_up("lo")
            self.close = stack.pop_all().close

    def create_namespace(self, stack: ExitStack) -> Namespace:
        return Namespace(self._ask(hub.CREATE)[1], stack)

    def adopt_thread(self) -> None:
        """Let the hub create all IP sockets of this thread, and of the threads and processes that it starts."""
        try:
            listener = _install_filter()
        except OSError as error:
            problem = f"the clients cannot enter the nodes' network, since seccomp fails: {error.strerror}"
            causes = "sandboxes such as gVisor cause that, and so does WSL 2 with mirrored networking"
            hint = f"{causes}; run `pytest {PRIVATE_NETWORK_OPTION}`, which needs no seccomp, {OFFER}"
            raise InputError(problem, hint=hint) from None
        try:
            self._ask(hub.SERVE, listener)
        finally:
            os.close(listener)

    @contextmanager
    def starting_in(self, namespace: Namespace) -> Generator[list[int]]:
        """Provide the descriptors of the namespaces that a new process must enter."""
        yield [namespace.user_descriptor, namespace.descriptor]

    def has_threads(self) -> bool:
        """Return True if some thread still needs the hub."""
        deadline = time.monotonic() + QUIT_SECONDS
        with suppress(ConnectionError):  # A hub that was killed serves nobody.
            while self._ask(hub.STATUS)[0] == hub.BUSY:
                if time.monotonic() >= deadline:
                    return True
                time.sleep(0.01)
        return False

    def _ask(self, request: bytes, *descriptors: int) -> tuple[bytes, list[int]]:
        reply, other_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with reply:
            with other_end:
                socket.send_fds(self._control, [request], [other_end.fileno(), *descriptors])
            text, received, *_ = socket.recv_fds(reply, hub.MAX_MESSAGE_BYTES, hub.MAX_DESCRIPTORS)
        for descriptor in received:
            os.set_inheritable(descriptor, False)
        if not text:
            raise ConnectionResetError("the helper process that holds the namespaces has ended")
        if text not in (hub.DONE, hub.BUSY):
            raise refusal(text.decode())
        return text, received


_hubs: dict[int, Hub] = {}
"""The hub of each process. A forked process must not use that of its parent."""
_lock = threading.Lock()


@contextmanager
def shared_hub() -> Generator[Hub]:
    """Provide the hub of this process. Raise InputError if the system does not allow one."""
    _require_kernel()
    with _lock:
        if os.getpid() not in _hubs:
            _hubs[os.getpid()] = Hub()
        shared = _hubs[os.getpid()]
        shared.runs += 1
    try:
        yield shared
    finally:
        with _lock:
            shared.runs -= 1
            if not shared.runs and not shared.has_threads():
                _close_hub()


def thread_names() -> dict[int, str]:
    """Return the name of each thread of this process by its id, also for threads that Python does not know."""
    python_names = {thread.native_id: thread.name for thread in threading.enumerate()}
    tasks = map(int, os.listdir("/proc/self/task"))
    return {task: python_names.get(task) or name for task in tasks if (name := _status(task, "Name"))}


def adopted_threads() -> list[str]:
    """Return the names of the threads whose sockets the hub creates."""
    if os.getpid() not in _hubs:
        return []
    return sorted(name for task, name in thread_names().items() if _is_adopted(task))


def outside_threads() -> list[str]:
    """Return the names of the other threads that may serve a client, but whose sockets stay in the machine's network.

    Native threads without a name of their own are left out, since NumPy starts some in every test.
    """
    own = os.getpid(), threading.get_native_id()
    unnamed = _status(os.getpid(), "Name")
    others = {task: name for task, name in thread_names().items() if task not in own and name != unnamed}
    return sorted({name for task, name in others.items() if not _is_adopted(task)})


def _is_adopted(task: int) -> bool:
    """Test if a thread has more filters than the main thread."""
    return int(_status(task, "Seccomp_filters") or 0) > int(_status(os.getpid(), "Seccomp_filters") or 0)


def _status(task: int, field: str) -> str:
    """Return a field of a thread's status, or "" if the thread has ended."""
    try:
        status = os.fsdecode(Path(f"/proc/self/task/{task}/status").read_bytes())
    except (FileNotFoundError, ProcessLookupError):
        return ""
    found = re.search(rf"^{field}:\t(.*)", status, re.MULTILINE)
    return found[1] if found else ""


@atexit.register
def _close_hub() -> None:
    if shared := _hubs.pop(os.getpid(), None):
        shared.close()


def _require_kernel() -> None:
    system = os.uname()
    version = tuple(map(int, re.findall(r"\d+", system.release)[:2]))
    if version < OLDEST_KERNEL or system.machine not in SYSTEM_CALLS or sys.maxsize < 2**32:
        problem = 'network="namespaces" needs Linux 5.14 or newer, and a 64-bit Python on x86-64 or Arm'
        raise InputError(problem, hint=f"use such a system, {OFFER}")


def refusal(cause: str) -> InputError:
    return InputError(f"this system forbids network namespaces ({cause})", hint=_refusal_hint())


def _refusal_hint() -> str:
    for name, (forbidding, allowing) in FORBIDDING_SETTINGS.items():
        file = SYSCTL / name.replace(".", "/")
        if os.access(file, os.R_OK) and file.read_text(encoding="ascii").strip() == forbidding:
            return f"an administrator can allow them with `sysctl -w {name}={allowing}`; {OFFER}"
    return f"check the setting user.max_user_namespaces, and give a container `--privileged`; {OFFER}"


def _install_filter() -> int:
    """Make this thread's calls of socket(2) for IP wait for an answer. Return the descriptor that receives them."""
    architecture, seccomp_number, socket_number = SYSTEM_CALLS[os.uname().machine]
    # A jump has the numbers of instructions to skip if the values are equal, and if they differ.
    instructions = [
        (LOAD, 0, 0, ARCHITECTURE_OFFSET),
        (JUMP_IF_EQUAL, 0, 6, architecture),
        (LOAD, 0, 0, NUMBER_OFFSET),
        (JUMP_IF_EQUAL, 0, 4, socket_number),
        (LOAD, 0, 0, FAMILY_OFFSET),
        (JUMP_IF_EQUAL, 1, 0, socket.AF_INET),
        (JUMP_IF_EQUAL, 0, 1, socket.AF_INET6),
        (RETURN, 0, 0, NOTIFY),
        (RETURN, 0, 0, ALLOW),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *instruction) for instruction in instructions))
    program = struct.pack("HP", len(instructions), ctypes.addressof(code))
    hub.call_libc("prctl", *map(ctypes.c_ulong, (PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)))
    return hub.call_libc("syscall", *map(ctypes.c_long, (seccomp_number, SET_MODE_FILTER, FLAG_NEW_LISTENER)), program)
