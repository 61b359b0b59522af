"""The network of a run in which each node has a namespace. A router joins them, and drops packets in a partition.

The router is a namespace too, with a link to each node and one to the clients. Nothing leads to the outside.
"""

from __future__ import annotations

import itertools
import threading
from collections.abc import Sequence
from contextlib import ExitStack

from ...model.diagnostics import InputError
from .namespaces import OFFER, Namespace, outside_threads, shared_hub
from .nodes import Node
from .private_network import private_network
from .schedule import Fault

NETWORKS = "198.18"
"""These addresses are reserved for tests of networks (RFC 2544)."""
CLIENTS, GATEWAY = 253, 254

_subnets = itertools.cycle(range(256))
"""Each run gets other addresses, so that a client which is left over from one run cannot write in the next."""
_lock = threading.Lock()
"""Protects `_subnets` and the clients' namespace, which all runs share."""


class Router:
    """Lasts until the stack closes. The constructor raises InputError if the system does not allow it."""

    def __init__(self, names: Sequence[str], stack: ExitStack) -> None:
        self.needs_filter = private_network() is None
        hub = private_network() or stack.enter_context(shared_hub())
        self.outside_threads = outside_threads() if self.needs_filter else []
        self.starting_in = hub.starting_in
        self.adopt_thread = hub.adopt_thread
        self.namespaces = {name: hub.create_namespace(stack) for name in names}
        self._own = hub.create_namespace(stack)
        self._blocked: list[tuple[str, str]] = []
        with _lock:
            subnet = next(_subnets)
            self._prefix = f"{NETWORKS}.{subnet}"
            self.hosts = {name: f"{self._prefix}.{number}" for number, name in enumerate(names, 1)}
            try:
                # Otherwise the router would report each dropped packet to its sender, which a broken cable does not.
                self._own.netlink.drop_own_packets()
                self._connect("clients", hub.home, f"run{subnet}", f"{self._prefix}.{CLIENTS}")
                for name, namespace in self.namespaces.items():
                    self._connect(name, namespace, "eth0", self.hosts[name])
            except OSError as error:
                hint = f"the kernel needs the module veth and routing rules (CONFIG_IP_MULTIPLE_TABLES); {OFFER}"
                raise InputError(f"the namespaces cannot be connected: {error.strerror}", hint=hint) from None

    @property
    def held(self) -> int:
        """Return the number of packets that partitions have dropped."""
        return self._own.count_unroutable()

    def is_listening(self, node: Node) -> bool:
        return self.namespaces[node.name].has_listener()

    def set_partition(self, partition: Fault | None) -> None:
        while self._blocked:
            self._own.netlink.unblock(*self._blocked.pop())
        for sender, receiver in itertools.permutations(self.hosts, 2):
            if partition is not None and partition.separates(sender, receiver):
                self._blocked.append((self.hosts[sender], self.hosts[receiver]))
                self._own.netlink.block(*self._blocked[-1])

    def _connect(self, port: str, namespace: Namespace, link: str, host: str) -> None:
        """Join the router's `port` to a new `link` of a namespace, which gets the address `host`."""
        gateway = f"{self._prefix}.{GATEWAY}"
        near, far = self._own.netlink, namespace.netlink
        near.add_link_pair(port, link, namespace.descriptor)
        near.set_up(port)
        near.add_address(port, gateway, peer=host)
        far.set_up("lo")
        far.set_up(link)
        far.add_address(link, host, peer=host)
        far.add_route(link, f"{self._prefix}.0", 24, gateway)
