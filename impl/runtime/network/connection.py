"""Frames over one TCP connection: a length of four bytes, then the content.

All frames of one turn of the event loop leave in one write, at the end of the turn or when `flush` is called.
"""

from __future__ import annotations

import asyncio
import math
import struct
import time
from abc import abstractmethod
from typing import cast

_LENGTH = struct.Struct(">I")
_LENGTH_BYTES = _LENGTH.size
LARGE_FRAME_BYTES = 2**14
"""A frame of this size may take a noticeable time to cross a slow link."""
TLS_RECORD_BYTES = 2**11
"""The receiver sees nothing of a TLS record until all of it has arrived. On a slow link, a record of the default
16 KiB takes so long that the sender would seem dead."""


class FrameTooLarge(ValueError):
    """The other side has announced a frame above the limit."""


class Connection(asyncio.Protocol):
    """One end of a connection. `frame_limit` is the largest frame that it accepts, in bytes.

    `large_frame_at` is the last time, by `time.monotonic`, at which a large frame was seen to advance in either
    direction. `has_seen_large_frame` is set when a part of one arrives, and `is_pipelined` once two frames have
    arrived together.
    """

    transport: asyncio.Transport
    slow_seconds = 0.0
    """If set, it replaces the size: one frame or a backlog of frames is large once it has been arriving this long."""

    def __init__(self, frame_limit: int) -> None:
        self.frame_limit = frame_limit
        self.is_open = False
        self.sent_bytes = self.received_bytes = 0
        self.large_frame_at = -math.inf
        self.has_seen_large_frame = self.is_pipelined = False
        # Cached, because looking it up costs a system call.
        self._loop = asyncio.get_running_loop()
        self._received = bytearray()
        # The time since which each piece of data has ended within a frame.
        self._behind_since = 0.0
        self._unsent: list[bytes] = []
        self._held_by: set[str] = set()
        self._has_tls = False

    # Hooks for subclasses ------------------------------------------------------------------------------------------

    def opened(self) -> None:
        """React to the new connection."""

    @abstractmethod
    def frame_received(self, frame: bytes) -> None:
        """Handle a frame. A ValueError ends the connection."""

    def large_frame_advanced(self) -> None:
        """Note that a part of a large frame has arrived."""
        self.large_frame_at = time.monotonic()
        self.has_seen_large_frame = True

    def closed(self, error: Exception | None) -> None:
        """React to the end of the connection, caused by `error` if there is one."""

    # Sending and receiving -------------------------------------------------------------------------------------------

    def send(self, *parts: bytes) -> None:
        """Send one frame that consists of `parts`. It is dropped if the connection has ended."""
        if not self.is_open:
            return
        if not self._unsent:
            self.will_flush()
        frame = b"".join(parts)
        size = len(frame)
        self._unsent += (_LENGTH.pack(size), frame)
        self.sent_bytes += _LENGTH_BYTES + size

    def send_now(self, frame: bytes) -> None:
        """Send one frame, after the pending ones, without waiting for the end of the turn."""
        if self._unsent:
            self.flush()
        if self.is_open:
            size = len(frame)
            self._write(_LENGTH.pack(size) + frame)
            self.sent_bytes += _LENGTH_BYTES + size

    def will_flush(self) -> None:
        """Have `flush` called in this turn of the event loop."""
        self._loop.call_soon(self.flush)

    def flush(self) -> None:
        """Write the pending frames."""
        if self._unsent and self.is_open:
            self._write(b"".join(self._unsent))
        self._unsent.clear()

    def _write(self, data: bytes) -> None:
        if self._has_tls and len(data) > TLS_RECORD_BYTES:
            # Each piece becomes a record, and all of them still leave in one system call.
            starts = range(0, len(data), TLS_RECORD_BYTES)
            self.transport.writelines([data[start : start + TLS_RECORD_BYTES] for start in starts])
        else:
            self.transport.write(data)

    def close(self, error: Exception | None = None) -> None:
        """End the connection after the pending frames, and pass `error` to `closed`."""
        if self.is_open:
            self.flush()
            self._note_closed(error)
            # TLS would wait for the other side to close too, and leak the socket if the event loop ends first.
            would_linger = self._has_tls and not self.transport.get_write_buffer_size()
            # The other side's shutdown closes a TLS transport, and after a second `close` it fails in `abort`.
            if not self.transport.is_closing():
                self.transport.close()
            if would_linger:
                self.transport.abort()

    def abort(self, error: Exception | None = None) -> None:
        """End the connection at once, and drop what is unsent."""
        if self.is_open:
            self._note_closed(error)
            self.transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._has_tls = transport.get_extra_info("ssl_object") is not None
        self.is_open = True
        self.opened()

    def data_received(self, data: bytes) -> None:
        self.received_bytes += len(data)
        # Complete frames are sliced from `data` itself. Only an incomplete one is copied to the buffer.
        buffer: bytes | bytearray = data
        if self._received:
            self._received += data
            buffer = self._received

        offset = 0
        size = len(buffer)
        try:
            while size - offset >= _LENGTH_BYTES and self.is_open:
                (length,) = _LENGTH.unpack_from(buffer, offset)
                if length > self.frame_limit:
                    raise FrameTooLarge(f"a frame of {length} bytes, where {self.frame_limit} are the limit")
                begin = offset + _LENGTH_BYTES
                if begin + length > size:
                    if buffer is data:
                        self._behind_since = time.monotonic()
                    if self._is_slow(length):
                        self.large_frame_advanced()
                    break
                if offset:
                    self.is_pipelined = True
                offset = begin + length
                self.frame_received(data[begin:offset] if buffer is data else bytes(buffer[begin:offset]))
        except ValueError as error:
            self.close(error)

        if buffer is not data:
            del self._received[:offset]
        elif offset < size:
            self._received += data[offset:]

    def _is_slow(self, length: int) -> bool:
        if self.slow_seconds:
            return time.monotonic() - self._behind_since >= self.slow_seconds
        return length >= LARGE_FRAME_BYTES

    def connection_lost(self, exc: Exception | None) -> None:
        self._note_closed(exc)

    @property
    def is_held(self) -> bool:
        """True while reading is paused."""
        return bool(self._held_by)

    def hold(self, reason: str) -> None:
        """Stop reading until `reason` is released."""
        if not self._held_by and self.is_open:
            self.transport.pause_reading()
        self._held_by.add(reason)

    def release(self, reason: str) -> None:
        """Resume reading, unless the connection is held for another reason."""
        self._held_by.discard(reason)
        if not self._held_by and self.is_open:
            self.transport.resume_reading()

    def _note_closed(self, error: Exception | None) -> None:
        if self.is_open:
            self.is_open = False
            self.closed(error)
