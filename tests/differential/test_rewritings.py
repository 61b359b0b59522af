"""Models written in another way have the same verdict and figures: from the catalog, random ones, and public ones.

    pytest tests/differential/test_rewritings.py --rewritings 5000 --examples ../Examples

rewrites so many models of the catalog and random ones, and each public model that TLC is recorded to need little for.
"""

from __future__ import annotations

import functools
import re
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pytest
from comitia.checker.catalog import CatalogModel, catalog, find_target
from comitia.checker.commands.export import files_for_tlc
from comitia.checker.engine import Limits
from comitia.checker.result import Verdict

from .examples import Example, examples
from .generator.specs import generate
from .rewriting import Check, difference, engine_check
from .spec_files import SpecFiles, spec_files

MAX_DISTINCT = 1_300
"""States of the models of the catalog that are rewritten."""
MAX_STEPS = 6
"""Rewritings of one model at most."""
COMPILED_ONE_IN = 8
"""How seldom the compiled engine checks: compiling takes longer than these models."""
EXAMPLE_SECONDS = 2
EXAMPLE_STATES = 3_000
"""Distinct states of the public models that are rewritten; larger ones would take hours."""
ROUNDS = 10
"""How often each public model is rewritten."""
CHANCE_OR_FILES = re.compile(r"\b(Random\w+|IOEnv|\w*Deserialize\w*|TLCGet)\b")
"""What gives other values in another run or another folder."""


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", range(metafunc.config.getoption("--rewritings") or 0))
    if "example" in metafunc.fixturenames:
        folder: str | None = metafunc.config.getoption("--examples")
        found = examples(Path(folder).resolve()) if folder else []
        metafunc.parametrize(
            "example",
            [pytest.param(e, id=e.config.stem) for e in found if e.seconds <= EXAMPLE_SECONDS]
            or [pytest.param(None, marks=pytest.mark.skip(reason="no --examples DIR given"))],
        )


@functools.cache
def small_models() -> tuple[CatalogModel, ...]:
    return tuple(one for one in catalog() if one.simulate is None and (one.distinct or 0) <= MAX_DISTINCT)


@functools.cache
def catalog_files(name: str) -> SpecFiles:
    with TemporaryDirectory() as folder:
        return spec_files(*files_for_tlc(find_target(name), Path(folder)))


def random_files(seed: int, folder: Path) -> SpecFiles:
    module = generate(seed, "invariant", is_plain=True).write(folder)
    return spec_files(module, module.with_suffix(".cfg"))


def checking(seed: int) -> Check:
    return engine_check("compiled" if seed % COMPILED_ONE_IN == 0 else "interpreted")


@pytest.mark.sampled(2)
def test_a_model_written_otherwise(seed: int, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    random = Random(seed)
    files = random_files(seed, tmp_path) if seed % 2 else catalog_files(random.choice(small_models()).name)
    if seed % COMPILED_ONE_IN == 0:
        request.getfixturevalue("compiler")
    assert difference(files, str(seed), random.randint(1, MAX_STEPS), checking(seed)) is None


def test_a_public_model_written_otherwise(example: Example, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)  # some write files
    files = spec_files(example.module, example.config)
    if any(CHANCE_OR_FILES.search(module.text) for module in files.modules.values()):
        pytest.skip("depends on chance or on files")
    check = engine_check("interpreted", Limits(max_states=EXAMPLE_STATES))
    before = check(example.module, example.config)
    if before[0] == Verdict.INCOMPLETE:
        pytest.skip(f"more than {EXAMPLE_STATES:,} states")
    for seed in range(ROUNDS):
        found = difference(files, f"{example.config.stem}/{seed}", 1 + seed % MAX_STEPS, check, before)
        assert found is None, str(found)
