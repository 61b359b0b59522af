"""Translates PlusCal with the command line and the messages of the official translator (the class pcal.trans)."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ...model.diagnostics import InputError, SpecError
from ...model.editable_file import EditableFile
from ...model.files import read_data
from ...model.pluscal.algorithm import find_algorithm
from ...model.pluscal.options import OPTIONS, Options, read_options
from ...model.pluscal.rewriting import rewrite
from ...model.source import Source
from ...model.writing import open_output
from ..commands.output import naming_errors, write_output
from .jvm import Jvm, version_line
from .sany import description

FAILED = 255
NO_ALGORITHM = "Beginning of algorithm string --algorithm not found."
"""The VS Code extension runs the translator on every module, and ignores the error with this text."""


def run(arguments: Sequence[str], _jvm: Jvm) -> int:
    """Translate the file that is named last, and return the exit code."""
    print(f"pcal.trans ({version_line()})")
    try:
        if not arguments or arguments[-1].startswith("-"):
            raise InputError("No input file specified")
        _translate(Path(arguments[-1].removesuffix(".tla") + ".tla"), arguments[:-1])
    except SpecError as error:
        print(f"\nUnrecoverable error:\n -- {'; '.join(description(error).splitlines())}")
        if error.span is not None and error.span.source.path is not None:
            print(f"    line {error.span.line}, column {error.span.column}.")
        return FAILED
    return 0


def _translate(path: Path, flags: Sequence[str]) -> None:
    data = read_data(path)
    file = EditableFile(path, data)
    if find_algorithm(file.source) is None:
        raise InputError(NO_ALGORITHM)
    options, words = _options(file.source, flags)
    result = rewrite(file.source, options)
    print("Parsing completed.", *(f"Warning: {text}" for text in result.warnings), "Translation completed.", sep="\n")
    if result.state != "current":
        if "noold" not in words:
            with naming_errors(path.with_suffix(".old")), open_output(path.with_suffix(".old")) as backup:
                backup.write(data)
        with naming_errors(path):
            file.replace_lines(result.lines, result.text)
        print(f"New file {path} written.")
    config = path.with_suffix(".cfg")
    if "nocfg" not in words and not config.exists():
        lines = ["SPECIFICATION Spec\n"]
        lines += ["CONSTANT defaultInitValue = defaultInitValue\n"] * ("CONSTANT defaultInitValue" in result.text)
        lines += ["PROPERTY Termination\n"] * options.checks_termination
        write_output(config, [*lines, "\\* Add statements after this line.\n"])
        print(f"New file {config} written.")


def _options(source: Source, flags: Sequence[str]) -> tuple[Options, list[str]]:
    """Combine the options in a file with those of the command line. Also return their words, without dashes."""
    options, stated = read_options(source), OPTIONS.search(source.text)
    words = [word.removeprefix("-") for word in (*(stated[1].replace(",", " ").split() if stated else ()), *flags)]
    if flags:
        options = read_options(Source("the command line", f"PlusCal options ({' '.join(words)})"))
    return options, words
