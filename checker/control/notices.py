"""Delivers the warnings that must not wait for the end of a search, such as that of a failing compiler.

Every command listens in order to print them, and every check in order to add them to its result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from ...model.warning_kinds import Notice

Listener = Callable[[Notice], None]
_LISTENERS: ContextVar[tuple[tuple[Listener, set[str]], ...]] = ContextVar("listeners", default=())
"""The active listeners, outermost first, each with the warnings that it has received."""


@contextmanager
def listening(listener: Listener) -> Iterator[None]:
    """Pass each distinct warning of this thread to `listener`. Forked processes inherit it."""
    token = _LISTENERS.set((*_LISTENERS.get(), (listener, set())))
    try:
        yield
    finally:
        _LISTENERS.reset(token)


def warn(text: Notice) -> None:
    """Pass a warning to the listeners that have not received it yet."""
    for listener, received in reversed(_LISTENERS.get()):
        if text not in received:
            received.add(text)
            listener(text)


def is_delivered(text: str) -> bool:
    return any(text in received for _, received in _LISTENERS.get())
