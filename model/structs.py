"""`Struct`: a replacement for dataclasses that is fifty times faster to define.

Comitia defines nearly two hundred such classes at start-up. As dataclasses, they took a third of the time needed to
check a small model, mostly to generate methods that are never called. Structs share their methods, and a class gets its
`__init__` only when it is first instantiated.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from operator import attrgetter
from types import CodeType, FunctionType
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")


class _Factory:
    """Marks a field's default as a function to call for each instance."""

    __slots__ = ("make",)

    def __init__(self, make: Callable[[], object]) -> None:
        self.make = make


def field(*, default_factory: Callable[[], T]) -> T:
    """Declare a default that is created for each instance, like `dataclasses.field`."""
    return _Factory(default_factory)  # type: ignore[return-value]


def _initialise(self: object, *values: object, **named: object) -> None:
    """Generate the class's real `__init__` on first use, install it and call it."""
    kind: Any = type(self)
    kind.__init__ = _make_init(kind)
    kind.__init__(self, *values, **named)


@cache
def _template(has_factories: tuple[bool, ...]) -> CodeType:
    """Compile an `__init__` whose fields have the generic names f0, f1, ...

    `has_factories` says which fields have a default factory. Classes share these templates, because renaming the fields
    in a code object is faster than compiling.
    """
    names = [f"f{index}" for index in range(len(has_factories))]
    lines: list[str] = []
    for name, has_factory in zip(names, has_factories, strict=True):
        if has_factory:
            lines.append(f"self.{name} = {name}.make() if type({name}) is _Factory else {name}")
        else:
            lines.append(f"self.{name} = {name}")

    parameters = ", ".join(["self", *names])
    body = "\n ".join(lines) if lines else "pass"
    namespace: dict[str, Any] = {}
    exec(f"def __init__({parameters}):\n {body}", namespace)
    return namespace["__init__"].__code__


def _make_init(kind: Any) -> Callable[..., None]:
    """Make the `__init__` of a class by putting its field names into a template."""
    names = kind.__match_args__
    defaults = kind._defaults
    code = _template(tuple([isinstance(defaults.get(name), _Factory) for name in names]))

    real_names = dict(zip(code.co_varnames[1:], names, strict=True))
    attributes = [real_names.get(name, name) for name in code.co_names]
    code = code.replace(co_varnames=("self", *names), co_names=tuple(attributes))

    required_count = len(names) - len(defaults)
    default_values = [defaults[name] for name in names[required_count:]]
    return FunctionType(code, globals(), argdefs=tuple(default_values))


def _is_equal(self: Any, other: Any) -> bool:
    if type(other) is not type(self):
        return NotImplemented
    compared = self._compared
    return compared(self) == compared(other)


def _hash(self: Any) -> int:
    return hash(self._compared(self))


@dataclass_transform(eq_default=False, frozen_default=True, field_specifiers=(field,))
class Struct:
    """Base class for records, like a dataclass. A subclass's annotations declare its fields, after any inherited ones.

    Instances compare by identity, or by value with `eq=True`. Fields are read-only unless `frozen=False`, but only the
    type checker enforces that.
    """

    __match_args__ = ()

    # A metaclass could turn the fields into `__slots__`, but `isinstance` and `match` would then take three times as
    # long.
    def __init_subclass__(cls, *, eq: bool = False, frozen: bool = True) -> None:
        kind: Any = cls
        annotations = cls.__annotations__
        defaults = {name: vars(cls)[name] for name in annotations if name in vars(cls)}
        for name in defaults:
            delattr(cls, name)
        kind.__match_args__ += tuple(annotations)
        kind._defaults = getattr(cls, "_defaults", {}) | defaults
        if "__init__" not in vars(cls):
            kind.__init__ = _initialise
        if eq:
            kind._compared = attrgetter(*kind.__match_args__)
            kind.__eq__ = _is_equal
            kind.__hash__ = _hash if frozen else None

    def __repr__(self) -> str:
        fields = ", ".join(f"{name}={value!r}" for name, value in values_of(self).items())
        return f"{type(self).__name__}({fields})"


def values_of(struct: Struct) -> dict[str, Any]:
    """Return a dictionary of the fields and their values, in declaration order."""
    return {name: getattr(struct, name) for name in names_of(struct)}


def names_of(struct: Struct) -> tuple[str, ...]:
    """Return the field names in declaration order."""
    return type(struct).__match_args__  # type: ignore[attr-defined]


@cache
def fields_getter(kind: Any) -> Callable[[Struct], tuple[Any, ...]]:
    """Return a fast function that gives the field values of an instance of `kind`, in declaration order."""
    names = kind.__match_args__
    if len(names) > 1:
        return attrgetter(*names)  # which returns a tuple only for several names
    return lambda struct: tuple(values_of(struct).values())


def replace(struct: T, **changes: Any) -> T:
    """Return a copy of a struct or a dataclass with the given fields changed."""
    if not isinstance(struct, Struct):
        import dataclasses

        return dataclasses.replace(struct, **changes)  # type: ignore[type-var]
    for name in struct.__match_args__:
        if name not in changes:
            changes[name] = getattr(struct, name)
    return type(struct)(**changes)
