"""Turns the messages and the durable state of each protocol into bytes and back, in the encoding that services use.

    codec = codec_for("raft")
    message = codec.decode_message(codec.encode_message(message))

The encoding is MessagePack, and needs the package `msgspec`. It has no length and no checksum: the driver must mark
where a value ends, and must notice a changed byte that still gives a value.

  frames                      the messages of the crash-tolerant protocols
  raft                        Raft's records on disk
  values                      everything of the Byzantine protocols
  pbft, tendermint, hotstuff  the classes of each, whose order is part of the format
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields
from importlib import import_module
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar, get_args, get_origin, overload

import msgspec  # pyright: ignore[reportMissingImports]

from ..protocols import BYZANTINE, PROTOCOLS, REGISTERED, ReplicationProtocol, find_protocol
from .frames import FrameCodec

if TYPE_CHECKING:
    from .. import pbft as pbft_core
    from .. import raft as raft_core

__all__ = ["Codec", "DecodeError", "codec_for"]

_Message = TypeVar("_Message")
_Persist = TypeVar("_Persist")
_State = TypeVar("_State")
_decode_fields = msgspec.msgpack.Decoder(dict[str, msgspec.Raw]).decode


class DecodeError(ValueError):
    """The bytes are not an encoded value of the expected kind."""


@dataclass(frozen=True, slots=True)
class Format:
    """The encoding of the values of `types`, which errors call `noun`."""

    noun: str
    types: tuple[type, ...]
    write: Callable[[Any], bytes]
    read: Callable[[bytes], Any]

    def encode(self, value: object) -> bytes:
        if not isinstance(value, self.types):
            raise TypeError(f"{type(value).__module__}.{type(value).__name__} is no {self.noun}")
        return self.write(value)

    def decode(self, data: bytes) -> Any:
        if not isinstance(data, bytes | bytearray | memoryview):
            raise TypeError(f"an encoded {self.noun} is bytes, not {type(data).__name__}")
        try:
            value = self.read(data)
        except (ValueError, RecursionError) as error:
            raise DecodeError(f"no {self.noun}: {error}") from error
        if not isinstance(value, self.types):
            raise DecodeError(f"no {self.noun}, but {type(value).__name__}")
        return value


class Codec(Generic[_Message, _Persist, _State]):
    """The encoding of one protocol, as `codec_for` returns it.

    Each `decode_…` takes what its `encode_…` returned, and raises DecodeError if it cannot read the bytes. Each
    `encode_…` raises TypeError for a value of another kind or protocol.
    """

    def __init__(self, message: Format, persist: Format, state: Format) -> None:
        self._message = message
        self._persist = persist
        self._state = state

    def encode_message(self, message: _Message) -> bytes:
        """Encode a message. With a Byzantine protocol, pass the `message` of a `Send`."""
        return self._message.encode(message)

    def decode_message(self, data: bytes) -> _Message:
        """Decode a message. The core checks its content, and refuses one that no correct member sends."""
        return self._message.decode(data)

    def encode_persist(self, persist: _Persist) -> bytes:
        """Encode `Effects.persist`, which is one change of the durable state."""
        return self._persist.encode(persist)

    def decode_persist(self, data: bytes) -> _Persist:
        """Decode one change, for the durable state's method `after`."""
        return self._persist.decode(data)

    def encode_state(self, state: _State) -> bytes:
        """Encode a whole durable state, which can replace all the changes that led to it."""
        return self._state.encode(state)

    def decode_state(self, data: bytes) -> _State:
        """Decode a durable state, for the core's constructor."""
        return self._state.decode(data)


@overload
def codec_for(protocol: Literal["raft"]) -> Codec[raft_core.Message, raft_core.Persist, raft_core.DurableState]: ...
@overload
def codec_for(protocol: Literal["pbft"]) -> Codec[pbft_core.Message, pbft_core.Persist, pbft_core.DurableState]: ...
@overload
def codec_for(protocol: str | ReplicationProtocol) -> Codec[Any, Any, Any]: ...
def codec_for(protocol: str | ReplicationProtocol) -> Codec[Any, Any, Any]:
    """Return the codec of a bundled protocol, given by name, or of your own. Raises ValueError for an unknown name."""
    if isinstance(protocol, ReplicationProtocol):
        return _replication_codec(protocol)
    if protocol not in PROTOCOLS:
        raise ValueError(f"no protocol is called {protocol!r}; there are {', '.join(PROTOCOLS)}")
    if protocol in REGISTERED:
        return _replication_codec(find_protocol(protocol))
    return _byzantine_codec(protocol) if protocol in BYZANTINE else _raft_codec()


def _message_format(name: str, types: tuple[type, ...]) -> Format:
    frames: FrameCodec[Any] = FrameCodec(types)
    return Format(f"message of {name}", types, lambda message: b"".join(frames.encode(message)), frames.decode)


def _replication_codec(protocol: ReplicationProtocol) -> Codec[Any, Any, Any]:
    def stored_format(noun: str, kind: type) -> Format:
        decoder = msgspec.msgpack.Decoder(kind)
        names = {field.name for field in fields(kind)}

        def read(data: bytes) -> Any:
            # All fields may have defaults, so another protocol's bytes would otherwise read as an empty state.
            stored_names = _decode_fields(data).keys()
            if stored_names != names:
                raise ValueError(f"the fields are {sorted(stored_names)}, not {sorted(names)}")
            return decoder.decode(data)

        return Format(f"{noun} of {protocol.name}", (kind,), msgspec.msgpack.encode, read)

    persist = stored_format("Persist", protocol.persist_type)
    state = stored_format("durable state", protocol.durable_type)
    return Codec(_message_format(protocol.name, protocol.message_types), persist, state)


def _raft_codec() -> Codec[Any, Any, Any]:
    from ..raft import MESSAGE_TYPES, DurableState, Persist
    from .raft import decode_persist, decode_state, encode_persist, encode_state

    return Codec(
        _message_format("raft", tuple(MESSAGE_TYPES)),
        Format("Persist of raft", (Persist,), encode_persist, decode_persist),
        Format("durable state of raft", (DurableState,), encode_state, decode_state),
    )


def _byzantine_codec(name: str) -> Codec[Any, Any, Any]:
    package = import_module(f"..{name}", __name__)
    codec = import_module(f".{name}", __name__).CODEC

    def make_format(noun: str, *annotations: Any) -> Format:
        classes = tuple(get_origin(annotation) or annotation for annotation in annotations)
        return Format(f"{noun} of {name}", classes, codec.encode, codec.decode)

    return Codec(
        make_format("message", *get_args(package.Message)),
        make_format("Persist", package.Persist),
        make_format("durable state", package.DurableState),
    )
