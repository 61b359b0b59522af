"""Raft (Ongaro and Ousterhout 2014; Ongaro's thesis) as a pure core.

`core` has the protocol, `effects` the contract with its driver, `messages` the messages, and `inputs` the inputs as
values. `tracing` turns the core's steps into trace events.
"""

from .config import Config
from .core import RaftCore
from .effects import CommittedEntry, Effects, MachineSnapshot, Persist, Position, Refusal
from .membership import Membership
from .messages import (
    MESSAGE_TYPES,
    NOOP,
    AppendRequest,
    AppendResponse,
    Command,
    Entry,
    HeartbeatRequest,
    HeartbeatResponse,
    JoinRequest,
    JoinResponse,
    Message,
    PreVoteRequest,
    PreVoteResponse,
    SnapshotRequest,
    SnapshotResponse,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
)
from .roles import Role
from .state import DurableState, Snapshot

__all__ = [
    "MESSAGE_TYPES",
    "NOOP",
    "AppendRequest",
    "AppendResponse",
    "Command",
    "CommittedEntry",
    "Config",
    "DurableState",
    "Effects",
    "Entry",
    "HeartbeatRequest",
    "HeartbeatResponse",
    "JoinRequest",
    "JoinResponse",
    "MachineSnapshot",
    "Membership",
    "Message",
    "Persist",
    "Position",
    "PreVoteRequest",
    "PreVoteResponse",
    "RaftCore",
    "Refusal",
    "Role",
    "Snapshot",
    "SnapshotRequest",
    "SnapshotResponse",
    "TimeoutNow",
    "VoteRequest",
    "VoteResponse",
]
