"""Reads the text of a trace or log file, coping with gzip, truncation and the zero bytes that a crash leaves."""

from __future__ import annotations

import re
import sys
import zlib
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from ....model.diagnostics import InputError, TraceError
from ....model.files import decode, read_data
from ....model.source import Source

STANDARD_INPUT = "-"
GZIP = b"\x1f\x8b"
MAX_UNPACKED = 2**30
"""Maximum decompressed size of a gzip file, in bytes."""
ZEROS = re.compile("\0+")


@dataclass(frozen=True)
class Recording:
    """The text of one trace or log file, with warnings about data that is missing from it."""

    source: Source
    warnings: list[str] = field(default_factory=list)

    @cached_property
    def last_line(self) -> int | None:
        """Return the number of the last line if it has no newline and so may be truncated, else None."""
        text = self.source.text.rstrip(" ")
        return None if not text or text.endswith("\n") else text.count("\n") + 1

    @cached_property
    def _undecoded(self) -> dict[int, int]:
        """Map each line that has invalid UTF-8 to the offset of its first invalid byte."""
        found: dict[int, int] = {}
        for offset in self.source.undecoded:
            found.setdefault(self.source.place(offset).line, offset)
        return found

    def check_encoding(self, line: int) -> None:
        """Raise TraceError if the line is not valid UTF-8."""
        if line in self._undecoded:
            raise TraceError("this is not UTF-8, which JSON requires", self.source.place(self._undecoded[line]))


def cut_line(recording: Recording) -> str:
    """Return the warning for a truncated last line."""
    return f"line {recording.last_line} is truncated and was skipped: later events may be missing too"


def read_recording(path: Path) -> Recording:
    """Read the file at `path`, decompressing it if it is gzipped. `-` means standard input.

    Raises InputError if the file cannot be read.
    """
    is_standard_input = str(path) == STANDARD_INPUT
    data = sys.stdin.buffer.read() if is_standard_input else read_data(path)
    name = "<stdin>" if is_standard_input else str(path)
    warnings: list[str] = []
    if data.startswith(GZIP):
        data, is_whole = _unpacked(data, name)
        if not is_whole:
            warnings.append("the compressed file is truncated: its end is missing")
    source = decode(data, name, None if is_standard_input else path)
    zeros = ZEROS.search(source.text)
    if zeros is not None:
        # After a power loss, blocks that were allocated but not yet written read as zeros.
        count, line = source.text.count("\0"), source.place(zeros.start()).line
        warnings.append(f"{count:,} zero bytes from line {line} on, probably left by a crash: events may be missing")
        source = Source(name, source.text.replace("\0", " "), source.path, source.undecoded)
    return Recording(source, warnings)


def _unpacked(data: bytes, name: str) -> tuple[bytes, bool]:
    """Decompress gzip data. Return the content, and False if the stream is truncated."""
    parts: list[bytes] = []
    left = MAX_UNPACKED
    while data:
        unpacker = zlib.decompressobj(wbits=31)
        try:
            parts.append(unpacker.decompress(data, left + 1))
        except zlib.error as error:
            raise InputError(f"cannot read {name}: the gzip file is damaged", hint=str(error)) from error
        left -= len(parts[-1])
        if left < 0:
            raise InputError(f"{name} is too large", expected=f"at most {MAX_UNPACKED:,} bytes unpacked")
        if not unpacker.eof:
            return b"".join(parts), False
        data = unpacker.unused_data.lstrip(b"\0")
    return b"".join(parts), True
