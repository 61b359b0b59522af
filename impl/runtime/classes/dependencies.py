"""Finds the code and constants that the commands of a class use, by the names in their bytecode.

This matters only after a crash, for the commands whose effect no record shows; see `history`. Positions, docstrings and
the names of modules do not count. Installed libraries are not followed, except the one that has the class.
"""

from __future__ import annotations

import dis
import inspect
import re
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Collection, Iterable
from contextlib import suppress
from enum import Enum
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple
from zlib import crc32

from ..snapshots.classes import ATOMS, IMMUTABLES, attributes_of
from ..snapshots.layouts import Classes
from .methods import digest_of

MAX_DEPTH = 6
_HOOKS = "__init__", "__post_init__", "__call__", "__eq__", "__lt__", "__hash__", "__add__", "__getitem__"
_NOT_OWN = sysconfig.get_path("stdlib"), str(Path(__file__).parents[2] / "runtime")


class Dependencies(NamedTuple):
    """A digest of the definitions of each name in use, and checksums of the `files` that have them."""

    definitions: dict[str, str]
    files: list[int]

    def changes_in(self, later: Dependencies) -> list[str]:
        """Return the names that `later` defines differently."""
        return [name for name, digest in self.definitions.items() if later.definitions.get(name) != digest]


def dependencies_of(kind: type, methods: Iterable[str], state: Collection[str]) -> Dependencies:
    """Return the dependencies of `methods` of the service class `kind`, whose attributes `state` are no constants."""
    return _Search(kind, state).run(methods)


def _namespace(module: object) -> dict[str, Any]:
    """Return the variables of a module, without loading a lazy one."""
    return object.__getattribute__(module, "__dict__") if issubclass(type(module), ModuleType) else {}


class _Search:
    def __init__(self, kind: type, state: Collection[str]) -> None:
        self._service, self._state = kind, state
        self._package = kind.__module__.partition(".")[0]
        self._modules = [one for one in map(_namespace, list(sys.modules.values())) if self._is_own(one)]
        # Each attribute name in use is looked up in each class and module in use.
        self._attributes: set[str] = set()
        self._owners: set[type | ModuleType] = {kind, *Classes(kind).declared()}
        self._pending: list[tuple[str, object]] = []
        self._seen: set[tuple[int, str]] = set()
        self._paths: set[str] = set()

    def run(self, methods: Iterable[str]) -> Dependencies:
        found: dict[str, set[str]] = defaultdict(set)
        self._attributes.update(methods)
        while self._pending or self._look_up_attributes():
            name, value = self._pending.pop()
            found[name].add(digest_of(self._describe(value, MAX_DEPTH)))
        files: list[int] = []
        for path in self._paths:
            with suppress(OSError):  # A program need not come from files.
                files.append(crc32(Path(path).read_bytes()))
        return Dependencies({name: digest_of(sorted(found[name])) for name in sorted(found)}, sorted(files))

    def _is_own(self, variables: dict[str, Any]) -> bool:
        path = str(variables.get("__file__") or "")
        is_library = not path or path.startswith(_NOT_OWN) or "-packages/" in path
        return not is_library or str(variables.get("__name__")).partition(".")[0] == self._package

    def _look_up_attributes(self) -> bool:
        for owner in self._owners:
            if isinstance(owner, ModuleType):
                for name in self._attributes:
                    self._use_global(_namespace(owner), name)
                continue
            for base in owner.__mro__:
                if self._is_own(module := _namespace(sys.modules.get(base.__module__))) or base is self._service:
                    self._paths.add(module.get("__file__") or "")
                    self._use_class(base)
        return bool(self._pending)

    def _use_class(self, kind: type) -> None:
        if kind in self._service.__mro__:
            prefix, names = "", self._attributes.difference(self._state, _HOOKS)
        else:
            prefix, names = f"{kind.__name__}.", self._attributes.union(_HOOKS, inspect.get_annotations(kind))
        for name in names & vars(kind).keys():
            self._use(kind, prefix + name, vars(kind)[name])

    def _use_global(self, variables: dict[str, Any], name: str) -> None:
        if name in variables and name != "__name__" and self._use(variables, name, value := variables[name]):
            # The name may have been imported.
            self._paths.update(one.get("__file__") or "" for one in self._modules if one.get(name, self) is value)

    def _use(self, owner: object, name: str, value: object) -> bool:
        if is_new := (id(owner), name) not in self._seen:
            self._seen.add((id(owner), name))
            self._pending.append((name, value))
        return is_new

    def _describe(self, value: Any, depth: int) -> object:
        kind = type(value)
        if kind in ATOMS or not depth:
            return hex(value) if kind is int else value if kind in ATOMS else None
        if issubclass(kind, tuple | list | dict | set | frozenset):
            items = [self._describe(one, depth - 1) for one in list(value.items() if issubclass(kind, dict) else value)]
            return sorted(items, key=repr) if issubclass(kind, set | frozenset) else items
        if kind in IMMUTABLES or kind in (re.Pattern, range):
            return repr(value)
        if kind is FunctionType:
            return self._describe_function(value, depth)
        if issubclass(kind, type | ModuleType):
            if issubclass(kind, type) or self._is_own(_namespace(value)):
                self._owners.add(value)
            return None
        self._owners.add(kind)
        if issubclass(kind, Enum):
            return value.name
        if self._is_own(_namespace(sys.modules.get(kind.__module__))):
            return self._describe(attributes_of(value), depth - 1)
        wrapped = [name for name in ("__wrapped__", "fget", "fset", "func") if inspect.getattr_static(value, name, 0)]
        return [self._describe(getattr(value, name, None), depth - 1) for name in wrapped]

    def _describe_function(self, function: FunctionType, depth: int) -> object:
        code, variables = function.__code__, function.__globals__
        # The methods that `dataclass` generates change with each new field.
        if not self._is_own(variables) or code.co_qualname.startswith("__create_fn__"):
            return self._describe(getattr(function, "__wrapped__", None), depth - 1)
        self._paths.add(code.co_filename)
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # The variable has no value yet.
                self._use(cell, name, cell.cell_contents)
        defaults = self._describe([function.__defaults__, function.__kwdefaults__], depth - 1)
        return defaults, self._describe_code(code, variables)

    def _describe_code(self, code: CodeType, variables: dict[str, Any]) -> object:
        steps: list[object] = []
        for step in dis.get_instructions(code):
            if step.opname == "LOAD_GLOBAL":
                self._use_global(variables, step.argval)
            elif step.opcode in dis.hasname:
                self._attributes.add(step.argval)
            if isinstance(step.argval, CodeType):
                steps.append(self._describe_code(step.argval, variables))
            else:
                # Python 3.11 does not resolve the constant with the names of keyword arguments.
                argument = code.co_consts[step.arg or 0] if step.opcode in dis.hasconst else step.argval
                steps.append((step.opname, self._describe(argument, MAX_DEPTH)))
        return steps
