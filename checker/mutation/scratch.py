"""Keeps the files that mutants write away from the user's files, and from other mutants."""

from __future__ import annotations

import os
import shutil
from collections.abc import Sequence
from pathlib import Path
from tempfile import mkdtemp

from ...model.diagnostics import EvaluationError
from ...model.values.core import Value
from ..interpreted.library.files import Files


class ScratchFiles(Files):
    """File operators with which each process writes to its own copies below `scratch`, and reads those back."""

    def __init__(self, files: Files, scratch: Path) -> None:
        super().__init__(files.folder, files.hashes, files._journal)
        self._scratch = scratch
        self._copies: dict[str, tuple[int, Path]] = {}

    def resolve(self, path: str) -> Path:
        copy = self._copies.get(os.path.realpath(path))
        return super().resolve(path) if copy is None else copy[1]

    def write_all(self, operator: str, name: str, texts: Sequence[str], mode: str, encoding: str = "utf-8") -> Value:
        key = os.path.realpath(name)
        owner, current = self._copies.get(key, (0, Path(name)))
        if owner != os.getpid():
            try:
                copy = Path(mkdtemp(dir=self._scratch), "output")
                if mode != "w" and os.path.isfile(current):
                    shutil.copyfile(current, copy)
            except OSError as error:
                raise EvaluationError(f"{operator}: cannot copy {name}: {error.strerror}") from error
            self._copies[key] = os.getpid(), copy
        return super().write_all(operator, str(self._copies[key][1]), texts, mode, encoding)
