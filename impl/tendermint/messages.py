"""What travels between replicas, and the test of whether it is well formed and within bounds.

Votes name a value by its digest, None being no value. The value itself travels with the proposal, and with a
certificate, which proves that a quorum has voted for it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, TypeAlias

from .. import certificates
from ..encoding import Digest
from ..signing import Signed, is_digest, is_number, is_signed, is_votes
from .config import Config

NEW = -1
"""The round of the proof of a value that was not proposed before."""


@dataclass(frozen=True, slots=True)
class Propose:
    """<PROPOSAL, h, r, v, vr>: a quorum has prevoted the value in round `proof_round`, or it is `NEW`."""

    height: int
    round: int
    digest: Digest
    proof_round: int

    @property
    def place(self) -> tuple[int, int]:
        return self.height, self.round


@dataclass(frozen=True, slots=True)
class Prevote:
    """<PREVOTE, h, r, id(v)>."""

    height: int
    round: int
    digest: Digest | None

    @property
    def place(self) -> tuple[int, int]:
        return self.height, self.round


@dataclass(frozen=True, slots=True)
class Precommit:
    """<PRECOMMIT, h, r, id(v)>: the sender is locked on the value."""

    height: int
    round: int
    digest: Digest | None

    @property
    def place(self) -> tuple[int, int]:
        return self.height, self.round


Vote: TypeAlias = Prevote | Precommit


@dataclass(frozen=True, slots=True)
class Status:
    """Where a replica is that makes no progress, so that others send it what it has missed."""

    height: int
    round: int


Certificate: TypeAlias = certificates.Certificate[Vote]
"""The signatures of a quorum on one vote: for a prevote this is called a polka, for a precommit a commit."""


@dataclass(frozen=True, slots=True)
class Proposal:
    """What a proposer says, the value, and the polka of its `proof_round`."""

    propose: Signed[Propose]
    value: bytes
    polka: Certificate | None


@dataclass(frozen=True, slots=True)
class Certified:
    """A value, and proof that a quorum has voted for it."""

    certificate: Certificate
    value: bytes

    @property
    def height(self) -> int:
        return self.certificate.vote.height


@dataclass(frozen=True, slots=True)
class Missed:
    """The answer to a status: votes of any replicas."""

    votes: tuple[Signed[Vote], ...]


Message: TypeAlias = Signed[Vote | Status] | Proposal | Certified | Missed

Fault: TypeAlias = Literal["malformed", "oversized"]
"""What is wrong with a message by itself: its shape, or its size."""

MAX_MISSED_ROUNDS = 4
"""Of how many rounds a replica sends votes at a time: see `votes.py`."""


def fault_of(message: object, config: Config) -> Fault | None:
    """Why no replica that follows the protocol sends `message`, whatever its state; None if one may."""
    match message:
        case Signed():
            is_fine = is_signed(message) and (_is_vote(message.content) or _is_status(message.content))
            return None if is_fine else "malformed"
        case Proposal(propose, value, polka):
            is_fine = (
                is_signed(propose) and _is_propose(propose.content) and (polka is None or _is_polka(polka, config))
            )
            return _value(value, config) if is_fine else "malformed"
        case Certified(certificate, value):
            is_fine = type(message) is Certified and is_certificate(certificate, config)
            return _value(value, config) if is_fine else "malformed"
        case Missed(votes):
            if type(votes) is not tuple or not all(is_signed(vote) and _is_vote(vote.content) for vote in votes):
                return "malformed"
            return "oversized" if len(votes) > 2 * MAX_MISSED_ROUNDS * len(config.replicas) else None
    return "malformed"


def _value(value: object, config: Config) -> Fault | None:
    if type(value) is not bytes:
        return "malformed"
    return "oversized" if len(value) > config.max_value_bytes else None


def _is_place(content: Propose | Vote | Status) -> bool:
    return is_number(content.height, 1) and is_number(content.round, 0)


def _is_propose(content: object) -> bool:
    return (
        type(content) is Propose
        and _is_place(content)
        and is_digest(content.digest)
        and is_number(content.proof_round, NEW)
        and content.proof_round < content.round
    )


def _is_vote(content: object) -> bool:
    return (
        (type(content) is Prevote or type(content) is Precommit)
        and _is_place(content)
        and (content.digest is None or is_digest(content.digest))
    )


def _is_status(content: object) -> bool:
    return type(content) is Status and _is_place(content)


def is_certificate(certificate: object, config: Config) -> bool:
    """Whether this is a well-formed certificate for a value. No replica shows one for nil."""
    return (
        type(certificate) is certificates.Certificate
        and _is_vote(certificate.vote)
        and certificate.vote.digest is not None
        and is_votes(certificate.votes, config)
    )


def _is_polka(certificate: object, config: Config) -> bool:
    return is_certificate(certificate, config) and type(getattr(certificate, "vote", None)) is Prevote
