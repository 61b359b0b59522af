"""Tendermint (Buchman, Kwon and Milosevic 2018) as a pure core.

Replicas decide on a sequence of values, provided that the faulty ones hold less than a third of the voting weight.

  core            the protocol and its rules
  effects         the durable state
  messages        the messages and their validation
  votes           the store of received votes
  accountability  identifies the faulty replicas after a fork
  tracing         trace events

`comitia.impl.agreement` defines the contract with the driver and the application. Signatures come from
`comitia.impl.signing`, and from `comitia.impl.ed25519` outside of simulations.
"""

from ..agreement.evidence import Evidence, is_convincing
from ..agreement.snapshots import Checkpoint, CheckpointPolicy, Offer, Part, PartRequest
from ..common.contracts import ContractError
from ..common.encoding import digest_of
from ..signing import Authentication, Scheme, Signed, SymmetricKeyring
from .accountability import Amnesia, evidence_of, investigate
from .config import Config
from .core import TendermintCore
from .effects import Application, DurableState, Effects, Persist, Position, Refusal, Send
from .messages import Certified, Message, Missed, Precommit, Prevote, Proposal, Propose, Status
from .tracing import Tracer

MESSAGE_TYPES = (Proposal, Prevote, Precommit, Status, Certified, Missed, Checkpoint, Offer, PartRequest, Part)
"""The class of each message, or of its content if it is `Signed`."""

__all__ = [
    "MESSAGE_TYPES",
    "Amnesia",
    "Application",
    "Authentication",
    "Certified",
    "Checkpoint",
    "CheckpointPolicy",
    "Config",
    "ContractError",
    "DurableState",
    "Effects",
    "Evidence",
    "Message",
    "Missed",
    "Offer",
    "Part",
    "PartRequest",
    "Persist",
    "Position",
    "Precommit",
    "Prevote",
    "Proposal",
    "Propose",
    "Refusal",
    "Scheme",
    "Send",
    "Signed",
    "Status",
    "SymmetricKeyring",
    "TendermintCore",
    "Tracer",
    "digest_of",
    "evidence_of",
    "investigate",
    "is_convincing",
]
