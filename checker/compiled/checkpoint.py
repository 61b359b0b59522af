"""Checkpoints of a compiled search, which the search itself writes and reads (`runtime/checkpoint.hpp`).

Numbers and fingerprints in the file are those of the C++ that wrote it, which depends on the names that were known
when it was made, and on whether variables have layouts: so both are in the first line too. Where the C++ has changed
since (another version of comitia), a plain search goes on if it knows the states of the file by the same numbers, which
it tests; it gives no vacuity warnings, since what was recorded for them has no place in the new code. A search that
counts more than that (coverage, _POSSIBLE, the graph of states, registers) starts again.
"""

from __future__ import annotations

import hashlib
import sys
from pathlib import Path
from typing import Any

from ...model.diagnostics import InputError
from ...model.problem import Problem
from ...model.values.order import rank_of
from ..checkpoint import (
    FILE,
    begins_anew,
    check_header,
    line_of,
    make_header,
    not_written,
    options_of,
    read_header,
    warnings_about,
)
from ..engine import Checkpointing, Options
from .build import runtime_digest
from .process import Saving
from .translation import Translation
from .unit import Unit

ENGINE = "compiled"
WORD_BYTES = 8


class Checkpoints:
    """The checkpoint of one search: `records_graph` tells whether that keeps the behaviour graph."""

    def __init__(
        self, checkpointing: Checkpointing, problem: Problem, options: Options, *, records_graph: bool
    ) -> None:
        self.checkpointing = checkpointing
        self.problem = problem
        self.options = {
            **options_of(problem, options),
            "--fingerprint": options.fingerprint,
            "--dump": records_graph,
            "--why": records_graph,
        }
        self.warnings: list[str] = []
        self.is_of_other_code = False
        """Whether the C++ that wrote the checkpoint to go on from was another."""
        self._header: dict[str, Any] | None = None

    def restore(self) -> bool | None:
        """What is to be known before the problem is translated: names, and whether variables have layouts.

        None where there is nothing to go on from. Raises InputError.
        """
        if self.checkpointing.resume is None:
            return None
        path = self.checkpointing.resume / FILE
        header = read_header(path)
        check_header(header, path, ENGINE, self.problem, self.options, b"")
        for name in header["strings"]:
            rank_of(name)
        self._header = header
        return header["layouts"]

    def saving(self, unit: Unit, translation: Translation, *, packs: bool) -> Saving:
        """What the search is told."""
        digest = hashlib.sha256(f"{translation.text}\0{runtime_digest()}".encode()).hexdigest()
        made_by = f"{sys.byteorder}-endian {digest}"
        resume = None
        if self._header is not None and self.checkpointing.resume is not None:
            resume = self.checkpointing.resume / FILE
            self.is_of_other_code = self._header["translation"] != made_by
            if self.is_of_other_code and not self._has_same_numbers(unit, resume):
                self.begin_anew()
                resume = None
            else:
                self.warnings = warnings_about(self._header, resume)
        header = make_header(ENGINE, self.problem, self.options, strings=unit.names, layouts=packs, translation=made_by)
        checkpointing = self.checkpointing
        return Saving(checkpointing.folder, checkpointing.minutes, line_of(header), resume, checkpointing.interruption)

    def _has_same_numbers(self, unit: Unit, path: Path) -> bool:
        """Whether other code may have numbered states as this unit does; the search tests the rest."""
        assert self._header is not None
        if not self._header["translation"].startswith(f"{sys.byteorder}-endian"):
            return False
        if (
            unit.is_ordered
            or self.problem.possible
            or any(self.options[name] for name in ("--coverage", "--dump", "--why"))
        ):
            return False
        known = self._header["strings"]
        return unit.names == known or (unit.names[: len(known)] == known and not _has_made_names(path))

    def begin_anew(self) -> None:
        """Leave what the file has, and say so."""
        assert self.checkpointing.resume is not None
        self.warnings = [begins_anew(self.checkpointing.resume / FILE)]
        self.is_of_other_code = False
        self._header = None

    def failure(self, reason: str) -> InputError:
        return not_written(self.checkpointing.folder, reason)


def _has_made_names(path: Path) -> bool:
    """Whether strings were made while the search ran; their number is the second word behind the first line."""
    with path.open("rb") as file:
        file.readline()
        return any(file.read(2 * WORD_BYTES)[WORD_BYTES:])


def writer_of(folder: Path) -> str:
    """The engine that wrote the checkpoint of a folder. Raises InputError."""
    return str(read_header(folder / FILE).get("engine"))
