"""The attacks that Tendermint and HotStuff share."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, ClassVar

from ...encoding import Digest
from ...signing import Signed
from ..byzantine import Arsenal, Behaviour, Delay, Replay, Silence, Unicast, mutated
from .scenarios import Attack


class Withholding(Behaviour):
    """Sends each vote to only some of the other replicas, or sends it late."""

    @abstractmethod
    def is_shown(self, message: Any) -> bool:
        """Return True if the message is sent normally, because withholding it would do no harm."""

    def transform(self, dest: str, message: Any) -> Iterable[Unicast]:
        if self.is_shown(message):
            return [(dest, message)]
        choice = self.arsenal.random.random()
        if choice < 0.3:
            self.arsenal.post_later(self.arsenal.random.randint(10, 80), dest, message)
        return [(dest, message)] if choice > 0.7 else []


class Mutation(Behaviour):
    """Changes one field in some of its messages, for some receivers, as the ByzzFuzz fuzzer does."""

    signed_parts: ClassVar[Mapping[type, str]]
    """For each message class that wraps a signed statement, the name of the field that holds it."""

    def __init__(self, arsenal: Arsenal) -> None:
        super().__init__(arsenal)
        self._share = arsenal.random.choice((0.1, 0.3, 0.8))

    @abstractmethod
    def any_digest(self) -> Digest:
        """Return a digest from an earlier message, to put in place of the right one."""

    def transform(self, dest: str, message: Any) -> Iterable[Unicast]:
        if self.arsenal.random.random() < self._share:
            part = self.signed_parts.get(type(message))
            if part is not None and getattr(message, part).sender == self.arsenal.me:
                return [(dest, replace(message, **{part: self._mutated(getattr(message, part))}))]
            if isinstance(message, Signed):
                return [(dest, self._mutated(message))]
        return [(dest, message)]

    def _mutated(self, message: Signed[Any]) -> Signed[Any]:
        return self.arsenal.sign(mutated(self.arsenal.random, message.content, self.any_digest))


def behaviours(
    withholding: type[Behaviour],
    equivocation: type[Behaviour],
    forgery: type[Behaviour],
    bad_proofs: type[Behaviour],
    mutation: type[Behaviour],
    early_timeouts: type[Behaviour],
) -> dict[Attack, tuple[type[Behaviour], ...]]:
    """Return the behaviours of each attack. A faulty replica picks one of them at random intervals."""
    return {
        Attack.NONE: (),
        Attack.TWINS: (),
        Attack.SILENCE: (Silence,),
        Attack.DELAY: (Delay,),
        Attack.WITHHOLDING: (withholding,),
        Attack.EQUIVOCATION: (equivocation,),
        Attack.FORGERY: (forgery,),
        Attack.REPLAY: (Replay,),
        Attack.BAD_PROOFS: (bad_proofs,),
        Attack.MUTATION: (mutation,),
        Attack.MIXED: (Behaviour, Silence, Delay, withholding, equivocation, forgery, Replay, bad_proofs, mutation),
        Attack.EARLY_TIMEOUTS: (early_timeouts,),
    }
