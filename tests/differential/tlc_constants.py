"""Evaluates constant expressions in TLC."""

from __future__ import annotations

import re
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from comitia.checker.commands.tlc_runner import _copy_modules, _run, installation
from comitia.model.diagnostics import InputError

CONSTANTS_MODULE = "Constants"
DEFAULT_EXTENDS = ("Integers", "Sequences", "FiniteSets", "Bags", "TLC")
UNEXPANDED = "<expression "
"""The text that TLC prints in place of a lazy value that it fails to expand."""


PRINTED = re.compile(r"^<<\s?(\d+),\s+(.*(?:\n +.*)*?)\s?>>$", re.MULTILINE)
LINE_BREAK = re.compile(r"\n +")


@dataclass(frozen=True, slots=True)
class TlcError:
    """An expression that TLC could not evaluate."""

    expression: str


def constants_module(expressions: Sequence[str], extends: Sequence[str] = DEFAULT_EXTENDS) -> str:
    """Return the text of a TLA+ module that prints the value of each expression.

    Expression number n is defined as `En`, and the definition `Pn` prints n together with its value.
    """
    lines = [f"---- MODULE {CONSTANTS_MODULE} ----", f"EXTENDS {', '.join(extends)}"]
    for number, expression in enumerate(expressions):
        lines.append(f"E{number} == {expression}")
        lines.append(f"P{number} == PrintT(<<{number}, TLCEval(E{number})>>)")
    return "\n".join([*lines, "====", ""])


def evaluate_constants(
    expressions: Sequence[str],
    extends: Sequence[str] = DEFAULT_EXTENDS,
    timeout_seconds: float | None = None,
    library: Sequence[Path] = (),
) -> list[str | TlcError]:
    """Evaluate constant expressions in one run of TLC, and return what it prints for each.

    `extends` must include the module TLC, and `library` lists further folders of modules. TLC evaluates all constant
    definitions at start-up and ignores those that fail, so one failure does not affect the others. Line breaks in TLC's
    output become spaces. TLC orders strings by their first appearance in the generated module (`constants_module`), so
    one expression can affect how another is printed. Raise InputError if that module does not parse, and
    subprocess.TimeoutExpired if TLC takes longer than `timeout_seconds`.
    """
    tlc = installation()
    with tempfile.TemporaryDirectory(prefix="comitia-tlc-") as scratch:
        folder = Path(scratch)
        for place in library:
            _copy_modules(place, folder)
        (folder / f"{CONSTANTS_MODULE}.tla").write_text(constants_module(expressions, extends), encoding="utf-8")
        (folder / f"{CONSTANTS_MODULE}.cfg").write_text("", encoding="utf-8")
        arguments = ["-workers", "1", "-metadir", str(folder / "meta"), CONSTANTS_MODULE]
        code, output = _run(tlc.command_in(folder, *arguments), folder, timeout_seconds)
    if code in (150, 151, 255) or "Starting..." not in output.partition("SANY finished")[2]:
        raise InputError(f"TLC cannot parse the expressions:\n{output}")
    printed = dict(_printed_values(output))
    return [
        TlcError(expression) if UNEXPANDED in printed.get(number, UNEXPANDED) else printed[number]
        for number, expression in enumerate(expressions)
    ]


def _printed_values(output: str) -> Iterator[tuple[int, str]]:
    """Yield the number and text of each printed value. TLC wraps long values, and indents the continuation lines."""
    for match in PRINTED.finditer(output):
        yield int(match[1]), LINE_BREAK.sub(" ", match[2]).strip()
