"""Resets the attributes to which the `load` of a state machine of bytes adds, because it expects a new machine.

A replica gets an instance, and cannot make another. `copy.deepcopy` fails on a lock or a file, and would separate the
machine from objects that it shares with its program. So the contents of each container are put back in place.

Only an attribute whose value changes when the same state is loaded twice is reset. The others may have data that `save`
omits, or an index by which a correct `load` clears a database.

A correct `load` may renew a value each time too. Loading the blank state would show that, but may delete files.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from numbers import Number
from typing import Any, NamedTuple

from .classes import ATOMS, CONTAINERS, slots_of


class _Attribute(NamedTuple):
    """The blank `value` of an attribute, with each container in it and a shallow copy of that."""

    owner: object
    name: str
    value: object
    copies: list[tuple[Any, Any]]

    def restore(self) -> None:
        object.__setattr__(self.owner, self.name, self.value)
        for container, copy in self.copies:
            container.clear()
            if isinstance(container, dict | set):
                container.update(copy)
            else:
                container.extend(copy)


class BlankMachine:
    """The attributes of a new `machine`, and of the objects in it whose classes `is_own` accepts."""

    def __init__(self, machine: object, is_own: Callable[[type], bool]) -> None:
        self._is_own = is_own
        self._owners: dict[int, object] = {}
        self._owners = {id(part): part for part in self._parts_of(machine) if is_own(type(part))}
        self._attributes: list[_Attribute] = []
        for owner in self._owners.values():
            for name, value in _attributes_of(owner).items():
                copies = [(part, part.copy()) for part in self._parts_of(value) if type(part) in CONTAINERS]
                self._attributes.append(_Attribute(owner, name, value, copies))

    def repeat_load(self, load: Callable[[], None]) -> None:
        """Call `load` again. If that changes attributes, reset those and call it once more."""
        checksums = list(map(self._checksum_of, self._attributes))
        load()
        pairs = zip(self._attributes, checksums, strict=True)
        changed = [attribute for attribute, checksum in pairs if self._checksum_of(attribute) != checksum]
        for attribute in changed:
            attribute.restore()
        if changed:
            load()

    def _checksum_of(self, attribute: _Attribute) -> int:
        """Return a checksum of an attribute's present value, in which order and identity do not count."""
        value = _attributes_of(attribute.owner).get(attribute.name)
        if isinstance(value, str) and os.sep in value and os.path.exists(value):
            return 0  # Like a Path, this only identifies a file. A reset could bring back one that `load` has deleted.

        checksum = 0
        for part in self._parts_of(value):
            kind = type(part)
            if kind in CONTAINERS:
                checksum += len(part)
            elif kind in ATOMS or (issubclass(kind, Number) and kind.__hash__ is not None):
                checksum += hash((kind, part))
        return checksum

    def _parts_of(self, root: object) -> Iterator[Any]:
        """Yield `root` and all that it holds, except for the `_owners`, whose attributes count separately."""
        seen: set[int] = set()
        values = [root]
        while values:
            value = values.pop()
            if type(value) in ATOMS:
                yield value
            elif id(value) not in seen and id(value) not in self._owners:
                seen.add(id(value))
                yield value
                values += self._contents_of(value)

    def _contents_of(self, value: Any) -> Iterable[object]:
        kind = type(value)
        if kind is bytearray:
            return [bytes(value)]
        if kind in CONTAINERS or kind is tuple:
            return [*value, *value.values()] if isinstance(value, dict) else value
        return _attributes_of(value).values() if self._is_own(kind) else ()


def _attributes_of(value: object) -> dict[str, Any]:
    attributes: dict[str, Any] = {}
    if not issubclass(type(value), type):
        with suppress(AttributeError):  # It has only slots.
            attributes |= object.__getattribute__(value, "__dict__")
    for name in slots_of(type(value)):
        with suppress(AttributeError):  # The slot is empty.
            attributes[name] = object.__getattribute__(value, name)
    return attributes
