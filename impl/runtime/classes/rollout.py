"""Puts the next version of a class into effect once every member has it.

Each report of a member has its `Offer`. Members that disagree on a version in effect exchange no messages. When all
offer the same next version, one of them submits the command that switches to it. With a Byzantine protocol that command
has every member's signature, so no client can make a member run a version that it lacks.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Collection

import msgspec  # pyright: ignore[reportMissingImports]

from ..errors import CommandFailed, ServiceError
from ..keyvalue import lacks_store
from ..logs import Log
from .code import Fingerprint
from .history import History
from .service import SWITCH, Switch

SETTLING_SECONDS = 3.0
TURN_SECONDS = 1.0
"""Members submit the command in turns of this length, in the order of their names."""
RETRY_SECONDS = 60.0
"""The wait after the state could not be converted, because each attempt pauses all members."""


class Offer(msgspec.Struct, frozen=True):
    """A member's `versions`, each with its vote. Those from `first` to `current` have been in effect."""

    first: int | None
    current: int
    versions: dict[int, tuple[Fingerprint, bytes]]
    has_released_log: bool
    uses_first_state: bool


class Rollout:
    """Follows the versions of the member `name`, whose folder has `history`, and those of the others."""

    def __init__(self, name: str, history: History, submit: Callable[[bytes], Awaitable[bytes]], log: Log) -> None:
        self._name, self._history, self._submit, self._log = name, history, submit, log
        service = self._service = history.service
        switches = [Switch(number, code.fingerprint, {}) for number, code in service.codes.items()]
        self._own = {one.number: (one.fingerprint, service.faults.sign_report(one.signed_part)) for one in switches}
        self._offered = {name: self._own}
        self._settles_at = math.inf
        self._submitting: asyncio.Task[None] | None = None

    @property
    def _current(self) -> int:
        """The latest version that is known to have taken effect."""
        note = self._history.note
        return 0 if note.first is None else max([self._service.version, *note.versions])

    def offer(self) -> Offer:
        """Return this member's offer."""
        note = self._history.note
        # Release 0.3.0 has allowed members to begin with different states.
        uses_first_state = self._history.uses_first_state and not note.has_released_log
        return Offer(note.first, self._current, self._own, note.has_released_log, uses_first_state)

    def reconsider(self, other: Offer | None) -> None:
        """Let a founder that starts late take an earlier first version from its first peer. Raises StorageFailed."""
        history, service = self._history, self._service
        is_untouched = history.is_new and len(self._offered) == 1 and not service.progress.commands
        if not is_untouched or not service.faults.trusts_peers or other is None or other.first is None:
            return
        if min(service.codes) <= other.first < (history.note.first or 0):
            history.join(other.first, has_released_log=other.has_released_log)

    def difference(self, other: Offer | None) -> str | None:
        """Return why a member with the offer `other` cannot work with this one. Release 0.3.0 makes no offer."""
        own = self.offer()
        if other is None:
            return "its release of Comitia knows no versions of a class" if own.current > 1 else None
        if own.first and other.first and own.first != other.first:
            return f"it began with version {other.first} of the class, not {own.first}"
        first = own.first or other.first or 1
        for number in sorted(own.versions.keys() & other.versions.keys()):
            if first <= number <= max(own.current, other.current):
                (ours, _), (theirs, _) = own.versions[number], other.versions[number]
                saves_other_bytes = self._service.faults.votes_on_states and ours.attributes != theirs.attributes
                if ours.commands != theirs.commands or saves_other_bytes:
                    return f"its version {number} of the class has other commands or attributes"
                is_used = number > first or (own.uses_first_state and other.uses_first_state)
                if is_used and ours.has_other_first_state(theirs):
                    return f"the constructor of its version {number} of the class makes another first state"
        return None

    def hear(self, peer: str, offer: Offer | None) -> None:
        """Keep the offer of an accepted peer. Raises StorageFailed."""
        self._offered[peer] = {} if offer is None else offer.versions
        if self._history.note.first is None and (first := 1 if offer is None else offer.first):
            self._history.join(first, has_released_log=offer is None or offer.has_released_log)

    def status(self, members: Collection[str]) -> dict[str, object]:
        """Return the version in effect, and the members that the next one waits for."""
        status: dict[str, object] = {"version": self._service.version}
        if (switch := self._next_switch()) is not None:
            status["next_version_waits_for"] = sorted(set(members) - switch.votes.keys())
        return status

    def _next_switch(self) -> Switch | None:
        """Return the move to the next version with the votes so far, if this program has that version."""
        number = self._current + 1
        if number not in self._own or not self._current:
            return None
        fingerprint, _ = self._own[number]
        offers = {name: versions[number] for name, versions in self._offered.items() if number in versions}
        return Switch(number, fingerprint, {name: vote for name, (one, vote) in offers.items() if one == fingerprint})

    def advance(self, members: Collection[str]) -> bool:
        """Record the history, and propose the next version. Return True once, soon after one has taken effect.

        Called between rounds. Raises StorageFailed.
        """
        history, number = self._history, self._service.version
        is_new = number == self._current and number in self._own and number not in history.note.versions
        if is_new:
            history.store_versions()
            self._log.info("a new version of the class is in effect", extra={"version": number})
        if is_new or self._service.has_switched:
            self._service.has_switched = False
            # The pause for a checkpoint must not add to that for the conversion.
            self._settles_at = time.monotonic() + SETTLING_SECONDS * (1 + sum(name < self._name for name in members))
        history.record()
        switch = self._next_switch()
        is_idle = self._submitting is None or self._submitting.done()
        if switch is not None and is_idle and self._name in members and switch.votes.keys() >= set(members):
            self._submitting = asyncio.create_task(self._propose(switch, sorted(members)))
        if time.monotonic() < self._settles_at:
            return False
        self._settles_at = math.inf
        return True

    async def _propose(self, switch: Switch, members: list[str]) -> None:
        await asyncio.sleep(TURN_SECONDS * members.index(self._name))
        if switch == self._next_switch():
            try:
                await self._submit(SWITCH + msgspec.msgpack.encode(switch))
            except ServiceError as error:
                self._log.warning("cannot propose the next version of the class", extra={"reason": str(error)})
                if isinstance(error, CommandFailed) and error.kind == "TypeError" and not lacks_store(error):
                    await asyncio.sleep(RETRY_SECONDS)
            await asyncio.sleep(TURN_SECONDS)

    def close(self) -> None:
        """Stop proposing."""
        if self._submitting is not None:
            self._submitting.cancel()
