"""Message authentication for the protocols that tolerate Byzantine faults.

A `Signed` message has a sender, a content and a proof: a signature or a MAC authenticator. `Votes` holds the signatures
of several members on one statement. A member occurs at most once, so duplicates cannot inflate a count.

A `Keyring` holds one member's signing key, all verification keys, and a secret shared with each other member. Cores use
it through `Authentication`, which authenticates outgoing messages and verifies incoming ones.

`Scheme.SIGNATURES` signs everything. With `Scheme.AUTHENTICATORS`, messages that are never forwarded as proof carry one
MAC for each receiver, which is much cheaper (Castro and Liskov 1999, section 5.3.2). The rest stay signed, because only
its receiver can verify a MAC.
"""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Generic, Protocol, TypeAlias, TypeVar

from .common.encoding import DIGEST_BYTES, encode
from .common.printing import brief

__all__ = [
    "Authentication",
    "Keyring",
    "Scheme",
    "Signature",
    "Signed",
    "SymmetricKeyring",
    "are_votes_for",
    "make_votes",
    "signers_of",
]

# The paper's MACs have only 10 bytes (section 5.3.2), but longer ones cost nothing today.
TAG_BYTES = 16

# Wire and disk formats store views, heights, sequence numbers and timestamps as signed 64-bit integers.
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
    """A message with the proof that `sender` wrote it."""

    sender: str
    content: Claim
    proof: Proof

    def __repr__(self) -> str:
        return f"<{brief(self)}>"


@dataclass(frozen=True, slots=True)
class Votes:
    """Signatures on one statement: bit i of `signers` is replica i of the configuration; signatures in that order.

    For example, with the replicas a, b, c and d, `signers == 0b1101` goes with the signatures of a, c and d.
    """

    signers: int
    signatures: tuple[bytes, ...] = field(repr=False)


class Scheme(Enum):
    """How messages are authenticated."""

    SIGNATURES = "signatures"
    AUTHENTICATORS = "authenticators"


class Keyring(Protocol):
    """One member's keys. Verification fails for an unknown name.

    `sign` and `verifies` make and check a signature. `tag` and `has_tag` make and check a MAC, whose secret only this
    member and the named one know.
    """

    member: str

    def sign(self, content: bytes) -> bytes: ...
    def verifies(self, signer: str, content: bytes, signature: bytes) -> bool: ...
    def tag(self, receiver: str, content: bytes) -> bytes: ...
    def has_tag(self, sender: str, content: bytes, tag: bytes) -> bool: ...


class Authentication:
    """Authenticates and verifies messages for one member of `cluster`.

    The name of the cluster is part of what is signed, so that a message of one cluster proves nothing in another one
    that uses the same keys. All members of a cluster must give the same name.
    """

    never_shown: frozenset[type] = frozenset()
    """The message types that are never part of a certificate, so that a MAC suffices."""

    def __init__(self, keyring: Keyring, scheme: Scheme, cluster: str = "") -> None:
        self.keyring = keyring
        self.scheme = scheme
        self.cluster = cluster

    def seal(self, content: Content, receivers: Sequence[str]) -> Signed[Content]:
        """Authenticate `content` for `receivers`, as the scheme requires."""
        if self._is_signed(content):
            return self.sign(content)
        raw = self._encoded(content)
        tags = tuple((receiver, self.keyring.tag(receiver, raw)) for receiver in receivers)
        return Signed(self.keyring.member, content, Authenticator(tags))

    def sign(self, content: Content) -> Signed[Content]:
        """Sign `content`, whatever the scheme."""
        return Signed(self.keyring.member, content, Signature(self.keyring.sign(self._encoded(content))))

    def is_authentic(self, message: Signed[object]) -> bool:
        """Return True if the message has a valid proof of the kind that the scheme requires."""
        proof = message.proof
        if self._is_signed(message.content):
            return isinstance(proof, Signature) and self.has_signed(message.sender, message.content, proof.value)
        return isinstance(proof, Authenticator) and self._has_tag(message, proof)

    def has_signed(self, signer: str, content: object, signature: bytes) -> bool:
        """Verify the signature of `signer` on `content`."""
        return self.keyring.verifies(signer, self._encoded(content), signature)

    def _encoded(self, content: object) -> bytes:
        """Return the bytes to sign: the content, with the cluster's name if it has one."""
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
    """Compute the MAC of `content`. It covers the direction, because both ends know the secret."""
    return hmac.digest(secret, encode((sender, receiver, content)), "sha256")[:TAG_BYTES]


class SymmetricKeyring:
    """A keyring for simulations, whose signatures are keyed digests that all keyrings of a cluster can recompute.

    They cost a hundredth of real signatures, and are unforgeable as long as each member uses only its own keyring.
    `secrets` has all members' secrets, by name.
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
        first, second = sorted((self.member, other))
        return self._secrets[first] + self._secrets[second]


class Cluster(Protocol):
    """The configuration of any of the protocols."""

    @property
    def replicas(self) -> tuple[str, ...]: ...


def make_votes(config: Cluster, signatures: Mapping[str, bytes]) -> Votes:
    """Combine signatures, given by replica, into `Votes`."""
    signers = [index for index, replica in enumerate(config.replicas) if replica in signatures]
    bits = sum(1 << index for index in signers)
    return Votes(bits, tuple(signatures[config.replicas[index]] for index in signers))


def signers_of(config: Cluster, votes: Votes) -> tuple[str, ...]:
    """Return the replicas whose bit is set, in order."""
    return tuple(replica for index, replica in enumerate(config.replicas) if votes.signers >> index & 1)


def are_votes_for(authentication: Authentication, config: Cluster, votes: Votes, statement: object) -> bool:
    """Return True if every signer has signed `statement`."""
    return all(
        authentication.has_signed(signer, statement, signature)
        for signer, signature in zip(signers_of(config, votes), votes.signatures, strict=True)
    )


# Checks that received values are well-formed --------------------------------------------------------------------------


def is_number(value: object, least: int) -> bool:
    return type(value) is int and least <= value <= MAX_NUMBER


def is_name(value: object) -> bool:
    return type(value) is str and len(value) <= MAX_NAME_CHARACTERS


def is_digest(value: object) -> bool:
    return type(value) is bytes and len(value) == DIGEST_BYTES


def is_proof_value(value: object) -> bool:
    return type(value) is bytes and len(value) <= MAX_PROOF_BYTES


def is_signed(message: object) -> bool:
    """Return True for a well-formed `Signed`. This checks neither its content nor the validity of its proof."""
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
    """Return True if there is one signature for each signer, and each signer is a replica."""
    return (
        type(votes) is Votes
        and type(votes.signers) is int
        and 0 <= votes.signers < 1 << len(config.replicas)
        and type(votes.signatures) is tuple
        and len(votes.signatures) == votes.signers.bit_count()
        and all(map(is_proof_value, votes.signatures))
    )
