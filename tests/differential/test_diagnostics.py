"""TLC still gives the exit codes that are recorded in tests/testdata/diagnostics."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.commands import tlc_runner as tlc
from comitia.model.diagnostics import InputError

from ..archive import read_archive
from .tlc_answers import assert_tlc_answers
from .tlc_exit_codes import tlc_exit_code

pytestmark = pytest.mark.slow

CASES = sorted((Path(__file__).parent.parent / "testdata" / "diagnostics").rglob("*.txt"))


@pytest.fixture(autouse=True, scope="module")
def old_tlc() -> None:
    try:
        installed = tlc.installation()
    except InputError as error:
        pytest.skip(error.message)
    if not installed.is_old:
        pytest.skip("the cases hold the codes of TLC 2.15")


@pytest.mark.full(but=["hints/slash_for_division", "lexical/backslash_alone"])
@pytest.mark.parametrize("path", CASES, ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_the_exit_code(path: Path, request: pytest.FixtureRequest) -> None:
    case = read_archive(path)
    assert_tlc_answers(request, case.files.get("tlc"), lambda: tlc_exit_code(case), [path])
