"""Holds the option `--compact` while a command runs, for the functions that build and write JSON reports."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

IS_COMPACT = ContextVar("is_compact", default=False)


@contextmanager
def json_style(*, is_compact: bool) -> Iterator[None]:
    """Choose the style of the JSON reports that are made within a `with` block."""
    token = IS_COMPACT.set(is_compact)
    try:
        yield
    finally:
        IS_COMPACT.reset(token)
