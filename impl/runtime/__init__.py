"""Runs a core as a real replicated service: over TCP, with a disk, for clients.

`Replica` runs one replica of a `StateMachine`, `Client` reaches the replicas from elsewhere.
"""

from importlib.util import find_spec

if find_spec("msgspec") is None:
    raise ImportError("services need more packages: pip install 'comitia[service]'")

from .client import Client
from .cluster import create_cluster, open_client, open_replica
from .errors import (
    CommandFailed,
    NotLeader,
    OutcomeUnknown,
    ServiceError,
    StorageDamaged,
    StorageFailed,
    StorageRefused,
)
from .machine import Keyed, Readable, StateMachine
from .protocol import Raft, Replicated
from .replica import Replica
from .storage import Recovered, Storage
from .tls import Tls

__all__ = [
    "Client",
    "CommandFailed",
    "Keyed",
    "NotLeader",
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
