"""Makes malformed and misaddressed copies of the messages of crash-tolerant protocols, which a core must ignore."""

from __future__ import annotations

from collections import Counter
from dataclasses import fields, is_dataclass, replace
from random import Random
from typing import Any

COPIES = 6
"""The number of garbled copies of a chosen message."""
_JUNK = 0.5
"""A value of the wrong type for every field, because no message has a float."""


class Garbler:
    """Chooses the messages to garble. A rare type of message is chosen almost as often as a frequent one."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._seen: Counter[type] = Counter()

    def copies_of(self, message: Any) -> list[object]:
        """Return garbled copies of `message`, or none if it is not chosen."""
        self._seen[type(message)] += 1
        # The k-th message of a type is chosen with probability 1/k.
        if self._random.random() * self._seen[type(message)] > 1:
            return []
        return [self._garble(message) for _ in range(COPIES)]

    def _garble(self, message: Any) -> object:
        """Return a copy that has the wrong receiver, the wrong sender or, in 10 of 12 cases, a malformed part."""
        match self._random.randrange(12):
            case 0:
                return replace(message, dest=message.source)
            case 1:
                return replace(message, source=message.dest)
            case _:
                return self._spoil(message, whole_share=0.05)

    def _spoil(self, value: Any, whole_share: float = 0.3) -> object:
        """Return `value` with one part, at any depth, of the wrong type or sign.

        With probability `whole_share` that part is all of it.
        """
        random = self._random
        if type(value) is int:
            return random.choice((-1, value + 0.5))
        if not value or random.random() < whole_share:
            return _JUNK
        if isinstance(value, tuple):
            place = random.randrange(len(value))
            return (*value[:place], self._spoil(value[place]), *value[place + 1 :])
        if isinstance(value, dict):
            key = random.choice(list(value))
            wrong_value = {key: self._spoil(value[key])}
            wrong_key = {self._spoil(key): value[key]}
            return {**value, **random.choice((wrong_value, wrong_key))}
        if is_dataclass(value) and not isinstance(value, type):
            name = random.choice([field.name for field in fields(value) if not field.metadata.get("takes_any_value")])
            try:
                return replace(value, **{name: self._spoil(getattr(value, name))})
            except TypeError:  # The class checks its own fields, so no decoder could produce such a value.
                return _JUNK
        return _JUNK
