"""Limits evaluations whose results a check may never need.

The limit counts lines of Python instead of time, so that a model is always translated to the same code.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, TypeVar

from . import library

T = TypeVar("T")

GENERATED_FILE = "<comitia"
"""The prefix of the file names of generated code."""
LIBRARY_FOLDER = os.path.dirname(library.__file__)
MAX_STEPS = 500_000
"""The limit for a value that can simplify the code of the search. It takes some tenths of a second."""
MAX_INNER_STEPS = 5_000
"""The limit for a part of another constant, which gains little from being known in advance."""


class TooCostly(BaseException):
    """Raised to abandon a speculative evaluation."""


def speculate(evaluate: Callable[[], T], steps: int) -> T:
    """Call `evaluate`. Raise TooCostly after `steps` lines and calls in generated code and in the library."""
    counted = (GENERATED_FILE, LIBRARY_FOLDER)

    def count(_frame: FrameType, _event: str, _argument: object) -> Any:
        nonlocal steps
        steps -= 1
        if steps < 0:
            raise TooCostly
        return count

    def enter(frame: FrameType, event: str, argument: object) -> Any:
        if frame.f_code.co_filename.startswith(counted):
            return count
        caller = frame.f_back
        if caller is not None and caller.f_code.co_filename.startswith(LIBRARY_FOLDER):
            count(frame, event, argument)
        return None

    outer = sys.gettrace()
    sys.settrace(enter)
    try:
        return evaluate()
    finally:
        sys.settrace(outer)
