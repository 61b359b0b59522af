"""Prints values as TLC does."""

from __future__ import annotations

from .base import Value
from .notation import render, shortened
from .order import display_order


def show(value: Value) -> str:
    """Format `value` on one line in TLC's notation."""
    return render(value, display_order)


def brief(value: Value) -> str:
    """Format `value` for an error message, truncated if it is long."""
    return shortened(show(value))
