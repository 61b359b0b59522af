"""HotStuff (Yin et al. 2019) as a pure core: replicas agree on a chain of blocks if less than a third are faulty.

  core            chained HotStuff, with its safety rules and its pacemaker
  basic           basic HotStuff, which decides one block at a time
  effects         the durable state
  messages        the messages and their validation
  tree            the undecided blocks
  accountability  identifies the faulty replicas after a fork
  tracing         trace events

`comitia.impl.agreement` defines the contract with the driver and the application. Signatures come from
`comitia.impl.signing`, and from `comitia.impl.ed25519` outside of simulations.
"""

from ..agreement.evidence import Evidence, is_convincing
from ..agreement.snapshots import CheckpointPolicy
from ..signing import Authentication, Scheme, Signed, SymmetricKeyring
from .basic import BasicHotStuffCore
from .config import Config
from .core import HotStuffCore
from .effects import Application, DurableState, Effects, Persist, Position, Refusal, Send
from .messages import Block, Message

__all__ = [
    "Application",
    "Authentication",
    "BasicHotStuffCore",
    "Block",
    "CheckpointPolicy",
    "Config",
    "DurableState",
    "Effects",
    "Evidence",
    "HotStuffCore",
    "Message",
    "Persist",
    "Position",
    "Refusal",
    "Scheme",
    "Send",
    "Signed",
    "SymmetricKeyring",
    "is_convincing",
]
