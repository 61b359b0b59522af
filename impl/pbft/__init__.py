"""PBFT (Castro and Liskov 1999) as pure cores for replicas and clients. Of 3f + 1 replicas, f may be faulty.

core            the replica
client          the client
effects         the contract with the driver
messages        the messages and their validation
authentication  signatures and MACs; `ed25519` has the keys for production, and needs `cryptography`
tracing         trace events
recording       the log that any PBFT can write, for `pbft/PBFTGeneral`

The replica keeps its state in `log` (votes by sequence number), `checkpoints`, `view_change` and `clients` (pending
requests and last replies). `state` has the durable part, `certificates` verifies proofs, and `config` has the settings.
"""

from ..common.contracts import ContractError
from ..common.encoding import digest_of
from .authentication import Authentication, Keyring, Scheme, SymmetricKeyring
from .client import ClientCore, ClientEffects
from .config import Config
from .core import PbftCore
from .effects import Effects, Execution, Outcome, Persist, Refusal, Send
from .messages import (
    GENESIS,
    BatchBody,
    Checkpoint,
    CheckpointCertificate,
    Commit,
    FetchBatch,
    FetchState,
    Message,
    NewView,
    Prepare,
    PreparedCertificate,
    PrePrepare,
    Proposal,
    Reply,
    Request,
    Signed,
    StableCheckpoint,
    StateBody,
    Status,
    ViewChange,
)
from .state import DurableState, Snapshot
from .tracing import Tracer

MESSAGE_TYPES = (
    Request,
    Reply,
    Proposal,
    Prepare,
    Commit,
    Checkpoint,
    ViewChange,
    NewView,
    Status,
    FetchBatch,
    FetchState,
    BatchBody,
    StableCheckpoint,
    StateBody,
)
"""The class of each message, or of its content if it is `Signed`."""

__all__ = [
    "GENESIS",
    "MESSAGE_TYPES",
    "Authentication",
    "BatchBody",
    "Checkpoint",
    "CheckpointCertificate",
    "ClientCore",
    "ClientEffects",
    "Commit",
    "Config",
    "ContractError",
    "DurableState",
    "Effects",
    "Execution",
    "FetchBatch",
    "FetchState",
    "Keyring",
    "Message",
    "NewView",
    "Outcome",
    "PbftCore",
    "Persist",
    "PrePrepare",
    "Prepare",
    "PreparedCertificate",
    "Proposal",
    "Refusal",
    "Reply",
    "Request",
    "Scheme",
    "Send",
    "Signed",
    "Snapshot",
    "StableCheckpoint",
    "StateBody",
    "Status",
    "SymmetricKeyring",
    "Tracer",
    "ViewChange",
    "digest_of",
]
