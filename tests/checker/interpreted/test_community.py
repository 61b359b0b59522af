"""The test suite of the CommunityModules, which consists of assumptions, passes with our bundled modules."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.interpreted.failures import constant_value, prepared_interpreter
from comitia.checker.interpreted.library.files import EXEC_VARIABLE
from comitia.checker.interpreted.program import Program
from comitia.model import values
from comitia.model.build import build_problem
from comitia.model.config import read_config
from comitia.model.diagnostics import SpecError
from comitia.model.modules.loader import load_module
from comitia.model.source import Source

EXPECTED_TO_FAIL = {
    "GraphVizTests: DotDiGraph": "compares fingerprints of values, by the polynomial that TLC happens to use",
    'JsonTests: ToJsonObject("a" :> 1 @@ "b"': "fields of a function come in the order in which @@ puts them together",
    'IOUtilsUnixTests: IOExec(<<"ls", "tlc/': "looks for TLC in the working directory",
    'IOUtilsUnixTests: IOExec(<<"java"': "runs TLC from there",
    "IOUtilsUnixTests: IOEnvExec([SOME_NESTED_VAR": "runs TLC from there",
}
"""Maps "module: fragment of an assumption" to the reason why that assumption fails in Comitia."""
VARIABLES = {
    "SOME_TEST_ENV_VAR": "TLCFTW",
    "SOME-TEST-ENV-VAR": "TLCFTW",
    "SOME_TEST_ENV_VAR_N23": "23",
    EXEC_VARIABLE: "1",
}


def test_assumptions(corpus: list[Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    roots = [path for path in corpus if path.name == "AllTestsUnix.tla"]
    if not roots:
        pytest.skip("the corpus has no tests/AllTestsUnix.tla")
    # The tests read and write paths relative to their checkout. Run them in a temporary folder that links to it.
    (tmp_path / "tests").symlink_to(roots[0].parent.absolute())
    monkeypatch.chdir(tmp_path)
    for name, value in VARIABLES.items():
        monkeypatch.setenv(name, value)
    problem = build_problem(
        load_module(roots[0].absolute()), read_config(Source("cfg", "CONSTANT ModelValueConstant = ModelValue"))
    )
    values.set_string_order(problem.strings)
    program = Program(problem)
    failed: list[str] = []
    with prepared_interpreter():
        for assumption in problem.module.assumptions:
            try:
                holds = constant_value(program, assumption.expr) is values.TRUE
                text = assumption.span.text
            except SpecError as error:
                holds, text = False, str(error)
            path = assumption.span.source.path
            assert path is not None
            if not holds:
                failed.append(f"{path.stem}: {' '.join(text.split())}")
    assert len(problem.module.assumptions) > 700
    unexpected = [text for text in failed if not any(_matches(text, known) for known in EXPECTED_TO_FAIL)]
    assert not unexpected
    assert all(any(_matches(text, known) for text in failed) for known in EXPECTED_TO_FAIL), "some hold by now"


def _matches(failure: str, known: str) -> bool:
    module, part = known.split(": ", 1)
    return failure.startswith(f"{module}:") and part in failure
