"""Tests that the modules bundled with Comitia load, and define every operator of TLC's and the community modules."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.model.diagnostics import SemanticError
from comitia.model.files import read_source
from comitia.model.modules.library import STANDARD_FOLDER
from comitia.model.modules.loader import load_module
from comitia.model.semantics.operators import BUILT_IN_MODULES, CANONICAL_SYMBOLS, EXPORTS
from comitia.model.syntax import tree
from comitia.model.syntax.parser import parse_module

from .support import write_modules

TEXTS = sorted(STANDARD_FOLDER.glob("*.tla"))
INTERNAL_PREFIX = "_"
"""Modules with this prefix are internal to TLC: its options load them, but specifications do not."""
FOR_PROOFS_ALONE = {
    "SequencesExtTheorems": {
        *("StrictPrefixesDetermineDef", "StrictSuffixesDetermineDef"),
        *("TailInductiveDefHypothesis", "TailInductiveDefConclusion"),
        *("FrontInductiveDefHypothesis", "FrontInductiveDefConclusion"),
    },
}
"""Operators that are only used to state theorems. They have unbounded quantifiers and cannot be evaluated."""
THEOREMS_PROVED = "_proofs"
"""The suffix of a module that holds the proofs of another module's theorems."""


def definitions(path: Path) -> dict[str, int]:
    """Map each operator that a module file exports to its arity."""
    found: dict[str, int] = {}
    for unit in parse_module(read_source(path)).units:
        if isinstance(unit, (tree.OperatorDefinition, tree.FunctionDefinition)) and not unit.is_local:
            params = unit.params if isinstance(unit, tree.OperatorDefinition) else ()
            found[CANONICAL_SYMBOLS.get(unit.name.name, unit.name.name)] = len(params)
    return found


def known(module: str) -> dict[str, int]:
    """Map each operator of a built-in or bundled module to its arity."""
    if module in BUILT_IN_MODULES:
        return {row.name: row.arity for row in BUILT_IN_MODULES[module]}
    return definitions(STANDARD_FOLDER / f"{module}.tla")


@pytest.mark.slow
@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_a_bundled_module_resolves(path: Path) -> None:
    module = load_module(path)
    assert not module.warnings
    assert all(module.definitions[name] is not None for name in module.definitions)
    assert path.stem not in BUILT_IN_MODULES, "a module is either bundled or built in"
    assert max(map(len, path.read_text(encoding="utf-8").splitlines())) <= 120


@pytest.mark.slow
def test_bundled_modules_depend_only_on_each_other() -> None:
    names = {path.stem for path in TEXTS} | set(BUILT_IN_MODULES)
    for path in TEXTS:
        assert set(load_module(path).module_names) <= names


def test_the_bundled_module_is_used_by_default(tmp_path: Path) -> None:
    root = write_modules(tmp_path, Root="EXTENDS SequencesExt\nx == Last(<<1>>)")
    span = load_module(root).definitions["Last"].span
    assert span is not None
    assert span.source.path == STANDARD_FOLDER / "SequencesExt.tla"


def test_a_hint_names_the_module_of_an_operator(tmp_path: Path) -> None:
    root = write_modules(tmp_path, Root="EXTENDS Naturals\nx == Max({1, 2})")
    with pytest.raises(SemanticError, match="unknown name `Max`") as caught:
        load_module(root)
    assert caught.value.hint == "`Max` is an operator of module FiniteSetsExt: add it to EXTENDS"


@pytest.mark.parametrize("folder", ["spec", "library"])
def test_a_user_file_overrides_the_bundled_module(folder: str, tmp_path: Path) -> None:
    root = write_modules(tmp_path / "spec", Root="EXTENDS SequencesExt\nx == Last(<<1>>)")
    write_modules(tmp_path / folder, SequencesExt="Last(s) == {s}")
    span = load_module(root, [tmp_path / "library"]).definitions["Last"].span
    assert span is not None
    assert span.source.path == tmp_path / folder / "SequencesExt.tla"


def test_every_operator_of_the_corpus_is_there(corpus: list[Path]) -> None:
    """Comitia has every operator of the reference modules under `--corpus`.

    These are the community modules (folder `modules`) and TLC's own (folder `StandardModules`).
    """
    paths = [path for path in corpus if path.parent.name in ("modules", "StandardModules")]
    paths = [path for path in paths if not path.stem.startswith(INTERNAL_PREFIX)]
    if not paths:
        pytest.skip("the corpus holds neither community modules nor those of TLC")
    missing: list[str] = []
    for path in paths:
        if path.stem.endswith(THEOREMS_PROVED):
            continue
        if path.stem not in EXPORTS and not (STANDARD_FOLDER / path.name).is_file():
            missing.append(path.stem)
            continue
        there = known(path.stem)
        missing.extend(
            f"{path.stem}!{name}/{arity}"
            for name, arity in definitions(path).items()
            if there.get(name) != arity and name not in FOR_PROOFS_ALONE.get(path.stem, ())
        )
    assert not missing
