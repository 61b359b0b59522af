"""Network faults by round (after ByzzFuzz): in each view, some replicas do not hear one kind of vote at all.

So a request may prepare at one replica and nowhere else, or prepare everywhere and be committed nowhere, view after
view, which independent losses would hardly ever cause.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Hashable, Mapping
from typing import Any

from ..signing import Signed


class RoundFaults:
    """Decides which replicas miss which kinds of message in each view. Each choice is drawn when it is first needed.

    `deaf_shares` maps a type of message to the probability that a replica misses all of them in a view. `view_of`
    returns the view of such a message.
    """

    def __init__(
        self, chance: random.Random, deaf_shares: Mapping[type, float], view_of: Callable[[Any], Hashable]
    ) -> None:
        self._chance = chance
        self._deaf_shares = deaf_shares
        self._view_of = view_of
        self._is_deaf: dict[tuple[type, Hashable, str], bool] = {}

    def passes(self, dest: str, message: object) -> bool:
        """Return True if `message` reaches the replica `dest`."""
        content = message.content if isinstance(message, Signed) else message
        kind = type(content)
        if kind not in self._deaf_shares:
            return True
        place = (kind, self._view_of(content), dest)
        if place not in self._is_deaf:
            self._is_deaf[place] = self._chance.random() < self._deaf_shares[kind]
        return not self._is_deaf[place]
