"""Frames over one TCP connection: a length of four bytes, then as many bytes.

What is sent within one turn of the event loop leaves in one write, at its end or when `flush` is called. Whoever does
not read what he is sent is not read from either, so that the answers that wait for him are bounded.
"""

from __future__ import annotations

import asyncio
import struct
from abc import abstractmethod
from typing import cast

_LENGTH = struct.Struct(">I")
_LENGTH_BYTES = _LENGTH.size


class FrameTooLarge(ValueError):
    """The other side announces a frame beyond the limit: it is none of ours, or it is damaged."""


class Connection(asyncio.Protocol):
    """One end of a connection; `frame_limit` is the greatest number of bytes that a frame may have."""

    transport: asyncio.Transport

    def __init__(self, frame_limit: int) -> None:
        self.frame_limit = frame_limit
        self.is_open = False
        # Kept, since asking for it takes a call of the system.
        self._loop = asyncio.get_running_loop()
        self._received = bytearray()
        self._unsent: list[bytes] = []
        self._held_by: set[str] = set()

    # What a kind of connection brings --------------------------------------------------------------------------------

    def opened(self) -> None:
        """The connection has been made."""

    @abstractmethod
    def frame_received(self, frame: bytes) -> None:
        """A frame has arrived; a ValueError ends the connection."""

    def closed(self, error: Exception | None) -> None:
        """The connection is gone, because of `error` if there is one."""

    # What all have in common -----------------------------------------------------------------------------------------

    def send(self, *parts: bytes) -> None:
        """Send one frame made of `parts`; it is lost if the connection is."""
        if not self.is_open:
            return
        if not self._unsent:
            self.will_flush()
        frame = b"".join(parts)
        self._unsent += (_LENGTH.pack(len(frame)), frame)

    def will_flush(self) -> None:
        """There is something to send: have `flush` called in this turn of the event loop."""
        self._loop.call_soon(self.flush)

    def flush(self) -> None:
        """Hand over what waits to be sent."""
        if self._unsent and self.is_open:
            self.transport.write(b"".join(self._unsent))
        self._unsent.clear()

    def close(self, error: Exception | None = None) -> None:
        """End the connection after what has been sent; `closed` will be told the error."""
        if self.is_open:
            self.flush()
            self._is_over(error)
            self.transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.is_open = True
        self.opened()

    def data_received(self, data: bytes) -> None:
        # What is complete is taken from `data` itself; only a frame that lacks its end is kept.
        buffer: bytes | bytearray = data
        if self._received:
            self._received += data
            buffer = self._received
        at, size = 0, len(buffer)
        try:
            while size - at >= _LENGTH_BYTES and self.is_open:
                (length,) = _LENGTH.unpack_from(buffer, at)
                if length > self.frame_limit:
                    raise FrameTooLarge(f"a frame of {length} bytes, where {self.frame_limit} are the limit")
                begin = at + _LENGTH_BYTES
                if begin + length > size:
                    break
                at = begin + length
                self.frame_received(data[begin:at] if buffer is data else bytes(buffer[begin:at]))
        except ValueError as error:
            self.close(error)
        if buffer is not data:
            del self._received[:at]
        elif at < size:
            self._received += data[at:]

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_over(exc)

    def pause_writing(self) -> None:
        self.hold("unread answers")

    def resume_writing(self) -> None:
        self.release("unread answers")

    def hold(self, reason: str) -> None:
        """Read nothing more until `reason` is released."""
        if not self._held_by and self.is_open:
            self.transport.pause_reading()
        self._held_by.add(reason)

    def release(self, reason: str) -> None:
        """Read again, unless there is another reason not to."""
        self._held_by.discard(reason)
        if not self._held_by and self.is_open:
            self.transport.resume_reading()

    def _is_over(self, error: Exception | None) -> None:
        if self.is_open:
            self.is_open = False
            self.closed(error)
