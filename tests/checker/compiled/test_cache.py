"""The compiler cache returns a file only if it is intact and, for a program, executable."""

from __future__ import annotations

import tempfile
from pathlib import Path

import pytest
from comitia.checker.compiled.toolchain import cache as compiler_cache
from comitia.checker.compiled.toolchain.cache import PROGRAM, find_or_make
from comitia.model.caching import CACHE_VARIABLE

CONTENT = b"#!/bin/sh\nexit 0\n"


class Maker:
    """Stands in for the compiler: writes a small program, and counts how often it is called."""

    def __init__(self) -> None:
        self.made = 0

    def __call__(self, place: Path, folder: Path) -> None:
        self.made += 1
        (folder / "beside").write_text("a scratch file")
        place.write_bytes(CONTENT)
        place.chmod(0o755)


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path / "cache"


def test_an_intact_file_is_built_once(cache: Path) -> None:
    make = Maker()
    first = find_or_make("key", PROGRAM, make)
    assert find_or_make("key", PROGRAM, make) == first
    assert (make.made, list(cache.iterdir())) == (1, [first])
    assert find_or_make("another", PROGRAM, make) != first


@pytest.mark.parametrize(
    "damaged",
    [b"", CONTENT[:-1], CONTENT.replace(b"0", b"1"), CONTENT + b"\0"],
    ids=["empty", "truncated", "a bit", "longer"],
)
def test_a_damaged_file_is_rebuilt(cache: Path, damaged: bytes) -> None:
    make = Maker()
    path = find_or_make("key", PROGRAM, make)
    path.write_bytes(damaged)
    again = find_or_make("key", PROGRAM, make)
    assert (make.made, again.read_bytes(), list(cache.iterdir())) == (2, CONTENT, [again])


def test_a_program_that_is_not_executable_is_rebuilt(cache: Path) -> None:
    make = Maker()
    find_or_make("key", PROGRAM, make).chmod(0o644)
    assert find_or_make("key", PROGRAM, make).stat().st_mode & 0o111
    assert make.made == 2


def test_two_processes_may_build_the_same_file(cache: Path) -> None:
    make = Maker()

    def make_twice(place: Path, folder: Path) -> None:
        find_or_make("key", PROGRAM, make)
        make(place, folder)

    path = find_or_make("key", PROGRAM, make_twice)
    assert (make.made, path.read_bytes(), list(cache.iterdir())) == (2, CONTENT, [path])


def test_an_unusable_cache_falls_back_to_a_temporary_folder(
    cache: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache.write_text("a file where a folder should be")
    make = Maker()
    path = find_or_make("key", PROGRAM, make)
    assert path.parent.parent == tmp_path
    assert path.parent.stat().st_mode & 0o077 == 0
    assert (find_or_make("key", PROGRAM, make), make.made) == (path, 1)
    monkeypatch.setattr(compiler_cache, "ROOM_BYTES", 1 << 62)  # simulate a full disk
    with pytest.raises(OSError, match="no folder where a program can be written and run"):
        find_or_make("another", PROGRAM, make)


def test_a_temporary_folder_that_others_can_write_to_is_not_used(cache: Path, tmp_path: Path) -> None:
    cache.write_text("")
    make = Maker()
    folder = find_or_make("key", PROGRAM, make).parent
    folder.chmod(0o777)
    with pytest.raises(OSError, match="no folder"):
        find_or_make("key", PROGRAM, make)
