"""The durable state and the effects of a HotStuff replica. The driver contract is in `comitia.impl.agreement`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from .. import agreement
from ..agreement import Application, Persist, Refusal, Send
from ..common.encoding import Digest
from ..signing import Signed
from .messages import GENESIS, GENESIS_CERTIFICATE, Block, Message, QuorumCertificate, ViewCertificate, Vote

__all__ = ["Application", "DurableState", "Effects", "Persist", "Position", "Refusal", "Send"]


@dataclass(frozen=True, slots=True)
class Position:
    """The protocol state that a replica must keep across a crash.

    view, entry  the current view, and the certificate that ended the previous one
    voted        the last view in which the replica has voted or timed out
    given_up     the last view in which it has timed out
    vote         its last vote
    high         the highest certificate whose block it has
    locked       the certificate of the block that it is locked on
    committed    the last block known to be committed, at `committed_height`, by the certificate `proof`
    blocks       the undecided blocks that are still needed, parents first
    """

    view: int = 1
    entry: ViewCertificate = GENESIS_CERTIFICATE
    voted: int = 0
    given_up: int = 0
    vote: Signed[Vote] | None = None
    high: QuorumCertificate = GENESIS_CERTIFICATE
    locked: QuorumCertificate = GENESIS_CERTIFICATE
    committed: Digest = GENESIS
    committed_height: int = 0
    proof: QuorumCertificate = GENESIS_CERTIFICATE
    blocks: tuple[Block, ...] = ()


@dataclass(frozen=True, slots=True)
class Step:
    """One action of specs/hotstuff/HotStuff.tla that a replica took, with its block and the position afterwards."""

    action: str
    position: Position
    block: Block | None = None


@dataclass(frozen=True, slots=True)
class DurableState(agreement.DurableState[Position, Block]):
    """The state on a replica's disk. The default is the state of a replica that has never run."""

    position: Position = Position()


Effects: TypeAlias = agreement.Effects[Position, Message, Block]
