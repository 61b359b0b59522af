"""Refuses a specification whose operators TLC would take from a user's Java class.

The TLA+ definition of such an operator is often a placeholder, such as TRUE. Evaluating it would give a pass that
means nothing, so the user must say that the definitions are meant.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable, Iterator
from pathlib import Path

from ...model.diagnostics import InputError
from ...model.modules.library import standard_text
from ...model.semantics.resolved import ResolvedModule

VARIABLE = "COMITIA_IGNORE_JAVA"
PACKAGES = ("", "tlc2/module/", "tlc2/overrides/")
"""The places in a folder or a jar in which a class that is named like a module overrides its operators."""
TLC = "tlc2/TLC.class"
INDEX = "tlc2/overrides/TLCOverrides.class"
"""The class through which TLC finds further overrides. Their names are free; an annotation names the module."""
ANNOTATIONS = (b"Ltlc2/overrides/TLAPlusOperator;", b"Ltlc2/overrides/Evaluation;", b"Ltlc2/overrides/TLAPlusCallable;")


def refuse_java_classes(module: ResolvedModule, class_path: Iterable[Path] = ()) -> None:
    """Raise InputError if a Java class overrides one of the modules, unless `COMITIA_IGNORE_JAVA` names that module.

    Classes are looked for beside the modules, in `class_path`, and in `$CLASSPATH`. Those of the standard and community
    modules do not count, because Comitia implements their operators itself.
    """
    ignored = os.environ.get(VARIABLE, "").split(",")
    paths = [source.path for source in module.sources if source.path is not None]
    names = [path.stem for path in paths if path.stem not in ignored and standard_text(path.stem) is None]
    inherited = [Path(entry) for entry in os.environ.get("CLASSPATH", "").split(os.pathsep) if entry]
    for entry in dict.fromkeys([*(path.parent for path in paths if path.stem in names), *class_path, *inherited]):
        for name, place in _classes(entry, names):
            setting = ",".join(filter(None, [*ignored, name]))
            raise InputError(
                f"TLC would take operators of module {name} from {place}, but Comitia cannot run Java",
                hint=f"if their TLA+ definitions are complete, set {VARIABLE}={setting}",
            )


def _classes(entry: Path, names: list[str]) -> Iterator[tuple[str, Path]]:
    """Yield each of the modules that has a class in an entry of the class path, with the place of the class."""
    if entry.name == "*":  # Java's wildcard for the jars of a folder
        for jar in sorted(entry.parent.glob("*.jar")):
            yield from _classes(jar, names)
    elif entry.suffix == ".jar":
        import zipfile  # only here, since it slows the start of every command

        if zipfile.is_zipfile(entry):  # scripts name jars that need not exist
            with zipfile.ZipFile(entry) as jar:
                files = set(jar.namelist())
                if TLC not in files:  # TLC's own classes are not the user's
                    yield from _overrides(entry, files, jar.read, names)
    else:
        paths = (path for package in PACKAGES for path in (entry / package).glob("*.class"))
        files = {path.relative_to(entry).as_posix() for path in paths}
        yield from _overrides(entry, files, lambda file: (entry / file).read_bytes(), names)


def _overrides(
    entry: Path, files: Collection[str], read: Callable[[str], bytes], names: list[str]
) -> Iterator[tuple[str, Path]]:
    """Find the classes among the `files` of a folder or a jar that are named like a module, or annotated with one."""
    for file in sorted(files):
        package, _, base = file.rpartition("/")
        if not base.endswith(".class") or (package and f"{package}/" not in PACKAGES):
            continue
        code = read(file) if INDEX in files else b""
        is_annotated = any(annotation in code for annotation in ANNOTATIONS)
        for name in names:
            # A class file stores a string as the tag 1, its length in two bytes, and its text.
            constant = b"\x01" + len(name).to_bytes(2, "big") + name.encode()
            if base == f"{name}.class" or (is_annotated and constant in code):
                yield name, entry / file
