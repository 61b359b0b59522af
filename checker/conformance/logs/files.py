"""Reads the text of a trace or log file, coping with gzip, truncation and the zero bytes that a crash leaves."""

from __future__ import annotations

import re
import sys
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from ....model.diagnostics import InputError, TraceError
from ....model.files import decode, read_data
from ....model.source import Source, Span

STANDARD_INPUT = "-"
GZIP = b"\x1f\x8b"
MAX_UNPACKED = 2**30
"""Maximum decompressed size of a gzip file, in bytes."""
ZEROS = re.compile("\0+")
DECORATION = re.compile("\x1b\\[[0-9;:?]*[A-Za-z]|\x1b\\(B")
"""Matches a terminal's colour or cursor code."""
BYTE_ORDER_MARK = "\ufeff"


class Chunk(Source):
    """An excerpt of a file that is not held in memory as a whole. Its lines keep their numbers from the file."""

    def __init__(self, source: Source, skipped: int) -> None:
        super().__init__(source.name, source.text, source.path, source.undecoded)
        self.skipped = skipped

    def line(self, number: int) -> str:
        return super().line(number - self.skipped)

    def place(self, offset: int) -> Span:
        inner = super().place(offset)
        return Span(self, inner.line + self.skipped, inner.column, inner.line + self.skipped, inner.column)


@dataclass(frozen=True)
class Recording:
    """The text of one trace or log file, with warnings about data that is missing from it."""

    source: Source
    warnings: list[str] = field(default_factory=list)

    @cached_property
    def last_line(self) -> int | None:
        """Return the number of the last line if it has no newline and so may be truncated, else None."""
        is_blank = not uncoloured(self.source.lines[-1]).lstrip(BYTE_ORDER_MARK).strip()
        return None if is_blank else self.source.place(len(self.source.text) - 1).line

    def lines(self) -> Iterator[tuple[int, str]]:
        """Yield (line number, text) for each line that is not blank, without colour codes and byte order marks."""
        first = self.source.skipped + 1 if isinstance(self.source, Chunk) else 1
        for number, text in enumerate(self.source.lines, first):
            text = uncoloured(text).lstrip(BYTE_ORDER_MARK)
            if text and not text.isspace():
                yield number, text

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


def uncoloured(text: str) -> str:
    return DECORATION.sub("", text) if "\x1b" in text else text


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
    return recording_of(decode(data, name, None if is_standard_input else path), warnings)


def recording_of(source: Source, warnings: list[str], skipped: int = 0) -> Recording:
    """Wrap decoded text, which starts after line `skipped` of its file. Zero bytes become spaces, with a warning."""
    zeros = ZEROS.search(source.text)
    if zeros is not None:
        # After a power loss, blocks that were allocated but not yet written read as zeros.
        count, line = source.text.count("\0"), source.place(zeros.start()).line + skipped
        warnings.append(f"{count:,} zero bytes from line {line} on, probably left by a crash: events may be missing")
        source = Source(source.name, source.text.replace("\0", " "), source.path, source.undecoded)
    return Recording(Chunk(source, skipped) if skipped else source, warnings)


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
