"""Who says what, and how it is proven: what the protocols that tolerate Byzantine faults have in common.

What one member claims is `Signed`: its content, who claims it and the proof, a signature or a MAC authenticator.
`Votes` are the signatures of several members on one statement. A member is in them once or not at all, so that counting
signers can never count messages.

A `Keyring` holds what one member can prove with: its own signing key, everybody's verification keys, and a secret
shared with each other member. `Authentication` is what the core uses: it seals what the member says, and tells whether
what others say is theirs.

Under `Scheme.SIGNATURES` everything is signed. Under `Scheme.AUTHENTICATORS` what nobody will ever have to show to a
third member carries message authentication codes, one for each receiver, which are much cheaper (Castro and Liskov
1999, section 5.3.2). The rest stays signed, because a code convinces nobody but its receiver.
"""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Generic, Protocol, TypeAlias, TypeVar

from .common.encoding import DIGEST_BYTES, encode

# "we truncate MACs to 10 bytes" (section 5.3.2); 16 bytes cost nothing today.
TAG_BYTES = 16

# Views, heights, sequence numbers and timestamps are stored in 64 signed bits by every wire and disk format worth
# supporting.
MAX_NUMBER = 2**63 - 1
MAX_NAME_CHARACTERS = 64
MAX_PROOF_BYTES = 128


@dataclass(frozen=True, slots=True)
class Signature:
    """A digital signature: anybody can verify it, so that it can be shown to others."""

    value: bytes


@dataclass(frozen=True, slots=True)
class Authenticator:
    """A vector of message authentication codes, one for each receiver, which can verify its own and no other."""

    tags: tuple[tuple[str, bytes], ...]


Proof: TypeAlias = Signature | Authenticator
Content = TypeVar("Content")
Claim = TypeVar("Claim", covariant=True)


@dataclass(frozen=True, slots=True)
class Signed(Generic[Claim]):
    """`content` is what `sender` says, as `proof` proves."""

    sender: str
    content: Claim
    proof: Proof


@dataclass(frozen=True, slots=True)
class Votes:
    """Signatures on one statement: bit i of `signers` is replica i of the configuration; signatures in that order."""

    signers: int
    signatures: tuple[bytes, ...]


class Scheme(Enum):
    """How messages are authenticated."""

    SIGNATURES = "signatures"
    AUTHENTICATORS = "authenticators"


class Keyring(Protocol):
    """What one member can prove and verify. Names of nobody verify nothing."""

    member: str

    def sign(self, content: bytes) -> bytes: ...
    def verifies(self, signer: str, content: bytes, signature: bytes) -> bool: ...
    def tag(self, receiver: str, content: bytes) -> bytes: ...
    def has_tag(self, sender: str, content: bytes, tag: bytes) -> bool: ...


class Authentication:
    """The seals of one member of `cluster`.

    The name of the cluster is part of what is signed, so that a message of one cluster proves nothing in another one
    that uses the same keys. All members of a cluster must give the same name.
    """

    never_shown: frozenset[type] = frozenset()
    """The messages that go into no certificate, whose receiver need not convince anybody else."""

    def __init__(self, keyring: Keyring, scheme: Scheme, cluster: str = "") -> None:
        self.keyring = keyring
        self.scheme = scheme
        self.cluster = cluster

    def seal(self, content: Content, receivers: Sequence[str]) -> Signed[Content]:
        """`content` with the member's proof to `receivers` that it says so."""
        if self._is_signed(content):
            return self.sign(content)
        raw = self._encoded(content)
        tags = tuple((receiver, self.keyring.tag(receiver, raw)) for receiver in receivers)
        return Signed(self.keyring.member, content, Authenticator(tags))

    def sign(self, content: Content) -> Signed[Content]:
        """`content` with a signature, whatever the scheme."""
        return Signed(self.keyring.member, content, Signature(self.keyring.sign(self._encoded(content))))

    def is_authentic(self, message: Signed[object]) -> bool:
        """Whether the sender said so, with the kind of proof that the scheme wants."""
        if self._is_signed(message.content):
            return isinstance(message.proof, Signature) and self.has_signed(
                message.sender, message.content, message.proof.value
            )
        return isinstance(message.proof, Authenticator) and self._has_tag(message, message.proof)

    def has_signed(self, signer: str, content: object, signature: bytes) -> bool:
        """Whether `signature` is that of `signer` on `content`."""
        return self.keyring.verifies(signer, self._encoded(content), signature)

    def _encoded(self, content: object) -> bytes:
        """What is signed. Without a name of the cluster it is the content alone, as members without names sign it."""
        return encode((self.cluster, content) if self.cluster else content)

    def _is_signed(self, content: object) -> bool:
        return self.scheme is Scheme.SIGNATURES or type(content) not in self.never_shown

    def _has_tag(self, message: Signed[object], proof: Proof) -> bool:
        assert isinstance(proof, Authenticator)
        raw = self._encoded(message.content)
        return any(
            receiver == self.keyring.member and self.keyring.has_tag(message.sender, raw, tag)
            for receiver, tag in proof.tags
        )


def mac(secret: bytes, sender: str, receiver: str, content: bytes) -> bytes:
    """The code of `content` from `sender` to `receiver` under their secret; the ends are in it, since both have it."""
    return hmac.digest(secret, encode((sender, receiver, content)), "sha256")[:TAG_BYTES]


class SymmetricKeyring:
    """A keyring for simulations, whose signatures are keyed digests that all keyrings of a cluster can recompute.

    Nobody can forge them who, like the members of a simulation, signs with his own keyring alone; they cost a hundredth
    of real ones. `secrets` is everybody's, by name.
    """

    def __init__(self, member: str, secrets: Mapping[str, bytes]) -> None:
        self.member = member
        self._secrets = secrets

    def sign(self, content: bytes) -> bytes:
        return hashlib.blake2b(content, key=self._secrets[self.member], digest_size=TAG_BYTES).digest()

    def verifies(self, signer: str, content: bytes, signature: bytes) -> bool:
        secret = self._secrets.get(signer)
        return secret is not None and signature == hashlib.blake2b(content, key=secret, digest_size=TAG_BYTES).digest()

    def tag(self, receiver: str, content: bytes) -> bytes:
        return mac(self._shared(receiver), self.member, receiver, content)

    def has_tag(self, sender: str, content: bytes, tag: bytes) -> bool:
        return sender in self._secrets and tag == mac(self._shared(sender), sender, self.member, content)

    def _shared(self, other: str) -> bytes:
        one, another = sorted((self.member, other))
        return self._secrets[one] + self._secrets[another]


class Cluster(Protocol):
    """The configuration of any of the protocols."""

    @property
    def replicas(self) -> tuple[str, ...]: ...


def make_votes(config: Cluster, signatures: Mapping[str, bytes]) -> Votes:
    """The votes of the replicas whose signatures are given."""
    signers = [index for index, replica in enumerate(config.replicas) if replica in signatures]
    return Votes(sum(1 << index for index in signers), tuple(signatures[config.replicas[index]] for index in signers))


def signers_of(config: Cluster, votes: Votes) -> tuple[str, ...]:
    """The replicas whose bit is set, in their order."""
    return tuple(replica for index, replica in enumerate(config.replicas) if votes.signers >> index & 1)


def are_votes_for(authentication: Authentication, config: Cluster, votes: Votes, statement: object) -> bool:
    """Whether every signer has signed `statement`."""
    return all(
        authentication.has_signed(signer, statement, signature)
        for signer, signature in zip(signers_of(config, votes), votes.signatures, strict=True)
    )


# Whether what has arrived has the shape that it should have -----------------------------------------------------------


def is_number(value: object, least: int) -> bool:
    return type(value) is int and least <= value <= MAX_NUMBER


def is_name(value: object) -> bool:
    return type(value) is str and len(value) <= MAX_NAME_CHARACTERS


def is_digest(value: object) -> bool:
    return type(value) is bytes and len(value) == DIGEST_BYTES


def is_proof_value(value: object) -> bool:
    return type(value) is bytes and len(value) <= MAX_PROOF_BYTES


def is_signed(message: object) -> bool:
    """Whether it is a claim of somebody, whatever it says, with a proof, whatever that is worth."""
    if type(message) is not Signed or not is_name(message.sender):
        return False
    if type(message.proof) is Signature:
        return is_proof_value(message.proof.value)
    return (
        type(message.proof) is Authenticator
        and type(message.proof.tags) is tuple
        and all(map(_is_tag, message.proof.tags))
    )


def _is_tag(tag: object) -> bool:
    return type(tag) is tuple and len(tag) == 2 and is_name(tag[0]) and is_proof_value(tag[1])


def is_votes(votes: object, config: Cluster) -> bool:
    """Whether there is one signature for each signer, and each signer is a replica."""
    return (
        type(votes) is Votes
        and type(votes.signers) is int
        and 0 <= votes.signers < 1 << len(config.replicas)
        and type(votes.signatures) is tuple
        and len(votes.signatures) == votes.signers.bit_count()
        and all(map(is_proof_value, votes.signatures))
    )
