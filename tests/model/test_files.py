"""Tests that every supported encoding and line ending decodes to the same text, with correct positions."""

from __future__ import annotations

import codecs
from pathlib import Path

import pytest
from comitia.model.diagnostics import InputError
from comitia.model.files import decode, read_source

TEXT = 'x == "Zürich ∧"\ny == 2\n'


@pytest.mark.parametrize(
    "data",
    [
        TEXT.encode(),
        codecs.BOM_UTF8 + TEXT.encode(),
        TEXT.encode("utf-16"),
        TEXT.encode("utf-16-le"),
        TEXT.encode("utf-16-be"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
        TEXT.encode("utf-32"),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace("\n", "\r").encode(),
    ],
)
def test_all_encodings_give_the_same_text(data: bytes, tmp_path: Path) -> None:
    path = tmp_path / "M.tla"
    path.write_bytes(data)
    source = read_source(path)
    assert (source.text, source.name, source.path) == (TEXT, str(path), path)
    assert source.line(2) == "y == 2"
    assert not source.undecoded


def test_invalid_utf_8_bytes_are_read_as_windows_1252() -> None:
    source = decode(b"\\* d\xe9j\xe0\r\n" + 'x == "é"'.encode() + b" \\* \x80\x81", "M.tla")
    assert source.text == '\\* déjà\nx == "é" \\* €\x81'
    places = [source.place(offset) for offset in source.undecoded]
    assert [(place.line, place.column) for place in places] == [(1, 5), (1, 7), (2, 13), (2, 14)]


def test_damaged_utf_16_is_an_error_that_names_the_line() -> None:
    with pytest.raises(InputError, match=r"line 2 of M.tla is not valid UTF-16"):
        decode("a\nb".encode("utf-16") + b"\x00\xd8", "M.tla")


def test_the_original_line_endings_are_kept() -> None:
    assert decode(b"a\r\nb", "M.tla").saved == "a\r\nb"
