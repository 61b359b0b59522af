"""The helper process that owns the user namespace. It creates network namespaces, and the sockets of the clients.

A process with threads cannot enter a user namespace, and forking it is unsafe. But a socket stays in the network
namespace in which it was created, whoever holds it. So the test stays where it is, and gets its sockets from here. A
client's thread has a seccomp filter, which hands each of its calls of socket(2) to the hub. See seccomp_unotify(2).

Each request is one word, and carries a socket for its reply. The hub ends when the test closes the connection, or dies.
To start quickly, this file runs as a script, and imports only the standard library.

Usage: python hub.py DESCRIPTOR
"""

from __future__ import annotations

import ctypes
import os
import select
import socket
import struct
import sys
from contextlib import ExitStack, suppress
from functools import cache

START, CREATE, SERVE, STATUS = b"start", b"create", b"serve", b"status"
DONE, BUSY = b"done", b"busy"
"""Any other reply is the text of an error."""
MAX_MESSAGE_BYTES = 4096
MAX_DESCRIPTORS = 16

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SETTINGS = {
    "ip_forward": 1,
    "ip_unprivileged_port_start": 0,
    # A namespace inherits the system's reverse-path filter, which would cut both directions of a one-way partition.
    "conf/all/rp_filter": 0,
    "conf/default/rp_filter": 0,
}
TABLES = "netstat", "tcp", "udp", "tcp6", "udp6"
"""The files of /proc/net that come with a namespace. The last two are absent without IPv6."""

NOTIF_RECV, NOTIF_SEND, NOTIF_ADDFD = 0xC0502100, 0xC0182101, 0x40182103
ADDFD_FLAG_SEND = 2
NOTIFICATION = struct.Struct("Q24xi4xi4xi28x")
"""The id of a `seccomp_notif`, and the lower halves of the call's first three arguments."""


@cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def call_libc(name: str, *arguments: object) -> int:
    """Call a function of the C library. Raise OSError if it fails."""
    result = getattr(_libc(), name)(*arguments)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)
    return result


def error_text(error: OSError) -> str:
    return f"{error.filename or 'socket'}: {error.strerror}"


def _write(path: str, text: object) -> None:
    try:
        with open(path, "wb", buffering=0) as file:
            file.write(str(text).encode())
    except OSError as error:
        raise OSError(error.errno, error.strerror, path) from None


def enter_namespaces() -> None:
    user, group = os.geteuid(), os.getegid()
    call_libc("unshare", CLONE_NEWUSER | CLONE_NEWNET)
    _write("/proc/self/setgroups", "deny")
    _write("/proc/self/uid_map", f"{user} {user} 1")
    _write("/proc/self/gid_map", f"{group} {group} 1")


def _open(path: str, stack: ExitStack) -> int:
    descriptor = os.open(path, os.O_RDONLY)
    stack.callback(os.close, descriptor)
    return descriptor


def prepare_namespace(stack: ExitStack) -> list[int]:
    """Configure this thread's network namespace. Return its user namespace, itself, a netlink socket and its tables."""
    for name, value in SETTINGS.items():
        _write(f"/proc/sys/net/ipv4/{name}", value)
    netlink = stack.enter_context(socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, socket.NETLINK_ROUTE))
    namespaces = [_open(f"/proc/thread-self/ns/{kind}", stack) for kind in ("user", "net")]
    paths = [f"/proc/thread-self/net/{name}" for name in TABLES]
    tables = [_open(path, stack) for path in paths if os.path.exists(path)]
    return [*namespaces, netlink.fileno(), *tables]


def create_namespace(stack: ExitStack) -> list[int]:
    """Move this thread into a new network namespace until the stack closes. Return that as `prepare_namespace` does."""
    home = _open("/proc/thread-self/ns/net", stack)
    call_libc("unshare", CLONE_NEWNET)
    stack.callback(call_libc, "setns", home, CLONE_NEWNET)
    return prepare_namespace(stack)


def _ioctl(descriptor: int, request: int, argument: object) -> None:
    call_libc("ioctl", descriptor, ctypes.c_ulong(request), argument)


def _supply_socket(listener: int) -> None:
    """Carry out one call of socket(2) for a client's thread, and give it the result."""
    notification = ctypes.create_string_buffer(NOTIFICATION.size)
    with suppress(FileNotFoundError):  # The thread has ended, or a signal has interrupted its call.
        _ioctl(listener, NOTIF_RECV, notification)
        call, family, kind, protocol = NOTIFICATION.unpack(notification.raw)
        try:
            created = call_libc("socket", family, kind, protocol)
            try:
                flags = os.O_CLOEXEC if kind & socket.SOCK_CLOEXEC else 0
                _ioctl(listener, NOTIF_ADDFD, struct.pack("QIIII", call, ADDFD_FLAG_SEND, created, 0, flags))
            finally:
                os.close(created)
        except OSError as error:
            _ioctl(listener, NOTIF_SEND, struct.pack("QqiI", call, 0, -(error.errno or 1), 0))


def _answer(request: bytes, reply: socket.socket, is_busy: bool) -> None:
    with ExitStack() as stack:
        text = BUSY if request == STATUS and is_busy else DONE
        descriptors: list[int] = []
        try:
            if request == START:
                enter_namespaces()
                descriptors = prepare_namespace(stack)
            elif request == CREATE:
                descriptors = create_namespace(stack)
        except OSError as error:
            text = error_text(error).encode()
        with suppress(BrokenPipeError):  # The test was interrupted.
            socket.send_fds(reply, [text], descriptors)


def main(control: socket.socket) -> None:
    listeners: set[int] = set()
    poll = select.poll()
    poll.register(control, select.POLLIN)
    while True:
        for descriptor, events in poll.poll():
            if descriptor in listeners and events & select.POLLHUP:  # The filter's last thread has ended.
                poll.unregister(descriptor)
                listeners.remove(descriptor)
                os.close(descriptor)
            elif descriptor in listeners:
                _supply_socket(descriptor)
            else:
                request, received, *_ = socket.recv_fds(control, MAX_MESSAGE_BYTES, MAX_DESCRIPTORS)
                if not request:
                    return
                for listener in received[1:]:
                    listeners.add(listener)
                    poll.register(listener, select.POLLIN)
                with socket.socket(fileno=received[0]) as reply:
                    _answer(request, reply, is_busy=bool(listeners))


if __name__ == "__main__":
    main(socket.socket(fileno=int(sys.argv[1])))
