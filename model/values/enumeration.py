"""A limit on the size of the sets that an evaluation goes through, for callers that have a faster way."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from ..diagnostics import EvaluationError


class LargeEnumeration(BaseException):
    """An evaluation was abandoned before it enumerated more elements than `enumerating_at_most` allows."""


_limit: ContextVar[int | None] = ContextVar("enumeration_limit", default=None)


@contextmanager
def enumerating_at_most(limit: int) -> Iterator[None]:
    """Raise LargeEnumeration instead of enumerating a larger set by rule, or making a larger set from loops."""
    token = _limit.set(limit)
    try:
        yield
    finally:
        _limit.reset(token)


def announce_enumeration(count: Callable[[], int]) -> None:
    """Call before going through `count()` elements. Raises LargeEnumeration."""
    limit = _limit.get()
    with suppress(EvaluationError):  # the enumeration itself reports it
        if limit is not None and count() > limit:
            raise LargeEnumeration
