"""Copies the closures of generated code that outlive the loop iteration which creates them.

A Python closure shares its variables with the enclosing function, and so sees their last values. A lazy set or function
must keep the values that they had when it was made.
"""

from __future__ import annotations

from collections.abc import Callable
from types import CellType, FunctionType
from typing import Any

from .runtime import Thunk

DETACHED = "<detached>"
"""The `__qualname__` that marks a closure as already copied, so that it has its own captured Python locals."""
EMPTY_CELL = CellType()


def detached(function: Callable[..., Any], copies: dict[object, Any] | None = None) -> Callable[..., Any]:
    """Return a copy of a closure that keeps the current values of the Python locals that it captures.

    Functions and thunks among these values are copied in the same way. `copies` holds the functions copied so far,
    because they may be recursive.
    """
    if type(function) is not FunctionType or not function.__closure__ or function.__qualname__ is DETACHED:
        return function
    if copies is None:
        copies = {}
    elif function in copies:
        return copies[function]
    cells = tuple([CellType() for _ in function.__closure__])
    copy = copies[function] = FunctionType(function.__code__, function.__globals__, None, function.__defaults__, cells)
    copy.__qualname__ = DETACHED
    for own, shared in zip(cells, function.__closure__, strict=True):
        if shared == EMPTY_CELL:
            continue
        value = shared.cell_contents
        if type(value) is FunctionType:
            value = detached(value, copies)
        elif type(value) is Thunk:
            # Do not copy a thunk (a lazily evaluated argument), or it could be evaluated twice. Copy only the closure
            # inside it.
            value.compute = detached(value.compute, copies)
        own.cell_contents = value
    return copy
