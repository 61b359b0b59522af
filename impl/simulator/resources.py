"""Measures the size of messages and the memory of cores, for any protocol."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any

from .violations import Finding, over_budget

_SCALAR_BYTES = 8
_COLLECTIONS = (list, tuple, set, frozenset, deque)


def message_bytes(value: Any) -> int:
    """Estimate the size of a message on the wire: its byte strings, and 8 bytes for each other scalar."""
    kind = type(value)
    if kind is bytes:
        return len(value)
    if kind in _COLLECTIONS:
        return sum(map(message_bytes, value))
    if kind is dict:
        return sum(map(message_bytes, value.items()))
    names = _field_names(kind)
    return sum([message_bytes(getattr(value, name)) for name in names]) if names else _SCALAR_BYTES


@cache
def _field_names(kind: type) -> tuple[str, ...]:
    return tuple(field.name for field in fields(kind)) if is_dataclass(kind) else ()


def check_memory(node: str, core: object, max_items: int) -> Finding | None:
    """Return a finding if any collection that is reachable from `core` has more than `max_items` items."""
    size, path = max(_collections(core, "core", set()), default=(0, ""))
    if size > max_items:
        return over_budget("memory", f"{node} holds {size} items in {path}, more than {max_items}")
    return None


def _collections(value: Any, path: str, seen: set[int]) -> Iterator[tuple[int, str]]:
    """Yield the size and the attribute path of each collection. Functions belong to the driver, and are skipped."""
    if value is None or isinstance(value, int | str | bytes) or callable(value) or id(value) in seen:
        return
    seen.add(id(value))
    if isinstance(value, (dict, *_COLLECTIONS)):
        yield len(value), path
        elements = value.values() if isinstance(value, dict) else value
        for element in elements:
            yield from _collections(element, f"{path}[]", seen)
    else:
        names = _field_names(type(value)) or getattr(value, "__dict__", None) or getattr(value, "__slots__", ())
        for name in names:
            # The keyring also belongs to the driver, and limits its own cache of verified signatures.
            if name != "keyring":
                yield from _collections(getattr(value, name, None), f"{path}.{name}", seen)
