"""The collective operations of the processes that share a search. Every rank must call them in the same order."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")


class Ranks:
    """A group of one process."""

    index = 0
    count = 1

    def gather(self, value: T) -> list[T]:
        """Return the values of all ranks."""
        return [value]

    def exchange(self, values: list[T]) -> list[T]:
        """Send one value to each rank, and return the value from each."""
        return values

    def attempt(self, action: Callable[[], T]) -> T:
        """Return the result of `action`. If it fails on any rank, raise the same exception on all."""
        return action()
