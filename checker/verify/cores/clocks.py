"""Recognises a subclass whose progress may depend on a clock.

A hunt has no clock. It lets the bundled core's timers expire, and resets their counters after each step. A subclass's
own delay, back-off or rate limit may then never end, and a correct core would seem stuck.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from types import CodeType

_CLOCK_NAME = re.compile(r"(^|_)(tick|timer)s?($|_)|Timer|^_expire$|^_ask$")
"""Matches the counters and settings of all timers, and the methods that run at each tick."""


def uses_clock(core: object, *bases: type) -> bool:
    """Return True if the code that a subclass adds to `bases` overrides, reads or sets a part of a timer."""
    inherited = {owner for base in bases for owner in base.__mro__}
    owners = [owner for owner in getattr(core, "__mro__", ()) if owner not in inherited]
    return any(_CLOCK_NAME.search(name) for owner in owners for name in _names_in_class(owner))


def _names_in_class(owner: type) -> Iterator[str]:
    for name, attribute in vars(owner).items():
        yield name
        function = attribute.fget if isinstance(attribute, property) else attribute
        if inspect.isfunction(function):
            yield from _names_in_code(inspect.unwrap(function).__code__)


def _names_in_code(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        # The names of keyword arguments are a tuple among the constants.
        if isinstance(constant, tuple):
            yield from (name for name in constant if isinstance(name, str))
        elif isinstance(constant, CodeType):
            yield from _names_in_code(constant)
