"""Limits the processor time of evaluations, and says where an evaluation may be interrupted."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from itertools import islice
from types import CodeType, FrameType, FunctionType
from typing import TypeVar

from ...model.values.order import sort_key
from ...model.values.sets import LazySet
from .sampling import sampling

T = TypeVar("T")
SAMPLE_SECONDS = 0.001
MOST_FRAMES = 200
"""A search is not interrupted in a deeper recursion, because translating the model needs room on the stack."""
GENERATED = "__generated__"
"""The global name that marks the namespace of generated code."""
EXPANDING = {sort_key.__code__, *(kind.elements.__code__ for kind in LazySet.__subclasses__())}
"""The functions that expand and sort a large set. Like generated code, they may fail at any point."""
LIBRARY_OPERATORS: set[CodeType | None] = set()
_may_interrupt: dict[CodeType, bool] = {}
_is_spending = ContextVar("is_spending", default=False)


def allows_handover(is_allowed: bool) -> Callable[[T], T]:
    """Mark a function, or all methods of a class: may another engine take over from the evaluations that it starts?"""

    def mark(owner: T) -> T:
        members = vars(owner).values() if isinstance(owner, type) else [owner]
        _may_interrupt.update({one.__code__: is_allowed for one in members if isinstance(one, FunctionType)})
        return owner

    return mark


def may_hand_over(frame: FrameType) -> bool:
    """Test whether a frame runs generated code, and the nearest caller that has a mark allows an interruption."""
    callers = islice(_stack(frame), MOST_FRAMES if GENERATED in frame.f_globals else 0)
    return next((_may_interrupt[one.f_code] for one in callers if one.f_code in _may_interrupt), False)


def _stack(frame: FrameType | None) -> Iterator[FrameType]:
    while frame is not None:
        yield frame
        frame = frame.f_back


class DeadlineExceeded(BaseException):
    """Raised when an evaluation runs out of time."""


class Budget:
    """Processor time that one or more evaluations may use. When it is used up, `extension` may grant more.

    With `only_generated`, time in the library's operators is free.
    """

    def __init__(
        self, seconds: float, extension: Callable[[], float] = lambda: 0.0, *, only_generated: bool = True
    ) -> None:
        self._only_generated = only_generated
        self._left = seconds
        self._extension = extension
        self._sampled = 0.0

    @contextmanager
    def spending(self) -> Iterator[None]:
        """Raise DeadlineExceeded in a `with` block that uses up the budget. Of nested budgets, the outer one counts."""
        if _is_spending.get():
            yield
            return
        self._sampled, token = time.thread_time(), _is_spending.set(True)
        try:
            with sampling(SAMPLE_SECONDS, self._sample):
                yield
        finally:
            _is_spending.reset(token)

    def _sample(self, frame: FrameType) -> None:
        """Count the time. Raise DeadlineExceeded only in generated code, or in EXPANDING on its behalf."""
        owners = (one for one in _stack(frame) if GENERATED in one.f_globals or one.f_code in LIBRARY_OPERATORS)
        owner = next(owners, frame)
        is_generated = GENERATED in owner.f_globals
        if is_generated or not self._only_generated:
            self._left -= time.thread_time() - self._sampled
        if self._left <= 0 and is_generated and (owner is frame or frame.f_code in EXPANDING):
            self._left = self._extension()
            if self._left <= 0:
                raise DeadlineExceeded
        self._sampled = time.thread_time()


def deadline(seconds: float) -> AbstractContextManager[None]:
    """Raise DeadlineExceeded in a `with` block that has used this much processor time."""
    return Budget(seconds, only_generated=False).spending()
