"""Reads the options that a command line gives to Java itself, before the name of the tool."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path

from ....model.diagnostics import InputError
from ....model.structs import Struct
from .flags import integer, unsupported

CLASS_PATH = ("-cp", "-classpath", "--class-path")
WITH_VALUE = (*CLASS_PATH, "--add-opens", "--add-exports", "--add-modules")
WITHOUT_VALUE = re.compile(r"-[DX].+|--(add-\w+|class-path)=.*|-(ea|da|(en|dis)ableassertions|verbose)(:.*)?|-server")
TIME_LIMIT = "tlc2.TLC.stopAfter"
REFUSED_PROPERTIES = (
    "tlc2.output.MP.warning2error",
    "tlc2.overrides.TLCOverrides",
    "tlc2.tool.Simulator.rl",
    "tlc2.tool.Simulator.rlaction",
    "tlc2.tool.impl.ModelConfig.nosymmetry",
)
"""The system properties that change TLC's result, and whose meaning Comitia cannot give."""


class Jvm(Struct):
    """Java's system properties (`-Dname=value`), and the folders in which TLC would look for modules."""

    properties: dict[str, str]
    library: tuple[Path, ...]

    def time_limit(self) -> int | None:
        """Return the seconds after which to stop a check. Raise InputError if a property cannot be honoured."""
        for name in REFUSED_PROPERTIES:
            if self.properties.get(name, "false") != "false":
                raise unsupported(f"-D{name}")
        text = self.properties.get(TIME_LIMIT, "-1")
        return None if text == "-1" else integer(f"-D{TIME_LIMIT}", text, 1, 1 << 30)


def split_jvm_options(arguments: Sequence[str]) -> tuple[Jvm, list[str]]:
    """Read Java's options at the start of the arguments, and return them and the remaining arguments."""
    rest, properties, class_path = list(arguments), dict[str, str](), os.environ.get("CLASSPATH", "")
    while rest and (rest[0] in WITH_VALUE or WITHOUT_VALUE.fullmatch(rest[0])):
        option = rest.pop(0)
        if option in WITH_VALUE:
            if not rest:
                raise InputError(f"{option} needs a value")
            value = rest.pop(0)
            class_path = value if option in CLASS_PATH else class_path
        elif option.startswith("--class-path="):
            class_path = option.partition("=")[2]
        elif option.startswith("-D"):
            name, _, properties[name] = option[2:].partition("=")
    entries = [*properties.get("TLA-Library", "").split(os.pathsep), *class_path.split(os.pathsep)]
    return Jvm(properties, tuple(Path(entry) for entry in entries if os.path.isdir(entry))), rest


def version_line() -> str:
    from importlib.metadata import version  # slow to import

    return f"TLC2 Version 2 (Comitia {version('comitia')})"
