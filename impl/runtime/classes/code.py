"""The versions of a class in one program. specs/service/Versions.tla specifies how a cluster moves between them."""

from __future__ import annotations

import copy
import hashlib
import sys
import typing
from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY
from functools import cached_property
from typing import ClassVar, NamedTuple, TypeVar

from ..snapshots.classes import maker_of, slots_of
from ..snapshots.layouts import Classes
from ..snapshots.loading import load_objects
from ..snapshots.objects import save_objects
from .build import Build, build_of
from .dialects import Dialect, in_each_dialect
from .guards import class_attributes, fields_with_inner_defaultdicts, refuse_unsaved_state, tables_of
from .methods import digest_of, is_service, methods_of, signature_of
from .text import text_of

Class = TypeVar("Class", bound=type)
MAX_VERSION = 2**32 - 1
_MARK = "_comitia_version"


class _Mark(NamedTuple):
    """The arguments of `@version`, as kept on the class."""

    number: int = 1
    previous: Callable[[], object] | None = None


def _mark_of(kind: type) -> _Mark:
    return getattr(kind, _MARK, _Mark())


def version(number: int, previous: Callable[[], object] | None = None) -> Callable[[Class], Class]:
    """Mark a class as version `number` of a service. A class without this mark is version 1.

    `previous` is the class of the version before it, or a function that makes an instance of that. It serves until
    every member has this version, and replays the commands before that.

    The new class need not be a subclass. Converting the state takes about as long as loading it. A new field needs a
    default also in the records of arguments.
    """
    is_valid_number = type(number) is int and 1 <= number <= MAX_VERSION
    is_valid_previous = previous is None or callable(previous)
    if not (is_valid_number and is_valid_previous):
        raise TypeError("a version needs a number from 1 on, as in @version(2, previous=OldClass)")

    def mark(kind: Class) -> Class:
        setattr(kind, _MARK, _Mark(number, previous))
        return kind

    return mark


class Fingerprint(NamedTuple):
    """Digests of a version's commands and attributes, and of its first state. Source text does not count."""

    commands: str
    attributes: str
    first_state: str
    converts: bool = False
    """True if the version has other records than the previous one, whose state must therefore be converted."""

    def has_other_first_state(self, other: Fingerprint) -> bool:
        """Return True if the first states differ. After a change of the attributes they cannot be compared."""
        return self.attributes == other.attributes and self.first_state != other.first_state


class Code:
    """One version of a service, from a new `instance` of it. Raises TypeError if its class cannot be replicated.

    fields       the annotated attributes, which are the state, with their types
    tables       copies of the class attributes without an annotation that are mutable, such as `rates = {"a": 1}`
    constants    the other class attributes without an annotation, each with the class that defines it
    signatures   a digest of each command's parameters and result
    layouts      a digest of the fields of the service, and of each *record* (such as a dataclass) in its state
    first_state  the saved state of a new instance
    """

    def __init__(self, instance: object) -> None:
        kind = self.kind = type(instance)
        self.number: int = _mark_of(kind).number
        self.methods = methods_of(kind)
        hints = {name: typing.get_origin(hint) or hint for name, hint in typing.get_type_hints(kind).items()}
        self.fields = {name: hint for name, hint in hints.items() if hint not in (ClassVar, KW_ONLY)}
        _require_settable(instance, self.fields)
        refuse_unsaved_state(kind, self.fields)
        self.drop_unsaved(instance)

        # Class attributes without an annotation are not saved, so commands must leave them as they are.
        self.tables = tables_of(kind)
        self.constants = {name: base for name, base in class_attributes(kind).items() if name not in self.tables}
        self.deep_fields = fields_with_inner_defaultdicts(kind)

        self.takes_context = any(method.contexts for method in self.methods.values())
        commands = [method for method in self.methods.values() if not method.is_query]
        self.signatures = {method.name: digest_of(signature_of(method)) for method in commands}
        classes = Classes(kind)
        self.layouts = {name or "the service": digest_of(rest) for name, *rest in classes.layouts(classes.declared())}
        self.first_state = b"".join(save_objects(instance, self.fields))
        self.keeps_records = False
        """True if the state of the previous version needs no conversion, because both have the same records."""
        self.earlier_kinds: list[type] = []
        """The classes of the earlier versions that this program has."""

    @property
    def fingerprint(self) -> Fingerprint:
        first_state = hashlib.sha256(self.first_state).hexdigest()[:16]
        return Fingerprint(digest_of(self.signatures), digest_of(self.layouts), first_state, not self.keeps_records)

    @cached_property
    def builds(self) -> dict[Dialect, Build]:
        """The source text of this version. It is read at the member's start, because the files may be replaced."""
        return in_each_dialect(lambda: build_of(self.kind))

    @property
    def build(self) -> Build:
        return self.builds[Dialect.COMMON]

    @property
    def queries(self) -> set[str]:
        return self.methods.keys() - self.signatures.keys()

    def unlogged_methods(self, logs_queries: bool) -> set[str]:
        """Return the queries, unless they are in the log too."""
        return set() if logs_queries else self.queries

    def logged_text(self, logs_queries: bool) -> Build:
        """Return the source text that applies the calls in the log."""
        return text_of(self.kind, self.unlogged_methods(logs_queries), self.signatures, self.earlier_kinds)

    def restore_tables(self) -> None:
        """Undo any change to the `tables`, and raise TypeError if there was one."""
        if changed := [name for name, table in self.tables.items() if getattr(self.kind, name) != table]:
            for name in changed:
                setattr(class_attributes(self.kind)[name], name, copy.deepcopy(self.tables[name]))
            raise TypeError(f"{self.kind.__name__}.{changed[0]} needs an annotation in the class to be saved")

    def complete(self, stored: bytes) -> bytes:
        """Return a `stored` first state with the attributes that the class has gained since. Raises TypeError."""
        instance = maker_of(self.kind)()
        for name, value in (load_objects(instance, self.first_state) | load_objects(instance, stored)).items():
            setattr(instance, name, value)
        return b"".join(save_objects(instance, self.fields))

    def drop_unsaved(self, instance: object) -> None:
        """Delete the attributes that are not part of the state, and raise TypeError if there were any."""
        attributes = getattr(instance, "__dict__", {})
        if unsaved := attributes.keys() - self.fields.keys():
            for name in unsaved:
                del attributes[name]
            raise TypeError(f"{self.kind.__name__}.{min(unsaved)} needs an annotation in the class to be saved")


def _require_settable(instance: object, fields: Iterable[str]) -> None:
    kind = type(instance)
    if getattr(getattr(kind, "__dataclass_params__", None), "frozen", False):
        raise TypeError(f"{kind.__name__} must not be frozen, because loading a state sets its attributes")
    for name in fields:
        if not hasattr(instance, name):
            raise TypeError(f"{kind.__name__}.{name} is part of the state, so it needs a first value")


def is_known_as(kinds: Iterable[type], name: str) -> bool:
    """Return True if one of `kinds` or their bases has this name, or keeps it in its module as in `Old = New`."""
    return any(
        base.__name__ == name or getattr(sys.modules.get(base.__module__), name, None) is base
        for kind in kinds
        for base in kind.__mro__
    )


def versions_of(instance: object) -> dict[int, Code]:
    """Return the version of `instance` and the earlier ones, oldest first. Raises TypeError if they do not fit."""
    codes = [Code(instance)]
    while (make := _mark_of(codes[-1].kind).previous) is not None:
        later = codes[-1]
        earlier = Code(make())
        _require_succession(earlier, later)
        for code in codes:
            code.earlier_kinds.append(earlier.kind)
        codes.append(earlier)
    return {code.number: code for code in reversed(codes)}


def _require_succession(earlier: Code, later: Code) -> None:
    """Raise TypeError unless `later` can take over the state and clients of `earlier`. Set `later.keeps_records`."""
    place = f"version {later.number} of {later.kind.__name__}"
    if earlier.number != later.number - 1:
        raise TypeError(f"{place} must follow version {later.number - 1}, not {earlier.number}")
    if slots_of(earlier.kind) or slots_of(later.kind):
        raise TypeError(f"{place}: the instance changes its class, so neither version may have slots")
    for name in sorted(earlier.methods.keys() - later.methods.keys()):
        if callable(getattr(later.kind, name, None)):
            raise TypeError(f"{place}: {name} lacks @command or @query; to remove it, write `{name} = None`")

    try:
        later.keeps_records = Classes(earlier.kind).require_successor(Classes(later.kind), is_service)
    except TypeError as error:
        raise TypeError(f"{place} cannot take over the state: {error}") from None

    for name in sorted(earlier.methods.keys() & later.methods.keys()):
        later_types = later.methods[name].arguments
        for parameter, earlier_type in earlier.methods[name].arguments.items():
            if parameter in later_types:
                later_types[parameter].require_successor_of(earlier_type)
