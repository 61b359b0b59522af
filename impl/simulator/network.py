"""A network that loses, duplicates, delays and reorders messages, with links that can be cut in one direction."""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, fields, replace
from typing import Any, Generic, TypeVar

from .clock import Clock
from .resources import message_bytes
from .scenarios import LinkConditions

Message = TypeVar("Message")


@dataclass(frozen=True, slots=True)
class Envelope(Generic[Message]):
    """A message in flight. Its duplicates share its id."""

    message_id: str
    source: str
    dest: str
    payload: Message


class Network(Generic[Message]):
    """Carries envelopes to `deliver`, and calls `tap` with each envelope that is sent.

    `conditions` may be replaced at any time, and then applies to the messages sent afterwards.
    """

    def __init__(
        self,
        clock: Clock,
        random: random.Random,
        conditions: LinkConditions,
        deliver: Callable[[Envelope[Message]], None],
        tap: Callable[[Envelope[Message]], None] = lambda envelope: None,
    ) -> None:
        self.conditions = conditions
        self.sent = self.lost = self.duplicated = 0
        self._clock = clock
        self._random = random
        self._deliver = deliver
        self.tap = tap
        self._cut: set[tuple[str, str]] = set()
        # The addresses whose links keep their faults after `heal_except`, and the conditions of those links.
        self._outsiders: frozenset[str] = frozenset()
        self._outside = conditions
        self._busy_until_ms: dict[tuple[str, str], float] = {}

    def send(self, envelope: Envelope[Message]) -> None:
        """Send `envelope`. It may arrive twice, or never."""
        self.sent += 1
        self.tap(envelope)
        is_outside = envelope.source in self._outsiders or envelope.dest in self._outsiders
        conditions = self._outside if is_outside else self.conditions
        queued_ms = self._transmit(envelope, conditions.bytes_per_ms) if conditions.bytes_per_ms else 0
        if self._random.random() < conditions.lost_share:
            self.lost += 1
            return
        self._clock.after(queued_ms + self._delay_ms(conditions), lambda: self._arrive(envelope))
        if self._random.random() < conditions.duplicated_share:
            self.duplicated += 1
            self._clock.after(queued_ms + self._delay_ms(conditions), lambda: self._arrive(envelope))
        if conditions.garbled_share and self._random.random() < conditions.garbled_share:
            garbled = replace(envelope, payload=_garble(envelope.payload, self._random))
            self._clock.after(queued_ms + self._delay_ms(conditions), lambda: self._arrive(garbled))

    def connects(self, one: str, other: str) -> bool:
        """Return True unless the link between the two addresses is cut in either direction."""
        return (one, other) not in self._cut and (other, one) not in self._cut

    def cut(self, links: Iterable[tuple[str, str]]) -> None:
        """Drop all messages on `links`, pairs of source and destination, until they heal."""
        self._cut.update(links)

    def heal(self, links: Iterable[tuple[str, str]]) -> None:
        """Undo `cut`."""
        self._cut.difference_update(links)

    def heal_except(self, outsiders: Collection[str]) -> None:
        """End the cuts and faults of all links, except those from or to `outsiders`."""
        self._outsiders, self._outside = frozenset(outsiders), self.conditions
        self.conditions = self.conditions.healed()
        self._cut = {link for link in self._cut if not self._outsiders.isdisjoint(link)}

    def _transmit(self, envelope: Envelope[Message], bytes_per_ms: int) -> int:
        """Queue `envelope` on its link, and return the time until its last byte has left."""
        link, now_ms = (envelope.source, envelope.dest), self._clock.now_ms
        if link in self._cut:
            return 0
        start_ms = max(now_ms, self._busy_until_ms.get(link, 0))
        end_ms = self._busy_until_ms[link] = start_ms + message_bytes(envelope.payload) / bytes_per_ms
        return int(end_ms) - now_ms

    def _delay_ms(self, conditions: LinkConditions) -> int:
        late = self._random.random() < conditions.late_share
        return self._random.randint(*(conditions.late_delay_ms if late else conditions.delay_ms))

    def _arrive(self, envelope: Envelope[Message]) -> None:
        if (envelope.source, envelope.dest) in self._cut:
            self.lost += 1
        else:
            self._deliver(envelope)


def _garble(message: Any, random: random.Random) -> Any:
    """Return something that no correct server sends: `message` misaddressed, or with a field of the wrong type."""
    match random.randrange(8):
        case 0:
            return None
        case 1:
            return replace(message, dest=message.source)
        case 2:
            return replace(message, source=message.dest)
        case _:
            return replace(message, **{random.choice(fields(message)).name: 0.5})
