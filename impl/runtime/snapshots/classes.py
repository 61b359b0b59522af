"""The classes that the state of a service class may contain, and how their instances are taken apart.

A saved state names its classes, but loading looks them up only in this closed set. It never imports anything, and calls
no constructor of a user's record.
"""

from __future__ import annotations

import dataclasses
import inspect
import sys
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum
from operator import attrgetter
from typing import Any, NamedTuple
from uuid import UUID
from zoneinfo import ZoneInfo

import msgspec  # pyright: ignore[reportMissingImports]


class Immutable(NamedTuple):
    """The functions that `split` a value into items, and `join` them again."""

    split: Callable[[Any], Iterable[Any]]
    join: Callable[..., Any]


ATOMS = frozenset({type(None), bool, int, float, str, bytes})
MAPPINGS = frozenset({dict, OrderedDict, Counter, defaultdict})
CONTAINERS = MAPPINGS | {list, set, deque, bytearray}
_DAY, _TIME = ("year", "month", "day"), ("hour", "minute", "second", "microsecond", "tzinfo")
IMMUTABLES: dict[type, Immutable] = {
    tuple: Immutable(iter, lambda *items: items),
    frozenset: Immutable(iter, lambda *items: frozenset(items)),
    date: Immutable(attrgetter(*_DAY), date),
    time: Immutable(attrgetter("fold", *_TIME), lambda fold, *items: time(*items, fold=fold)),
    datetime: Immutable(attrgetter("fold", *_DAY, *_TIME), lambda fold, *items: datetime(*items, fold=fold)),
    timedelta: Immutable(attrgetter("days", "seconds", "microseconds"), timedelta),
    timezone: Immutable(lambda zone: zone.__getinitargs__(), timezone),
    ZoneInfo: Immutable(lambda zone: [str(zone)], ZoneInfo),
    Decimal: Immutable(lambda number: [str(number)], Decimal),
    UUID: Immutable(lambda value: [str(value)], UUID),
}
_BUILT_IN: frozenset[type] = ATOMS | CONTAINERS | frozenset(IMMUTABLES)
SUPPORTED = "use built-in types, collections, dataclasses and enumerations (see docs/services.md)"


def classes_of(service: type) -> dict[str, type]:
    """Return the classes for the state of `service`, by name. Raises TypeError for an unsupported annotation.

    They are the built-in ones, the records and enumerations in its annotations or its module, and their subclasses.
    """
    found = {f"<{kind.__name__}>": kind for kind in _BUILT_IN}
    seen = {service}
    pending = deque(_annotated_in(service))
    pending += [(kind, "") for kind in vars(sys.modules.get(service.__module__, typing)).values() if _is_own(kind)]
    while pending:
        kind, place = pending.popleft()
        if kind in seen or kind in _BUILT_IN:
            continue
        if not _is_own(kind):
            if place and not _is_abstract(kind):
                raise TypeError(f"{place}: {kind.__name__} cannot be saved; {SUPPORTED}")
            continue
        seen.add(kind)
        # The module is omitted if possible, because a program's own module is `__main__` in some processes.
        found.setdefault(f"{kind.__module__}.{kind.__name__}" if kind.__name__ in found else kind.__name__, kind)
        pending += [(inner, place and where) for inner, where in _annotated_in(kind, is_required=bool(place))]
        pending += [(subclass, "") for subclass in _subclasses(kind)]
    return found


def _subclasses(kind: type) -> list[type]:
    """Return the direct subclasses, without the namesakes that `dataclass(slots=True)` leaves behind."""
    return list({(one.__module__, one.__qualname__): one for one in type.__subclasses__(kind)}.values())


def _annotated_in(kind: type, *, is_required: bool = True) -> Iterator[tuple[type, str]]:
    """Yield each class in the annotations of `kind`, with the attribute that mentions it."""
    try:
        hints = typing.get_type_hints(kind)
    except (NameError, TypeError):
        # An unrelated class in the module may have annotations that only a type checker can resolve.
        if is_required:
            raise
        return
    for name, hint in hints.items():
        pending = [] if typing.get_origin(hint) is typing.ClassVar else [hint]
        while pending:
            one = pending.pop()
            origin = typing.get_origin(one) or one
            if isinstance(origin, type):
                yield origin, f"{kind.__name__}.{name}"
            pending += [type(item) if origin is typing.Literal else item for item in typing.get_args(one)]


def _is_own(kind: object) -> bool:
    """Return True for a user's record, named tuple or enumeration."""
    if not inspect.isclass(kind) or typing.get_origin(kind) or kind.__module__ in ("enum", "msgspec"):
        return False
    if issubclass(kind, msgspec.Struct):
        # A struct cannot be created without a call of this method.
        return not hasattr(kind, "__post_init__")
    if issubclass(kind, tuple):
        return hasattr(kind, "_fields")
    return issubclass(kind, Enum) or (dataclasses.is_dataclass(kind) and _BUILT_IN.isdisjoint(kind.__mro__))


def _is_abstract(kind: type) -> bool:
    """Return True for an annotation whose values have other classes."""
    is_interface = inspect.isabstract(kind) or typing.is_typeddict(kind) or getattr(kind, "_is_protocol", False)
    return is_interface or kind is object or kind.__module__ in ("typing", "types", "enum", "msgspec")


def immutable_of(kind: type) -> Immutable | None:
    """Return the functions for a class whose instances have no identity, or None if they are mutable."""
    if kind in _BUILT_IN:
        return IMMUTABLES.get(kind)
    if issubclass(kind, Enum):
        return Immutable(lambda member: [member.value], kind)
    if issubclass(kind, tuple):
        return Immutable(iter, lambda *items: tuple.__new__(kind, items))
    options: Any = getattr(kind, "__struct_config__", None) or getattr(kind, "__dataclass_params__", None)
    if options.frozen and options.eq:
        return Immutable(attributes_of, lambda *items: fill_record(new_instance(kind), dict(pairs_in(items))))
    return None


def attributes_of(record: Any) -> list[Any]:
    """Return the names of a record's attributes, followed by their values."""
    found = getattr(record, "__dict__", {})
    if hasattr(record, "__slots__"):
        slots = [name for kind in type(record).__mro__ for name, one in vars(kind).items() if _is_slot(name, one)]
        found = {name: getattr(record, name) for name in slots if hasattr(record, name)} | found
    return [*found, *found.values()]


def _is_slot(name: str, attribute: object) -> bool:
    return inspect.ismemberdescriptor(attribute) and not name.startswith("__")


def new_instance(kind: type) -> Any:
    """Return an empty container, or a record that `fill_record` must complete."""
    if issubclass(kind, msgspec.Struct):
        return kind(**dict.fromkeys(kind.__struct_fields__))
    return kind() if kind in CONTAINERS else object.__new__(kind)


def pairs_in(items: Sequence[Any]) -> Iterator[tuple[Any, Any]]:
    """Return the pairs of keys and values from a sequence that has all keys first."""
    half = len(items) // 2
    return zip(items[:half], items[half:], strict=True)


def fill_record(record: Any, attributes: dict[str, Any]) -> Any:
    """Set the attributes of a record, and return it. A field that is new in its class gets its default."""
    is_struct = isinstance(record, msgspec.Struct)
    names = record.__struct_fields__ if is_struct else record.__dataclass_fields__
    if not all(map(attributes.__contains__, names)):
        missing = msgspec.NODEFAULT if is_struct else dataclasses.MISSING
        fields: Any = msgspec.structs.fields(record) if is_struct else dataclasses.fields(record)
        for field in fields:
            if field.name in attributes or not getattr(field, "init", True):
                continue
            if field.default is missing and field.default_factory is missing:
                raise TypeError(f"{type(record).__name__}.{field.name} is new, so it needs a default")
            attributes[field.name] = field.default_factory() if field.default is missing else field.default
    for name, value in attributes.items():
        (msgspec.structs.force_setattr if is_struct and name in names else object.__setattr__)(record, name, value)
    return record
