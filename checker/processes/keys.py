"""Chooses the keys of the clients' calls.

Most writes go to one shared key, where they can be reordered or applied twice. But there the next write hides a lost
one. So some writes around each fault go to a write-once key, which no client writes again.

A node that restarts may also apply its last write again. That shows only if another write has replaced the value, so
one crash cannot show both bugs. The crashes in a burst look for this one.

A fault may also break only the updates of older keys. So one shared key from before each round gets a last write
afterwards. The victims first read that key, or else this write could hide a lost or repeated one.

Keys are consecutive numbers, since a user's `call` may use them as the indexes of a table.
"""

from __future__ import annotations

import itertools
import random
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

WRITES_PER_KEY = {"ok": 6, "info": 12}
"""The clients move to a new shared key after this many writes with one outcome.

A later write would hide a lost one, and unknown outcomes make the search for a linearization exponential.
"""
OLD_KEY_SHARE = 0.2
WRITE_ONCE_READ_SHARE = 0.5
MAX_ATTEMPTS = 2
"""A writer gives up a requested write-once key after this many unknown outcomes."""
MAX_STREAK = 2
"""After this many write-once keys in a row, a writer uses the shared key. Otherwise a slow writer never would."""


class Choice(NamedTuple):
    """The key of a write. `attempts` counts the remaining attempts at a write-once key, and is 0 for the shared key."""

    key: int
    attempts: int = 0


@dataclass
class Update:
    """A pending write to a key from before a round."""

    key: int
    readers: set[str]
    """The nodes that must read the key first."""
    writers: set[str]
    """The nodes that may still try the write."""
    author: str | None = None
    """The node that is trying it. A second write at the same time could hide the loss of the first."""


class Keys:
    """The keys of one run. The caller must hold a lock."""

    def __init__(self) -> None:
        self.written: set[int] = set()
        """The keys with an acknowledged write."""
        self.written_once: set[int] = set()
        """The write-once keys among them."""
        self.update: Update | None = None
        self._numbers = itertools.count()
        self._shared = self._previous = self._latest = next(self._numbers)
        self.latest_shared = self._shared
        """The latest shared key with an acknowledged write."""
        self._closed: set[int] = set()
        """The keys whose acknowledged write must stay until it is read: the write-once keys and the updated ones."""
        self._outcomes = Counter[str]()
        self._is_sharing = True
        self._requests: dict[str, int] = {}
        self._urgent: set[str] = set()
        self._streaks = Counter[str]()
        self._refused: dict[str, int] = {}
        self._authors: dict[int, str] = {}
        """For each key, the writer of its latest acknowledged write."""
        self._last_keys: dict[str, int] = {}
        self._overwrites: dict[str, int] = {}

    def request(self, writers: Iterable[str]) -> None:
        """Let each of these writers soon complete a write to a write-once key."""
        self._requests.update(dict.fromkeys(writers, MAX_ATTEMPTS))

    def demand(self, writers: Iterable[str]) -> None:
        """Give the very next write of each of these writers a write-once key."""
        self._urgent.update(writers)

    def set_sharing(self, is_sharing: bool) -> None:
        """Without sharing, each write gets a write-once key. The shared key is a new one afterwards."""
        if is_sharing and not self._is_sharing:
            self._move_on()
        self._is_sharing = is_sharing

    def plan_update(self, key: int, victims: Iterable[str]) -> None:
        """Let one of the victims write to this shared key, once all of them have read it."""
        if key == self._shared:
            self._move_on()
        readers = set(victims)
        self.update = Update(key, readers, writers=set(readers))

    def has_key_to_update(self) -> bool:
        return self.latest_shared not in self._closed

    def has_closed_key_last(self, writer: str) -> bool:
        return self._last_keys.get(writer) in self._closed

    def overwrite_last_write(self, victim: str, writer: str) -> bool:
        """Let `writer` next replace the victim's last value. Return False if that is gone, or must stay."""
        key = self._last_keys.pop(victim, None)
        if key is None or key in self._closed or self._authors[key] != victim:
            return False
        self._overwrites[writer] = key
        return True

    def leave_shared_key(self) -> None:
        """Keep the shared key as it is, so that no later write hides the effect of a restart."""
        if self._outcomes["ok"]:
            self._move_on()

    def choose_for_read(self, draw: random.Random) -> int:
        # A node that is cut off must get the chance to miss the latest write, wherever that went.
        if self._latest in self.written_once and draw.random() < WRITE_ONCE_READ_SHARE:
            return self._latest
        return self._previous if draw.random() < OLD_KEY_SHARE else self._shared

    def choose_for_write(self, writer: str) -> Choice:
        overwritten = self._overwrites.pop(writer, None)
        if writer in self._urgent or not self._is_sharing:
            self._urgent.discard(writer)
            return Choice(self._unused_key(writer), 1)
        if overwritten is not None:
            return Choice(overwritten)
        if (update := self.update) and writer in update.writers and not update.readers and update.author is None:
            update.author = writer
            return Choice(update.key)
        if writer in self._requests and self._streaks[writer] < MAX_STREAK:
            self._streaks[writer] += 1
            return Choice(self._unused_key(writer), self._requests.pop(writer))
        self._streaks[writer] = 0
        return Choice(self._shared)

    def note_outcome(self, writer: str, choice: Choice, outcome: str) -> None:
        if outcome == "ok":
            self.written.add(choice.key)
            self._latest = self._last_keys[writer] = choice.key
            self._authors[choice.key] = writer
        if choice.attempts:
            self._note_write_once(writer, choice, outcome)
        elif self.update and self.update.author == writer:
            self._note_update(self.update, writer, outcome)
        elif choice.key == self._shared:
            if outcome == "ok":
                self.latest_shared = choice.key
            self._outcomes[outcome] += 1
            if self._outcomes[outcome] == WRITES_PER_KEY.get(outcome):
                self._move_on()

    def _note_update(self, update: Update, writer: str, outcome: str) -> None:
        update.author = None
        update.writers.discard(writer)
        if outcome == "ok":
            self._closed.add(update.key)
            self.update = None

    def _note_write_once(self, writer: str, choice: Choice, outcome: str) -> None:
        if outcome == "ok":
            self.written_once.add(choice.key)
            self._closed.add(choice.key)
            return
        # Failed writes must reach the shared key too, where the readers would see their effects.
        self._streaks[writer] = MAX_STREAK
        if outcome == "fail":
            self._refused[writer] = choice.key
            self._requests.setdefault(writer, choice.attempts)
        elif choice.attempts > 1:
            self._requests.setdefault(writer, choice.attempts - 1)

    def _unused_key(self, writer: str) -> int:
        """Reuse the key of a refused write, or else a follower would use up a key with each attempt."""
        return self._refused.pop(writer) if writer in self._refused else next(self._numbers)

    def _move_on(self) -> None:
        self._previous = self._shared
        self._shared = next(self._numbers)
        self._outcomes.clear()
