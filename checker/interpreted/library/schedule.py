"""The choices of a simulation, as far as generated code and TLCGet need them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TypeVar

from ....model.values.core import Value
from ....model.values.order import ordered

if TYPE_CHECKING:
    from ...analysis.instances import SplitNext

T = TypeVar("T")
WORD = (1 << 64) - 1
INCREMENT, FIRST_FACTOR, SECOND_FACTOR = 0x9E3779B97F4A7C15, 0xBF58476D1CE4E5B9, 0x94D049BB133111EB


class SplitMix:
    """The random numbers of one behaviour, from SplitMix64.

    Source: Steele, Lea & Flood, Fast Splittable Pseudorandom Number Generators. It must match
    `compiled/runtime/search/simulation.cpp`.
    """

    def __init__(self, seed: int, behaviour: int) -> None:
        self._state = seed & WORD
        self._state = (self._next() + behaviour) & WORD
        self._state = self._next()

    def below(self, bound: int) -> int:
        """Return a random number from 0 to `bound` - 1."""
        return self._next() * bound >> 64

    def choice(self, items: Sequence[T]) -> T:
        return items[self.below(len(items))]

    def draw(self, items: list[T], index: int) -> T:
        """Swap a random one of `items[index:]` to `index`, and return it."""
        other = index + self.below(len(items) - index)
        items[index], items[other] = items[other], items[index]
        return items[index]

    def _next(self) -> int:
        self._state = (self._state + INCREMENT) & WORD
        mixed = self._state
        mixed = (mixed ^ mixed >> 30) * FIRST_FACTOR & WORD
        mixed = (mixed ^ mixed >> 27) * SECOND_FACTOR & WORD
        return mixed ^ mixed >> 31


Deferred = tuple[Callable[[], Value], bool, bool]
"""The argument of a TLCDefer, and whether it stands in a predicate on the successor, and in one on the step."""


class Schedule:
    def __init__(self) -> None:
        self.split: SplitNext | None = None
        """The actions of Next, if the simulation tries them one at a time."""
        self.generates = False
        self.numbers = SplitMix(0, 0)
        self.taken: list[int] = []
        """For each step of the behaviour, and for the one being tried: the index of its action in `split`."""
        self.lengths: Sequence[int] = (0, 0, 0)
        """The number of finished behaviours, the sum of their lengths, and the sum of the squares."""
        self.deferred: Deferred | None = None
        """The latest TLCDefer. It belongs to the next successor, or to the one being checked."""

    def shuffled(self, values: Value) -> list[Value]:
        items = list(ordered(values))
        return [self.numbers.draw(items, index) for index in range(len(items))]

    def add_lengths(self, lengths: Sequence[int]) -> None:
        self.lengths = [old + new for old, new in zip(self.lengths, lengths, strict=True)]
