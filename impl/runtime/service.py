"""Turns a plain class into a state machine. Arguments, results and state are MessagePack, checked by their types."""

from __future__ import annotations

import dataclasses
import inspect
import typing
from collections.abc import Callable
from typing import Any, ClassVar, TypeVar

import msgspec  # pyright: ignore[reportMissingImports]

from .clock import Context

Function = TypeVar("Function", bound=Callable[..., Any])
_MARK = "_comitia_is_query"
_encode = msgspec.msgpack.Encoder().encode
_decode_call = msgspec.msgpack.Decoder(tuple[str, dict[str, msgspec.Raw]]).decode


def command(method: Function) -> Function:
    """Mark a method that may change the state. A parameter of the type `Context` gets the index and the time."""
    setattr(method, _MARK, False)
    return method


def query(method: Function) -> Function:
    """Mark a method that only reads the state."""
    setattr(method, _MARK, True)
    return method


class _Type:
    """The codec of one annotation. Raises TypeError if the type cannot be encoded."""

    def __init__(self, annotation: Any, place: str) -> None:
        self.decode = msgspec.msgpack.Decoder(annotation).decode
        self._place = place
        described = repr(msgspec.inspect.type_info(annotation))
        if "CustomType(" in described:
            raise TypeError(f"{place}: {annotation!r} cannot be encoded; use built-in types and dataclasses")
        self._has_sets = "SetType(" in described

    def encode(self, value: object) -> bytes:
        """Return bytes that are the same on all replicas. Raises TypeError if `value` is not of this type."""
        try:
            checked = self.decode(_encode(value))
        except (TypeError, OverflowError, msgspec.ValidationError) as error:
            raise TypeError(f"{self._place}: {error}") from None
        return _encode(_sort_sets(checked) if self._has_sets else checked)


def _sort_sets(value: Any) -> Any:
    """Replace sets, whose order differs between processes, by sorted lists. Dictionaries keep their order."""
    if isinstance(value, set | frozenset):
        return sorted(map(_sort_sets, value), key=_encode)
    if isinstance(value, dict):
        return {key: _sort_sets(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_sort_sets(item) for item in value]
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.replace(value, **_sort_sets(msgspec.structs.asdict(value)))
    if dataclasses.is_dataclass(value):
        return {field.name: _sort_sets(getattr(value, field.name)) for field in dataclasses.fields(value)}
    return value


class Method:
    """A command or query of a class. Raises TypeError if its signature is not fully annotated."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        self.name = name
        self.is_query: bool = getattr(function, _MARK)
        hints = typing.get_type_hints(function, include_extras=True)
        _, *parameters = inspect.signature(function).parameters.values()
        if inspect.iscoroutinefunction(function) or "return" not in hints:
            raise TypeError(f"{name} needs a return type, and cannot be async")
        for one in parameters:
            if one.name not in hints or one.kind not in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY):
                raise TypeError(f"{name}: the parameter {one.name} needs a type and must be passable by name")
        self.contexts = [one.name for one in parameters if hints[one.name] is Context]
        if self.contexts and self.is_query:
            raise TypeError(f"{name}: only a command has a context")
        self._signature = inspect.Signature([one for one in parameters if one.name not in self.contexts])
        self.arguments = {one: _Type(hints[one], f"{name}({one})") for one in self._signature.parameters}
        self.result = _Type(hints["return"], f"the result of {name}")

    def encode_call(self, *args: object, **kwargs: object) -> bytes:
        """Return the command or query for a call. Raises TypeError."""
        given = self._signature.bind(*args, **kwargs).arguments
        return _encode((self.name, {name: msgspec.Raw(self.arguments[name].encode(given[name])) for name in given}))


def methods_of(kind: type) -> dict[str, Method]:
    """Return the commands and queries of a class, by name."""
    return {
        name: Method(name, one) for name, one in inspect.getmembers(kind, inspect.isfunction) if hasattr(one, _MARK)
    }


class Service:
    """The state machine of `instance`, whose class has commands. The state is the class's annotated attributes."""

    def __init__(self, instance: object) -> None:
        self.instance = instance
        kind = type(instance)
        self._methods = methods_of(kind)
        self._fields = {
            name: _Type(hint, f"{kind.__name__}.{name}")
            for name, hint in typing.get_type_hints(kind, include_extras=True).items()
            if typing.get_origin(hint) is not ClassVar
        }
        takes_context = any(method.contexts for method in self._methods.values())
        self.apply: Callable[..., bytes] = self._apply_in_context if takes_context else self._apply
        # A replica that starts afresh must have the same kinds of objects as one that loads a snapshot.
        self.load(self.save())

    def _apply(self, command: bytes) -> bytes:
        return self._call(command, None, is_query=False)

    def _apply_in_context(self, command: bytes, context: Context) -> bytes:
        return self._call(command, context, is_query=False)

    def read(self, query: bytes) -> bytes:
        return self._call(query, None, is_query=True)

    def _call(self, call: bytes, context: Context | None, *, is_query: bool) -> bytes:
        try:
            name, given = _decode_call(call)
        except msgspec.DecodeError:
            kind = type(self.instance).__name__
            raise TypeError(f"this service is the class {kind}; use connect(file, {kind})") from None
        method = self._methods.get(name)
        if method is None or method.is_query != is_query:
            raise AttributeError(f"the service has no {'query' if is_query else 'command'} {name!r}")
        if not given.keys() <= method.arguments.keys():
            raise TypeError(f"{name} has no parameter {min(given.keys() - method.arguments.keys())!r}")
        arguments = {one: method.arguments[one].decode(raw) for one, raw in given.items()}
        return method.result.encode(
            getattr(self.instance, name)(**arguments, **dict.fromkeys(method.contexts, context))
        )

    def save(self) -> bytes:
        unsaved = getattr(self.instance, "__dict__", {}).keys() - self._fields.keys()
        if unsaved:
            raise TypeError(
                f"{type(self.instance).__name__}.{min(unsaved)} needs an annotation in the class to be saved"
            )
        fields = self._fields.items()
        return _encode({name: msgspec.Raw(kind.encode(getattr(self.instance, name))) for name, kind in fields})

    def load(self, state: bytes) -> None:
        for name, raw in msgspec.msgpack.decode(state, type=dict[str, msgspec.Raw]).items():
            if name not in self._fields:
                raise TypeError(f"the saved state has the attribute {name!r}, which the class lacks")
            setattr(self.instance, name, self._fields[name].decode(raw))


def as_machine(machine: Any) -> Any:
    """Return `machine`, or its `Service` if its class has commands or queries."""
    return Service(machine) if methods_of(type(machine)) else machine
