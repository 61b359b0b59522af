"""Limits evaluations whose results a check may never need.

The limit counts lines of Python instead of time, so that a model is always translated to the same code.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, TypeVar

from . import library
from .deadline import GENERATED
from .sampling import paused

T = TypeVar("T")

MAX_STEPS = 500_000
"""The limit for a value that can simplify the code of the search. It takes some tenths of a second."""
MAX_INNER_STEPS = 5_000
"""The limit for a part of another constant, which gains little from being known in advance."""


class TooCostly(BaseException):
    """Raised to abandon a speculative evaluation."""


def speculate(evaluate: Callable[[], T], steps: int) -> T:
    """Call `evaluate`. Raise TooCostly after `steps` lines and calls in generated code and in the library."""

    def count(_frame: FrameType, _event: str, _argument: object) -> Any:
        nonlocal steps
        steps -= 1
        if steps < 0:
            raise TooCostly
        return count

    def enter(frame: FrameType, event: str, argument: object) -> Any:
        if GENERATED in frame.f_globals or frame.f_globals.get("__package__") == library.__name__:
            return count
        caller = frame.f_back
        if caller is not None and caller.f_globals.get("__package__") == library.__name__:
            count(frame, event, argument)
        return None

    with paused():
        outer = sys.gettrace()
        sys.settrace(enter)
        try:
            return evaluate()
        finally:
            sys.settrace(outer)
