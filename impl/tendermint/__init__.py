"""Tendermint (Buchman, Kwon and Milosevic 2018) as a pure core: replicas decide on one value after the other, as long
as the faulty ones have less than a third of the votes.

`core` holds the protocol, with `rules`; `effects` the contract with the driver and the application; `messages` what
travels; `votes` what was received; `accountability` who is to blame for a fork; `tracing` the derivation of trace
events from what a core did. Signatures are those of `comitia.impl.signing`, and of `comitia.impl.ed25519` outside of
simulations.
"""

from ..evidence import Evidence, is_convincing
from ..signing import Authentication, Scheme, Signed, SymmetricKeyring
from .accountability import Amnesia, evidence_of, investigate
from .config import Config
from .core import TendermintCore
from .effects import Application, DurableState, Effects, Persist, Position, Refusal, Send
from .messages import Certified, Message

__all__ = [
    "Amnesia",
    "Application",
    "Authentication",
    "Certified",
    "Config",
    "DurableState",
    "Effects",
    "Evidence",
    "Message",
    "Persist",
    "Position",
    "Refusal",
    "Scheme",
    "Send",
    "Signed",
    "SymmetricKeyring",
    "TendermintCore",
    "evidence_of",
    "investigate",
    "is_convincing",
]
