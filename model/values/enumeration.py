"""Lets a caller abandon an evaluation that would enumerate a large set, when it has a faster alternative."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from ..diagnostics import EvaluationError


class LargeEnumeration(BaseException):
    """Raised to abandon an evaluation that would enumerate more elements than `enumerating_at_most` allows."""


_limit: ContextVar[int | None] = ContextVar("enumeration_limit", default=None)


@contextmanager
def enumerating_at_most(limit: int) -> Iterator[None]:
    """Inside the block, raise LargeEnumeration instead of expanding or building a set larger than `limit`."""
    token = _limit.set(limit)
    try:
        yield
    finally:
        _limit.reset(token)


def announce_enumeration(count: Callable[[], int]) -> None:
    """Raise LargeEnumeration if `count()` exceeds the current limit. Call this before enumerating a set."""
    limit = _limit.get()
    with suppress(EvaluationError):  # if counting fails, the enumeration that follows reports the error
        if limit is not None and count() > limit:
            raise LargeEnumeration
