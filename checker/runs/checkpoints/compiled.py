"""Checkpoints of a compiled search, which the search itself writes and reads (`runtime/search/checkpoint.hpp`).

The file holds numbers that belong to the generated code. Its first line names them, so that other code can resume it:

    strings, layouts            determine the stored states and fingerprints, so the resumed search adopts them
    labels, coverage points     are mapped to the current numbers
    predicates                  are compared with the current ones

The search audits a sample of the restored states (`runtime/search/audit.hpp`). If something cannot be mapped, it audits
all of them and recomputes labels, coverage and violations. It starts again only if the audit finds a difference.
"""

from __future__ import annotations

import sys
from array import array
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ....model.diagnostics import InputError
from ....model.problem import Problem
from ....model.values.order import set_string_order
from ...compiled.driver.process import CheckpointArguments
from ...compiled.generate.unit import Unit
from ...compiled.optimise.layouts import Layouts
from ...engine import Checkpointing, Options
from ...interpreted.program import Program
from .header import (
    COMPILED,
    FILE,
    check_header,
    computed_strings,
    has_names,
    is_in_same_order,
    line_of,
    make_header,
    name_at,
    needs_full_audit,
    not_written,
    options_of,
    read_header,
    renumbering,
    restart_warning,
    warnings_about,
)
from .interpreted import literal_strings
from .stored_layouts import adopt_layouts, describe_layouts

WORD_BYTES = 8
GRAPH_OPTIONS = ("--dump", "--why")
"""The header sets both options whenever the file holds the behaviour graph, even if neither was given."""


def adopt_string_order(program: Program, folder: Path) -> None:
    """Number strings as a checkpoint does, unless that would reorder the strings of the specification.

    Call this before anything is evaluated. Raises InputError.
    """
    problem, header = program.problem, read_header(folder / FILE)
    check_header(header, folder / FILE, COMPILED, problem, {}, b"")
    stored = header["strings"]
    if not has_names(header):  # the older versions ordered computed strings arbitrarily
        stored = stored[: len(stored) - len(computed_strings(stored, problem))]
    adopted = list(dict.fromkeys([*stored, *problem.strings]))
    if is_in_same_order(literal_strings(program), adopted, problem.strings):
        set_string_order(adopted)


class Checkpoints:
    """The checkpoint settings of one compiled search. `records_graph` is True if it keeps the behaviour graph."""

    def __init__(
        self, checkpointing: Checkpointing, problem: Problem, options: Options, *, records_graph: bool
    ) -> None:
        self.checkpointing = checkpointing
        self.problem = problem
        self.records_graph = records_graph
        self.required = {**options_of(problem, options), "--fingerprint": options.fingerprint, "--why": True}
        """The options that the checkpoint to resume must have been written with."""
        self.options = self.required | dict.fromkeys(GRAPH_OPTIONS, records_graph)
        for name, is_given in zip(GRAPH_OPTIONS, (options.record_graph, options.why is not None), strict=True):
            if not is_given:
                del self.required[name]
        self.needs_hits = options.coverage or bool(problem.possible)
        self.warnings: list[str] = []
        self.lacks_hits = False
        """True if the coverage of the restored states is unknown. Only vacuity warnings are lost then."""
        self.creates_strings = False
        """True if the stored search evaluated in the interpreter's order, which allows it to create strings."""
        self._header: dict[str, Any] | None = None

    def restore(self) -> bool | None:
        """Read the header of the checkpoint to resume, and return whether its variables may have layouts.

        Return None if there is nothing to resume. Raises InputError.
        """
        if self.checkpointing.resume is None:
            return None
        path = self.checkpointing.resume / FILE
        header = self._header = read_header(path)
        check_header(header, path, COMPILED, self.problem, self.required, b"")
        self.creates_strings = header.get("ordered", False)
        return header["layouts"]

    @property
    def is_of_older_format(self) -> bool:
        """True if the search resumes a checkpoint of format 2 or 3, which does not name its labels and layouts."""
        return self._header is not None and not has_names(self._header)

    def adopt_layouts(self, layouts: Layouts) -> None:
        """Give the variables the layouts of the stored states."""
        if self._header is not None and has_names(self._header):
            adopt_layouts(layouts, self.problem, self._header["variables"], self._header["strings"])

    def saving(self, unit: Unit, *, packs: bool) -> CheckpointArguments:
        """Return the checkpoint arguments of the search process."""
        labels, points = [name_at(label.span, label.name) for label in unit.labels], _point_names(unit)
        checkpointing, resume, numbers = self.checkpointing, None, b""
        if self._header is not None and checkpointing.resume is not None:
            path = checkpointing.resume / FILE
            if _byte_order(self._header) != sys.byteorder or self.records_graph > self._header["options"]["--dump"]:
                self.restart()
            else:
                resume, numbers = path, self._renumbering(self._header, path, unit, labels, points)
                self.warnings = warnings_about(self._header, path)
        header = make_header(
            COMPILED,
            self.problem,
            self.options,
            byte_order=sys.byteorder,
            strings=unit.names,
            layouts=packs,
            ordered=unit.is_ordered,
            variables=describe_layouts(unit.layouts, self.problem),
            labels=labels,
            points=None if self.lacks_hits else points,
        )
        line = line_of(header)
        return CheckpointArguments(
            checkpointing.folder, checkpointing.minutes, line, resume, checkpointing.interruption, numbers
        )

    def _renumbering(
        self, header: Mapping[str, Any], path: Path, unit: Unit, labels: list[str], points: list[str]
    ) -> bytes:
        """Encode the `Renumbering` of `runtime/search/checkpoint.hpp`."""
        # Formats 2 and 3 do not name their labels. The child then compares the number of labels, and audits the rest.
        label_numbers = renumbering(header.get("labels", labels), labels)
        stored_points = header.get("points")
        if not has_names(header) and unit.is_ordered and self.needs_hits and not self.problem.possible:
            stored_points = points  # this search cannot be audited, and no verdict depends on its counts
        point_numbers = None if stored_points is None else renumbering(stored_points, points)
        recomputes = (
            label_numbers is None
            or (point_numbers is None and self.needs_hits)
            or not _has_same_strings(header, path, unit)
            or needs_full_audit(header, self.problem, has_graph=header["options"]["--dump"])
        )
        self.lacks_hits = point_numbers is None and not recomputes
        numbers = [*(label_numbers or range(len(labels))), *(point_numbers or range(len(points)))]
        return array("I", [recomputes, point_numbers is not None, *numbers]).tobytes()

    def restart(self) -> None:
        """Discard the checkpoint to resume, with a warning."""
        assert self.checkpointing.resume is not None
        self.warnings = [restart_warning(self.checkpointing.resume / FILE)]
        self.lacks_hits = False
        self._header = None

    def failure(self, reason: str) -> InputError:
        return not_written(self.checkpointing.folder, reason)


def _point_names(unit: Unit) -> list[str]:
    """Name the coverage points, in the order of their counters in the generated code."""
    if unit.coverage is None:
        return []
    points = unit.coverage.points.items()
    names = {point.index: name_at(point.node.span, point.action, *map(str, key[2:])) for key, point in points}
    return [names[index] for index in unit.points]


def _byte_order(header: Mapping[str, Any]) -> str:
    return header["byte_order"] if has_names(header) else header["translation"].partition("-")[0]


def _has_same_strings(header: Mapping[str, Any], path: Path, unit: Unit) -> bool:
    """Return whether the stored strings, including those made at run time, certainly keep their numbers."""
    stored = header["strings"]
    if _has_made_names(path):
        return unit.names == stored and (has_names(header) or unit.is_ordered)
    return unit.names[: len(stored)] == stored


def _has_made_names(path: Path) -> bool:
    """Return whether the stored search created strings. Their count is the second word after the header."""
    with path.open("rb") as file:
        file.readline()
        return any(file.read(2 * WORD_BYTES)[WORD_BYTES:])
