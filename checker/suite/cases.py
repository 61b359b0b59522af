"""Collects the tests that `comitia test` is asked for."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path

from ...model.config import holds_config
from ...model.diagnostics import InputError, did_you_mean
from ...model.files import is_file, is_folder, read_source
from ..results.check_result import Verdict
from ..targets.catalog import (
    MODELS,
    SUFFIX,
    CatalogModel,
    CatalogProof,
    CatalogSearch,
    Entry,
    Suite,
    bundled_protocols,
    find_suite,
)

QUICK_STATES = 5_000
QUICK_SECONDS = 5
MISNAMED = re.compile(r"(models?|suite|comitia)\.toml(\.txt)?", re.I)
CONFIG_KEYWORD = re.compile(r"\b(?:SPECIFICATION|INIT|NEXT|CONSTANTS?|INVARIANTS?|PROPERTY|PROPERTIES)\b")
"""Tells the configuration of a model from other .cfg files, such as setup.cfg."""


@dataclass(frozen=True)
class Case:
    """One test. `suite` is None for a configuration in a folder without `models.toml`."""

    entry: Entry
    place: tuple[str, int]
    suite: Suite | None = None

    @property
    def label(self) -> str:
        """The name in reports. It includes the kind, because a model and a search may share their name."""
        return f"{self.entry.KIND} {self.entry.name}"

    def matches(self, pattern: str) -> bool:
        name = self.entry.name
        return any(fnmatchcase(one, pattern) for one in (name, name.rpartition("/")[2], self.label))

    @property
    def is_quick(self) -> bool:
        """True if `--quick` selects the test. A test whose cost is not recorded counts as quick."""
        match self.entry:
            case entry if entry.quick is not None:
                return entry.quick
            case CatalogModel(default=False, generated=int(size)) | CatalogSearch(default=False, distinct=int(size)):
                return size <= QUICK_STATES
            case CatalogProof(seconds=seconds):
                return seconds <= QUICK_SECONDS
            case _:
                return True


@dataclass
class Collection:
    """The tests found so far, and the files beside them that look like tests but that no entry uses."""

    cases: list[Case] = field(default_factory=list)
    unlisted: list[Path] = field(default_factory=list)

    def add(self, text: str) -> None:
        """Add the tests of a folder and its subfolders, a protocol, or one name. Raise SpecError if there are none."""
        path = Path(text).parent if Path(text).name == MODELS and is_file(Path(text)) else Path(text)
        if is_folder(path):
            found = self._below(path)
        else:
            found = _cases(suite) if (suite := find_suite(text)) else []
        if not found:
            known = _cases(suite) if (suite := find_suite(str(path.parent))) else []
            found = [case for case in known if Path(case.entry.name).name == path.name]
            if not found and not is_folder(path):
                hint = did_you_mean(text, [*bundled_protocols(), *(case.entry.name for case in known)])
                raise InputError(f"no such folder, protocol or test: {text}", hint=hint)
        if not found:
            raise InputError(f"{text} has no {MODELS} and no .cfg file", hint="`comitia new FOLDER` creates a project")
        labels = {case.label for case in self.cases}
        self.cases += [case for case in found if case.label not in labels]

    def select(self, patterns: Sequence[str], *, is_quick: bool) -> list[int]:
        """Return the indices of the tests to run. Raise InputError if a pattern selects none."""
        chosen: set[int] = set()
        for pattern in patterns or ["*"]:
            matching = [index for index, case in enumerate(self.cases) if case.matches(pattern)]
            if not matching:
                names = (Path(case.entry.name).name for case in self.cases)
                raise InputError(f"no test matches {pattern}", hint=did_you_mean(pattern, names))
            if not (kept := [index for index in matching if self.cases[index].is_quick or not is_quick]):
                raise InputError(f"no quick test matches {pattern}", hint="omit --quick")
            chosen.update(kept)
        return sorted(chosen)

    def _below(self, root: Path) -> list[Case]:
        """Return the tests of all suites below a folder, and one for each configuration that lies outside them.

        A file that looks like a test must not be skipped silently. So a misnamed suite is an error, and a configuration
        that a suite does not list goes to `unlisted`.
        """
        folders = list(_folders(root, set()))
        suites = {one: suite for one in folders if os.path.lexists(one / MODELS) and (suite := find_suite(str(one)))}
        for path in (path for one in folders if one not in suites for path in one.iterdir()):
            if MISNAMED.fullmatch(path.name) and is_file(path) and "[[model]]" in read_source(path).text:
                raise InputError(f"{path} looks like a suite, but would not be run", hint=f"rename it to {MODELS}")
        cases = [case for suite in suites.values() for case in _cases(suite)]
        configured = (one for suite in suites.values() for one in (*suite.models, *suite.proofs))
        used = {one.target().config.resolve() for one in configured}
        for suite in suites.values():
            used.update((suite.folder / name).resolve() for name in suite.file.document.get("unused", ()))
        for config in (one for folder in folders for one in _configurations(folder) if one.resolve() not in used):
            if any(folder in suites for folder in config.parents):
                self.unlisted.append(config)
            else:
                cases.append(_plain_case(config))
        cores = (path for one in suites.values() if not one.is_bundled for path in one.folder.glob("code.toml"))
        self.unlisted += [path for path in cores if path.resolve() not in used]
        return cases


def _cases(suite: Suite) -> list[Case]:
    entries = (*suite.models, *suite.proofs, *suite.traces, *suite.searches)
    if not entries:
        raise InputError(f"{suite.folder / MODELS} lists no test")
    return [Case(one, (suite.file.source.name, suite.file.line(suite.address(one))), suite) for one in entries]


def _folders(folder: Path, seen: set[Path]) -> Iterator[Path]:
    """Yield a folder and those below it, except for hidden ones and installed packages."""
    seen.add(folder.resolve())
    yield folder
    for inner in sorted(folder.iterdir()):
        if inner.name.startswith(".") or inner.name in ("node_modules", "site-packages") or inner.suffix == ".toolbox":
            continue
        if is_folder(inner) and inner.resolve() not in seen:
            yield from _folders(inner, seen)


def _configurations(folder: Path) -> Iterator[Path]:
    """Yield the .cfg files of models, and the modules that hold their own configuration."""
    for path in sorted(one for one in folder.iterdir() if not one.name.startswith(".") and not is_folder(one)):
        if path.suffix == ".cfg":
            if is_file(path.with_suffix(SUFFIX)) or CONFIG_KEYWORD.search(read_source(path).text):
                yield path
        elif path.suffix == SUFFIX and "_TTrace_" not in path.name and holds_config(read_source(path)):
            yield path


def _plain_case(config: Path) -> Case:
    """Pair a configuration with the only module of its folder, or else with the module of its name."""
    modules = list(config.parent.glob(f"*{SUFFIX}"))
    module = modules[0] if len(modules) == 1 else config.with_suffix(SUFFIX)
    return Case(CatalogModel(str(config), str(module), str(config), Verdict.PASS), (str(config), 1))
