"""What a compiler made is taken from the cache only where it is whole, and can be run."""

from __future__ import annotations

import tempfile
from pathlib import Path

import pytest
from comitia.checker.compiled.toolchain import cache as kept
from comitia.checker.compiled.toolchain.cache import PROGRAM, find_or_make
from comitia.model.caching import CACHE_VARIABLE

CONTENT = b"#!/bin/sh\nexit 0\n"


class Maker:
    """Makes a program, and counts how often."""

    def __init__(self) -> None:
        self.made = 0

    def __call__(self, place: Path, folder: Path) -> None:
        self.made += 1
        (folder / "beside").write_text("what is written on the way")
        place.write_bytes(CONTENT)
        place.chmod(0o755)


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path / "cache"


def test_what_is_whole_is_made_once(cache: Path) -> None:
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
def test_what_is_damaged_is_made_again(cache: Path, damaged: bytes) -> None:
    make = Maker()
    path = find_or_make("key", PROGRAM, make)
    path.write_bytes(damaged)
    again = find_or_make("key", PROGRAM, make)
    assert (make.made, again.read_bytes(), list(cache.iterdir())) == (2, CONTENT, [again])


def test_what_cannot_be_run_is_made_again(cache: Path) -> None:
    make = Maker()
    find_or_make("key", PROGRAM, make).chmod(0o644)
    assert find_or_make("key", PROGRAM, make).stat().st_mode & 0o111
    assert make.made == 2


def test_another_process_may_make_the_same_meanwhile(cache: Path) -> None:
    make = Maker()

    def make_twice(place: Path, folder: Path) -> None:
        find_or_make("key", PROGRAM, make)
        make(place, folder)

    path = find_or_make("key", PROGRAM, make_twice)
    assert (make.made, path.read_bytes(), list(cache.iterdir())) == (2, CONTENT, [path])


def test_a_cache_that_cannot_hold_programs_gives_way_to_a_temporary_folder(
    cache: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache.write_text("a file where a folder should be")
    make = Maker()
    path = find_or_make("key", PROGRAM, make)
    assert path.parent.parent == tmp_path
    assert path.parent.stat().st_mode & 0o077 == 0
    assert (find_or_make("key", PROGRAM, make), make.made) == (path, 1)
    monkeypatch.setattr(kept, "ROOM_BYTES", 1 << 62)  # as on a full disk
    with pytest.raises(OSError, match="no folder where a program can be written and run"):
        find_or_make("another", PROGRAM, make)


def test_a_temporary_folder_that_others_can_write_to_is_not_used(cache: Path, tmp_path: Path) -> None:
    cache.write_text("")
    make = Maker()
    folder = find_or_make("key", PROGRAM, make).parent
    folder.chmod(0o777)
    with pytest.raises(OSError, match="no folder"):
        find_or_make("key", PROGRAM, make)
