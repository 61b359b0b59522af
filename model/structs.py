"""Classes of plain fields: what dataclasses are, at a fiftieth of the time that it takes to define one.

A command defines nearly two hundred such classes before it begins. As dataclasses they took a third of the time
that a small model takes to check, most of it for methods that are never called. Here all classes share their methods,
and a class gets its `__init__` when its first object is made.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from operator import attrgetter
from types import CodeType, FunctionType
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")
S = TypeVar("S", bound="Struct")


class _Factory:
    """Makes the default of a field."""

    __slots__ = ("make",)

    def __init__(self, make: Callable[[], object]) -> None:
        self.make = make


def field(*, default_factory: Callable[[], T]) -> T:
    """In the place of a default: what makes it, anew for each object."""
    return _Factory(default_factory)  # type: ignore[return-value]


def _initialise(self: object, *values: object, **named: object) -> None:
    """The `__init__` of a class until its first object is made."""
    kind: Any = type(self)
    kind.__init__ = _initialiser(kind)
    kind.__init__(self, *values, **named)


@cache
def _template(are_made: tuple[bool, ...]) -> CodeType:
    """The `__init__` of fields called f0, f1, …, of which some have factories. Renaming is faster than compiling."""
    names = [f"f{index}" for index in range(len(are_made))]
    lines = [
        f"self.{name} = {name}.make() if type({name}) is _Factory else {name}" if is_made else f"self.{name} = {name}"
        for name, is_made in zip(names, are_made, strict=True)
    ]
    made: dict[str, Any] = {}
    exec(f"def __init__({', '.join(['self', *names])}):\n " + "\n ".join(lines or ["pass"]), made)
    return made["__init__"].__code__


def _initialiser(kind: Any) -> Callable[..., None]:
    names, defaults = kind.__match_args__, kind._defaults
    code = _template(tuple([isinstance(defaults.get(name), _Factory) for name in names]))
    renamed = dict(zip(code.co_varnames[1:], names, strict=True))
    code = code.replace(co_varnames=("self", *names), co_names=tuple([renamed.get(one, one) for one in code.co_names]))
    return FunctionType(code, globals(), None, tuple([defaults[name] for name in names[len(names) - len(defaults) :]]))


def _is_equal(self: Any, other: Any) -> bool:
    if type(other) is not type(self):
        return NotImplemented
    compared = self._compared
    return compared(self) == compared(other)


def _hash(self: Any) -> int:
    return hash(self._compared(self))


@dataclass_transform(eq_default=False, frozen_default=True, field_specifiers=(field,))
class Struct:
    """A class with the fields that its annotations name, in order, and those of its base before them.

    Objects are known by identity, unless `eq=True`: then by their values. That fields do not change, unless
    `frozen=False`, is for the type checker to see to.
    """

    __match_args__ = ()

    # With a metaclass the fields could be slots, but `isinstance` and `match` would take three times as long.
    def __init_subclass__(cls, *, eq: bool = False, frozen: bool = True) -> None:
        kind: Any = cls
        own = cls.__annotations__
        defaults = {name: vars(cls)[name] for name in own if name in vars(cls)}
        for name in defaults:
            delattr(cls, name)
        kind.__match_args__ += tuple(own)
        kind._defaults = getattr(cls, "_defaults", {}) | defaults
        if "__init__" not in vars(cls):
            kind.__init__ = _initialise
        if eq:
            kind._compared = attrgetter(*kind.__match_args__)
            kind.__eq__ = _is_equal
            kind.__hash__ = _hash if frozen else None

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in values_of(self).items())})"


def values_of(struct: Struct) -> dict[str, Any]:
    """The values of the fields by name, in order."""
    return {name: getattr(struct, name) for name in names_of(struct)}


def names_of(struct: Struct) -> tuple[str, ...]:
    """The names of the fields, in order."""
    return type(struct).__match_args__  # type: ignore[attr-defined]


def replace(struct: S, **changes: Any) -> S:
    """A copy with other values in some fields."""
    for name in struct.__match_args__:
        if name not in changes:
            changes[name] = getattr(struct, name)
    return type(struct)(**changes)
