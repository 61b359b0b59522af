"""Finds the lines of a repository's scripts and documents that name a configuration together with a module.

The files are only read as text. Variables and loops of scripts are not followed.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile
from operator import eq
from pathlib import Path
from typing import NamedTuple

from ...model.diagnostics import InputError
from ...model.files import read_source
from ..targets.catalog import SUFFIX

SCRIPT = re.compile(r"[^.]+|.*\.(?:sh|bash|mk|just|py|ps1|bat|cmd|ya?ml|nix|md|rst|txt|adoc|cfg|tla)", re.I)
"""Matches the name of a file that may say how to run a model."""
MAX_BYTES = 1 << 20
LINE = re.compile(r"(?:.*\\\n)*.*\n?")
"""Matches a line with those that continue it."""
SEPARATOR = re.compile(r"&&|;|\|\|")
VARIABLE = re.compile(r"\$[({]?\w+[)}]?")
WORD = re.compile(r"[\w./+$-]*[\w$]")
RUNS_TLC = re.compile(r"\btlc\b|\btlc2\.TLC\b|tla2tools\.jar\s+-|\$[({]?TLC\b")


class Mention(NamedTuple):
    """A line that names a configuration and these modules."""

    modules: tuple[Path, ...]
    place: str
    is_command: bool
    """True if the line checks its only module with the configuration. False if it may be prose."""
    allows_deadlock: bool


def common_length(first: Sequence[str], second: Sequence[str]) -> int:
    """Count the items with which two sequences begin alike."""
    return sum(1 for _ in takewhile(bool, map(eq, first, second)))


def distance(file: Path, other: Path) -> int:
    """Count the steps up from the folder of `file` to a folder above `other`, and one for any way down from there."""
    common = common_length(file.parent.parts, other.parent.parts)
    return len(file.parent.parts) - common + (len(other.parent.parts) > common)


def find_mentions(files: Iterable[Path], configs: Sequence[Path], modules: Sequence[Path]) -> dict[Path, list[Mention]]:
    """Return the lines of `files` that mention each configuration."""
    names, found = _Names([*configs, *modules]), defaultdict[Path, list[Mention]](list)
    for script in files:
        for number, text in _commands(script):
            words, flags = _words(text), set(re.findall(r"(?<![\w-])--?(config|deadlock)\b", text))
            runs_tlc = bool(RUNS_TLC.search(text))
            named = [one for word in words if word.endswith(".cfg") and (one := names.find(word, script))]
            if not any(word.endswith(".cfg") for word in words) and "config" not in flags:
                if script.suffix == ".cfg":
                    named = [script]  # a comment in a configuration is about that configuration
                elif runs_tlc and len(only := names.modules(words, script)) == 1:
                    named = [only[0].with_suffix(".cfg")]
            for config in named:
                if beside := names.modules(words, script, config):
                    is_command = len(beside) == len(named) == 1 and (runs_tlc or "config" in flags)
                    found[config].append(Mention(beside, f"{script}:{number}", is_command, "deadlock" in flags))
    return dict(found)


def _commands(script: Path) -> Iterator[tuple[int, str]]:
    """Yield each command or line that may be about a model, with its line number."""
    if not SCRIPT.fullmatch(script.name) or not os.path.isfile(script) or os.path.getsize(script) > MAX_BYTES:
        return
    try:
        text = read_source(script).text
    except InputError:
        return  # it is no text, or private; the pairing then rests on the models alone
    number = 1
    for line in LINE.findall(text) if ".cfg" in text or SUFFIX in text or RUNS_TLC.search(text) else ():
        yield from ((number, command) for command in SEPARATOR.split(line))
        number += line.count("\n")


def _words(text: str) -> list[str]:
    """Split a line into words, and add the suffix that TLC lets one omit after `-config`."""
    words = WORD.findall(re.sub(r"(?<=\w)\\(?=\w)", "/", VARIABLE.sub("$", text)))
    pairs = zip(["", *words], words, strict=False)
    return [word.removesuffix(".cfg") + ".cfg" if before in ("-config", "--config") else word for before, word in pairs]


class _Names:
    """Resolves the paths in a script, whose working directory is not known."""

    def __init__(self, paths: Iterable[Path]) -> None:
        self._by_name = defaultdict[str, list[Path]](list)
        for path in dict.fromkeys(paths):
            self._by_name[path.name].append(path)

    def find(self, word: str, script: Path, config: Path | None = None) -> Path | None:
        """Return the file whose path ends most like `word`, and then the nearest. Return None if that leaves two."""
        parts, beside = Path(word).parts, Path(os.path.normpath(script.parent / word))

        def rank(path: Path) -> tuple[int, bool, int]:
            common = common_length(parts[::-1], path.parts[::-1])
            return -common, path != beside and config is None, distance(config or script, path)

        best = sorted(self._by_name.get(parts[-1], ()), key=rank)[:2] if parts else []
        return best[0] if len(best) == len(set(map(rank, best))) > 0 else None

    def modules(self, words: Sequence[str], script: Path, config: Path | None = None) -> tuple[Path, ...]:
        """Return the modules that a line names with their suffix, or else without it."""
        files = [word for word in words if word.endswith(SUFFIX)] or [word + SUFFIX for word in words]
        return tuple(dict.fromkeys(filter(None, (self.find(word, script, config) for word in files))))
