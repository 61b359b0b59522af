"""Turns a plain class into a state machine.

Arguments and results are MessagePack, checked by their types. The state is saved as it is; see `snapshots.objects`.
"""

from __future__ import annotations

import dataclasses
import dis
import inspect
import typing
from collections.abc import Callable, Collection, Iterable
from typing import Any, ClassVar, TypeVar

import msgspec  # pyright: ignore[reportMissingImports]

from .clock import Context
from .snapshots.objects import load_objects, save_objects

Function = TypeVar("Function", bound=Callable[..., Any])
_MARK = "_comitia_is_query"
_COLLECTIONS = list, tuple, set, frozenset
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
        self.info = msgspec.inspect.type_info(annotation)
        described = repr(self.info)
        if "CustomType(" in described:
            raise TypeError(f"{place}: {annotation!r} cannot be encoded; use built-in types and dataclasses")
        self._has_sets = "SetType(" in described
        self._has_records = "DataclassType(" in described or "StructType(" in described

    def encode(self, value: object, *, is_exact: bool = False) -> bytes:
        """Return bytes that are the same on all replicas. Raises TypeError if `value` is not of this type.

        With `is_exact`, it must not contain an instance of a record's subclass, which would arrive as the record.
        """
        try:
            checked = self.decode(_encode(value))
            if is_exact and self._has_records:
                _refuse_subclasses(value, checked)
        except (TypeError, OverflowError, msgspec.ValidationError) as error:
            raise TypeError(f"{self._place}: {error}") from None
        return _encode(_sort_sets(checked) if self._has_sets else checked)


def _refuse_subclasses(value: Any, decoded: Any) -> None:
    """Raise TypeError if decoding has turned a record in `value` into its base class."""
    pairs: Iterable[tuple[Any, Any]] = ()
    if isinstance(decoded, msgspec.Struct) or dataclasses.is_dataclass(decoded):
        kind = type(decoded)
        if isinstance(value, kind) and type(value) is not kind:
            raise TypeError(f"{type(value).__name__} would arrive as its base class {kind.__name__}")
        names = getattr(kind, "__struct_fields__", None) or getattr(kind, "__dataclass_fields__", ())
        pairs = [(getattr(value, name, None), getattr(decoded, name, None)) for name in names]
    elif isinstance(decoded, dict) and isinstance(value, dict):
        pairs = [(value.get(key), item) for key, item in decoded.items()]
    elif isinstance(decoded, _COLLECTIONS) and isinstance(value, _COLLECTIONS):
        pairs = zip(value, decoded, strict=False)
    for pair in pairs:
        _refuse_subclasses(*pair)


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
        self.signature = inspect.Signature([one for one in parameters if one.name not in self.contexts])
        self.arguments = {one: _Type(hints[one], f"{name}({one})") for one in self.signature.parameters}
        self.result = _Type(hints["return"], f"the result of {name}")

    def encode_call(self, *args: object, **kwargs: object) -> bytes:
        """Return the command or query for a call. Raises TypeError."""
        given = self.signature.bind(*args, **kwargs).arguments
        encoded = {name: msgspec.Raw(self.arguments[name].encode(given[name], is_exact=True)) for name in given}
        return _encode((self.name, encoded))


def methods_of(kind: type) -> dict[str, Method]:
    """Return the commands and queries of a class, by name."""
    return {
        name: Method(name, one) for name, one in inspect.getmembers(kind, inspect.isfunction) if hasattr(one, _MARK)
    }


def _refuse_set_pops(kind: type, sets: Collection[str]) -> None:
    """Raise TypeError if a method pops from one of the attributes `sets`. A set's order does not survive a restart."""
    for name, method in inspect.getmembers(kind, inspect.isfunction):
        code = getattr(inspect.unwrap(method), "__code__", method.__code__)
        steps = [(one.opname in ("LOAD_ATTR", "LOAD_METHOD"), one.argval) for one in dis.get_instructions(code)]
        for (_, owner), (is_attribute, field), call in zip(steps, steps[1:], steps[2:], strict=False):
            if owner in code.co_varnames[:1] and is_attribute and field in sets and call == (True, "pop"):
                raise TypeError(
                    f"{kind.__name__}.{name}: {field}.pop() takes an arbitrary item, so replicas would diverge;"
                    f" remove min({field}) instead"
                )


class Service:
    """The state machine of `instance`, whose class has commands. The state is the class's annotated attributes."""

    def __init__(self, instance: object) -> None:
        self.instance = instance
        kind = type(instance)
        self._methods = methods_of(kind)
        hints = {name: typing.get_origin(hint) or hint for name, hint in typing.get_type_hints(kind).items()}
        self._fields = {name: hint for name, hint in hints.items() if hint is not ClassVar}
        _refuse_set_pops(kind, [name for name, hint in self._fields.items() if hint is set])
        self._refuse_unsaved()
        takes_context = any(method.contexts for method in self._methods.values())
        self.apply: Callable[..., bytes] = self._apply_in_context if takes_context else self._apply
        # This refuses a state that cannot be saved, and copies any default that instances share through their class.
        self._first_state = self.save()
        self.load(self._first_state)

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
        try:
            result = getattr(self.instance, name)(**arguments, **dict.fromkeys(method.contexts, context))
        finally:
            self._refuse_unsaved()
        return method.result.encode(result)

    def _refuse_unsaved(self) -> None:
        """Delete the attributes that are not part of the state, and raise TypeError if there were any."""
        attributes = getattr(self.instance, "__dict__", {})
        if unsaved := attributes.keys() - self._fields.keys():
            for name in unsaved:
                del attributes[name]
            kind = type(self.instance).__name__
            raise TypeError(f"{kind}.{min(unsaved)} needs an annotation in the class to be saved")

    def save(self) -> bytes:
        return b"".join(self.save_in_parts())

    def save_in_parts(self) -> Iterable[bytes]:
        return save_objects(self.instance, self._fields)

    def load(self, state: bytes) -> None:
        attributes = load_objects(self.instance, state)
        if attributes.keys() != self._fields.keys():
            # A new attribute starts alike on a member that has just started and on one that fetches this state.
            attributes = load_objects(self.instance, self._first_state) | attributes
        for name, value in attributes.items():
            setattr(self.instance, name, value)


def as_machine(machine: Any) -> Any:
    """Return `machine`, or its `Service` if its class has commands or queries."""
    return Service(machine) if methods_of(type(machine)) else machine
