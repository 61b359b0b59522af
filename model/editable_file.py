"""Replaces lines of a user's file, and keeps its encoding, its line endings and all its other bytes."""

from __future__ import annotations

import os
from itertools import count
from json import detect_encoding
from pathlib import Path

from .files import decode
from .source import LINE_END
from .writing import open_output

BYTE_ORDER_MARKS = {
    b"\xff\xfe\0\0": "utf-32-le",
    b"\0\0\xfe\xff": "utf-32-be",
    b"\xff\xfe": "utf-16-le",
    b"\xfe\xff": "utf-16-be",
}


class EditableFile:
    """A file with the content `data`. The constructor raises InputError if that cannot be decoded."""

    def __init__(self, path: Path, data: bytes) -> None:
        self.path = path
        self._data = data
        self.source = decode(data, str(path), path)
        # With these encodings, a byte-order mark is decoded as a character, and so is written back.
        marked = (encoding for mark, encoding in BYTE_ORDER_MARKS.items() if data.startswith(mark))
        self._encoding = next(marked, detect_encoding(data) if b"\0" in data[:4] else "utf-8")
        self._text = data.decode(self._encoding, "surrogateescape")

    def back_up(self) -> Path:
        """Save the content beside the file as `M.old`, or as `M.old2` and so on if that exists. Raises OSError."""
        names = (self.path.with_suffix(f".old{number if number > 1 else ''}") for number in count(1))
        backup = next(name for name in names if not os.path.lexists(name))
        with open_output(backup, is_durable=True) as file:
            file.write(self._data)
        return backup

    def replace_lines(self, lines: range, text: str) -> None:
        """Write the file with `text` in place of the lines with these numbers, counted from 1. Raises OSError."""
        ends = list(LINE_END.finditer(self._text))
        starts = [int(self._text.startswith("\ufeff")), *(end.end() for end in ends)]
        self._replace(starts[lines.start - 1], starts[lines.stop - 1], text)

    def replace_text(self, text: str) -> None:
        """Write the file with `text` in place of all its lines. Raises OSError."""
        self._replace(int(self._text.startswith("\ufeff")), len(self._text), text)

    def _replace(self, start: int, stop: int, text: str) -> None:
        end = LINE_END.search(self._text)
        whole = self._text[:start] + text.replace("\n", end[0] if end else "\n") + self._text[stop:]
        with open_output(self.path, is_durable=True) as file:
            file.write(whole.encode(self._encoding, "surrogateescape"))
