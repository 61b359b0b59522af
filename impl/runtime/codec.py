"""Messages as frames: a byte says which type it is, then come its fields, as their annotations say."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Generic, TypeVar

import msgspec  # pyright: ignore[reportMissingImports]

Message = TypeVar("Message")


class Codec(Generic[Message]):
    """Encodes messages of these types, in the same order on all members."""

    def __init__(self, types: Sequence[type[Message]], first_tag: int = 0) -> None:
        """Number the types from `first_tag`. Codecs whose numbers do not overlap refuse each other's frames."""
        self._encode = msgspec.msgpack.Encoder().encode
        self._tags = {kind: bytes([number]) for number, kind in enumerate(types, first_tag)}
        self._decoders = {tag[0]: msgspec.msgpack.Decoder(kind).decode for kind, tag in self._tags.items()}

    def encode(self, message: Message) -> tuple[bytes, bytes]:
        """A message as the parts of a frame."""
        return self._tags[type(message)], self._encode(message)

    def decode(self, frame: bytes) -> Message:
        """The message in a frame. Raises ValueError if there is none; the core judges the values of its fields."""
        if not frame or frame[0] not in self._decoders:
            raise ValueError("no message of this protocol")
        return self._decoders[frame[0]](memoryview(frame)[1:])
