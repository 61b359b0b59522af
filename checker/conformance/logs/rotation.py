"""Orders the files that log rotation made of one log, such as `app.log.2.gz`, `app.log.1` and `app.log`."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from pathlib import Path

from ....model.diagnostics import TraceError

ROTATED = re.compile(r"(?P<current>.+?)(?:\.(?P<age>\d{1,5})|[.-](?P<date>\d{4}-?\d\d-?\d\d[\dT_-]*))(?:\.gz)?")
"""Matches the names that logrotate and Python's logging give to old files. A higher number means an older file."""
DIGITS = re.compile(r"(\d+)")


def origin_of(path: Path) -> Path | None:
    """Return the log that `path` was rotated out of, judging only by its name. That log may not exist."""
    match = ROTATED.fullmatch(path.name)
    return None if match is None or not match["current"].strip(".") else path.with_name(match["current"])


def current_of(path: Path) -> Path | None:
    """Return the log that `path` was rotated out of, or None if it has no such name or that log does not exist."""
    current = origin_of(path)
    return current if current is not None and current.is_file() else None


def has_skipped_file(current: Path, read: os.stat_result) -> bool:
    """Test whether another file was rotated out of the log `current` after the file that has the status `read`."""
    older = [path for path in sorted(current.parent.iterdir(), key=_natural) if current_of(path) == current]
    numbered = [path for path in older if (match := ROTATED.fullmatch(path.name)) and match["age"]]
    superseded = [*numbered[1:], *[path for path in older if path not in numbered][:-1]]
    return any(path.exists() and os.path.samestat(path.stat(), read) for path in superseded)


def rotations(paths: Iterable[Path]) -> list[list[Path]]:
    """Group files into logs, each with its oldest file first. The logs are sorted by name, with numbers by value.

    Raises TraceError if the order of a log's files is unknown, or if one of them is missing.
    """
    paths = sorted(paths, key=_natural)
    older: dict[Path, list[Path]] = {}
    for path in paths:
        current = current_of(path)
        if current is not None and current in paths:
            older.setdefault(current, []).append(path)
        else:
            older.setdefault(path, [])
    return [[*_oldest_first(files), current] for current, files in older.items()]


def _natural(path: Path) -> list[str | int]:
    return [int(part) if index % 2 else part for index, part in enumerate(DIGITS.split(path.name))]


def _oldest_first(files: list[Path]) -> list[Path]:
    ages = [int(match["age"]) for path in files if (match := ROTATED.fullmatch(path.name)) and match["age"]]
    if not ages:
        return files
    first = min(ages[0], 1)
    if ages != list(range(first, first + len(files))):
        raise TraceError(
            "the rotated files of a log are incomplete or cannot be ordered",
            expected="consecutive numbers from 1, or only dates",
            got=", ".join(map(str, files)),
        )
    return files[::-1]
