"""Keeps a class from having state that is not saved, and from changing its state outside the log."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import logging
import re
import struct
import typing
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from enum import Enum
from pathlib import PurePath
from typing import Any

from ..snapshots.classes import (
    ATOMS,
    BUILT_IN,
    CONTAINERS,
    IMMUTABLES,
    annotated_classes,
    annotations_of,
    attributes_of,
    fields_of,
    slots_of,
)

COPIED_ITEMS = 64
"""A container up to this size is compared item by item, and a larger one by its length."""
_CONSTANTS = *ATOMS, *IMMUTABLES, Enum, range, complex, re.Pattern, PurePath, logging.Logger, struct.Struct
_DELETED = object()
_SET_BY_PYTHON = "_abc_impl", "_is_protocol", "_comitia_version"


def class_attributes(kind: type) -> dict[str, type]:
    """Return the data attributes of a class that have no annotation, each with the base class that defines it."""
    annotated = typing.get_type_hints(kind)
    owners: dict[str, type] = {}
    for base in reversed(kind.__mro__):
        for name, value in vars(base).items():
            if name in annotated or name.startswith("__") or name in _SET_BY_PYTHON:
                continue
            is_code = callable(value) or hasattr(value, "__get__") or inspect.ismodule(value)
            if not is_code:
                owners[name] = base
    return owners


def refuse_unsaved_state(kind: type, fields: Collection[str]) -> None:
    """Raise TypeError if instances of `kind` could keep state outside `fields`. A name in capitals is a constant."""
    for base in BUILT_IN.intersection(kind.__mro__):
        raise TypeError(f"{kind.__name__} is a {base.__name__}, whose items are not saved; keep them in an attribute")
    unsaved = [name for name in slots_of(kind) if name not in fields]
    unsaved += [name for name, value in _mutable_attributes(kind).items() if not _is_table(value)]
    if unsaved:
        raise TypeError(
            f"{kind.__name__}.{unsaved[0]} needs an annotation in the class to be saved; annotate it as a ClassVar if"
            " it is not state"
        )


def tables_of(kind: type) -> dict[str, Any]:
    """Return copies of the filled containers among the class attributes. They are constants while they equal these."""
    return copy.deepcopy(_mutable_attributes(kind))


def _mutable_attributes(kind: type) -> dict[str, Any]:
    attributes = {name: getattr(kind, name) for name in class_attributes(kind)}
    return {name: value for name, value in attributes.items() if not (name.isupper() or _is_constant(value))}


def _is_table(value: Any) -> bool:
    """Return True for nested containers of constants. Without any, they can only be meant to be filled."""
    pending = [value]
    seen = set[int]()
    has_items = False
    while pending:
        part = pending.pop()
        if id(part) in seen:
            continue
        if type(part) in (dict, list, set, tuple):
            seen.add(id(part))
            pending += part
            if type(part) is dict:
                pending += part.values()
        elif _is_constant(part) or callable(part):
            has_items = True
        else:
            return False
    return has_items and copy.deepcopy(value) == value


def _is_constant(value: Any) -> bool:
    options = getattr(value, "__struct_config__", None) or getattr(value, "__dataclass_params__", None)
    if options is not None:
        return options.frozen and all(map(_is_constant, attributes_of(value)))
    return all(map(_is_constant, value)) if isinstance(value, tuple) else isinstance(value, _CONSTANTS)


def fields_with_inner_defaultdicts(kind: type) -> list[str]:
    """Return the attributes whose annotations or records' defaults put a `defaultdict` below the attribute itself."""

    def makes_defaultdict(record: type) -> bool:
        makers = fields_of(record).values() if dataclasses.is_dataclass(record) else ()
        return any("defaultdict" in make.__code__.co_names for make in makers if inspect.isfunction(make))

    fields: list[str] = []
    for name, classes in annotations_of(kind).items():
        # The attribute's own class comes first. `Guard` finds a `defaultdict` at that level without help.
        inner_classes = classes[1:] if classes[:1] == [defaultdict] else classes
        if any(inner is defaultdict or makes_defaultdict(inner) for inner in annotated_classes(inner_classes)):
            fields.append(name)
    return fields


def defaultdicts_in(values: Iterable[Any]) -> list[defaultdict[Any, Any]]:
    """Return every `defaultdict` that can be reached from `values`."""
    pending = list(values)
    seen = dict[int, Any]()
    while pending:
        value = pending.pop()
        if type(value) in ATOMS or id(value) in seen or isinstance(value, Enum | bytearray):
            continue
        seen[id(value)] = value
        if isinstance(value, dict):
            pending += value.values()
        elif isinstance(value, Collection) and not dataclasses.is_dataclass(value):
            pending += value
        elif type(value) not in BUILT_IN:
            pending += attributes_of(value)
    return [value for value in seen.values() if type(value) is defaultdict]


class Guard:
    """Remembers the attributes in `owners`, one level deep, and the keys of the defaultdicts `inner`."""

    def __init__(self, owners: Mapping[str, object], inner: Iterable[defaultdict[Any, Any]] = ()) -> None:
        # `owners` maps each attribute's name to the instance or class that has it.
        self._owners = owners
        self._values = {name: getattr(owner, name) for name, owner in owners.items()}
        containers = {name: value for name, value in self._values.items() if type(value) in CONTAINERS}
        self._lengths = {name: len(value) for name, value in containers.items()}
        self._copies = {name: value.copy() for name, value in containers.items() if len(value) <= COPIED_ITEMS}
        self._growing = [
            (mapping, len(mapping)) for mapping in (*containers.values(), *inner) if type(mapping) is defaultdict
        ]

    def undo(self) -> list[str]:
        """Undo the changes as far as possible, and return the changed attributes. Looking up a key is no change."""
        for mapping, length in self._growing:
            _shorten(mapping, length)
        changed: list[str] = []
        for name, value in self._values.items():
            if getattr(self._owners[name], name, _DELETED) is not value:
                setattr(self._owners[name], name, value)
                changed.append(name)
            if name in self._copies and value != self._copies[name]:
                value.clear()
                refill = value.update if isinstance(value, dict | set) else value.extend
                refill(self._copies[name])
                changed.append(name)
            elif name in self._lengths and len(value) != self._lengths[name]:
                if isinstance(value, dict):
                    _shorten(value, self._lengths[name])
                changed.append(name)
        return changed


def _shorten(mapping: dict[Any, Any], length: int) -> None:
    """Remove the keys that were added last, until `length` remain."""
    while len(mapping) > length:
        mapping.popitem()
