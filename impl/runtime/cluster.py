"""The file that says what a cluster consists of, for its members and clients."""

from __future__ import annotations

import os
import secrets
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec  # pyright: ignore[reportMissingImports]

from ..protocols import BYZANTINE, REGISTERED, find_protocol
from .client import TIMEOUT_SECONDS, Client
from .errors import ServiceError, reason_of
from .files import replace
from .handshake import parse_address
from .machine import StateMachine
from .protocol import Consensus, Raft, Replicated, ServiceClient
from .replica import Replica
from .tls import Tls

if TYPE_CHECKING:
    from .keys import Credentials

PROTOCOLS = ("raft", *BYZANTINE, *REGISTERED)
KEYS_FOLDER = "keys"
"""Beside the cluster's file: the private keys of members and clients that sign, a file for each name."""
SIGNING_CLIENTS = 128


@dataclass(frozen=True, slots=True)
class Cluster:
    """The name of the cluster, its protocol, and its members' addresses.

    The protocols that tolerate faulty members need the names of all clients, and everybody's public key,
    in hexadecimal. `commuting` is the setting of `Replicated`.
    """

    cluster: str
    protocol: str
    nodes: dict[str, str]
    clients: tuple[str, ...] = ()
    public_keys: dict[str, str] = field(default_factory=dict)
    commuting: bool = False


def read_cluster(path: Path) -> Cluster:
    """The cluster that the file describes. Raises ServiceError."""
    try:
        data = msgspec.json.decode(path.read_bytes(), type=dict[str, Any])
        unknown = data.keys() - Cluster.__dataclass_fields__.keys()
        if unknown:
            raise ValueError(f"unknown field {min(unknown)!r}")
        found = msgspec.convert(data, Cluster)
        for address in found.nodes.values():
            parse_address(address)
        if found.protocol not in PROTOCOLS:
            raise ValueError(f"no protocol is called {found.protocol!r}")
        if found.commuting and not _can_commute(found.protocol):
            raise ValueError(f"{found.protocol} orders all commands, so `commuting` cannot be true")
        _public_keys(found)
    except OSError as error:
        raise ServiceError(f"{path}: {reason_of(error)}") from error
    except ValueError as error:
        raise ServiceError(f"{path}: {error}") from error
    return found


def write_cluster(path: Path, cluster: Cluster) -> None:
    """Write the file, whole or not at all. Raises OSError."""
    data = {name: value for name, value in asdict(cluster).items() if value}
    os.close(replace(path, [msgspec.json.format(msgspec.json.encode(data), indent=1), b"\n"]))


def make_cluster(folder: Path, protocol: str, nodes: dict[str, str]) -> Cluster:
    """A new cluster with a name of its own, and keys in `folder` if its protocol wants them. Raises OSError."""
    name = f"{protocol}-{secrets.token_hex(4)}"
    if protocol not in BYZANTINE:
        return Cluster(name, protocol, nodes, commuting=_can_commute(protocol))
    from .keys import make_keys

    clients = tuple(f"client-{number}" for number in range(1, SIGNING_CLIENTS + 1))
    keys = make_keys(folder / KEYS_FOLDER, (*nodes, *clients))
    return Cluster(name, protocol, nodes, clients, {owner: key.hex() for owner, key in keys.items()})


def create_cluster(file: str | Path, protocol: str, nodes: dict[str, str]) -> None:
    """Write the file that describes a new cluster: names and addresses (`host:port`) of its members.

    If its protocol wants keys, they go to a folder beside the file. Raises ServiceError if the file exists, or cannot
    be written.
    """
    file = Path(file)
    if protocol not in PROTOCOLS:
        raise ServiceError(f"no protocol is called {protocol!r}")
    if file.exists():
        raise ServiceError(f"{file}: there is a cluster already")
    try:
        for address in nodes.values():
            parse_address(address)
        file.parent.mkdir(parents=True, exist_ok=True)
        write_cluster(file, make_cluster(file.parent, protocol, nodes))
    except (OSError, ValueError) as error:
        raise ServiceError(f"{file}: {reason_of(error)}") from error


def open_replica(
    file: str | Path,
    name: str,
    machine: StateMachine,
    folder: str | Path | None = None,
    *,
    is_joining: bool = False,
    trace: Path | None = None,
    **options: Any,
) -> Replica:
    """The replica `name` of the cluster that `file` describes, with its data in `folder`, or beside the file.

    `options` are those of `Replica`. Raises ServiceError if the file, or a key, is not what it should be.
    """
    file = Path(file)
    cluster = read_cluster(file)
    if name not in cluster.nodes:
        raise ServiceError(f"{file}: {name!r} is none of the nodes {', '.join(cluster.nodes)}")
    protocol: Consensus
    if cluster.protocol == "raft":
        protocol = Raft(is_joining=is_joining, trace=trace)
    elif is_joining:
        raise ServiceError(f"the members of a cluster that runs {cluster.protocol} stay the same")
    elif cluster.protocol in BYZANTINE:
        protocol = _byzantine(file, cluster, name, trace)
    else:
        protocol = Replicated(find_protocol(cluster.protocol), trace, cluster.commuting)
    nodes, folder = cluster.nodes, folder or file.parent / name
    return Replica(name, nodes, machine, folder, cluster=cluster.cluster, protocol=protocol, **options)


def open_client(
    file: str | Path, *, tls: Tls | None = None, timeout: float = TIMEOUT_SECONDS, parallel: int = 1
) -> ServiceClient:
    """A client of the cluster that `file` describes; for `parallel` commands at a time if clients sign.

    Raises ServiceError if the file, or a key, is not what it should be.
    """
    file = Path(file)
    cluster = read_cluster(file)
    if cluster.protocol not in BYZANTINE:
        return Client(cluster.nodes, cluster=cluster.cluster, tls=tls, timeout=timeout)
    from .byzantine import make_client
    from .keys import borrow_credentials

    own = borrow_credentials(file.parent / KEYS_FOLDER, cluster.clients, _public_keys(cluster), parallel)
    return make_client(cluster.protocol, cluster.nodes, cluster.clients, own, cluster.cluster, tls, timeout)


def _byzantine(file: Path, cluster: Cluster, name: str, trace: Path | None) -> Consensus:
    from .byzantine import Byzantine
    from .keys import borrow_credentials, read_credentials

    folder, keys = file.parent / KEYS_FOLDER, _public_keys(cluster)
    own: Sequence[Credentials] = ()
    with suppress(ServiceError):  # A replica runs without the key of a client too; it cannot submit then.
        own = borrow_credentials(folder, cluster.clients, keys, 1)
    return Byzantine(cluster.protocol, read_credentials(folder, name, keys), cluster.clients, own, trace)


def _can_commute(protocol: str) -> bool:
    return protocol in REGISTERED and find_protocol(protocol).takes_keys


def _public_keys(cluster: Cluster) -> dict[str, bytes]:
    return {owner: bytes.fromhex(key) for owner, key in cluster.public_keys.items()}
