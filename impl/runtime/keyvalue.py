"""The example service: a key-value store and its client."""

from __future__ import annotations

from enum import IntEnum
from typing import Protocol

import msgspec  # pyright: ignore[reportMissingImports]


class Operation(IntEnum):
    """The kinds of commands, each with the fields that it uses besides the key."""

    PUT = 0
    """`value` is the new value."""
    DELETE = 1
    """The result says whether the key was there."""
    SWAP = 2
    """`value` is set if the key has the value `old` (None for no value). The result is True if it was set."""
    GET = 3
    """The result is the value, None if the key is not there."""
    KEYS = 4
    """The result is the keys that begin with `key`, in order, and at most `limit` of them."""


class Command(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A command, or a query."""

    operation: Operation
    key: str
    value: bytes = b""
    old: bytes | None = None
    limit: int = 0


_PUT = Operation.PUT  # Python 3.11 is slow to look up a member of an enumeration.
_NOTHING = msgspec.msgpack.encode(None)
_encode = msgspec.msgpack.Encoder().encode
_decode_command = msgspec.msgpack.Decoder(Command).decode
_decode_state = msgspec.msgpack.Decoder(dict[str, bytes]).decode
_decode_flag = msgspec.msgpack.Decoder(bool).decode
_decode_value = msgspec.msgpack.Decoder(bytes | None).decode
_decode_keys = msgspec.msgpack.Decoder(list[str]).decode


class KeyValueStore:
    """The store as a state machine."""

    def __init__(self) -> None:
        self._values: dict[str, bytes] = {}

    def apply(self, command: bytes) -> bytes:
        wanted = _decode_command(command)
        if wanted.operation is _PUT:
            self._values[wanted.key] = wanted.value
            return _NOTHING
        match wanted.operation:
            case Operation.DELETE:
                return _encode(self._values.pop(wanted.key, None) is not None)
            case Operation.SWAP:
                matches = self._values.get(wanted.key) == wanted.old
                if matches:
                    self._values[wanted.key] = wanted.value
                return _encode(matches)
        return self.read(command)

    def read(self, query: bytes) -> bytes:
        wanted = _decode_command(query)
        match wanted.operation:
            case Operation.GET:
                return _encode(self._values.get(wanted.key))
            case Operation.KEYS:
                return _encode(sorted(key for key in self._values if key.startswith(wanted.key))[: wanted.limit])
        raise ValueError("a command that changes the store is no query")

    def keys_of(self, command: bytes) -> list[bytes] | None:
        wanted = _decode_command(command)
        return None if wanted.operation is Operation.KEYS else [wanted.key.encode()]

    def save(self) -> bytes:
        return _encode(self._values)

    def load(self, state: bytes) -> None:
        self._values = _decode_state(state)


class Submitter(Protocol):
    """A `Client` or a `Replica`."""

    async def submit(self, command: bytes, timeout: float | None = None) -> bytes: ...
    async def read(self, query: bytes, timeout: float | None = None) -> bytes: ...


class KeyValueClient:
    """The calls of the store. They raise the errors of `Client`."""

    def __init__(self, service: Submitter) -> None:
        self._service = service

    async def get(self, key: str) -> bytes | None:
        """Return the value of `key`, or None if it does not exist."""
        return _decode_value(await self._service.read(_encode(Command(Operation.GET, key))))

    async def keys(self, prefix: str = "", limit: int = 1000) -> list[str]:
        """Return the keys that begin with `prefix`, in order."""
        return _decode_keys(await self._service.read(_encode(Command(Operation.KEYS, prefix, limit=limit))))

    async def put(self, key: str, value: bytes) -> None:
        """Set `key` to `value`."""
        await self._service.submit(_encode(Command(_PUT, key, value)))

    async def delete(self, key: str) -> bool:
        """Delete `key`. Return False if it did not exist."""
        return _decode_flag(await self._service.submit(_encode(Command(Operation.DELETE, key))))

    async def compare_and_swap(self, key: str, old: bytes | None, new: bytes) -> bool:
        """Set `key` to `new` if its value is `old`, where None stands for no value. Return True if it was set."""
        return _decode_flag(await self._service.submit(_encode(Command(Operation.SWAP, key, new, old))))
