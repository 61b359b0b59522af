"""Recognises a *paper core*: the class in `impl/PROTOCOL/paper.py`, or a user's copy of it.

It has only the algorithm of the protocol's paper. A copy has no base class in common with the original, so the class
names its protocol in the attribute `PAPER_CORE_OF`.

A copy may add kinds of messages. The specification of the paper's algorithm cannot follow those, so the rules for any
implementation judge such a copy: see `general_tracing` in the protocol's package.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from types import CodeType, FunctionType, ModuleType

MARKER = "PAPER_CORE_OF"
ADDED_KINDS = "_added_message_kinds"
"""The attribute of a copy's class in which `verify` keeps the kinds of messages that it adds."""


def is_paper_core(core: object) -> bool:
    """Return True for a paper core's class or instance, or for a factory that has the same attribute."""
    return hasattr(core, MARKER)


def adds_messages(core: object) -> bool:
    """Return True if `verify` has found that this paper core adds messages."""
    return bool(getattr(core, ADDED_KINDS, ()))


def named_classes(core: object) -> set[type]:
    """Return the classes that a core's code names, also through the functions and classes of its own module."""
    modules = {getattr(owner, "__module__", None) for owner in getattr(core, "__mro__", (core,))}
    pending = [core]
    seen: dict[int, object] = {}
    while pending:
        value = pending.pop()
        if id(value) in seen:
            continue
        seen[id(value)] = value
        if isinstance(value, type):
            pending += [*value.__bases__, *vars(value).values()] if value.__module__ in modules else []
        elif isinstance(value, FunctionType):
            pending += _named_values(value) if value.__module__ in modules else []
        elif isinstance(value, staticmethod | classmethod):
            pending.append(value.__func__)
    return {value for value in seen.values() if isinstance(value, type)}


def _named_values(function: FunctionType) -> list[object]:
    """Return the values of a function's global and enclosing names, and of those that it looks up in a module."""
    names = set(_names_in(function.__code__))
    values = [function.__globals__[name] for name in names & function.__globals__.keys()]
    values += [vars(module).get(name) for module in values if isinstance(module, ModuleType) for name in names]
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # The enclosing function has not assigned that name yet.
            values.append(cell.cell_contents)
    return values


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)
