"""The key-value store and its basic client. `coordination` and `store` add leases, locks, watches and transactions."""

from __future__ import annotations

from collections.abc import Container, Iterable
from contextlib import suppress
from enum import IntEnum
from itertools import chain
from typing import Protocol

import msgspec  # pyright: ignore[reportMissingImports]

from .clock import NOT_UPGRADED, Context
from .coordination import Advance, Coordination, KeyPage, Keys, Saved, decode_request
from .errors import CommandFailed, ResultTooLarge
from .snapshots.parts import encode_slices, merge_slices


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


class _Lookup(Command, frozen=True):
    """A query. With `minds_leases`, the answer is `_MAY_BE_EXPIRED` if it depends on a lease."""

    minds_leases: bool = False


_PUT = Operation.PUT  # Python 3.11 is slow to look up a member of an enumeration.
_NOTHING = msgspec.msgpack.encode(None)
_MAY_BE_EXPIRED = msgspec.msgpack.encode(True)
_ALL_KEYS = 2**62
_STATE_FORMAT = 2
_STATE_START = b"\x93" + bytes([_STATE_FORMAT])
"""Format 1 is the map of values. Format 2 is an array of this number, the values and the state of `Coordination`."""
_encode = msgspec.msgpack.Encoder().encode
_decode_lookup = msgspec.msgpack.Decoder(_Lookup).decode
_decode_command = msgspec.msgpack.Decoder(Command).decode
_decode_state = msgspec.msgpack.Decoder(dict[str, bytes]).decode
_decode_flag = msgspec.msgpack.Decoder(bool).decode
_decode_value = msgspec.msgpack.Decoder(bytes | None).decode
_decode_keys = msgspec.msgpack.Decoder(list[str]).decode


class KeyValueStore:
    """The store as a state machine.

    Until the first command of `coordination` comes with a context, its results, exceptions and saved state are exactly
    those of release 2dbf04e.
    """

    def __init__(self) -> None:
        self._values: dict[str, bytes] = {}
        self._coordination: Coordination | None = None

    def apply(self, command: bytes, context: Context | None = None) -> bytes:
        try:
            wanted = _decode_command(command)
        except msgspec.ValidationError as error:
            if context is None:
                # Clients repeat such a command until the members have met, so it is logged as no error.
                if is_store_command(command):
                    error.add_note(NOT_UPGRADED)
                raise
            request = decode_request(command)
            self._coordination = self._coordination or Coordination(self._values, Saved())
            self._coordination.begin(context.time)
            return _encode(self._coordination.apply(request))
        coordination = self._coordination
        if coordination is not None:
            coordination.begin(None if context is None else context.time)
        if wanted.operation is _PUT:
            self._values[wanted.key] = wanted.value
            result = _NOTHING
        elif wanted.operation is Operation.DELETE:
            if self._values.pop(wanted.key, None) is None:
                return _encode(False)
            result = _encode(True)
        elif wanted.operation is Operation.SWAP:
            if self._values.get(wanted.key) != wanted.old:
                return _encode(False)
            self._values[wanted.key] = wanted.value
            result = _encode(True)
        else:
            return self.read(command)
        if coordination is not None:
            coordination.record(wanted.key, self._values.get(wanted.key))
        return result

    def read(self, query: bytes) -> bytes:
        if self._coordination is None:
            return self._look_up(_decode_command(query), ())
        try:
            wanted = _decode_lookup(query)
        except msgspec.ValidationError:
            return _encode(self._coordination.read(decode_request(query)))
        return self._look_up(wanted, self._coordination.owners if wanted.minds_leases else ())

    def _look_up(self, wanted: Command, leased: Container[str]) -> bytes:
        match wanted.operation:
            case Operation.GET:
                return _MAY_BE_EXPIRED if wanted.key in leased else _encode(self._values.get(wanted.key))
            case Operation.KEYS:
                keys = sorted(key for key in self._values if key.startswith(wanted.key))[: wanted.limit]
                return _MAY_BE_EXPIRED if any(key in leased for key in keys) else _encode(keys)
        raise ValueError("a command that changes the store is no query")

    def keys_of(self, command: bytes) -> list[bytes] | None:
        """Return the key of a basic command. Raises for those of `coordination`, so they interfere with all."""
        wanted = _decode_command(command)
        return None if wanted.operation is Operation.KEYS else [wanted.key.encode()]

    def resume_numbers(self, first_revision: int, is_successor: bool) -> None:
        """Keep revisions and tokens from repeating; see `Resumable`."""
        if first_revision:
            self.skip_to(first_revision)
        elif not is_successor:
            self.skip_ahead()

    def skip_to(self, first_revision: int) -> None:
        """Continue a state that has been restored or recovered; see `Coordination.skip_to`."""
        self._coordination = self._coordination or Coordination(self._values, Saved())
        self._coordination.skip_to(first_revision)

    def skip_ahead(self) -> None:
        """Continue a state whose own cluster may have gone on after it was saved."""
        if self._coordination is not None:
            self._coordination.skip_ahead()

    @property
    def coordinated_store(self) -> KeyValueStore:
        """The store that has this state machine's leases."""
        return self

    @property
    def lease_count(self) -> int:
        """The number of leases, for the metrics."""
        return 0 if self._coordination is None else self._coordination.count_leases()

    def save(self) -> bytes:
        if self._coordination is None:
            return _encode(self._values)
        return _encode((_STATE_FORMAT, self._values, self._coordination.saved()))

    def save_in_parts(self) -> Iterable[bytes]:
        # Keys and values are immutable, so a shallow copy is a snapshot.
        values = merge_slices(
            encode_slices(self._values.copy(), msgspec.msgpack.encode), len(self._values), is_map=True
        )
        if self._coordination is None:
            return values
        return chain([_STATE_START], values, [_encode(self._coordination.saved())])

    def load(self, state: bytes) -> None:
        if state[: len(_STATE_START)] == _STATE_START:
            _, self._values, saved = msgspec.msgpack.decode(state, type=tuple[int, dict[str, bytes], Saved])
            self._coordination = Coordination(self._values, saved)
        else:
            self._values, self._coordination = _decode_state(state), None


STORE_CLASS = KeyValueStore.__name__


def is_store_command(command: bytes) -> bool:
    """Return True if `command` is a well-formed command of the store."""
    for decode in (_decode_command, decode_request):
        with suppress(ValueError, RecursionError):
            decode(command)
            return True
    return False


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
        return _decode_value(await self._look_up(Operation.GET, key))

    async def keys(self, prefix: str = "", limit: int | None = None) -> list[str]:
        """Return the keys that begin with `prefix`, in order: all of them, or the first `limit`."""
        limit = _ALL_KEYS if limit is None else limit
        try:
            return _decode_keys(await self._look_up(Operation.KEYS, prefix, limit))
        except ResultTooLarge as too_large:
            try:
                return (await self._keys_in_pages(prefix, limit))[:limit]
            except CommandFailed:  # Members know no pages until all have been upgraded.
                raise too_large from None

    async def _keys_in_pages(self, prefix: str, limit: int) -> list[str]:
        keys: list[str] = []
        while True:
            answer = await self._service.submit(_encode(Keys(prefix, keys[-1] if keys else None)))
            page = msgspec.msgpack.decode(answer, type=KeyPage)
            keys += page.keys
            if not page.has_more or 0 <= limit <= len(keys):
                return keys

    async def _look_up(self, operation: Operation, key: str, limit: int = 0) -> bytes:
        answer = await self._service.read(_encode(_Lookup(operation, key, limit=limit, minds_leases=True)))
        if answer != _MAY_BE_EXPIRED:
            return answer
        await self._service.submit(_encode(Advance()))
        return await self._service.read(_encode(Command(operation, key, limit=limit)))

    async def put(self, key: str, value: bytes) -> None:
        """Set `key` to `value`."""
        await self._service.submit(_encode(Command(_PUT, key, value)))

    async def delete(self, key: str) -> bool:
        """Delete `key`. Return False if it did not exist."""
        return _decode_flag(await self._service.submit(_encode(Command(Operation.DELETE, key))))

    async def compare_and_swap(self, key: str, old: bytes | None, new: bytes) -> bool:
        """Set `key` to `new` if its value is `old`, where None stands for no value. Return True if it was set."""
        return _decode_flag(await self._service.submit(_encode(Command(Operation.SWAP, key, new, old))))
