"""Checks that every built-in operator has a type rule, or is listed as having an unknown result."""

from __future__ import annotations

from comitia.model.semantics.operators import all_operators
from comitia.model.types.builtin_rules import RULES
from comitia.model.types.relations import TESTS

UNKNOWN = {
    *(("TLC", "TLCGet"), ("TLCExt", "Trace"), ("TLCExt", "CounterExample"), ("TLCExt", "TLCEvalDefinition")),
    *(("TLCExt", "ToTrace"), ("TLCExt", "TLCGetOrDefault"), ("TLCExt", "TLCGetAndSet")),
    ("Randomization", "TestRandomSetOfSubsets"),
}
UNKNOWN_MODULES = {"Reals", "RealTime", "Json", "CSV", "CBOR", "IOUtils", "TLAPS", "_Possible"}
"""Modules whose operators have no type rule: they read external data, depend on the run, or are never evaluated."""


def test_every_built_in_operator_is_covered() -> None:
    rows = {(row.module, row.name) for row in all_operators() if row.module not in UNKNOWN_MODULES}
    assert rows == set(TESTS) | set(RULES) | UNKNOWN
    assert UNKNOWN.isdisjoint(TESTS) and UNKNOWN.isdisjoint(RULES)
