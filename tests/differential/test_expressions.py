"""For random constant expressions, Comitia and TLC print the same value, or both report an error."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.engine.interpreted.interning import InternTable
from comitia.checker.engine.interpreted.program import Program
from comitia.checker.engine.interpreted.runtime import FAILURES
from comitia.model import values
from comitia.model.diagnostics import SpecError
from comitia.model.modules.loader import load_module
from comitia.model.problem import Problem

from . import tlc_constants
from .found_expressions import FOUND, STRINGS_AS_SEQUENCES
from .generator.filters import filter_use
from .generator.unguarded import expressions
from .support import normalise

SEEDS = 5
SEEDS_FOR_ALL_OF_TLC = 5
SEEDS_OF_FILTERS = range(3)
BATCH = 250
TLC_SECONDS = 120


DIFFERENT_ON_PURPOSE = {
    r'''{{x275 \in (CHOOSE x276 \in {{"x y"}} : TRUE) : (({0, 2} # {(-3)}) \in BOOLEAN)}, '''
    r'''{x277 \in ({} \cap {}) : (Head(<<(2 :> FALSE), (2 :> FALSE), (1 :> TRUE)>>) = [(5 :> TRUE) '''
    r'''EXCEPT ![1] = FALSE])}, {(IF (2 < 2) THEN [a |-> "x y", b |-> 5].a ELSE (5 :> <<3>>)[5])}}''':
    "TLC 2.15 compares a tuple with the characters of a string, where it comes by the tuple first; newer ones do not",
    r'''BagIn("x y", ([[("x y" :> (-1)) EXCEPT ![""] = 5] EXCEPT !["c"] = Len(<<>>)] @@ '''
    r'''[[a |-> ("b" :> (-3)), b |-> 2] EXCEPT !.a = ("b" :> 5)].a))''':
    "TLC 2.15 demands a positive count; newer ones test the domain, as the definition does",
}  # fmt: skip
"""The expressions on which Comitia deliberately differs from TLC, each with the reason for the difference."""

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("tlc_installed")]


@pytest.mark.full
@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_expressions(seed: int, tmp_path: Path) -> None:
    compare(list(dict.fromkeys(expressions(seed, BATCH))), tmp_path)


@pytest.mark.full
@pytest.mark.parametrize("seed", range(SEEDS_FOR_ALL_OF_TLC))
def test_random_expressions_with_all_of_tlc(seed: int, tmp_path: Path) -> None:
    compare(list(dict.fromkeys(expressions(seed, BATCH, all_of_tlc=True))), tmp_path)


@pytest.mark.full
@pytest.mark.parametrize("seed", SEEDS_OF_FILTERS)
def test_random_filters(seed: int, tmp_path: Path) -> None:
    random = Random(seed)
    compare(list(dict.fromkeys(filter_use(random, quantified=False) for _ in range(BATCH))), tmp_path)


def test_expressions_that_once_differed(tmp_path: Path) -> None:
    refused = [] if tlc.installation().is_old else list(STRINGS_AS_SEQUENCES)
    compare([expression for expression in FOUND if expression not in refused], tmp_path)
    if refused:
        assert set(map(normalise, tlc_constants.evaluate_constants(refused, timeout_seconds=TLC_SECONDS))) == {"error"}


def compare(batch: list[str], tmp_path: Path) -> None:
    """Assert that Comitia and TLC give the same value for each expression."""
    theirs = tlc_constants.evaluate_constants(batch, timeout_seconds=TLC_SECONDS)
    differences = [
        f"{expression}\n    TLC:     {expected}\n    comitia: {actual}"
        for expression, expected, actual in zip(batch, map(normalise, theirs), evaluate(batch, tmp_path), strict=True)
        if expected != actual and expression not in DIFFERENT_ON_PURPOSE
    ]
    assert not differences, f"{len(differences)} of {len(batch)} differ\n" + "\n".join(differences)


def evaluate(batch: list[str], folder: Path) -> list[str]:
    """Return the value that Comitia prints for each expression, or `error` if the evaluation fails.

    Each expression is translated to Python twice, with and without error checks. Both versions must give the same
    result.
    """
    file = folder / f"{tlc_constants.CONSTANTS_MODULE}.tla"
    file.write_text(tlc_constants.constants_module(batch), encoding="utf-8")
    module = load_module(file)
    values.set_string_order(module.strings)
    results: list[str] = []
    for number in range(len(batch)):
        body = module.definitions[f"E{number}"].body
        printed = {value_of(Program(Problem(module), checked=checked), body) for checked in (False, True)}
        results.append(printed.pop() if len(printed) == 1 else f"fast and checked code differ: {sorted(printed)}")
    return results


def value_of(program: Program, body: object) -> str:
    """Return the printed value of an expression, or `error` if its evaluation fails.

    A plain Python exception counts as `error` only in fast code. Code generated with error checks must not raise one.
    """
    failures = (SpecError, RecursionError) if program.checked else (SpecError, RecursionError, *FAILURES)
    try:
        # TLC normalises a value before printing it, which fails for a set of incomparable elements.
        return normalise(values.show(InternTable().normalised(program.evaluate(body))))
    except failures:
        return "error"
    except (AssertionError, SyntaxError, NameError, *FAILURES) as bug:
        return f"bug: {type(bug).__name__}: {bug}"
