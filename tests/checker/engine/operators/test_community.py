"""The test suite of the CommunityModules, which consists of assumptions, passes with our bundled modules.

It writes files, and runs `echo`, `cat` and shells that print variables. The assumptions that start TLC are left out.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from comitia.checker.common.results.check_result import Verdict
from comitia.checker.design.search.compiled import CompiledEngine
from comitia.checker.design.search.interpreted import InterpretedEngine
from comitia.checker.engine.interpreted.library.files import EXEC_VARIABLE
from comitia.checker.engine.operators import is_shipped
from comitia.model.build import build_problem
from comitia.model.config import read_config
from comitia.model.modules.loader import load_module
from comitia.model.problem import NamedExpr, Problem
from comitia.model.semantics import ir
from comitia.model.source import Source

pytestmark = pytest.mark.slow

LEFT_OUT = {
    "DotDiGraph": "compares fingerprints of values, by the polynomial that TLC happens to use",
    'ToJsonObject("a" :> 1 @@ "b"': "fields of a function come in the order in which @@ puts them together",
    "tla2tools.jar": "looks for TLC in the working directory, or runs it",
    'Golden("string"': "counts the UTF-16 units of a string, where Comitia counts code points",
    "unpaired UTF-16 surrogate": "cuts a code point in half",
    "tag 2 has no": "expects the refusal of a large integer",
    "outside TLC's range": "expects the refusal of an integer beyond 32 bits",
    "cannot compare the elements": "expects the refusal of a set of an integer and a string",
    "the model value p99": "expects the refusal of a new model value",
    "CBORNested(": "nests more than the 400 levels that cbor2 decodes",
    "OverflowArg(0)": "expects a result that names Java's StackOverflowError, where Comitia reports the recursion",
}
"""Maps a fragment of an assumption to the reason why that assumption does not hold in Comitia."""
WHOLE_ENVIRONMENT = ("DOMAIN IOEnv", "IOEnvExec(IOEnv")
"""The compiled engine refuses a formula with such a fragment, since its cached executable would hold secrets."""
VARIABLES = {
    "SOME_TEST_ENV_VAR": "TLCFTW",
    "SOME-TEST-ENV-VAR": "TLCFTW",
    "SOME_TEST_ENV_VAR_N23": "23",
    EXEC_VARIABLE: "1",
}
ROOT = """---- MODULE Root ----
EXTENDS AllTestsUnix
VARIABLE opaque
RootInit == opaque = 1
RootNext == FALSE /\\ UNCHANGED opaque
===="""
CONFIG = "INIT RootInit NEXT RootNext CHECK_DEADLOCK FALSE CONSTANT ModelValueConstant = ModelValue"


def hide_arguments(problem: Problem) -> int:
    """Replace each argument `e` of a library operator by `<<e>>[opaque]`, and return how many calls have changed."""
    pending, seen, count = [one.expr for one in problem.invariants], set(), 0
    while pending:
        node = pending.pop()
        if node in seen:
            continue
        seen.add(node)
        pending += ir.children(node)
        target = getattr(node, "target", None)
        if isinstance(target, ir.Definition) and not is_shipped(target):
            pending.append(target.body)
        elif (isinstance(node, ir.Call) and isinstance(target, ir.Definition)) or (
            isinstance(node, ir.Builtin) and node.operator.module in ("Json", "CSV", "CBOR", "IOUtils")
        ):
            index = ir.VariableRef(node.span, problem.module.variables[0])
            args = [
                ir.FunctionApplication(arg.span, ir.Tuple(arg.span, (arg,)), index) if isinstance(arg, ir.Expr) else arg
                for arg in node.args
            ]
            object.__setattr__(node, "args", tuple(args))
            count += 1
    return count


@pytest.mark.parametrize("arguments", ["constant", "variable"])
@pytest.mark.parametrize("engine", [InterpretedEngine, CompiledEngine])
def test_assumptions(corpus: list[Path], tmp_path: Path, monkeypatch, engine, arguments: str) -> None:
    folders = [path.parent.absolute() for path in corpus if path.name == "AllTestsUnix.tla"]
    if not folders:
        pytest.skip("the corpus has no tests/AllTestsUnix.tla")
    # The tests read and write paths relative to their checkout. Run a copy, which finds no file of an earlier run.
    copy = shutil.copytree(folders[0], tmp_path / "tests")
    (copy / "IOUtilsUnixTests.tla").write_text((copy / "IOUtilsUnixTests.tla").read_text().replace('"/tmp/', '"'))
    (tmp_path / "Root.tla").write_text(ROOT)
    monkeypatch.chdir(tmp_path)
    for name, value in VARIABLES.items():
        monkeypatch.setenv(name, value)
    problem = build_problem(load_module(tmp_path / "Root.tla", [copy]), read_config(Source("cfg", CONFIG)))
    assumptions = problem.module.assumptions
    kept = [one for one in assumptions if not any(part in one.span.text for part in LEFT_OUT)]
    if engine is CompiledEngine:
        kept = [one for one in kept if not any(part in one.span.text for part in WHOLE_ENVIRONMENT)]
    print(f"{len(kept)} of {len(assumptions)} assumptions")
    assert len(kept) > max(700, len(assumptions) - 25)
    object.__setattr__(problem.module, "assumptions", kept if arguments == "constant" else [])
    if arguments == "variable":
        problem.invariants += [NamedExpr(one.span.place, one.expr) for one in kept]
        assert hide_arguments(problem) > 700
    result = engine().check(problem)
    assert result.verdict is Verdict.PASS, result.error or result.violated or result.violated_at
