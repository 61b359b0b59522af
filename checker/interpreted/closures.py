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
"""The qualified name of a function that has its own variables already."""
EMPTY_CELL = CellType()


def detached(function: Callable[..., Any], copies: dict[object, Any] | None = None) -> Callable[..., Any]:
    """Copy a function with the current values of its free variables.

    The functions and thunks among these values are detached too. `copies` holds the functions copied so far, because
    they may be recursive.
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
            value.compute = detached(value.compute, copies)  # in place, so that it is still evaluated only once
        own.cell_contents = value
    return copy
