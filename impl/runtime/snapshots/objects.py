"""Saves the state of a service class as it is: with each value's actual class, and with shared objects still shared.

The saved form is one flat MessagePack array. It has the format's number, the `layouts` of its classes, and then a node
for each mutable object:

    the name of its class, the number of items, the items

Node 0 is the service. An item is a plain value, `[n]` for node n, or `[None, name, items…]` for an immutable object.
Immutable objects have no nodes, because replicas may differ in which equal ones they share. A mapping or a record has
its keys first, then its values. Sets are sorted, so equal states have equal bytes in every process.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Iterator
from typing import Any

import msgspec  # pyright: ignore[reportMissingImports]

from .classes import (
    ATOMS,
    CONTAINERS,
    MAPPINGS,
    SUPPORTED,
    attributes_of,
    fill_record,
    new_instance,
    pairs_in,
)
from .layouts import SERVICE, Classes, Layout
from .parts import encode_slices, merge_slices

FORMAT = 2
_CLASS, _LONG_INT, _RAW_TEXT = "<class>", "<long int>", "<raw text>"
"""The names of items for the factory of a `defaultdict`, and for plain values that MessagePack cannot hold."""


def save_objects(service: object, fields: Collection[str]) -> Iterator[bytes]:
    """Return the attributes `fields` of `service` in parts, which later changes do not alter. Raises TypeError."""
    flat = _Flattener(service).flatten(fields)
    return merge_slices(encode_slices(flat, _encode), len(flat), is_map=False)


def load_objects(service: object, state: bytes) -> dict[str, Any]:
    """Return the attributes in a saved state of `service`. Raises TypeError or ValueError."""
    return _Builder(service).build(msgspec.msgpack.decode(state, type=list))


class _Flattener(Classes):
    def __init__(self, service: object) -> None:
        super().__init__(type(service))
        self._instance = service
        self._used: set[type] = set()
        self._references = {id(service): (0,)}
        # The objects that have a number, but no node yet, each with the attribute that leads to it.
        self._pending: deque[tuple[Any, str]] = deque()
        self._place = ""

    def flatten(self, fields: Collection[str]) -> list[Any]:
        flat: list[Any] = [FORMAT, None, SERVICE, 2 * len(fields), *fields]
        for name in fields:
            self._place = f"{self._service.__name__}.{name}"
            flat.append(self._item(getattr(self._instance, name)))
        while self._pending:
            value, self._place = self._pending.popleft()
            items = self._content(value)
            flat += self.names[type(value)], len(items)
            flat += items
        flat[1] = self.layouts(self._used)
        return flat

    def _content(self, value: Any) -> list[Any]:
        kind = type(value)
        if kind not in CONTAINERS:
            return self._items(attributes_of(value))
        if kind is bytearray:
            return [bytes(value)]
        items = self._items([*value, *value.values()] if kind in MAPPINGS else value)
        if kind is set:
            items.sort(key=repr)
        elif kind is deque:
            items.append(value.maxlen)
        elif kind is defaultdict:
            items.append(value.default_factory and (None, _CLASS, self._name(value.default_factory)))
        return items

    def _items(self, values: Iterable[Any]) -> list[Any]:
        return [value if type(value) in ATOMS else self._item(value) for value in values]

    def _item(self, value: Any) -> Any:
        kind = type(value)
        if kind in ATOMS:
            return value
        if kind in self.immutables:
            items = self._items(self.immutables[kind].split(value))
            return None, self._name(kind), *(sorted(items, key=repr) if kind is frozenset else items)
        reference = self._references.get(id(value))
        if reference is None:
            self._name(kind)
            reference = self._references[id(value)] = (len(self._references),)
            self._pending.append((value, self._place))
        return reference

    def _name(self, kind: Any) -> str:
        if kind not in self.names:
            raise TypeError(f"{self._place}: {getattr(kind, '__name__', kind)} cannot be saved; {SUPPORTED}")
        self._used.add(kind)
        return self.names[kind]


def _encode(items: Any) -> bytes:
    try:
        return msgspec.msgpack.encode(items)
    except (OverflowError, UnicodeEncodeError):
        return msgspec.msgpack.encode(list(map(_escaped, items)))


def _escaped(item: Any) -> Any:
    if type(item) is tuple:
        return tuple(map(_escaped, item))
    try:
        msgspec.msgpack.encode(item)
    except OverflowError:
        return None, _LONG_INT, hex(item)
    except UnicodeEncodeError:
        return None, _RAW_TEXT, item.encode(errors="surrogatepass")
    return item


class _Builder(Classes):
    def __init__(self, service: object) -> None:
        super().__init__(type(service))
        self._objects: list[Any] = [service]

    def build(self, flat: list[Any]) -> dict[str, Any]:
        if flat[:1] != [FORMAT]:
            raise ValueError(f"this is not a state of format {FORMAT}")
        self.adopt(msgspec.convert(flat[1], list[Layout]))
        at, nodes = 2, list[tuple[str, slice]]()
        while at < len(flat):
            end = at + 2 + flat[at + 1]
            nodes.append((flat[at], slice(at + 2, end)))
            at = end
        self._objects += [new_instance(self.find(name)) for name, _ in nodes[1:]]
        contents = list(zip(self._objects, nodes, strict=True))
        # A record that is a key must have its attributes before it is hashed.
        for value, (name, items) in sorted(contents[1:], key=lambda one: type(one[0]) in CONTAINERS):
            _fill(value, self.complete(name, self._values(flat[items])))
        return dict(pairs_in(self._values(flat[nodes[0][1]])))

    def _values(self, items: list[Any]) -> list[Any]:
        return [self._value(item) if type(item) is list else item for item in items]

    def _value(self, item: list[Any]) -> Any:
        if len(item) == 1:
            return self._objects[item[0]]
        _, name, *items = item
        if name == _CLASS:
            return self.find(items[0])
        if name == _LONG_INT:
            return int(items[0], 16)
        if name == _RAW_TEXT:
            return items[0].decode(errors="surrogatepass")
        return self.immutables[self.find(name)].join(*self.complete(name, self._values(items)))


def _fill(value: Any, items: list[Any]) -> None:
    kind = type(value)
    if kind is defaultdict:
        value.default_factory = items.pop()
    if kind in MAPPINGS:
        # `Counter.update` would count the pairs.
        value.update(dict(pairs_in(items)))
    elif kind is deque:
        value.__init__(items[:-1], items[-1])
    elif kind is set:
        value.update(items)
    elif kind in CONTAINERS:
        value.extend(items[0] if kind is bytearray else items)
    else:
        fill_record(value, dict(pairs_in(items)))
