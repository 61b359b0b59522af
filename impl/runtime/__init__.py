"""Runs a protocol core as a replicated service, with TCP, a disk and clients.

`Replica` runs one replica of a `StateMachine`. `Client` reaches the replicas from another program.
"""

from importlib.util import find_spec

if find_spec("msgspec") is None:
    raise ImportError("services need more packages: pip install 'comitia[service]'")

from .client import Client
from .clock import Context
from .cluster import create_cluster, open_client, open_replica
from .errors import (
    CommandFailed,
    Diverged,
    MachineFailed,
    NotLeader,
    OutcomeUnknown,
    ServiceError,
    StorageDamaged,
    StorageFailed,
    StorageRefused,
)
from .machine import Digestible, Keyed, Readable, StateMachine
from .network.tls import Tls
from .protocol import Raft, Replicated
from .replica import Replica
from .storage.interface import Notebook, Recovered, Storage

__all__ = [
    "Client",
    "CommandFailed",
    "Context",
    "Digestible",
    "Diverged",
    "Keyed",
    "MachineFailed",
    "NotLeader",
    "Notebook",
    "OutcomeUnknown",
    "Raft",
    "Readable",
    "Recovered",
    "Replica",
    "Replicated",
    "ServiceError",
    "StateMachine",
    "Storage",
    "StorageDamaged",
    "StorageFailed",
    "StorageRefused",
    "Tls",
    "create_cluster",
    "open_client",
    "open_replica",
]
